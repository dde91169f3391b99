/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See moves.h. */
#include "clusterd/core/vm/moves.h"

#include "clusterd/core/capacity/idle.h"
#include "clusterd/core/internal.h"
#include "clusterd/core/vm/ops/conflicts.h"

bool core_vm_savable(const struct core_vm *vm)
{
	return vm->config.disk_count && vm->config.disks[0].volume != CORE_NONE;
}

uint8_t core_vm_paused(const struct core_vm *vm)
{
	if (vm->pause.generation != vm->generation || !(vm->copies & CORE_NODE_BIT(vm->node)))
		return 0;
	return vm->pause.trouble;
}

bool core_vm_movable(const struct core_state *st, const struct core_vm *vm)
{
	return vm->state == CORE_VM_RUNNING && vm->run && vm->copies == CORE_NODE_BIT(vm->node) &&
	       st->now_ms >= vm->retry_ms && (!vm->power.suspend.step || st->nodes[vm->node].state == CORE_NODE_DRAINING) &&
	       !core_vm_paused(vm) && !core_vm_conflict(st, vm, CORE_INTENT_MIGRATE);
}

void core_moves_count(const struct core_state *st, struct core_moves *moves)
{
	uint8_t id;

	for (id = 0; id <= CL_NODES_MAX; id++)
		moves->out[id] = moves->in[id] = 0;
	CORE_EACH_BUSY_VM(st, i) {
		const struct core_vm *vm = &st->vms[i];

		if (vm->state != CORE_VM_LIVE && vm->state != CORE_VM_QUICK)
			continue;
		moves->out[vm->migration.source]++;
		moves->in[vm->migration.target]++;
	}
}

core_nodes core_moves_full(const struct core_state *st, const struct core_moves *moves)
{
	core_nodes full = 0;
	uint8_t id;

	for (id = 1; id <= CL_NODES_MAX; id++)
		if (moves->in[id] >= st->settings.migrations_in)
			full |= CORE_NODE_BIT(id);
	return full;
}

uint8_t core_rung_next(const struct core_vm *vm)
{
	uint8_t rung = vm->migration.rung;

	if (vm->config.pci[0] && rung < CORE_RUNG_SHUTDOWN)
		return CORE_RUNG_SHUTDOWN;
	if (vm->power.suspend.step && rung < CORE_RUNG_QUICK)
		rung = CORE_RUNG_QUICK;
	if (rung == CORE_RUNG_PAUSE && vm->policy.max_pause_ms <= CORE_PAUSE_MS)
		rung++;
	if (rung == CORE_RUNG_QUICK && !core_vm_savable(vm))
		rung++;
	return rung;
}

uint8_t core_rung_last(const struct core_vm *vm)
{
	/* A paused guest has no downtime to avoid. */
	if (vm->power.suspend.step && vm->policy.drain < CORE_RUNG_QUICK)
		return CORE_RUNG_QUICK;
	return vm->policy.drain == CORE_RUNG_LIVE ? CORE_RUNG_PAUSE : vm->policy.drain;
}

bool core_drain_cause(uint16_t reason)
{
	return reason == CORE_WHY_DRAIN_NO_TARGET || reason == CORE_WHY_DRAIN_QUEUED || reason == CORE_WHY_DRAIN_STUCK ||
	       reason == CORE_WHY_DRAIN_REFUSED || reason == CORE_WHY_DRAIN_PACEMAKER || reason == CORE_WHY_FAILBACK_WAITS;
}

void core_drain_forget(const struct core_state *st, struct core_vm *vm)
{
	if (st->nodes[vm->node].state == CORE_NODE_DRAINING)
		return;
	vm->restart = false;
	if (vm->cause.reason == CORE_WHY_FAILBACK_WAITS && vm->home && st->nodes[vm->home].failback)
		return; /* it still does */
	if (core_drain_cause(vm->cause.reason))
		vm->cause = core_cause(CORE_WHY_VM_STARTED, vm->node, vm->generation, 0);
}

uint32_t core_rung_escalate_ms(const struct core_state *st, const struct core_vm *vm)
{
	const struct core_migration *m = &vm->migration;
	const bool ordered = st->nodes[m->source].state == CORE_NODE_DRAINING ||
			     (vm->home == m->target && st->nodes[m->target].failback && core_rung_last(vm) >= CORE_RUNG_QUICK);

	if (st->level < CORE_LEVEL_R4 || !m->drain)
		return 0;
	return ordered && vm->policy.max_pause_ms > CORE_PAUSE_MS ? vm->policy.max_pause_ms : CORE_PAUSE_MS;
}
