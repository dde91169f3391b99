/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Emptying a node.
 *
 * A drain is a wish in the node's state (`drain`), looked at after every entry: it goes on after a restart of any
 * clusterd, after a reboot of the node, and after the death of whoever carried out a step.
 * VMs leave in the order of their priority, as many at a time as the caps allow, each by the ladder of
 * enum core_rung:
 *
 *   live -> throttled -> longer pause -> quick -> shutdown
 *         (a rung that is not possible for the VM is passed over)
 *
 * One stream climbs the three live rungs (core_rung_escalate_ms()).
 * A rung is left when the copy or the save itself failed, or after CORE_RUNG_TRIES other failures.  A VM whose
 * policy allows no further rung stays and says so; the ladder begins anew after CORE_DRAIN_AGAIN_MS.
 */
#include "clusterd/core/capacity/idle.h"
#include "clusterd/core/internal.h"
#include "clusterd/core/service/services.h"
#include "clusterd/core/tolerance/tolerance.h"
#include "clusterd/core/vm/moves.h"
#include "clusterd/core/vm/place.h"
#include "clusterd/core/vm/processor.h"

#include <string.h>

static void why_once(struct core_state *st, struct core_vm *vm, enum core_reason why, uint8_t node,
		     uint64_t n1, uint64_t n2)
{
	if (vm->cause.reason == why)
		return;
	core_vm_trace(st, vm, why, node, n1, n2);
	vm->cause = core_cause(why, node, n1, n2);
}

/* How long what no rung could move is left alone: as long as the drain has lasted, within bounds. */
static uint32_t again_ms(const struct core_state *st, const struct core_node *n)
{
	uint64_t lasted_ms = st->now_ms - n->since_ms;

	if (st->level < CORE_LEVEL_R2 || lasted_ms < CORE_DRAIN_AGAIN_MS)
		return CORE_DRAIN_AGAIN_MS;
	return lasted_ms < CORE_DRAIN_AGAIN_MAX_MS ? (uint32_t)lasted_ms : CORE_DRAIN_AGAIN_MAX_MS;
}

/* Where it can go by that rung. */
static uint8_t place(const struct core_state *st, struct core_room *room, const struct core_vm *vm, core_nodes except, uint8_t rung)
{
	room->boots = rung == CORE_RUNG_SHUTDOWN;
	if (st->nodes[vm->node].shutdown) /* a VM that stays would be stopped */
		return core_room_rescue(st, room, core_vm_index(st, vm), except);
	return core_room_place(st, room, core_vm_index(st, vm), except);
}

static void vm_leave(struct core_state *st, struct core_node *n, struct core_vm *vm,
		     struct core_moves *moves, struct core_room *room)
{
	core_nodes here = CORE_NODE_BIT(n->id);
	uint8_t rung = core_rung_next(vm), target;
	char last[CORE_TEXT_MAX];

	if (core_rung_last(vm) == CORE_RUNG_SHUTDOWN && core_processor_nowhere(st, vm, here))
		rung = CORE_RUNG_SHUTDOWN;
	if (rung > core_rung_last(vm)) {
		vm->migration.rung = CORE_RUNG_LIVE;
		vm->retry_ms = st->now_ms + again_ms(st, n);
		core_vm_trace(st, vm, CORE_WHY_DRAIN_STUCK, n->id, again_ms(st, n), 0);
		memcpy(last, vm->cause.text, sizeof(last));
		if (vm->config.pci[0])
			core_str_copy(last, sizeof(last), "a VM with PCI devices needs --drain shutdown");
		vm->cause = core_cause(CORE_WHY_DRAIN_STUCK, n->id, again_ms(st, n), 0);
		memcpy(vm->cause.text, last, sizeof(last));
		return;
	}
	target = place(st, room, vm, here | core_moves_full(st, moves), rung);
	if (moves->out[n->id] >= st->settings.migrations_out || !target) {
		if (!target && !place(st, room, vm, here, rung))
			why_once(st, vm, CORE_WHY_DRAIN_NO_TARGET, n->id, 0, 0);
		else
			why_once(st, vm, CORE_WHY_DRAIN_QUEUED, n->id, st->settings.migrations_out,
				 st->settings.migrations_in);
		return;
	}
	if (!vm->home)
		vm->home = n->id;
	if (rung == CORE_RUNG_SHUTDOWN) {
		core_vm_shutdown(st, vm);
		return;
	}
	if (rung == CORE_RUNG_QUICK)
		core_vm_trace(st, vm, CORE_WHY_MIG_FALL_BACK, n->id, 0, 0);
	if (core_migrate_start(st, vm, target, (enum core_rung)rung, true) == 0) {
		moves->out[n->id]++;
		moves->in[target]++;
	}
}

static bool volumes_leave(struct core_state *st, const struct core_node *n)
{
	bool left = false;
	uint16_t i;

	for (i = 0; i < st->volume_count; i++) {
		struct core_volume *v = &st->volumes[i];
		core_nodes unreachable = st->level >= CORE_LEVEL_R3 ? v->mute : 0;
		uint8_t id, best = 0;

		if (v->state == CORE_VOLUME_UNUSED || v->owner != n->id)
			continue;
		left = true;
		if (v->state != CORE_VOLUME_ACTIVE || v->want || st->now_ms < v->retry_ms)
			continue;
		/* Releasing and mounting both write to the LUN. */
		if (unreachable & CORE_NODE_BIT(n->id))
			continue;
		for (id = 1; id <= CL_NODES_MAX && !best; id++)
			if (id != n->id && core_node_up(st, id) && (v->attached & ~unreachable & CORE_NODE_BIT(id)))
				best = id;
		v->want = best;
		if (best)
			core_volume_reconcile(st, i);
	}
	return left;
}

static void drain_step(struct core_state *st, struct core_node *n)
{
	core_nodes here = CORE_NODE_BIT(n->id);
	bool left = false;
	struct core_moves moves;
	struct core_room room;
	int priority;

	core_pause_drain(st, n);
	core_moves_count(st, &moves);
	core_room_fill(st, &room);
	for (priority = CORE_PRIORITY_HIGH; priority >= CORE_PRIORITY_NONE; priority--)
		CORE_EACH_BUSY_VM(st, i) {
			struct core_vm *vm = &st->vms[i];

			if (vm->state == CORE_VM_UNUSED || !(core_vmm_nodes(vm) & here))
				continue;
			left = true;
			if (vm->policy.manager == CORE_MANAGER_PACEMAKER && !CORE_MUTANT(162)) {
				if (priority == CORE_PRIORITY_NONE)
					why_once(st, vm, CORE_WHY_DRAIN_PACEMAKER, n->id, 0, 0);
				continue;
			}
			if (vm->policy.priority == priority && vm->node == n->id && core_vm_movable(st, vm)) {
				vm_leave(st, n, vm, &moves, &room);
				core_room_update(st, &room, i);
			}
		}
	left |= volumes_leave(st, n);
	left |= core_services_at(st, n->id); /* they leave by themselves: service/place.c */
	if (left && !(CORE_MUTANT(131) && n->leave))
		return;
	if (n->leave) {
		core_leave_emptied(st, n);
		return;
	}
	core_node_set(st, n, CORE_NODE_PAUSED, core_cause(CORE_WHY_DRAINED, 0, 0, 0));
	core_job_end_reason(st, &n->job, true, core_cause(CORE_WHY_DRAINED, 0, 0, 0));
}

/* The job of `node resume --failback` ends when nothing is on its way home any more. */
static void failback_step(struct core_state *st, struct core_node *n)
{
	bool overdue = st->level >= CORE_LEVEL_R3 && st->now_ms >= core_failback_until_ms(st, n);
	uint16_t unplaced = 0;

	CORE_EACH_BUSY_VM(st, i) {
		const struct core_vm *vm = &st->vms[i];

		if (vm->node == n->id && core_cleanup_awaited(st, vm))
			return;
		if (vm->state == CORE_VM_UNUSED || vm->home != n->id || !vm->run || vm->power.suspend.step == CORE_SUSPEND_PAUSED ||
		    vm->state == CORE_VM_FAILED)
			continue;
		if (!overdue || vm->cause.reason != CORE_WHY_VM_NO_ROOM)
			return;
		unplaced++;
	}
	n->stayed += unplaced;
	n->failback = false;
	if (n->stayed)
		core_job_end_reason(st, &n->job, true, core_cause(CORE_WHY_FAILBACK_STAYED, n->id, n->stayed, 0));
	else
		core_job_end(st, &n->job, true, "failback complete");
}

void core_drain_reconcile(struct core_state *st, struct core_node *n)
{
	if (n->state == CORE_NODE_DRAINING && (st->members & CORE_NODE_BIT(n->id)))
		drain_step(st, n);
	else if (n->state == CORE_NODE_UP && n->failback)
		failback_step(st, n);
}
