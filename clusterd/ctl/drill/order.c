/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What all disruptive items share: the order, the cluster's recovery, and the bystanders. */
#include "clusterd/ctl/drill/worker.h"

#define STALL_MAX_MS 60000

static json_int_t order_id(const struct drill *d)
{
	return ctl_number(json_object_get(d->view, "order"), "id");
}

/* A node whose agent has not taken its baseline, or NULL. */
static const char *unprepared_node(const struct drill *d)
{
	const json_t *node;

	EACH (node, d->view, "nodes")
		if (ctl_number(drill_journal(d, ctl_text(node, "name"), "order"), "id") !=
		    order_id(d))
			return ctl_text(node, "name");
	return NULL;
}

static bool order_act(struct drill *d, const char *action, json_t *more)
{
	char error[DRILL_ERROR_MAX];

	return drill_act(d, action, more, error) ||
	       drill_find(d,
			  ctl_flag(d->view, "cancel") ? CORE_FOUND_CANCELLED : CORE_FOUND_REFUSED,
			  "%s", error);
}

/* The first PREPARE refuses early, and may move the task.  The second follows the guests' moves. */
bool drill_order_prepare(struct drill *d, uint32_t hold_ms)
{
	json_auto_t *hold = json_pack("{s:I}", "hold_ms", (json_int_t)hold_ms);
	const long end_ms = ctl_now_ms() + DRILL_START_MS;
	char error[DRILL_ERROR_MAX];
	const json_t *node;

	if (!order_act(d, "prepare", json_incref(hold)) || !drill_residents_ensure(d))
		return false;
	if (!drill_guests_await(d, ctl_now_ms() + DRILL_START_MS, error))
		return drill_find(d, CORE_FOUND_NO_GUEST, "%s", error);
	if (!order_act(d, "prepare", json_incref(hold)))
		return false;
	do {
		if (!drill_wait(d, end_ms + DRILL_START_MS))
			return drill_find(d, CORE_FOUND_NOT_READY, "an agent does not answer");
	} while (!drill_journals_read(d, error) || unprepared_node(d));
	EACH (node, d->view, "nodes")
		if (ctl_flag(drill_journal(d, ctl_text(node, "name"), "node"), "pacemaker"))
			return drill_find(d, CORE_FOUND_PACEMAKER, "node %s",
					  ctl_text(node, "name"));
	return true;
}

bool drill_order_go(struct drill *d)
{
	return order_act(d, "go", NULL);
}

bool drill_action_await(struct drill *d, long end_ms)
{
	char error[DRILL_ERROR_MAX];

	while (drill_wait(d, end_ms)) {
		const json_t *noted;

		if (!ctl_is(drill_node(d, d->item.node), "state", "up"))
			continue;
		(void)drill_journal_read(d, d->item.node);
		noted = drill_journal(d, d->item.node, "order");
		if (ctl_flag(noted, "ended") || ctl_number(noted, "died_ms"))
			return true;
	}
	(void)drill_journals_read(d, error);
	return false;
}

/* A node or volume that does not work, in error. */
static bool is_whole(const struct drill *d, char error[DRILL_ERROR_MAX])
{
	const json_t *node, *volume;

	EACH (node, d->view, "nodes")
		if (!ctl_is(node, "state", "up")) {
			(void)snprintf(error, DRILL_ERROR_MAX, "node %s is %s",
				       ctl_text(node, "name"), ctl_text(node, "state"));
			return false;
		}
	EACH (volume, d->view, "volumes")
		if (!ctl_flag(volume, "ready")) {
			(void)snprintf(error, DRILL_ERROR_MAX, "not all nodes have volume %s",
				       ctl_text(volume, "name"));
			return false;
		}
	return true;
}

bool drill_recovery_await(struct drill *d, long end_ms)
{
	char error[DRILL_ERROR_MAX];
	bool recovered;

	do {
		while (!is_whole(d, error) && drill_wait(d, end_ms))
			continue;
		recovered = is_whole(d, error) &&
			    drill_guests_await(d, ctl_now_ms() + DRILL_START_MS, error) &&
			    is_whole(d, error);
	} while (!recovered && !is_whole(d, error) && ctl_now_ms() < end_ms);
	/* A volume that does not work would block the read. */
	if (is_whole(d, error))
		drill_disks_judge(d);
	if (!recovered)
		drill_find(d,
			   d->item.node[0] && !ctl_is(drill_node(d, d->item.node), "state", "up")
				   ? CORE_FOUND_NO_RETURN
				   : CORE_FOUND_NO_RECOVERY,
			   "%s", error);
	return recovered;
}

static void guests_judge(struct drill *d, const char *node)
{
	const json_t *generation;
	const char *name;

	json_object_foreach(json_object_get(drill_journal(d, node, "order"), "guests"), name,
			    generation)
	{
		const json_t *guest = drill_guest(d, name);

		if (!guest)
			continue;
		if (!ctl_is(guest, "generation", json_string_value(generation)))
			drill_find(d, CORE_FOUND_GUEST_RESTARTED, "on node %s and volume %s", node,
				   ctl_text(guest, "volume"));
		else
			drill_figure(d, CORE_FIGURE_LONGEST_WRITE,
				     ctl_number(drill_guest_record(d, guest), "longest_ms"));
	}
}

void drill_bystanders_judge(struct drill *d, const char *victim)
{
	const json_t *node;

	EACH (node, d->view, "nodes")
		if (!ctl_is(node, "name", victim ? victim : "") && ctl_flag(node, "key_lost"))
			drill_find(d, CORE_FOUND_KEYS_FORGOTTEN, "node %s found its key gone",
				   ctl_text(node, "name"));
	EACH (node, d->view, "nodes")
		if (!ctl_is(node, "name", victim ? victim : "") && ctl_flag(node, "evicted"))
			drill_find(d, CORE_FOUND_NODE_LOST, "node %s", ctl_text(node, "name"));
	EACH (node, d->view, "nodes")
		if (!ctl_is(node, "name", victim ? victim : ""))
			guests_judge(d, ctl_text(node, "name"));
	if (d->item.figures[CORE_FIGURE_LONGEST_WRITE] > STALL_MAX_MS &&
	    d->item.step != CORE_DRILL_SWITCH)
		drill_find(d, CORE_FOUND_LONG_STALL, "%s", "");
}
