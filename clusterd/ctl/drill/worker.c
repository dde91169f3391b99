/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs the items of each step that have no result yet.  The core draws the verdicts. */
#include "clusterd/ctl/drill/worker.h"

#include <signal.h>

#include "clusterd/ctl/drill/commands.h"

#define JOB_S	 900
#define AGENT_MS 60000

static const struct drill_step *step_of(unsigned step)
{
	static const struct drill_step *const steps[CORE_DRILL_STEPS] = {
		[CORE_DRILL_CHECKER] = &drill_checker,	  [CORE_DRILL_NETWORK] = &drill_networks,
		[CORE_DRILL_MIGRATE] = &drill_migrations, [CORE_DRILL_BACKUP] = &drill_backups,
		[CORE_DRILL_DAEMONS] = &drill_daemons,	  [CORE_DRILL_PATHS] = &drill_paths,
		[CORE_DRILL_EVICT] = &drill_evictions,	  [CORE_DRILL_POWER] = &drill_power,
		[CORE_DRILL_WATCHDOG] = &drill_watchdogs,
	};

	return steps[step] ? steps[step] : &drill_operator;
}

static const json_t *result_of(const struct drill *d, unsigned step, const char *node,
			       const char *subject)
{
	const json_t *result;

	EACH (result, d->view, "results")
		if (ctl_number(result, "step") == step && ctl_is(result, "node", node) &&
		    ctl_is(result, "subject", subject))
			return result;
	return NULL;
}

static bool checker_has_passed(const struct drill *d)
{
	const json_t *result = result_of(d, CORE_DRILL_CHECKER, "", "");

	return result && !ctl_number(result, "finding");
}

static void item_run(struct drill *d, unsigned step, const char *node, const char *subject)
{
	json_t *figures = json_array();
	char error[DRILL_ERROR_MAX];

	d->item = (struct core_drill_item){ .step = (uint8_t)step };
	(void)snprintf(d->item.node, sizeof(d->item.node), "%s", node);
	(void)snprintf(d->item.subject, sizeof(d->item.subject), "%s", subject);
	if (!d->has_begun && ctl_flag(d->view, "cancel"))
		drill_find(d, CORE_FOUND_CANCELLED, "%s", "");
	else if (step != CORE_DRILL_CHECKER && !checker_has_passed(d))
		drill_find(d, CORE_FOUND_NOT_READY, "the step checker has not passed");
	else
		step_of(step)->run(d);
	d->has_begun = false;
	for (unsigned i = 0; i < CORE_FIGURES; i++)
		json_array_append_new(figures, json_integer(d->item.figures[i]));
	if (!drill_act(d, "result",
		       json_pack("{s:i s:o s:o}", "finding", d->item.finding, "figures", figures,
				 "text", json_string_nocheck(d->item.text)),
		       error))
		_Exit(ctl_error(d->ctl, CTL_FAILED, "EIO", "%s", error));
}

/* The order of a predecessor comes first: the cluster may be in the middle of its fault. */
static void order_resume(struct drill *d)
{
	json_auto_t *order = json_incref(json_object_get(d->view, "order"));
	char error[DRILL_ERROR_MAX];

	if (!json_is_object(order) || ctl_is(order, "phase", "prepare"))
		return;
	(void)drill_journals_read(d, error);
	d->has_begun = d->is_last = true;
	item_run(d, core_drill_step_find(ctl_text(order, "step")), ctl_text(order, "node"),
		 ctl_text(order, "subject"));
}

static void progress_print(const struct drill *d, unsigned step, size_t done, size_t count)
{
	const unsigned steps = (unsigned)ctl_number(d->view, "steps");
	const size_t before = (size_t)__builtin_popcount(steps & ((1u << step) - 1));

	printf("%zu%%\r",
	       100 * (before * count + done) / ((size_t)__builtin_popcount(steps) * count));
	(void)fflush(stdout);
}

static void step_run(struct drill *d, unsigned step)
{
	const long end_ms = ctl_now_ms() + AGENT_MS;
	char error[DRILL_ERROR_MAX];
	json_auto_t *items = NULL;
	const json_t *item;

	while (!drill_journals_read(d, error) && drill_wait(d, end_ms))
		continue;
	items = step_of(step)->items ? step_of(step)->items(d) : json_array();
	if (!json_array_size(items))
		drill_item_add(items, "", "");
	for (size_t i = 0; (item = json_array_get(items, i)); i++) {
		const char *node = json_string_value(json_array_get(item, 0));
		const char *subject = json_string_value(json_array_get(item, 1));

		progress_print(d, step, i, json_array_size(items));
		d->is_last = i + 1 == json_array_size(items);
		if (!result_of(d, step, node, subject))
			item_run(d, step, node, subject);
		if (step != CORE_DRILL_MIGRATE || d->is_last)
			drill_guests_delete(d, true);
	}
	d->item.step = (uint8_t)step;
	(void)drill_act(d, "finish", NULL, error);
}

int ctl_drill_work(struct ctl *ctl)
{
	struct drill d = { .ctl = ctl,
			   .journals = json_object(),
			   .judged = json_object(),
			   .spoiled = json_object() };

	(void)signal(SIGINT, SIG_DFL); /* the task has moved, or was cancelled twice */
	ctl->timeout_s = JOB_S;
	drill_look(&d);
	order_resume(&d);
	for (unsigned step = 0; step < CORE_DRILL_STEPS && !ctl_flag(d.view, "cancel"); step++)
		if ((ctl_number(d.view, "steps") & ~ctl_number(d.view, "finished")) >> step & 1)
			step_run(&d, step);
	drill_guests_delete(&d, false);
	json_decref(d.view);
	json_decref(d.journals);
	json_decref(d.judged);
	json_decref(d.spoiled);
	return CTL_OK;
}
