/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * VMs that are paused because their storage does not respond or is full.
 *
 * A paused VM stays in state RUNNING and resumes by itself.  It cannot migrate, because requests
 * in flight cannot be handed to another vmm.  It is powered off only where the operator has asked
 * for that: by storage-limit-s, or by a drain if the VM's drain policy is "shutdown".  Any other
 * drain fails its job after CORE_DRAIN_PAUSED_MS; the node keeps draining, so the VM leaves as
 * soon as it resumes.
 */
#include "clusterd/core/vm/pause.h"

#include "clusterd/core/coder.h"
#include "clusterd/core/internal.h"
#include "clusterd/core/mutant.h"
#include "clusterd/core/vm/moves.h"
#include "clusterd/core/vm/place.h"

static void explain(struct core_state *st, struct core_vm *vm, struct core_cause cause)
{
	core_trace_add(st, CORE_OBJECT_VM, vm->config.name, vm->state, vm->state, cause);
	vm->cause = cause;
	core_cause_tell(st, &vm->cause);
}

bool core_pause_report(struct core_state *st, struct core_vm *vm, const struct core_command *cmd)
{
	uint8_t before = core_vm_paused(vm);

	if (st->level < CORE_LEVEL_R3)
		return cmd->trouble == CORE_TROUBLE_STORAGE;
	if (cmd->trouble != CORE_TROUBLE_OVER && cmd->trouble != CORE_TROUBLE_NO_SPACE &&
	    cmd->trouble != CORE_TROUBLE_STORAGE)
		return false;
	if (!before)
		vm->pause.since_ms = st->now_ms;
	vm->pause.trouble = cmd->trouble;
	vm->pause.generation = vm->generation;
	if (cmd->trouble == CORE_TROUBLE_STORAGE)
		explain(st, vm, core_cause(CORE_WHY_VM_STORAGE_PAUSED, vm->node, 0, 0));
	else if (cmd->trouble == CORE_TROUBLE_OVER && before == CORE_TROUBLE_STORAGE)
		explain(st, vm, core_cause(CORE_WHY_VM_STORAGE_RESUMED, vm->node, 0, 0));
	else /* A repeated OVER must not report free space after a storage pause. */
		return cmd->trouble == CORE_TROUBLE_OVER &&
		       vm->cause.reason == CORE_WHY_VM_STORAGE_RESUMED;
	return true;
}

static bool may_power_off(const struct core_state *st, const struct core_vm *vm)
{
	return vm->state == CORE_VM_RUNNING && vm->run && core_node_ok(st, vm->node) &&
	       vm->policy.manager != CORE_MANAGER_PACEMAKER;
}

/* The VM starts again when its vmm has exited and a node can run it. */
static void power_off(struct core_state *st, struct core_vm *vm, struct core_cause cause)
{
	vm->force = true;
	vm->retry_ms = 0;
	core_vm_set(st, vm, CORE_VM_STOPPING, cause);
	if (CORE_MUTANT(403)) /* planted: the vmm and its held writes are forgotten */
		core_vm_copy_ended(st, vm, vm->node, CORE_WHY_VM_STOPPED, false, 0);
	else
		core_vm_kill(st, vm, vm->node, vm->generation);
}

void core_pause_reconcile(struct core_state *st, struct core_vm *vm)
{
	if (st->level < CORE_LEVEL_R3)
		return;
	/* After power_off(), the operator's next `vm stop` must be graceful again. */
	if (vm->run && vm->state != CORE_VM_STOPPING)
		vm->force = false;
	if (st->disarmed || !may_power_off(st, vm))
		return;
	for (uint8_t i = 0; i < vm->config.disk_count; i++) {
		uint16_t volume = vm->config.disks[i].volume;
		uint64_t limit_ms =
			volume == CORE_NONE ? 0 : core_outage_limit_ms(st, &st->volumes[volume]);

		if (limit_ms && st->now_ms >= limit_ms) {
			power_off(st, vm,
				  core_cause(CORE_WHY_VM_STORAGE_LIMIT, vm->node, volume,
					     st->settings.storage_limit_s));
			return;
		}
	}
}

static uint64_t drain_deadline_ms(const struct core_node *n, uint64_t since_ms)
{
	return (since_ms > n->since_ms ? since_ms : n->since_ms) + CORE_DRAIN_PAUSED_MS;
}

/* When the drain stops waiting for this VM; 0: the VM is not paused on the node. */
static uint64_t vm_deadline_ms(const struct core_node *n, const struct core_vm *vm)
{
	if (vm->state == CORE_VM_UNUSED || vm->node != n->id || !core_vm_paused(vm))
		return 0;
	return drain_deadline_ms(n, vm->pause.since_ms);
}

/* When the drain stops waiting for this volume's LUN; 0: the node does not depend on it now. */
static uint64_t volume_deadline_ms(const struct core_state *st, const struct core_node *n,
				   uint16_t index)
{
	const struct core_volume *v = &st->volumes[index];

	if (!(v->mute & CORE_NODE_BIT(n->id)) || core_redirect_active(v, n->id) ||
	    !core_storage_used(st, index, n->id))
		return 0;
	return drain_deadline_ms(n, v->mute_ms);
}

static void drain_fail(struct core_state *st, struct core_node *n, enum core_reason why,
		       const char *name)
{
	struct core_cause cause = core_cause(why, n->id, CORE_DRAIN_PAUSED_MS / 1000, 0);
	const char *told = st->told;

	if (!n->job && n->cause.reason == why)
		return;
	st->told = name;
	core_cause_tell(st, &cause);
	core_trace_add(st, CORE_OBJECT_NODE, n->name, n->state, n->state, cause);
	n->cause = cause;
	core_job_end_reason(st, &n->job, false, cause);
	st->told = told;
}

static bool can_boot_elsewhere(const struct core_state *st, const struct core_vm *vm)
{
	struct core_room room;

	core_room_fill(st, &room);
	room.boots = true;
	return core_room_rescue(st, &room, core_vm_index(st, vm), CORE_NODE_BIT(vm->node)) != 0;
}

void core_pause_drain(struct core_state *st, struct core_node *n)
{
	const char *blocker = NULL;

	if (st->level < CORE_LEVEL_R3 || CORE_MUTANT(404))
		return;
	for (uint16_t i = 0; i < st->volume_count; i++) {
		uint64_t deadline_ms = volume_deadline_ms(st, n, i);

		if (deadline_ms && st->now_ms >= deadline_ms) {
			drain_fail(st, n, CORE_WHY_DRAIN_LUN_BLOCKS, st->volumes[i].name);
			return;
		}
	}
	for (uint16_t i = 0; i < st->vm_count; i++) {
		struct core_vm *vm = &st->vms[i];
		uint64_t deadline_ms = vm_deadline_ms(n, vm);

		if (!deadline_ms || st->now_ms < deadline_ms)
			continue;
		if (core_rung_last(vm) == CORE_RUNG_SHUTDOWN && may_power_off(st, vm) &&
		    can_boot_elsewhere(st, vm)) {
			vm->home = vm->home ? vm->home : n->id;
			vm->pause.since_ms = st->now_ms; /* the vmm gets as long again to exit */
			power_off(st, vm, core_cause(CORE_WHY_DRAIN_POWER_OFF, n->id, 0, 0));
		} else if (!blocker) {
			blocker = vm->config.name;
		}
	}
	if (blocker)
		drain_fail(st, n, CORE_WHY_DRAIN_VM_BLOCKS, blocker);
}

static bool drain_waits(const struct core_state *st, const struct core_node *n)
{
	for (uint16_t i = 0; i < st->volume_count; i++)
		if (volume_deadline_ms(st, n, i) > st->now_ms)
			return true;
	for (uint16_t i = 0; i < st->vm_count; i++)
		if (vm_deadline_ms(n, &st->vms[i]) > st->now_ms)
			return true;
	return false;
}

uint32_t core_pause_timer_ms(const struct core_state *st)
{
	uint32_t tick_ms = 0;

	if (st->level < CORE_LEVEL_R3)
		return 0;
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (st->nodes[id].state == CORE_NODE_DRAINING && drain_waits(st, &st->nodes[id]))
			return CORE_TICK_MS;
	for (uint16_t i = 0; i < st->volume_count; i++) {
		uint64_t limit_ms = core_outage_limit_ms(st, &st->volumes[i]);

		if (limit_ms <= st->now_ms)
			continue;
		if (limit_ms - st->now_ms <= 2ull * CORE_TICK_SLOW_MS)
			return CORE_TICK_MS;
		tick_ms = CORE_TICK_SLOW_MS;
	}
	return tick_ms;
}

void core_pause_code(struct coder *c, struct core_pause *pause)
{
	code_u8(c, &pause->trouble);
	if (c->r && pause->trouble > CORE_TROUBLE_STORAGE)
		c->r->bad = true;
	code_u64(c, &pause->generation);
	code_u64(c, &pause->since_ms);
}
