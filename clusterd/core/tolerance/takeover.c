/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A takeover waits for all that a restart waits for.  Until then vm->node names the old primary's
 * node; afterwards the takeover is a committed live migration.
 */
#include "clusterd/core/internal.h"
#include "clusterd/core/mutant.h"
#include "clusterd/core/tolerance/tolerance.h"

bool core_takeover_is_due(struct core_state *st, struct core_vm *vm)
{
	const core_nodes others = vm->copies & (core_nodes)~CORE_NODE_BIT(vm->migration.target);
	enum core_reason why;
	uint8_t node;

	if (!vm->run) {
		const core_nodes copies = vm->copies;

		core_vm_copy_ended(st, vm, vm->node, CORE_WHY_VM_STOPPED, false, 0);
		vm->copies = copies;
		return false;
	}
	if (others) {
		node = (uint8_t)(__builtin_ctz(others) + 1);
		if (core_node_ok(st, node))
			core_vm_kill(st, vm, node, vm->generation_last);
		core_vm_why(vm, CORE_WHY_VM_WAIT_COPY, node, 0);
		return false;
	}
	if (core_disarmed_waits(st, vm))
		return false;
	/* A fenced primary can still send the frames of acknowledged checkpoints. */
	if (st->now_ms < vm->hold_until_ms && !CORE_MUTANT(862)) {
		core_vm_why(vm, CORE_WHY_VM_WAIT_HOLD, vm->node, vm->hold_until_ms - st->now_ms);
		return false;
	}
	why = core_place_volumes(st, vm, &node);
	if (why && !CORE_MUTANT(852))
		core_vm_why(vm, why, node, 0);
	return !why || CORE_MUTANT(852);
}

/* The record by which the VM entered the state tells; after the ring has lost that, the VM does. */
bool core_trace_is_takeover(const struct core_state *st, const struct core_trace *trace)
{
	const struct core_vm *vm;

	if (trace->object != CORE_OBJECT_VM ||
	    (trace->before != CORE_VM_LIVE && trace->after != CORE_VM_LIVE))
		return false;
	if (trace->before != CORE_VM_LIVE)
		return trace->cause.reason == CORE_WHY_TAKEOVER;
	for (uint32_t age = 1; age <= CORE_TRACE_MAX && age <= st->trace_total; age++) {
		const struct core_trace *entry =
			&st->trace[(st->trace_next + CORE_TRACE_MAX - age) % CORE_TRACE_MAX];

		if (entry->object == CORE_OBJECT_VM && entry->seq <= trace->seq &&
		    entry->before != CORE_VM_LIVE && entry->after == CORE_VM_LIVE &&
		    core_str_equal(entry->name, trace->name))
			return entry->cause.reason == CORE_WHY_TAKEOVER;
	}
	vm = core_vm_find(st, trace->name, NULL);
	return trace->cause.reason == CORE_WHY_TAKEOVER_DONE || (vm && core_vm_is_taken_over(vm));
}
