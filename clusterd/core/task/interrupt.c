/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Cancellation of the effects that can take hours.  The log only marks the task.  The effect then
 * fails like any other, or succeeds if the mark came too late.
 */
#include "clusterd/core/internal.h"

static uint64_t task_id(const struct core_vm *vm, enum core_effect_kind kind)
{
	switch (kind) {
	case CORE_FX_DISK_CREATE:
		if (vm->state == CORE_VM_CREATING)
			return vm->job;
		return vm->op.step == CORE_STEP_CREATE ? vm->op.job : 0;
	case CORE_FX_DISK_LAYER:
		return vm->op.step == CORE_STEP_LAYER ? vm->op.job : 0;
	case CORE_FX_DISK_MERGE:
	case CORE_FX_VM_MERGE:
		return vm->op.step == CORE_STEP_MERGE && !core_merge_is_partial(vm) ? vm->op.job
										    : 0;
	case CORE_FX_DISK_GROW:
		return vm->grow.there || vm->grow.shrinks ? 0 : vm->grow.job;
	case CORE_FX_VM_SAVE:
		return vm->migration.phase == CORE_MIG_SAVE && !vm->power.suspend.step
			       ? vm->migration.job
			       : 0;
	default:
		return 0;
	}
}

const struct core_job *core_effect_task(const struct core_state *st, const struct core_effect *fx)
{
	uint64_t id = st->level >= CORE_LEVEL_R3 && fx->vm < st->vm_count
			      ? task_id(&st->vms[fx->vm], fx->kind)
			      : 0;

	return id ? core_job_find(st, id) : NULL;
}

bool core_effect_interrupted(const struct core_state *st, const struct core_effect *fx)
{
	const struct core_job *task = core_effect_task(st, fx);

	/* A cancelled creation has no task any more. */
	if (fx->kind == CORE_FX_DISK_CREATE && st->level >= CORE_LEVEL_R3 &&
	    fx->vm < st->vm_count && st->vms[fx->vm].state == CORE_VM_DELETING)
		return true;
	if (fx->kind == CORE_FX_DISK_COPY && st->level >= CORE_LEVEL_R5 && fx->vm < st->vm_count &&
	    st->vms[fx->vm].state == CORE_VM_DELETING)
		return true;
	if ((fx->kind == CORE_FX_DISK_MERGE || fx->kind == CORE_FX_VM_MERGE) &&
	    st->level >= CORE_LEVEL_R4 && fx->vm < st->vm_count && st->vms[fx->vm].merge.cancelled)
		return true;
	return task && task->cancel;
}

bool core_task_is_interruptible(const struct core_vm *vm, uint64_t id)
{
	return task_id(vm, CORE_FX_DISK_MERGE) == id || task_id(vm, CORE_FX_DISK_GROW) == id ||
	       task_id(vm, CORE_FX_VM_SAVE) == id;
}
