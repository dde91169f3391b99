/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Dynamic memory.  A VM boots with its startup memory; while it runs it may use its grant, which its node asks for (or gives
 * back) by `vm-memory`, as its guest needs it (clusterd/balance/memory.c).
 *
 *   more   the log first, then the guest gets it        less   the guest first, then the log
 *
 * A command names the grant that it follows, so that one that was given up cannot come late: before a guest is told of more, its
 * node has an answer to its last word.  So what the log counts is never less than what the guest may use, and a node's memory is never promised twice.  A VM that
 * is copied to another node needs there what it has, one that boots there its startup memory.
 *
 * A restart that finds its startup memory nowhere for a while boots with the least; the rest lies in a file on its node until the
 * guest needs less (vmm/paging.c).
 *
 * More than its startup memory a VM gets only from what is needed by nobody else: if then any one node (or as many as `cluster
 * set --spare` says) were lost, all VMs would still find room.
 */
#include "clusterd/core/vm/memory.h"

#include "clusterd/core/internal.h"
#include "clusterd/core/vm/place.h"

#define REFUSE CORE_REFUSE

/* Only what was not asked for by an operator, who hears that there is no room. */
static uint64_t page_ms(const struct core_state *st, const struct core_vm *vm)
{
	uint64_t from = vm->wanted_ms > vm->hold_until_ms ? vm->wanted_ms : vm->hold_until_ms;

	if (st->level < CORE_LEVEL_R2 || vm->job || vm->policy.manager == CORE_MANAGER_PACEMAKER ||
	    core_memory_min(vm) == vm->config.memory_mib)
		return 0;
	return from + CORE_MEMORY_WAIT_MS;
}

bool core_memory_waits(const struct core_state *st, const struct core_vm *vm)
{
	return vm->state == CORE_VM_WAITING && vm->cause.reason == CORE_WHY_VM_NO_ROOM && page_ms(st, vm) > st->now_ms;
}

uint8_t core_memory_place(const struct core_state *st, struct core_room *room, const struct core_vm *vm)
{
	uint64_t from = page_ms(st, vm);

	if (!from || from > st->now_ms)
		return 0;
	core_room_size(st, room, core_vm_index(st, vm), core_memory_min(vm));
	return core_room_rescue(st, room, core_vm_index(st, vm), 0);
}

/*
 * With so much for this VM, would all find room, those that wait for it now and those of the nodes that may be lost next?  A
 * quorum does not depend on memory.
 */
static bool restarts_fit(const struct core_state *st, const struct core_vm *vm, uint32_t mib)
{
	uint8_t losses = st->settings.spare > 1 ? (uint8_t)st->settings.spare : 1;
	struct core_spare spare;
	struct core_room room;

	core_room_fill(st, &room);
	room.unreserved = true; /* only memory is in question */
	core_room_size(st, &room, core_vm_index(st, vm), mib);
	if (core_room_waits(st, &room))
		return false;
	core_room_spare(st, &room, losses, &spare);
	return spare.losses >= losses || spare.limit == CORE_SPARE_QUORUM;
}

static bool has_room(const struct core_state *st, const struct core_vm *vm, uint32_t mib)
{
	uint32_t used = core_node_used_mib(st, vm->node) - core_memory_mib(vm);

	return used + mib <= st->nodes[vm->node].memory_mib;
}

/* NULL: it can be granted so much. */
static const char *refusal(const struct core_state *st, const struct core_vm *vm, uint32_t mib)
{
	if (mib <= core_memory_mib(vm))
		return NULL;
	if (!has_room(st, vm, mib) && !CORE_MUTANT(251))
		return ": the node does not have enough free memory";
	if (mib > vm->config.memory_mib && !restarts_fit(st, vm, mib) && !CORE_MUTANT(253))
		return ": the remaining memory is reserved for failover";
	return NULL;
}

uint32_t core_memory_most(const struct core_state *st, const struct core_vm *vm)
{
	uint32_t has = core_memory_mib(vm), low = 0, high, max = core_memory_max(vm);

	if (max > vm->map_mib)
		max = vm->map_mib;
	if (max <= has)
		return has;
	high = (max - has + CORE_MEMORY_STEP - 1) / CORE_MEMORY_STEP;
	while (low < high) { /* low steps more can be had, more than high cannot */
		uint32_t steps = (low + high + 1) / 2, mib = has + steps * CORE_MEMORY_STEP;

		if (refusal(st, vm, mib < max ? mib : max))
			high = steps - 1;
		else
			low = steps;
	}
	has += low * CORE_MEMORY_STEP;
	return has < max ? has : max;
}

void core_op_vm_memory(struct core_state *st, struct core_vm *vm, const struct core_command *cmd, struct core_answer *ans)
{
	const char *why;

	if (st->level < CORE_LEVEL_R2)
		REFUSE(ans, LEVEL_TOO_LOW, "VM ", vm->config.name, ": dynamic memory needs functional level 8: clusterctl cluster level --raise");
	/* One that was given up and comes late could take back what the guest was told since. */
	if (vm->state != CORE_VM_RUNNING || vm->copies != CORE_NODE_BIT(vm->node) || vm->generation != cmd->generation ||
	    (vm->grant_seq != cmd->seen_seq && !CORE_MUTANT(252)))
		REFUSE(ans, BUSY, "VM ", vm->config.name, " has moved or changed since the memory request");
	if (!vm->grant_mib || cmd->memory_mib < CORE_MEMORY_MIB_MIN || cmd->memory_mib > vm->map_mib)
		REFUSE(ans, INVALID, "VM ", vm->config.name, ": the size is outside the guest's memory range, or the guest has no balloon device");
	why = refusal(st, vm, cmd->memory_mib);
	if (why)
		REFUSE(ans, NO_CAPACITY, "VM ", vm->config.name, why);
	vm->grant_mib = cmd->memory_mib;
	vm->grant_seq = st->applied_seq;
}
