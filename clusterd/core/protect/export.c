/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See export.h. */
#include "clusterd/core/protect/export.h"

#include <string.h>

#include "clusterd/core/internal.h"

static bool exports(const struct core_job *task, const char *vm)
{
	return task->work == CORE_WORK_NBD_EXPORT && core_str_equal(task->name, vm);
}

const struct core_job *core_export_task(const struct core_state *st, const char *vm)
{
	for (const struct core_job *task = st->jobs; task < st->jobs + st->job_count; task++)
		if (task->state == CORE_JOB_RUNNING && exports(task, vm))
			return task;
	return NULL;
}

const char *core_export_checkpoint(const struct core_vm *vm)
{
	for (uint8_t i = 0; i < vm->layers.count; i++)
		if (!strncmp(vm->layers.list[i].name, CORE_EXPORT_PREFIX,
			     strlen(CORE_EXPORT_PREFIX)))
			return vm->layers.list[i].name;
	return NULL;
}

bool core_vm_is_exported(const struct core_state *st, const struct core_vm *vm)
{
	return core_export_checkpoint(vm) && core_export_task(st, vm->config.name);
}

/* Unless its node was lost, a task ends only after its worker. */
static bool may_read(const struct core_state *st, const struct core_job *task, uint64_t wall_ms)
{
	const struct core_node *n = &st->nodes[task->node];

	if (task->state != CORE_JOB_FAILED)
		return task->state == CORE_JOB_RUNNING;
	return (!core_node_ok(st, task->node) || n->incarnation != task->incarnation) &&
	       wall_ms < task->ended_ms + CORE_EXPORT_GRACE_MS;
}

bool core_export_is_over(const struct core_state *st, const struct core_vm *vm, uint64_t wall_ms)
{
	if (st->level < CORE_LEVEL_R4 || !core_export_checkpoint(vm))
		return false;
	for (const struct core_job *task = st->jobs; task < st->jobs + st->job_count; task++)
		if (exports(task, vm->config.name) && may_read(st, task, wall_ms))
			return false;
	return true;
}
