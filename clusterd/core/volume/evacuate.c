/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Migrates VMs live from a node whose I/O is redirected to nodes with a path to the LUN. */
#include "clusterd/core/internal.h"
#include "clusterd/core/vm/moves.h"
#include "clusterd/core/vm/place.h"

bool core_evacuate_wanted(const struct core_state *st, const struct core_vm *vm)
{
	for (uint8_t i = 0; i < vm->config.disk_count; i++) {
		uint16_t volume = vm->config.disks[i].volume;

		if (volume != CORE_NONE &&
		    st->volumes[volume].redirect.fenced & CORE_NODE_BIT(vm->node))
			return vm->policy.manager != CORE_MANAGER_PACEMAKER && !CORE_MUTANT(603);
	}
	return false;
}

/* A migration's last step needs every disk. */
static bool disks_respond(const struct core_state *st, const struct core_vm *vm)
{
	for (uint8_t i = 0; i < vm->config.disk_count; i++) {
		uint16_t index = vm->config.disks[i].volume;
		const struct core_volume *v = index == CORE_NONE ? NULL : &st->volumes[index];

		if (v && (v->state != CORE_VOLUME_ACTIVE || (v->mute & CORE_NODE_BIT(vm->node) &&
							     !core_redirect_active(v, vm->node))))
			return false;
	}
	return true;
}

void core_evacuate_reconcile(struct core_state *st, struct core_pass *pass, struct core_vm *vm)
{
	uint16_t index = core_vm_index(st, vm);
	uint8_t rung = core_rung_next(vm), target;
	struct core_moves moves;

	if (!core_evacuate_wanted(st, vm) || !core_vm_movable(st, vm) ||
	    !core_node_ok(st, vm->node) || st->nodes[vm->node].state == CORE_NODE_DRAINING ||
	    !disks_respond(st, vm))
		return;
	/* The VM works where it is, so a long pause is not justified. */
	if (rung > CORE_RUNG_THROTTLED) {
		vm->migration.rung = CORE_RUNG_LIVE;
		vm->retry_ms = st->now_ms + CORE_DRAIN_AGAIN_MS;
		return;
	}
	core_moves_count(st, &moves);
	if (moves.out[vm->node] >= st->settings.migrations_out)
		return;
	target = core_room_place(st, core_pass_room(st, pass, index), index,
				 CORE_NODE_BIT(vm->node) | core_moves_full(st, &moves));
	if (!target)
		return;
	if (!vm->home && vm->policy.failback != CORE_FAILBACK_NEVER)
		vm->home = vm->node;
	core_trace_add(st, CORE_OBJECT_VM, vm->config.name, vm->state, vm->state,
		       core_cause(CORE_WHY_VM_EVACUATED, vm->node, 0, 0));
	core_migrate_start(st, vm, target, (enum core_rung)rung, true);
}
