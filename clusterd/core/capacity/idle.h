/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Idle VMs: stopped, or running with nothing to do and no deadline. Reconciliation and timers skip
 * them, and placement reads their summaries, so an entry's cost depends on the busy VMs.
 *
 * The set is a cache. It is not in snapshots and never changes a decision. Code that changes a VM
 * must wake it first; that is done for the VM named by a command or a result, for every change of
 * a VM's state, and for the VMs of a node whose state changes. The simulator checks this.
 */
#ifndef CLUSTERD_CORE_CAPACITY_IDLE_H
#define CLUSTERD_CORE_CAPACITY_IDLE_H

#include "clusterd/core/core.h"

static inline bool core_vm_is_idle(const struct core_state *st, uint16_t index)
{
	return st->idle[index / 64] >> index % 64 & 1;
}

static inline uint64_t core_key_bits(uint64_t key)
{
	key *= 0x9e3779b97f4a7c15u;
	return 1ull << (key >> 58) | 1ull << (key >> 52 & 63) | 1ull << (key >> 46 & 63);
}

/* False: the VM has no name or disk with this key (lookup.h), and its record need not be read. */
static inline bool core_vm_may_have(const struct core_state *st, uint16_t index, uint64_t key)
{
	return !(core_key_bits(key) & ~st->summaries[index].keys) || !core_vm_is_idle(st, index);
}

static inline void core_vm_wake(struct core_state *st, const struct core_vm *vm)
{
	size_t index = (size_t)(vm - st->vms);

	st->idle[index / 64] &= ~(1ull << index % 64);
}

/* The first VM from `index` on that is not idle; vm_count or more if there is none. */
static inline uint16_t core_busy_next(const struct core_state *st, unsigned index)
{
	for (; index < st->vm_count; index = (index | 63) + 1) {
		uint64_t busy = ~st->idle[index / 64] >> index % 64;

		if (busy)
			return (uint16_t)(index + (unsigned)__builtin_ctzll(busy));
	}
	return st->vm_count;
}

#define CORE_EACH_BUSY_VM(st, i)                                                                   \
	for (uint16_t i = core_busy_next(st, 0); (i) < (st)->vm_count;                             \
	     (i) = core_busy_next(st, (i) + 1u))

static inline void core_node_vms_wake(struct core_state *st, uint8_t node)
{
	for (uint16_t i = 0; i < st->vm_count; i++)
		if (core_vm_is_idle(st, i) && st->summaries[i].at & CORE_NODE_BIT(node))
			core_vm_wake(st, &st->vms[i]);
}

static inline void core_vms_wake(struct core_state *st)
{
	for (unsigned word = 0; word * 64 < st->vm_count; word++)
		st->idle[word] = 0;
}

/* Wakes the VMs that the command may change. */
void core_command_wake(struct core_state *st, const struct core_command *cmd);
/* Marks the VMs that have become idle. */
void core_idle_update(struct core_state *st);
/* A VM that was changed while it was marked idle, or NULL. */
const struct core_vm *core_idle_stale(const struct core_state *st);

#endif
