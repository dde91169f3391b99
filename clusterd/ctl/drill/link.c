/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The worker's requests to clusterd, which may be away at any time; and the item's result. */
#include <poll.h>
#include <stdarg.h>
#include <stdlib.h>

#include "clusterd/ctl/drill/worker.h"
#include "common/cl_time.h"

#define REPLY_MS   120000
#define POLL_MS	   500
#define STALE_MS   10000 /* a journal that is older has no agent */
#define IN_STEP_MS 1000	 /* a smaller difference of clocks is that of the measurement */

void drill_look(struct drill *d)
{
	json_t *view;

	while (ctl_ask(d->ctl, ctl_request_new("drill-state"), REPLY_MS, &view) < 0 ||
	       !ctl_flag(view, "ok")) {
		json_decref(view);
		(void)poll(NULL, 0, POLL_MS);
	}
	json_decref(d->view);
	d->view = view;
	if (!d->task)
		d->task = ctl_number(view, "task");
	if (!ctl_is(view, "state", "running") || ctl_number(view, "task") != d->task ||
	    !ctl_flag(view, "is_worker"))
		_Exit(CTL_FAILED);
}

bool drill_wait(struct drill *d, long end_ms)
{
	(void)poll(NULL, 0, POLL_MS);
	drill_look(d);
	return ctl_now_ms() < end_ms;
}

bool drill_change(struct drill *d, json_t *request, char error[DRILL_ERROR_MAX])
{
	(void)ctl_change_quiet(d->ctl, request, error, DRILL_ERROR_MAX);
	drill_look(d);
	return !error[0];
}

/* Each action can be repeated, so an unknown outcome is tried again. */
bool drill_act(struct drill *d, const char *action, json_t *more, char error[DRILL_ERROR_MAX])
{
	json_auto_t *request = json_pack("{s:s s:s s:I s:i s:s s:s}", "do", "drill-act", "action",
					 action, "task", d->task, "step", d->item.step, "node",
					 d->item.node, "subject", d->item.subject);

	(void)json_object_update_new(request, more);
	for (;;) {
		json_auto_t *reply = NULL;
		const bool answered = ctl_ask(d->ctl, json_incref(request), REPLY_MS, &reply) == 0;

		(void)snprintf(error, DRILL_ERROR_MAX, "%s", ctl_text(reply, "error"));
		drill_look(d);
		if (answered && !ctl_is(reply, "code", "ENOLINK") &&
		    !ctl_is(reply, "code", "ETIMEDOUT") && !ctl_is(reply, "code", "ESTALE"))
			return ctl_flag(reply, "ok");
		(void)poll(NULL, 0, POLL_MS);
	}
}

const json_t *drill_node(const struct drill *d, const char *name)
{
	return ctl_find(json_object_get(d->view, "nodes"), "name", name);
}

bool drill_journal_read(struct drill *d, const char *node)
{
	json_auto_t *reply = NULL;
	const json_t *journal;
	json_int_t skew_ms;

	(void)ctl_ask(d->ctl, json_pack("{s:s s:s}", "do", "drill-journal", "name", node), REPLY_MS,
		      &reply);
	journal = json_object_get(reply, "journal");
	if (ctl_number(journal, "task") != d->task)
		return false;
	skew_ms = (json_int_t)cl_clock_ms(CLOCK_REALTIME) - ctl_number(reply, "now_ms");
	json_object_set_new(reply, "skew_ms",
			    json_integer(llabs(skew_ms) < IN_STEP_MS ? 0 : skew_ms));
	json_object_set(d->journals, node, reply);
	return llabs(ctl_number(reply, "now_ms") - ctl_number(journal, "alive_ms")) < STALE_MS &&
	       json_object_get(journal, "node");
}

bool drill_journals_read(struct drill *d, char error[DRILL_ERROR_MAX])
{
	const json_t *node;
	bool all = true;

	EACH (node, d->view, "nodes")
		if (ctl_is(node, "state", "up") && !drill_journal_read(d, ctl_text(node, "name"))) {
			(void)snprintf(error, DRILL_ERROR_MAX,
				       "the drill's agent on node %s does not answer",
				       ctl_text(node, "name"));
			all = false;
		}
	return all;
}

const json_t *drill_journal(const struct drill *d, const char *node, const char *part)
{
	return json_object_get(json_object_get(json_object_get(d->journals, node), "journal"),
			       part);
}

json_int_t drill_time(const struct drill *d, const char *node, json_int_t ms)
{
	return ms ? ms + ctl_number(json_object_get(d->journals, node), "skew_ms") : 0;
}

static unsigned badness(unsigned finding)
{
	static const unsigned by_result[] = {
		[CORE_DRILL_PASS] = 1, [CORE_DRILL_NOT_TESTED] = 2, [CORE_DRILL_FAIL] = 3
	};

	return finding ? by_result[core_finding(finding)->result] : 0;
}

bool drill_find(struct drill *d, enum core_finding finding, const char *format, ...)
{
	va_list arguments;

	if (badness(finding) <= badness(d->item.finding))
		return false;
	d->item.finding = finding;
	va_start(arguments, format);
	(void)vsnprintf(d->item.text, sizeof(d->item.text), format, arguments);
	va_end(arguments);
	return false;
}

bool drill_has_failed(const struct drill *d)
{
	return core_finding(d->item.finding)->result == CORE_DRILL_FAIL;
}

void drill_figure(struct drill *d, enum core_drill_figure figure, json_int_t value)
{
	const uint32_t fitted = value < 1 ? 1 : value > INT32_MAX ? INT32_MAX : (uint32_t)value;

	if (fitted > d->item.figures[figure])
		d->item.figures[figure] = fitted;
}

void drill_item_add(json_t *items, const char *node, const char *subject)
{
	json_array_append_new(items, json_pack("[s s]", node, subject));
}
