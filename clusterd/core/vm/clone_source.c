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

/* The source's vmm may still write to the layer that the clone wants. */
static bool checkpoint_is_pending(const struct core_vm *source)
{
	return source->op.step == CORE_STEP_LAYER || source->op.step == CORE_STEP_REMAKE ||
	       (source->op.step == CORE_STEP_SWITCH && !CORE_MUTANT(1600));
}

bool core_clone_may_copy(const struct core_state *st, const struct core_vm *clone, uint8_t disk)
{
	const struct core_vm *source = &st->vms[clone->from - 1];
	const struct core_volume *v;

	if (core_vm_held(st, source))
		return false;
	if (!clone->from_running)
		return true;
	v = &st->volumes[source->config.disks[disk].volume];
	return !checkpoint_is_pending(source) && v->state == CORE_VOLUME_ACTIVE &&
	       core_node_ok(st, v->owner);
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

void core_clone_abort(struct core_state *st, const struct core_vm *source, const char *why)
{
	struct core_vm *clone = (struct core_vm *)core_live_clone_of(st, source);
	char text[CORE_TEXT_MAX];

	if (!clone || CORE_MUTANT(1602))
		return;
	core_text_join(text, sizeof(text), "VM ", source->config.name, " was not cloned: ", why,
		       NULL);
	core_job_end(st, &clone->job, false, text);
	core_vm_set(st, clone, CORE_VM_DELETING, core_cause(CORE_WHY_CLONE_ABORTED, 0, 0, 0));
}
