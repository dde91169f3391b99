/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The task of a migration or failback ends only after the vmm on the other node has exited, because
 * most commands are refused until then. The task does not wait for a node that fails to stop that
 * vmm.
 */
#include "clusterd/core/internal.h"

static bool cleanup_runs(const struct core_state *st, const struct core_vm *vm)
{
	core_nodes others = vm->copies & (core_nodes)~CORE_NODE_BIT(vm->node);

	return others && core_node_ok(st, (uint8_t)(__builtin_ctz(others) + 1));
}

void core_cleanup_begin(struct core_state *st, struct core_vm *vm)
{
	struct core_job *task = (struct core_job *)core_job_find(st, vm->migration.job);

	if (st->level < CORE_LEVEL_R3 || !task || !task->parts || !cleanup_runs(st, vm))
		return;
	task->parts++;
	vm->cleanup_job = task->id;
}

bool core_cleanup_awaited(const struct core_state *st, const struct core_vm *vm)
{
	return st->level >= CORE_LEVEL_R3 && vm->state == CORE_VM_RUNNING &&
	       vm->retry_ms <= st->now_ms && cleanup_runs(st, vm);
}

void core_cleanup_reconcile(struct core_state *st, struct core_vm *vm)
{
	const struct core_job *task = core_job_find(st, vm->cleanup_job);
	char result[CORE_TEXT_MAX];

	if (core_cleanup_awaited(st, vm))
		return;
	core_str_copy(result, sizeof(result), task ? task->text : "");
	core_job_end(st, &vm->cleanup_job, true, result);
}
