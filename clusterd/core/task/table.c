/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The task table: which slot a new task gets, and how a task ends. */
#include <errno.h>
#include <string.h>

#include "clusterd/core/internal.h"

uint32_t core_task_slots(const struct core_state *st)
{
	return st->job_count ? st->job_count : CORE_JOBS_MAX;
}

const struct core_job *core_job_find(const struct core_state *st, uint64_t id)
{
	for (uint32_t i = 0, slots = core_task_slots(st); id && i < slots; i++)
		if (st->jobs[i].id == id)
			return &st->jobs[i];
	return NULL;
}

/* The ring has a slot for each command of a batch, but only the first of them ever ends. */
static void ring_convert(struct core_state *st)
{
	if (st->job_count)
		return;
	st->job_count = CORE_JOBS_MAX;
	for (uint32_t i = 0; i < CORE_JOBS_MAX; i++)
		if (core_job_find(st, st->jobs[i].id) != &st->jobs[i])
			memset(&st->jobs[i], 0, sizeof(st->jobs[i]));
}

/* NULL: every slot has a running task, which core_task_admit() prevents. */
static struct core_job *slot_take(struct core_state *st)
{
	struct core_job *oldest = NULL;
	uint32_t finished = 0;

	if (st->level < CORE_LEVEL_R3) {
		oldest = &st->jobs[st->job_next];
		st->job_next = (st->job_next + 1) % CORE_JOBS_MAX;
		return oldest;
	}
	ring_convert(st);
	for (struct core_job *task = st->jobs; task < st->jobs + st->job_count; task++) {
		if (task->state == CORE_JOB_NONE)
			return task;
		if (task->state == CORE_JOB_RUNNING)
			continue;
		finished++;
		if (!oldest || task->ended_ms < oldest->ended_ms ||
		    (task->ended_ms == oldest->ended_ms && task->id < oldest->id))
			oldest = task;
	}
	if (st->job_count == CORE_TASKS_MAX ||
	    (finished > CORE_TASKS_KEPT && st->wall_ms - oldest->ended_ms >= CORE_TASK_KEEP_MS))
		return oldest;
	return &st->jobs[st->job_count++];
}

uint64_t core_job_new(struct core_state *st, uint8_t command, enum core_object object,
		      uint16_t index, const char *name)
{
	bool table = st->level >= CORE_LEVEL_R3;
	struct core_job *task =
		table ? (struct core_job *)core_job_find(st, st->applied_seq) : NULL;

	if (!task) {
		task = slot_take(st);
		if (!task)
			return 0;
		memset(task, 0, sizeof(*task));
		task->id = st->applied_seq;
		task->command = command;
		task->object = (uint8_t)object;
		task->index = index;
		core_str_copy(task->name, sizeof(task->name), name);
	}
	task->state = CORE_JOB_RUNNING;
	if (table) {
		task->parts++;
		task->started_ms = st->wall_ms;
		task->ended_ms = 0;
	}
	return task->id;
}

void core_job_end(struct core_state *st, uint64_t *job, bool done, const char *text)
{
	struct core_job *task = (struct core_job *)core_job_find(st, *job);

	*job = 0;
	if (!task || task->state != CORE_JOB_RUNNING)
		return;
	if (!task->failed)
		core_str_copy(task->text, sizeof(task->text), text);
	if (st->level >= CORE_LEVEL_R3) {
		task->failed |= !done;
		if (task->parts && --task->parts)
			return;
		task->ended_ms = st->wall_ms;
	}
	task->state = done && !task->failed ? CORE_JOB_DONE : CORE_JOB_FAILED;
}

void core_job_end_reason(struct core_state *st, uint64_t *job, bool done, struct core_cause cause)
{
	char text[CORE_TEXT_MAX];

	if (!*job)
		return;
	core_cause_tell(st, &cause);
	core_cause_render(st, &cause, text, sizeof(text));
	core_job_end(st, job, done, text);
}

static bool limited(const struct core_command *cmd)
{
	static const char *const names[CORE_CMD_KINDS] = {
#define CORE_VERB(kind, name, ...) [CORE_CMD_##kind] = (name),
#include "clusterd/core/command_table.h"
#undef CORE_VERB
	};
	const char *name = names[cmd->kind];

	if (cmd->kind == CORE_CMD_TASK)
		return cmd->task.action == CORE_TASK_START;
	return cmd->kind == CORE_CMD_BATCH_APPLY ||
	       (name[0] == 'v' && name[1] == 'm' && cmd->kind != CORE_CMD_VM_CANCEL);
}

bool core_task_admit(const struct core_state *st, const struct core_command *cmd,
		     struct core_answer *ans)
{
	uint32_t running = 0;
	struct core_text text;

	if (st->job_count < CORE_TASKS_RUNNING_MAX || !limited(cmd))
		return true;
	for (uint32_t i = 0; i < st->job_count; i++)
		running += st->jobs[i].state == CORE_JOB_RUNNING;
	if (running < CORE_TASKS_RUNNING_MAX)
		return true;
	ans->err = -EBUSY;
	core_text_init(&text, ans->text, sizeof(ans->text));
	core_text_add(&text, "the limit of running tasks per cluster (");
	core_text_u64(&text, (uint64_t)CORE_TASKS_RUNNING_MAX);
	core_text_add(&text, ") is reached; wait for a task or cancel one");
	return false;
}

static bool worker_lost(const struct core_state *st, const struct core_job *task)
{
	const struct core_node *n = &st->nodes[task->node];

	return n->incarnation != task->incarnation || n->state == CORE_NODE_UNUSED ||
	       n->state == CORE_NODE_FENCED || n->state == CORE_NODE_DOWN ||
	       n->state == CORE_NODE_QUARANTINED || n->state == CORE_NODE_REMOVING;
}

void core_tasks_reconcile(struct core_state *st, const struct core_command *cmd)
{
	if (st->level < CORE_LEVEL_R3 || !st->name[0])
		return;
	ring_convert(st);
	for (struct core_job *task = st->jobs; task < st->jobs + st->job_count; task++) {
		uint64_t id = task->id;

		if (id == st->applied_seq)
			core_str_copy(task->user, sizeof(task->user), cmd->user);
		if (task->state == CORE_JOB_RUNNING && task->work && worker_lost(st, task))
			core_job_end(st, &id, false,
				     "the node that ran the task failed or restarted; partial "
				     "files may remain");
	}
}
