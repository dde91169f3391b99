/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A lost node that is proven on some LUNs and not on others: one LUN is dead, or the node's key was gone there.
 *
 * Decides: which of its volumes and VMs are taken over all the same.  A volume needs the proof on its own LUN; a VM needs it on
 * the LUNs of all its disks, and is held as long as after a whole proof.  Never: frees a resource, or a VM without a disk
 * on a volume; these wait for core_node_over().
 */
#include "clusterd/core/internal.h"
#include "clusterd/core/node/hold.h"
#include "clusterd/core/node/loss.h"
#include "clusterd/core/volume/successor.h"

#define AFTER_MS 3000u /* a whole proof is there by then, unless something is wrong */

static bool vm_proven(const struct core_state *st, const struct core_vm *vm, uint8_t node)
{
	bool any = false;

	for (uint8_t i = 0; i < core_disks_held(vm); i++) {
		uint16_t volume = vm->config.disks[i].volume;

		if (volume == CORE_NONE)
			continue;
		if (!core_partial_released(&st->volumes[volume], node) && !CORE_MUTANT(294))
			return false;
		any = true;
	}
	return any;
}

static bool volume_proven(const struct core_state *st, const struct core_volume *v, core_nodes bit)
{
	return v->state != CORE_VOLUME_UNUSED && !core_volume_idle(st, v) && (v->registered & v->fenced & bit);
}

/* Whether a release would free anything. */
static bool any_proven(const struct core_state *st, const struct core_node *n)
{
	core_nodes bit = CORE_NODE_BIT(n->id);

	for (uint16_t i = 0; i < st->volume_count; i++)
		if (volume_proven(st, &st->volumes[i], bit))
			return true;
	for (uint16_t i = 0; i < st->vm_count && st->level >= CORE_LEVEL_R4; i++)
		if (st->vms[i].state != CORE_VM_UNUSED && (st->vms[i].copies & bit) && vm_proven(st, &st->vms[i], n->id))
			return true;
	return false;
}

static void volume_release(struct core_state *st, struct core_node *n, uint16_t index)
{
	if (st->level >= CORE_LEVEL_R4 && st->volumes[index].owner == n->id)
		core_successors_choose(st, n->id);
	core_effects_drop(st, 0, n->id, index, CORE_NONE);
	core_volume_node_over(st, index, n, CORE_PROOF_PR);
	st->volumes[index].fenced |= CORE_NODE_BIT(n->id);
}

void core_partial_release(struct core_state *st, struct core_node *n, unsigned open)
{
	core_nodes bit = CORE_NODE_BIT(n->id);

	if (st->now_ms < n->since_ms + AFTER_MS) {
		/* A new owner need not wait for the other LUNs. VMs do, because the complete proof may shorten their delay. */
		for (uint16_t i = 0; i < st->volume_count && st->level >= CORE_LEVEL_R4; i++)
			if (volume_proven(st, &st->volumes[i], bit) && st->volumes[i].owner == n->id && st->volumes[i].state != CORE_VOLUME_ADDING)
				volume_release(st, n, i);
		return;
	}
	if (st->level < CORE_LEVEL_R2 || !any_proven(st, n))
		return;
	n->hold_until_ms = CORE_MUTANT(295) ? st->now_ms : core_hold_until(st, n, CORE_PROOF_PR);
	core_trace_add(st, CORE_OBJECT_NODE, n->name, n->state, n->state, core_cause(CORE_WHY_FENCE_PARTIAL, 0, open, 0));
	for (uint16_t i = 0; i < st->volume_count; i++)
		if (volume_proven(st, &st->volumes[i], bit))
			volume_release(st, n, i);
	for (uint16_t i = 0; i < st->vm_count; i++) {
		if (st->vms[i].state == CORE_VM_UNUSED || !vm_proven(st, &st->vms[i], n->id))
			continue;
		core_effects_drop(st, 0, n->id, CORE_NONE, i);
		core_vm_node_over(st, i, n);
	}
}
