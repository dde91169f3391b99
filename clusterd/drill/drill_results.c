/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The drill for people and their programs: the summary, the results, and the plan. */
#include "clusterd/drill/drill.h"

static const char *const result_names[] = { "pass", "fail", "not-tested" };

static json_t *step_names(unsigned steps)
{
	json_t *names = json_array();

	for (unsigned step = 0; step < CORE_DRILL_STEPS; step++)
		if (steps >> step & 1)
			json_array_append_new(names, json_string(core_drill_step(step)->name));
	return names;
}

json_t *cd_drill_options_json(const struct core_drill_options *options)
{
	return json_pack("{s:o s:s s:s s:i}", "steps", step_names(options->steps), "network",
			 options->networks, "target", options->target, "memory_mib",
			 (int)options->memory_mib);
}

static json_t *time_json(uint64_t ms)
{
	return ms ? json_integer((json_int_t)ms) : json_null();
}

/* What has changed since any of these steps last passed. */
static json_t *changes_json(const struct core_state *st, unsigned steps)
{
	static const char *const names[CORE_ASPECTS] = { "nodes", "luns", "firmware" };
	json_t *changes = json_array();

	for (unsigned aspect = 0; aspect < CORE_ASPECTS; aspect++) {
		const uint64_t digest = core_drill_digest(st, aspect);
		bool changed = false;

		for (unsigned step = 0; step < CORE_DRILL_STEPS; step++)
			changed |= steps >> step & 1 && st->drill.passes[step].at_ms &&
				   st->drill.passes[step].digests[aspect] != digest;
		if (changed)
			json_array_append_new(changes, json_string(names[aspect]));
	}
	return changes;
}

/* Of the step's newest run; NULL: it has never run.  A step that did not finish is no pass. */
static const char *step_result(const struct core_state *st, unsigned step)
{
	const struct core_drill_item *newest = NULL;

	for (unsigned i = 0; i < st->drill.item_count; i++) {
		if (st->drill_items[i].step != step)
			continue;
		newest = &st->drill_items[i];
		if (core_finding(newest->finding)->result == CORE_DRILL_FAIL)
			return result_names[CORE_DRILL_FAIL];
	}
	if (!newest)
		return NULL;
	return result_names[st->drill.passes[step].task == newest->task ? CORE_DRILL_PASS
									: CORE_DRILL_NOT_TESTED];
}

static json_t *current_json(const struct core_state *st)
{
	const struct core_drill_order *order = &st->drill.order;
	const bool asks =
		order->phase == CORE_ORDER_GO && !(CORE_DRILL_UNATTENDED >> order->step & 1);

	if (order->phase == CORE_ORDER_NONE)
		return json_null();
	return json_pack("{s:s s:s s:s s:s?}", "step", core_drill_step(order->step)->name, "node",
			 st->nodes[order->node].name, "subject", order->subject, "asks",
			 asks ? core_drill_step(order->step)->does : NULL);
}

json_t *cd_drill_summary(const struct core_state *st)
{
	static const char *const states[] = { "never",	"running",    "passed",
					      "failed", "incomplete", "cancelled" };
	const struct core_drill *d = &st->drill;
	json_t *passes = json_object();
	unsigned failed = 0, outdated = 0, results = 0;

	for (unsigned i = 0; i < d->item_count; i++)
		results += st->drill_items[i].task == d->task;
	for (unsigned step = 0; step < CORE_DRILL_STEPS; step++) {
		json_auto_t *changes = changes_json(st, 1u << step);

		failed |= (unsigned)(step_result(st, step) == result_names[CORE_DRILL_FAIL])
			  << step;
		outdated |= (unsigned)(json_array_size(changes) != 0) << step;
		json_object_set_new(passes, core_drill_step(step)->name,
				    time_json(d->passes[step].at_ms));
	}
	return json_pack("{s:s s:I s:b s:o s:o s:o s:i s:o s:o s:o s:o s:o s:o s:s?}", "state",
			 states[d->state], "task", (json_int_t)d->task, "cancelling",
			 d->state == CORE_DRILL_RUNNING && d->cancel, "started_ms",
			 time_json(d->started_ms), "ended_ms", time_json(d->ended_ms), "current",
			 current_json(st), "results", results, "passed_ms", time_json(d->passed_ms),
			 "passed_steps", step_names(d->passed_steps), "passes", passes,
			 "failed_steps", step_names(failed), "changed",
			 changes_json(st, CORE_DRILL_ALL), "outdated_steps", step_names(outdated),
			 "schedule", d->schedule[0] ? d->schedule : NULL);
}

static json_t *item_json(const struct core_drill_item *item)
{
	const struct core_finding_words *finding = core_finding(item->finding);
	json_t *figures = json_object();
	char text[CORE_TEXT_MAX];

	for (unsigned i = 0; i < CORE_FIGURES; i++)
		if (item->figures[i])
			json_object_set_new(figures, core_figure(i)->key,
					    json_integer(item->figures[i]));
	cd_drill_figures_text(figures, text, sizeof(text));
	return json_pack("{s:s s:s s:s s:s? s:s s:s s:s s:o s:s s:I s:I}", "node", item->node,
			 "subject", item->subject, "result", result_names[finding->result],
			 "finding", item->finding ? finding->code : NULL, "cause", finding->cause,
			 "details", item->text, "remedy", finding->remedy, "figures", figures,
			 "figures_text", text, "task", (json_int_t)item->task, "ts_ms",
			 (json_int_t)item->at_ms);
}

static json_t *step_json(unsigned step)
{
	const struct core_drill_step_words *words = core_drill_step(step);

	return json_pack("{s:s s:s s:s s:s}", "name", words->name, "kind",
			 CORE_DRILL_SAFE >> step & 1	     ? "safe"
			 : CORE_DRILL_UNATTENDED >> step & 1 ? "disruptive"
							     : "operator",
			 "does", words->does, "risk", words->risk);
}

json_t *cd_drill_results(const struct core_state *st)
{
	const struct core_drill *d = &st->drill;
	json_t *results = cd_drill_summary(st), *steps = json_array();

	for (unsigned step = 0; step < CORE_DRILL_STEPS; step++) {
		const char *result = step_result(st, step);
		json_t *row = step_json(step), *items = json_array();

		for (unsigned i = 0; i < d->item_count; i++)
			if (st->drill_items[i].step == step)
				json_array_append_new(items, item_json(&st->drill_items[i]));
		json_object_update_new(
			row, json_pack("{s:s s:o s:o s:o}", "result",
				       result ? result : result_names[CORE_DRILL_NOT_TESTED],
				       "passed_ms", time_json(d->passes[step].at_ms), "changed",
				       changes_json(st, 1u << step), "items", items));
		json_array_append_new(steps, row);
	}
	json_object_update_new(
		results,
		json_pack("{s:o s:o s:o}", "steps", steps, "options",
			  d->task ? cd_drill_options_json(&d->options) : json_null(), "scheduled",
			  d->schedule[0] ? cd_drill_options_json(&d->scheduled) : json_null()));
	return results;
}

json_t *cd_drill_plan(const struct core_state *st, const struct core_drill_options *options)
{
	json_t *steps = json_array();

	for (unsigned step = 0; step < CORE_DRILL_STEPS; step++) {
		struct core_answer answer = { 0 };
		json_t *row;

		if (!(options->steps >> step & 1))
			continue;
		core_drill_check(st, options, step, 0, &answer);
		row = step_json(step);
		json_object_set_new(row, "refusal",
				    answer.err ? json_string(answer.text) : json_null());
		json_array_append_new(steps, row);
	}
	return json_pack("{s:b s:o}", "ok", 1, "steps", steps);
}
