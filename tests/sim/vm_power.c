/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Operators pause, resume, save, reboot and reset VMs among the world's other commands and faults.
 *
 *   I50  a guest that the log calls paused executes nowhere
 *   I51  between `vm save` and the restore no guest has run and no checkpoint was applied
 */
#include "tests/sim/vm_power.h"

#include <errno.h>
#include <stddef.h>
#include <string.h>

#define FROM_MS 13000u

static struct {
	uint64_t next_at, rng;
	uint64_t generation[SIM_VMS]; /* of the guest in the image */
	uint32_t reverts[SIM_VMS];
} g;

void sim_vm_power_reset(void)
{
	memset(&g, 0, sizeof(g));
	g.rng = ~sim.plan.world_seed;
}

static uint32_t below(uint32_t n)
{
	g.rng = g.rng * 6364136223846793005u + 1442695040888963407u;
	return (uint32_t)(g.rng >> 33) % n;
}

/* The oracle expects an acknowledged VM to exist, so creations are left alone. */
static uint64_t task_to_cancel(const struct core_state *st)
{
	for (const struct core_job *task = st->jobs; task < st->jobs + st->job_count; task++)
		if (core_task_cancellable(st, task) && task->command != CORE_CMD_VM_CREATE &&
		    task->command != CORE_CMD_VM_CLONE)
			return task->id;
	return 0;
}

void sim_vm_power_operate(uint8_t node)
{
	const struct core_state *st = &sim.nodes[node].r->st;
	static struct core_command cmd;
	const struct core_vm *vm;

	if (!(sim.plan.plays & PLAN_PLAYS_VM_POWER) || sim.opt.calm.on || sim.healed ||
	    sim.now < FROM_MS || sim.now < g.next_at || !st->vm_count)
		return;
	g.next_at = sim.now + 20 + below(1500);
	vm = &st->vms[below(st->vm_count)];
	if (vm->state == CORE_VM_UNUSED || vm->policy.manager == CORE_MANAGER_PACEMAKER)
		return;
	memset(&cmd, 0, offsetof(struct core_command, report));
	memcpy(cmd.name, vm->config.name, sizeof(cmd.name));
	cmd.kind = CORE_CMD_VM_POWER;
	cmd.vm_action = (uint8_t)below(CORE_ACTIONS);
	if (!below(8)) {
		cmd.kind = CORE_CMD_VM_STOP;
		cmd.force = below(2);
	} else if (!below(8)) {
		cmd.kind = CORE_CMD_VM_STOP_TIMED;
		cmd.timeout_s = 1 + below(5);
	} else if (vm->power.suspend.step && below(2)) {
		cmd.kind = CORE_CMD_VM_MIGRATE;
	} else if (!below(4) && task_to_cancel(st)) {
		cmd.kind = CORE_CMD_TASK;
		cmd.task.id = task_to_cancel(st);
	} else if (vm->state == CORE_VM_STOPPED) {
		cmd.kind = CORE_CMD_VM_START;
	}
	sim_command(node, PLAN_ACT_NONE, 0, false, &cmd);
}

void sim_vm_power_commit(uint8_t node)
{
	const struct core_state *st = &sim.nodes[node].r->st;

	if (!(sim.plan.plays & PLAN_PLAYS_VM_POWER) || st->applied_seq != sim.commit_max)
		return;
	for (const struct core_vm *vm = st->vms; vm < st->vms + st->vm_count; vm++)
		if (vm->power.suspend.step == CORE_SUSPEND_PAUSED &&
		    sim_executes(vm->node, (uint32_t)sim_vm_of(vm->config.name)))
			sim_fail("I50: %s is paused in the log and executes on node %u",
				 vm->config.name, vm->node);
}

uint16_t sim_vm_power_pause(uint8_t node, uint32_t vm, const struct core_effect *fx)
{
	const struct sim_vm *p = &sim.nodes[node].vms[vm];

	if (p->generation != fx->generation ||
	    (p->state != SIM_VM_RUNNING && p->state != SIM_VM_PAUSED))
		return ESRCH;
	sim_process_set(node, vm, fx->flags & CORE_FLAG_KEEP ? SIM_VM_PAUSED : SIM_VM_RUNNING,
			p->generation);
	return 0;
}

void sim_vm_power_saved(uint8_t node, uint32_t vm, const struct core_effect *fx)
{
	if (fx->generation < g.generation[vm])
		return; /* a fenced node cannot write the image */
	g.generation[vm] = fx->generation;
	g.reverts[vm] = sim.nodes[node].r->st.vms[fx->vm].reverts;
}

void sim_vm_power_restored(uint8_t node, uint32_t vm, const struct core_effect *fx)
{
	const struct core_vm *v = &sim.nodes[node].r->st.vms[fx->vm];

	if (v->power.save.step == CORE_SAVE_KEPT && v->generation == fx->generation &&
	    sim_lease_holds(node) && sim_may_write(node, sim_volume_of(vm)) &&
	    (sim.top_generation[vm] > g.generation[vm] || v->reverts != g.reverts[vm]))
		sim_fail("I51: v%u is restored on node %u over disks that have changed", vm, node);
}
