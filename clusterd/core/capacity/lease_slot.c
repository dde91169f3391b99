/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See lease_slot.h. */
#include "clusterd/core/capacity/lease_slot.h"

#include "clusterd/core/internal.h"

/* What the other VMs mean for one VM's choice of a slot. */
struct occupancy {
	bool taken[CORE_VMS_MAX];
	uint16_t waiting; /* VMs of the volume with a lower index and no slot */
	core_nodes lapsed;
};

uint16_t core_lease_volume(const struct core_vm *vm)
{
	for (uint8_t i = 0; i < vm->config.disk_count; i++)
		if (vm->config.disks[i].volume < CORE_VOLUMES_MAX)
			return vm->config.disks[i].volume;
	return CORE_NONE;
}

uint16_t core_lease_slot(const struct core_state *st, uint16_t index)
{
	return st->vms[index].lease_volume ? st->vms[index].lease_slot : index;
}

static void occupancy_read(const struct core_state *st, uint16_t index, uint16_t volume,
			   struct occupancy *out)
{
	for (uint16_t i = 0; i < st->vm_count; i++) {
		const struct core_vm *vm = &st->vms[i];
		bool here;

		out->lapsed |= vm->lapsed;
		if (i == index || vm->state == CORE_VM_UNUSED)
			continue;
		here = core_lease_volume(vm) == volume;
		if (vm->lease_volume == volume + 1)
			out->taken[vm->lease_slot] = !CORE_MUTANT(560);
		else if (here && !vm->lease_volume &&
			 (vm->copies || (vm->hold_until_ms > st->now_ms && !CORE_MUTANT(566))))
			out->taken[i] = true; /* started before the level was raised */
		else if (here && i < index)
			out->waiting++;
	}
}

/*
 * Leaves a slot for each waiting VM, so the order of first starts does not matter: a copy of the
 * cluster's state chooses the same slots, and its starts meet this cluster's leases.
 */
static uint16_t slot_choose(const struct occupancy *occupancy)
{
	uint16_t slot = 0;

	for (unsigned skip = occupancy->waiting; occupancy->taken[slot] || skip; slot++)
		skip -= !occupancy->taken[slot];
	return slot;
}

/* With how many of the two block sizes the slot is beyond the lease area. */
static int overflow(uint16_t slot)
{
	return (slot >= CORE_LEASE_SLOTS_4K) + (slot >= CORE_LEASE_SLOTS_512);
}

static void slot_update(struct core_state *st, uint16_t index, uint16_t volume)
{
	struct core_vm *vm = &st->vms[index];
	struct occupancy occupancy = { 0 };
	uint16_t slot;

	occupancy_read(st, index, volume, &occupancy);
	st->lapsed |= occupancy.lapsed;
	slot = slot_choose(&occupancy);
	if (vm->lease_volume == volume + 1 && overflow(slot) >= overflow(vm->lease_slot))
		return;
	if (!vm->lease_volume && vm->copies && !occupancy.taken[index])
		slot = index;
	else
		vm->lapsed |= st->lapsed; /* they may have left another VM's lease in the slot */
	vm->lease_volume = (uint16_t)(volume + 1);
	vm->lease_slot = slot;
}

void core_lease_slot_assign(struct core_state *st, uint16_t index, enum core_effect_kind kind)
{
	const struct core_vm *vm;
	uint16_t volume;

	if (st->level < CORE_LEVEL_R3 || index >= st->vm_count ||
	    (kind != CORE_FX_VM_START && kind != CORE_FX_VM_INCOMING && kind != CORE_FX_VM_SAVE &&
	     kind != CORE_FX_VM_RESTORE))
		return;
	vm = &st->vms[index];
	volume = core_lease_volume(vm);
	if (volume == CORE_NONE)
		return;
	/* Only an operator's start looks for a lower slot: a failover must not search. */
	if (vm->lease_volume != volume + 1 ||
	    (kind == CORE_FX_VM_START && vm->job && overflow(vm->lease_slot)))
		slot_update(st, index, volume);
}
