/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tasks in snapshots and log entries.  Each function both writes and reads. */
#include <string.h>

#include "clusterd/core/coder.h"
#include "clusterd/core/internal.h"

#define WALL_HAS_USER (1ull << 63)

static void code_task(struct coder *c, struct core_job *task, uint32_t level)
{
	if (c->r)
		memset(task, 0, sizeof(*task));
	code_limit8(c, &task->state, CORE_JOB_FAILED);
	if (task->state == CORE_JOB_NONE)
		return;
	code_u64(c, &task->id);
	code_u8(c, &task->command);
	code_u8(c, &task->object);
	code_u16(c, &task->index);
	CODE_STR(c, task->name);
	code_text(c, task->text);
	if (level < CORE_LEVEL_R3)
		return;
	CODE_STR(c, task->user);
	code_u64(c, &task->started_ms);
	code_u64(c, &task->ended_ms);
	code_u32(c, &task->parts);
	code_bool(c, &task->failed);
	code_bool(c, &task->cancel);
	code_limit8(c, &task->action, CORE_ACTIONS - 1);
	code_limit8(c, &task->work, CORE_WORKS - 1);
	code_u8(c, &task->progress);
	if (!task->work)
		return;
	code_node(c, &task->node, false);
	code_u32(c, &task->incarnation);
}

void core_tasks_code(struct coder *c, struct core_state *st)
{
	uint32_t slots = CORE_JOBS_MAX;

	code_u32(c, &st->job_next);
	if (st->level >= CORE_LEVEL_R3) {
		code_u32(c, &st->job_count);
		if (c->r && st->job_count > CORE_TASKS_MAX) {
			c->r->bad = true;
			st->job_count = 0;
		}
		if (st->job_count)
			slots = st->job_count;
	}
	for (uint32_t i = 0; i < slots; i++)
		code_task(c, &st->jobs[i], st->level);
	if (!c->r)
		return;
	for (uint32_t i = 1; i < st->job_count; i++)
		c->r->bad |= st->jobs[i].id < st->jobs[i - 1].id;
	if (!c->r->bad)
		core_tasks_recount(st);
}

void core_task_command_code(struct coder *c, struct core_task_command *task)
{
	code_u64(c, &task->id);
	code_limit8(c, &task->action, CORE_TASK_FAILED);
	code_limit8(c, &task->work, CORE_WORKS - 1);
	code_node(c, &task->node, true);
	code_limit8(c, &task->progress, 100);
}

void core_origin_code(struct coder *c, struct core_command *cmd)
{
	uint64_t word = (cmd->wall_ms & ~WALL_HAS_USER) | (cmd->user[0] ? WALL_HAS_USER : 0);

	code_u64(c, &word);
	if (word & WALL_HAS_USER)
		CODE_STR(c, cmd->user);
	if (!c->r)
		return;
	cmd->wall_ms = word & ~WALL_HAS_USER;
	if (word & WALL_HAS_USER && !cmd->user[0])
		c->r->bad = true;
}
