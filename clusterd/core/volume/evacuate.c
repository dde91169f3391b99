/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Migrates VMs live from a node that has lost the path to their LUN, or one of their networks. */
#include "clusterd/core/internal.h"
#include "clusterd/core/vm/moves.h"
#include "clusterd/core/vm/place.h"

static bool redirected(const struct core_state *st, const struct core_vm *vm)
{
	for (uint8_t i = 0; i < vm->config.disk_count; i++) {
		uint16_t volume = vm->config.disks[i].volume;

		if (volume != CORE_NONE &&
		    st->volumes[volume].redirect.fenced & CORE_NODE_BIT(vm->node))
			return vm->policy.manager != CORE_MANAGER_PACEMAKER && !CORE_MUTANT(603);
	}
	return false;
}

bool core_evacuate_wanted(const struct core_state *st, const struct core_vm *vm)
{
	return redirected(st, vm) || core_net_troubled(st, vm);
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
	const bool storage = redirected(st, vm);
	const core_nodes targets = storage ? (core_nodes)~0u : core_net_refuges(st, vm);
	struct core_moves moves;

	if (!targets || !core_vm_movable(st, vm) || !core_node_ok(st, vm->node) ||
	    st->nodes[vm->node].state == CORE_NODE_DRAINING || !disks_respond(st, vm))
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
	target = core_room_rescue(st, core_pass_room(st, pass, index), index,
				  CORE_NODE_BIT(vm->node) | core_moves_full(st, &moves) |
					  (core_nodes)~targets);
	if (!target)
		return;
	if (storage && !vm->home && vm->policy.failback != CORE_FAILBACK_NEVER)
		vm->home = vm->node;
	core_vm_trace(st, vm, storage ? CORE_WHY_VM_EVACUATED : CORE_WHY_NET_EVACUATED, vm->node, 0,
		      0);
	core_migrate_start(st, vm, target, (enum core_rung)rung, true);
}
