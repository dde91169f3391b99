/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Results and verdicts.  A step passes only if it has finished, and each of its results is a pass.
 */
#include <string.h>

#include "clusterd/core/internal.h"

uint64_t core_drill_digest(const struct core_state *st, enum core_drill_aspect aspect)
{
	uint64_t sum = 0;

	for (uint8_t id = 1; aspect != CORE_ASPECT_LUNS && id <= CL_NODES_MAX; id++)
		if (core_nodes_in(st) & CORE_NODE_BIT(id))
			sum += aspect == CORE_ASPECT_FIRMWARE ? st->drill.firmware[id]
							      : core_name_hash(st->nodes[id].name) ^
									st->nodes[id].admission;
	for (unsigned i = 0; aspect == CORE_ASPECT_LUNS && i < st->volume_count; i++)
		if (st->volumes[i].state != CORE_VOLUME_UNUSED)
			sum += core_name_hash(st->volumes[i].lun);
	return sum;
}

/* A node's first report is no change. */
void core_drill_firmware_note(struct core_state *st, uint8_t node, uint64_t digest)
{
	for (unsigned step = 0; !st->drill.firmware[node] && step < CORE_DRILL_STEPS; step++)
		st->drill.passes[step].digests[CORE_ASPECT_FIRMWARE] += digest;
	st->drill.firmware[node] = digest;
}

/*
 * The first result of a step replaces those of earlier runs, and a repeated one replaces itself.
 * But a failure stays until the same thing has been tested again.
 */
static bool replaces(const struct core_drill *d, const struct core_drill_item *item,
		     const struct core_drill_item *old)
{
	const bool same = core_str_equal(old->node, item->node) &&
			  core_str_equal(old->subject, item->subject);

	if (old->step != item->step)
		return false;
	if (old->task == d->task)
		return same;
	return core_finding(old->finding)->result != CORE_DRILL_FAIL ||
	       (same && core_finding(item->finding)->result != CORE_DRILL_NOT_TESTED);
}

void core_drill_item_put(struct core_state *st, const struct core_drill_item *item,
			 struct core_answer *ans)
{
	struct core_drill *d = &st->drill;
	struct core_drill_item *items = st->drill_items;
	unsigned kept = 0, at;

	for (unsigned i = 0; i < d->item_count; i++)
		if (!replaces(d, item, &items[i]))
			items[kept++] = items[i];
	d->item_count = (uint16_t)kept;
	if (kept == CORE_DRILL_ITEMS_MAX)
		CORE_REFUSE(ans, LIMIT_EXCEEDED, "a drill keeps at most 1024 results");
	for (at = d->item_count++; at && items[at - 1].step > item->step; at--)
		items[at] = items[at - 1];
	items[at] = *item;
	items[at].task = d->task;
	items[at].at_ms = st->clock_ms;
	/* The absence of a finding is no pass unless a disk was checked. */
	if (core_finding(item->finding)->result == CORE_DRILL_PASS &&
	    !item->figures[CORE_FIGURE_WRITES])
		items[at].finding = CORE_FOUND_NOT_READY;
}

/* Counts this run's results in these steps, by enum core_drill_result. */
static const struct core_drill_item *tally(const struct core_state *st, unsigned steps,
					   unsigned counts[3])
{
	const struct core_drill_item *first_failure = NULL;

	for (unsigned i = 0; i < st->drill.item_count; i++) {
		const struct core_drill_item *item = &st->drill_items[i];
		const uint8_t result = core_finding(item->finding)->result;

		if (item->task == st->drill.task && steps >> item->step & 1 && !counts[result]++ &&
		    result == CORE_DRILL_FAIL)
			first_failure = item;
	}
	return first_failure;
}

static bool has_passed(const struct core_state *st, unsigned step)
{
	unsigned counts[3] = { 0 };

	tally(st, 1u << step, counts);
	return st->drill.finished >> step & 1 && counts[CORE_DRILL_PASS] &&
	       !counts[CORE_DRILL_FAIL] && (!counts[CORE_DRILL_NOT_TESTED] || CORE_MUTANT(1403));
}

/* A checker that has not proved itself in this run vouches for nothing. */
void core_drill_step_finish(struct core_state *st, uint8_t step)
{
	struct core_drill_pass *pass = &st->drill.passes[step];
	uint16_t kept = 0;

	st->drill.finished |= (uint16_t)(1u << step);
	if (!has_passed(st, step) || !has_passed(st, CORE_DRILL_CHECKER))
		return;
	/* What has failed before is no longer there, as a removed node is not. */
	for (unsigned i = 0; i < st->drill.item_count; i++)
		if (st->drill_items[i].step != step || st->drill_items[i].task == st->drill.task)
			st->drill_items[kept++] = st->drill_items[i];
	st->drill.item_count = kept;
	pass->task = st->drill.task;
	pass->at_ms = st->clock_ms;
	for (unsigned aspect = 0; aspect < CORE_ASPECTS; aspect++)
		pass->digests[aspect] = core_drill_digest(st, aspect);
}

static void summary_write(const struct core_state *st, char text[CORE_TEXT_MAX])
{
	static const char *const words[] = { " passed, ", " failed, ", " not tested" };
	unsigned counts[3] = { 0 };
	const struct core_drill_item *failure = tally(st, CORE_DRILL_ALL, counts);
	struct core_text t;

	core_text_init(&t, text, CORE_TEXT_MAX);
	for (unsigned result = 0; result < CL_ARRAY_LEN(words); result++) {
		core_text_u64(&t, counts[result]);
		core_text_add(&t, words[result]);
	}
	if (!failure)
		return;
	core_text_add(&t, "; step ");
	core_text_add(&t, core_drill_step(failure->step)->name);
	core_text_add(&t, ": ");
	core_text_add(&t, core_finding(failure->finding)->cause);
}

static uint8_t verdict(const struct core_state *st)
{
	unsigned counts[3] = { 0 };

	if (tally(st, CORE_DRILL_ALL, counts))
		return CORE_DRILL_FAILED;
	for (unsigned step = 0; step < CORE_DRILL_STEPS; step++)
		if (st->drill.options.steps >> step & 1 && !has_passed(st, step))
			return st->drill.cancel ? CORE_DRILL_CANCELLED : CORE_DRILL_INCOMPLETE;
	return CORE_DRILL_PASSED;
}

void core_drill_conclude(struct core_state *st)
{
	static const uint16_t reasons[] = { [CORE_DRILL_PASSED] = CORE_WHY_DRILL_PASSED,
					    [CORE_DRILL_FAILED] = CORE_WHY_DRILL_FAILED,
					    [CORE_DRILL_INCOMPLETE] = CORE_WHY_DRILL_INCOMPLETE,
					    [CORE_DRILL_CANCELLED] = CORE_WHY_DRILL_CANCELLED };
	struct core_drill *d = &st->drill;
	struct core_job *task = (struct core_job *)core_job_find(st, d->task);
	struct core_cause cause;

	d->state = verdict(st);
	d->ended_ms = st->clock_ms;
	d->order.phase = CORE_ORDER_NONE;
	d->claim[0] = 0;
	if (d->state == CORE_DRILL_PASSED) {
		d->passed_ms = st->clock_ms;
		d->passed_steps = d->options.steps;
	}
	cause = core_cause(reasons[d->state], 0, 0, 0);
	summary_write(st, cause.text);
	core_trace_add(st, CORE_OBJECT_CLUSTER, st->name, 1, 1, cause);
	if (!task || task->state != CORE_JOB_DONE)
		return; /* the text says why the worker has ended early */
	core_cause_render(st, &cause, task->text, sizeof(task->text));
	task->cancel = d->state == CORE_DRILL_CANCELLED;
	if (d->state != CORE_DRILL_PASSED)
		task->state = CORE_JOB_FAILED;
}
