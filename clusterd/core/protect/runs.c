/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See runs.h. */
#include "clusterd/core/protect/runs.h"

#include <string.h>

#include "clusterd/core/internal.h"

struct core_protect *core_run_of(const struct core_state *st, uint64_t task)
{
	for (const struct core_protect *p = st->protects; p < st->protects + st->protect_count; p++)
		if (p->kind >= CORE_PROTECT_ROUTINE && p->session == task &&
		    p->state == CORE_PROTECT_COPYING)
			return (struct core_protect *)p;
	return NULL;
}

unsigned core_restore_tests(const struct core_state *st)
{
	unsigned count = 0;

	for (const struct core_protect *p = st->protects; p < st->protects + st->protect_count; p++)
		count += p->kind == CORE_PROTECT_TEST && p->state == CORE_PROTECT_COPYING;
	for (const struct core_vm *vm = st->vms; vm < st->vms + st->vm_count; vm++)
		count += vm->test_task && !vm->drill && !core_run_of(st, vm->test_task);
	return count;
}

/* A task's text may hold anything, but a snapshot accepts only a valid line. */
static void result_set(const struct core_state *st, struct core_protect *p, uint8_t state,
		       const char *text)
{
	p->state = state;
	p->reported_ms = st->clock_ms;
	core_str_copy(p->text, sizeof(p->text), text);
	for (char *c = p->text; *c; c++)
		if (*c < ' ' || *c > '~')
			*c = '?';
}

static void alarm_note(struct core_state *st, const struct core_protect *p)
{
	struct core_cause cause =
		core_cause(p->alarm ? CORE_WHY_ROUTINE_FAILED : CORE_WHY_ROUTINE_HEALTHY, 0, 0, 0);

	if (p->kind == CORE_PROTECT_TEST) {
		core_protect_note(st, p->name,
				  p->alarm ? CORE_WHY_RESTORE_TEST_FAILED
					   : CORE_WHY_RESTORE_TEST_HEALTHY,
				  p->other, p->text);
		return;
	}
	core_text_join(cause.text, sizeof(cause.text), p->other, " of ", p->name, ": ", p->text,
		       NULL);
	core_trace_add(st, CORE_OBJECT_CLUSTER, st->name, 1, 1, cause);
}

/* A retry that fails in the same way is not notified again; the daily report lists it. */
void core_run_end(struct core_state *st, const struct core_job *task)
{
	struct core_protect *p = core_run_of(st, task->id);
	const bool done = task->state == CORE_JOB_DONE;
	char before[sizeof(p->text)];
	bool had_alarm;

	if (!p)
		return;
	had_alarm = p->alarm;
	memcpy(before, p->text, sizeof(before));
	result_set(st, p, done ? CORE_PROTECT_OK : CORE_PROTECT_ERROR, task->text);
	if (done)
		p->point_ms = st->clock_ms;
	else if (task->cancel)
		return;
	p->alarm = !done && !p->warning[0];
	if (p->alarm ? !had_alarm || strcmp(before, p->text) != 0 : had_alarm && done)
		alarm_note(st, p);
}

void core_run_interrupt(struct core_state *st, const struct core_job *task, const char *why)
{
	struct core_protect *p = core_run_of(st, task->id);

	if (p)
		result_set(st, p, CORE_PROTECT_WAITING, why);
}

/* Nodes may disagree about the day. A day further ahead is that of a clock that was wrong. */
bool core_daily_report_is_due(const struct core_state *st, uint64_t day)
{
	const struct core_protect *last =
		core_protect_find(st, CORE_PROTECT_ROUTINE, st->name, CORE_REPORT_ROUTINE);

	return !last || day > last->day || day + 1 < last->day;
}

void core_daily_report(struct core_state *st, const struct core_command *cmd,
		       struct core_answer *ans)
{
	struct core_cause cause = core_cause(
		cmd->force ? CORE_WHY_BACKUP_REPORT_PROBLEMS : CORE_WHY_BACKUP_REPORT, 0, 0, 0);
	struct core_protect *p;

	if (cmd->generation > UINT32_MAX ||
	    (!core_daily_report_is_due(st, cmd->generation) && !CORE_MUTANT(811)))
		CORE_REFUSE(ans, ALREADY_DONE, "the day has a backup report already");
	p = core_protect_get(st, CORE_PROTECT_ROUTINE, st->name, CORE_REPORT_ROUTINE, ans);
	if (!p)
		return;
	p->day = cmd->generation;
	p->started_ms = p->point_ms = st->clock_ms;
	result_set(st, p, CORE_PROTECT_OK, cmd->text);
	core_str_copy(cause.text, sizeof(cause.text), p->text);
	core_trace_add(st, CORE_OBJECT_CLUSTER, st->name, 1, 1, cause);
}
