/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Faults that the operator causes.  A confirmation alone is no pass: a node must have noticed. */
#include "clusterd/ctl/drill/worker.h"

#define ANSWER_MS  3600000
#define NOTICED_MS 1000 /* a write that takes so long is evidence */

/* How many nodes have booted since the order. */
static size_t reboots_count(const struct drill *d)
{
	const json_t *node;
	size_t count = 0;

	EACH (node, d->view, "nodes")
		count += ctl_number(drill_journal(d, ctl_text(node, "name"), "order"), "died_ms") !=
			 0;
	return count;
}

static bool all_rebooted(struct drill *d)
{
	char error[DRILL_ERROR_MAX];
	const json_t *node;

	EACH (node, d->view, "nodes")
		if (!ctl_flag(node, "evicted"))
			return false;
	(void)drill_journals_read(d, error);
	return reboots_count(d) == json_array_size(json_object_get(d->view, "nodes"));
}

static bool operator_await(struct drill *d)
{
	const long end_ms = ctl_now_ms() + ANSWER_MS;

	while (ctl_is(json_object_get(d->view, "order"), "phase", "go")) {
		if (d->item.step == CORE_DRILL_COLD_START && all_rebooted(d))
			return true;
		if (ctl_flag(d->view, "cancel"))
			return drill_find(d, CORE_FOUND_CANCELLED, "%s", "");
		if (ctl_flag(d->view, "others_wait"))
			return drill_find(d, CORE_FOUND_REFUSED,
					  "a VM or resource is about to start");
		if (!drill_wait(d, end_ms))
			return drill_find(d, CORE_FOUND_SKIPPED, "no answer within an hour");
	}
	return ctl_is(json_object_get(d->view, "order"), "phase", "confirmed") ||
	       drill_find(d, CORE_FOUND_SKIPPED, "%s", "");
}

/* Lists what the nodes have noticed, as the text of an item that has no finding. */
static void signs_judge(struct drill *d)
{
	char text[CORE_DRILL_TEXT_MAX] = "";
	const json_t *node, *unused;
	const char *what;
	size_t len = 0;

	EACH (node, d->view, "nodes")
		json_object_foreach(
			json_object_get(drill_journal(d, ctl_text(node, "name"), "order"), "signs"),
			what, unused) if (len < sizeof(text)) len +=
			(size_t)snprintf(text + len, sizeof(text) - len, "%s%s %s",
					 len ? ", " : "disturbed: ", ctl_text(node, "name"), what);
	if (!len && d->item.figures[CORE_FIGURE_LONGEST_WRITE] < NOTICED_MS)
		drill_find(d, CORE_FOUND_NOTHING_SEEN, "%s", "");
	else if (!d->item.finding)
		memcpy(d->item.text, text, sizeof(text));
}

/* The time from the first node's boot until the last guest writes again. */
static void cold_start_judge(struct drill *d)
{
	const size_t nodes = json_array_size(json_object_get(d->view, "nodes"));
	json_int_t booted_ms = INT64_MAX;
	const json_t *part;

	if (reboots_count(d) < nodes) {
		drill_find(d, CORE_FOUND_NOTHING_SEEN, "%zu of %zu nodes have booted",
			   reboots_count(d), nodes);
		return;
	}
	EACH (part, d->view, "nodes") {
		const char *node = ctl_text(part, "name");
		const json_int_t ms = drill_time(
			d, node, ctl_number(drill_journal(d, node, "order"), "booted_ms"));

		booted_ms = ms < booted_ms ? ms : booted_ms;
	}
	EACH (part, d->view, "guests")
		drill_figure(d, CORE_FIGURE_RESTART,
			     drill_time(d, ctl_text(part, "node"),
					ctl_number(drill_guest_record(d, part), "first_ms")) -
				     booted_ms);
}

static void run(struct drill *d)
{
	if (!d->has_begun && !(drill_order_prepare(d, 0) && drill_order_go(d)))
		return;
	if (!operator_await(d) || !drill_recovery_await(d, ctl_now_ms() + DRILL_RETURN_MS))
		return;
	if (d->item.step == CORE_DRILL_COLD_START) {
		cold_start_judge(d);
		return;
	}
	drill_bystanders_judge(d, NULL);
	signs_judge(d);
}

const struct drill_step drill_operator = { NULL, run };
