/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See export.h. */
#include "clusterd/core/protect/export.h"

#include <string.h>

#include "clusterd/core/internal.h"

#define CLOCK_ERROR_MS 3600000u /* an end this far ahead is by a clock that was wrong */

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
		return task->state == CORE_JOB_RUNNING && !CORE_MUTANT(815);
	return ((!core_node_ok(st, task->node) && !CORE_MUTANT(816)) ||
		n->incarnation != task->incarnation) &&
	       task->ended_ms < wall_ms + CLOCK_ERROR_MS &&
	       wall_ms < task->ended_ms + CORE_EXPORT_GRACE_MS;
}

static bool has_reader(const struct core_state *st, const struct core_vm *vm, uint64_t wall_ms)
{
	for (const struct core_job *task = st->jobs; task < st->jobs + st->job_count; task++)
		if (exports(task, vm->config.name) && may_read(st, task, wall_ms))
			return true;
	return false;
}

bool core_export_pins_disks(const struct core_state *st, const struct core_vm *vm)
{
	if (CORE_MUTANT(817))
		return core_vm_is_exported(st, vm);
	return core_export_checkpoint(vm) && has_reader(st, vm, st->clock_ms);
}

bool core_export_is_over(const struct core_state *st, const struct core_vm *vm, uint64_t wall_ms)
{
	return st->level >= CORE_LEVEL_R4 && core_export_checkpoint(vm) &&
	       !has_reader(st, vm, wall_ms);
}
