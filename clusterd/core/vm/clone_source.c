/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See clone_source.h. */
#include "clusterd/core/vm/clone_source.h"

#include "clusterd/core/capacity/idle.h"
#include "clusterd/core/internal.h"

const struct core_vm *core_clone_of(const struct core_state *st, const struct core_vm *vm)
{
	CORE_EACH_BUSY_VM(st, i)
	{
		if (st->vms[i].state == CORE_VM_CREATING &&
		    st->vms[i].from == core_vm_index(st, vm) + 1)
			return &st->vms[i];
	}
	return NULL;
}

const struct core_vm *core_live_clone_of(const struct core_state *st, const struct core_vm *vm)
{
	const struct core_vm *clone = vm->layers.count ? core_clone_of(st, vm) : NULL;

	return clone && clone->from_running ? clone : NULL;
}

bool core_clone_source_fits(const struct core_state *st, const struct core_vm *vm)
{
	const struct core_vm *source = vm->from ? &st->vms[vm->from - 1] : NULL;

	if (!vm->from_running || vm->state != CORE_VM_CREATING)
		return true;
	if (!source || source->config.disk_count != vm->config.disk_count)
		return false;
	for (uint8_t i = 0; i < vm->config.disk_count; i++)
		if (vm->config.disks[i].volume != CORE_NONE &&
		    source->config.disks[i].volume == CORE_NONE)
			return false;
	return true;
}

uint8_t core_clone_layer(const struct core_state *st, const struct core_vm *clone)
{
	const struct core_layers *l = &st->vms[clone->from - 1].layers;

	return clone->from_running && !CORE_MUTANT(1603) ? core_layer_below(l, l->current)
							 : l->current;
}

/*
 * csvd serves the files of a running VM only to the VM's node and to their volume's owner.  The
 * owner can go on reading when the VM migrates or fails over.
 */
uint8_t core_clone_node(const struct core_state *st, const struct core_vm *clone, uint8_t disk)
{
	const struct core_vm *vm = clone->from_running ? &st->vms[clone->from - 1] : clone;

	return st->volumes[vm->config.disks[disk].volume].owner;
}
