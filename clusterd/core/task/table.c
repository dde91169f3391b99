/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The task table: which slot a new task gets, and how a task ends. */
#include <errno.h>
#include <string.h>

#include "clusterd/core/internal.h"
#include "clusterd/core/protect/runs.h"

#define EXPIRE_GROUP 32u

uint32_t core_task_slots(const struct core_state *st)
{
	return st->job_count ? st->job_count : CORE_JOBS_MAX;
}

static const struct core_job *ring_find(const struct core_state *st, uint64_t id)
{
	for (uint32_t i = 0; i < CORE_JOBS_MAX; i++)
		if (st->jobs[i].id == id)
			return &st->jobs[i];
	return NULL;
}

const struct core_job *core_task_of(const struct core_state *st, const char *name)
{
	for (const struct core_job *task = st->jobs; task < st->jobs + st->job_count; task++)
		if (task->state == CORE_JOB_RUNNING && core_work_occupies_vm(task->work) &&
		    core_str_equal(task->name, name))
			return task;
	return NULL;
}

const struct core_job *core_job_find(const struct core_state *st, uint64_t id)
{
	uint32_t low = 0, high = st->job_count;

	if (!id)
		return NULL;
	if (st->level < CORE_LEVEL_R3 || !st->job_count)
		return ring_find(st, id);
	while (high - low > 1) {
		uint32_t middle = (low + high) / 2;

		if (st->jobs[middle].id > id)
			high = middle;
		else
			low = middle;
	}
	return st->jobs[low].id == id ? &st->jobs[low] : NULL;
}

void core_tasks_recount(struct core_state *st)
{
	struct core_task_totals *totals = &st->job_totals;

	memset(totals, 0, sizeof(*totals));
	for (const struct core_job *task = st->jobs; task < st->jobs + st->job_count; task++) {
		if (task->state != CORE_JOB_RUNNING)
			continue;
		totals->running++;
		if (!task->work)
			continue;
		totals->worker_nodes |= CORE_NODE_BIT(task->node);
		totals->incarnations[task->node] = task->incarnation;
	}
}

/* The released levels can leave a task running that no node or resource will ever end. */
static bool orphaned(const struct core_state *st, const struct core_job *task)
{
	if (task->object == CORE_OBJECT_NODE && task->index <= CL_NODES_MAX)
		return st->nodes[task->index].job != task->id &&
		       st->power[task->index].job != task->id;
	return task->object == CORE_OBJECT_SERVICE &&
	       (task->index >= st->service_count || st->services[task->index].job != task->id);
}

/* The ring has a slot for each command of a batch, but only the first of them ever ends. */
static void ring_convert(struct core_state *st)
{
	if (st->job_count)
		return;
	st->job_count = CORE_JOBS_MAX;
	for (uint32_t i = 0; i < CORE_JOBS_MAX; i++) {
		struct core_job task = st->jobs[i];
		uint32_t at = i;

		if (ring_find(st, task.id) != &st->jobs[i] ||
		    (task.state == CORE_JOB_RUNNING && orphaned(st, &task)))
			memset(&task, 0, sizeof(task));
		for (; at && st->jobs[at - 1].id > task.id; at--)
			st->jobs[at] = st->jobs[at - 1];
		st->jobs[at] = task;
	}
	core_tasks_recount(st);
}

static bool expired(const struct core_state *st, const struct core_job *task, uint64_t age_ms)
{
	return task->state != CORE_JOB_RUNNING && st->wall_ms - task->ended_ms >= age_ms;
}

/* Removes up to `most` tasks that ended age_ms ago or earlier, if there are enough for a group. */
static void expire(struct core_state *st, uint64_t age_ms, uint32_t most)
{
	uint32_t count = 0, kept = 0;

	for (uint32_t i = 0; i < st->job_count && count < most; i++)
		count += expired(st, &st->jobs[i], age_ms);
	if (count < EXPIRE_GROUP && age_ms)
		return;
	for (uint32_t i = 0; i < st->job_count; i++) {
		if (count && expired(st, &st->jobs[i], age_ms))
			count--;
		else if (kept++ != i)
			st->jobs[kept - 1] = st->jobs[i];
	}
	st->job_count = kept;
}

/* NULL: every slot has a running task, which core_task_admit() prevents. */
static struct core_job *slot_take(struct core_state *st)
{
	struct core_job *slot = &st->jobs[st->job_next];
	uint32_t finished, unused = 0;

	if (st->level < CORE_LEVEL_R3) {
		st->job_next = (st->job_next + 1) % CORE_JOBS_MAX;
		return slot;
	}
	while (unused < st->job_count && st->jobs[unused].state == CORE_JOB_NONE)
		unused++;
	if (unused) /* left from the ring */
		expire(st, 0, unused);
	finished = st->job_count - st->job_totals.running;
	if (st->job_count % EXPIRE_GROUP == 0 && finished > CORE_TASKS_KEPT)
		expire(st, CORE_TASK_KEEP_MS, finished - CORE_TASKS_KEPT);
	for (uint64_t age_ms = CORE_TASK_KEEP_MS; age_ms && st->job_count == CORE_TASKS_MAX;) {
		age_ms /= 4;
		expire(st, age_ms, finished / 4 + 1);
	}
	return st->job_count < CORE_TASKS_MAX ? &st->jobs[st->job_count++] : NULL;
}

uint64_t core_job_new(struct core_state *st, uint8_t command, enum core_object object,
		      uint16_t index, const char *name)
{
	bool table = st->level >= CORE_LEVEL_R3;
	struct core_job *task = NULL;

	if (table) {
		ring_convert(st);
		task = (struct core_job *)core_job_find(st, st->applied_seq);
	}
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
	if (table) {
		st->job_totals.running += task->state != CORE_JOB_RUNNING;
		task->parts++;
		task->started_ms = st->wall_ms;
		task->ended_ms = 0;
	}
	task->state = CORE_JOB_RUNNING;
	return task->id;
}

static void job_end(struct core_state *st, uint64_t *job, bool done, int code, const char *text)
{
	struct core_job *task = (struct core_job *)core_job_find(st, *job);

	*job = 0;
	if (!task || task->state != CORE_JOB_RUNNING)
		return;
	if (!task->failed) {
		core_str_copy(task->text, sizeof(task->text), text);
		task->code = code;
	}
	if (st->level >= CORE_LEVEL_R3) {
		task->failed |= !done;
		if (task->parts && --task->parts)
			return;
		task->ended_ms = st->wall_ms;
		st->job_totals.running -= st->job_count != 0;
	}
	task->state = done && !task->failed ? CORE_JOB_DONE : CORE_JOB_FAILED;
	if (task->work >= CORE_WORK_PRUNE)
		core_run_end(st, task);
}

/* A job that fails by an effect's result has that result's errno. */
void core_job_end(struct core_state *st, uint64_t *job, bool done, const char *text)
{
	job_end(st, job, done, st->told_errno, text);
}

void core_job_fail(struct core_state *st, uint64_t *job, int code, const char *text)
{
	job_end(st, job, false, code, text);
}

void core_job_end_reason(struct core_state *st, uint64_t *job, bool done, struct core_cause cause)
{
	char text[CORE_TEXT_MAX];

	if (!*job)
		return;
	core_cause_tell(st, &cause);
	core_cause_render(st, &cause, text, sizeof(text));
	job_end(st, job, done, core_cause_code(st, &cause), text);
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
	struct core_text text;

	if (st->job_totals.running < CORE_TASKS_RUNNING_MAX || !limited(cmd))
		return true;
	core_answer_refuse(ans, CL_REASON_BUSY);
	core_text_init(&text, ans->text, sizeof(ans->text));
	core_text_add(&text, "the limit of running tasks per cluster (");
	core_text_u64(&text, (uint64_t)CORE_TASKS_RUNNING_MAX);
	core_text_add(&text, ") is reached; wait for a task or cancel one");
	return false;
}

static bool node_lost(const struct core_state *st, uint8_t node)
{
	const struct core_node *n = &st->nodes[node];

	return n->incarnation != st->job_totals.incarnations[node] ||
	       n->state == CORE_NODE_UNUSED || n->state == CORE_NODE_FENCED ||
	       n->state == CORE_NODE_DOWN || n->state == CORE_NODE_QUARANTINED ||
	       n->state == CORE_NODE_REMOVING;
}

static void workers_fail(struct core_state *st, uint8_t node)
{
	for (const struct core_job *task = st->jobs; task < st->jobs + st->job_count; task++) {
		uint64_t id = task->id;

		if (task->work == CORE_WORK_DRILL)
			continue;
		if (task->work >= CORE_WORK_PRUNE && task->node == node)
			core_run_interrupt(st, task, "interrupted by the failure of its node");
		if (task->work && task->node == node)
			core_job_end(st, &id, false,
				     "the node that ran the task failed or restarted; partial "
				     "files may remain");
	}
	st->job_totals.worker_nodes &= (core_nodes)~CORE_NODE_BIT(node);
}

void core_tasks_reconcile(struct core_state *st, const struct core_command *cmd)
{
	struct core_job *newest;

	if (st->level < CORE_LEVEL_R3 || !st->name[0])
		return;
	ring_convert(st);
	newest = &st->jobs[st->job_count - 1];
	if (newest->id == st->applied_seq)
		core_str_copy(newest->user, sizeof(newest->user), cmd->user);
	for (uint8_t node = 1; st->job_totals.worker_nodes && node <= CL_NODES_MAX; node++)
		if (st->job_totals.worker_nodes & CORE_NODE_BIT(node) && node_lost(st, node))
			workers_fail(st, node);
}
