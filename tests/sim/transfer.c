/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * In one world of sixteen VMs leave for another cluster, which is not modelled.  A running VM is copied at some moment; its vmm may
 * end at once; the log is asked seconds later, by any node.  Later an operator claims the VM back.
 *
 *   I38  while the log says that a VM has left, no process has run it since it was copied
 */
#include "tests/sim/sim.h"

#include <stddef.h>
#include <string.h>

#define FROM_MS 13000u

static struct {
	uint64_t next_at, leave_at;
	uint64_t left[SIM_VMS]; /* the newest generation that was copied */
	struct core_command leave;
	uint64_t rng;
} g;

void sim_transfer_reset(void)
{
	g.next_at = g.leave_at = 0;
	memset(g.left, 0, sizeof(g.left));
	g.rng = sim.plan.world_seed;
}

/* Chance of its own. */
static uint32_t below(uint32_t n)
{
	g.rng = g.rng * 6364136223846793005u + 1442695040888963407u;
	return (uint32_t)(g.rng >> 33) % n;
}

static void copy(const struct core_state *st, const struct core_vm *vm)
{
	const uint32_t id = (uint32_t)sim_vm_of(vm->config.name);
	const struct sim_vm *p = &sim.nodes[vm->node].vms[id];

	if (vm->state != CORE_VM_RUNNING || p->state != SIM_VM_RUNNING || p->generation != vm->generation)
		return;
	memset(&g.leave, 0, offsetof(struct core_command, report));
	g.leave.kind = CORE_CMD_VM_LEAVE;
	strcpy(g.leave.name, vm->config.name);
	strcpy(g.leave.target, "other");
	g.leave.generation = p->generation;
	if (p->generation > g.left[id]) /* an isolated node can copy an older one */
		g.left[id] = p->generation;
	core_command_mean(st, &g.leave);
	g.leave_at = sim.now + 1 + below(below(2) ? 100 : 6000);
	if (below(2))
		sim_vmm_die(vm->node, id);
}

void sim_transfer_operate(uint8_t node)
{
	const struct core_state *st = &sim.nodes[node].r->st;
	static struct core_command claim;
	const struct core_vm *vm;

	if (!(sim.plan.plays & PLAN_PLAYS_TRANSFERS) || sim.healed || sim.now < FROM_MS || sim.now < g.next_at || sim.now < g.leave_at ||
	    !st->vm_count)
		return;
	g.next_at = sim.now + 500 + below(2000);
	if (g.leave_at) {
		g.leave_at = 0;
		sim_command(node, PLAN_ACT_NONE, 0, false, &g.leave);
		return;
	}
	vm = &st->vms[below(st->vm_count)];
	if (vm->state == CORE_VM_UNUSED)
		return;
	if (!vm->transfer.step) {
		copy(st, vm);
		if (g.leave_at)
			g.next_at = sim.now;
		return;
	}
	memset(&claim, 0, offsetof(struct core_command, report));
	claim.kind = below(2) ? CORE_CMD_VM_CLAIM : CORE_CMD_VM_START;
	strcpy(claim.name, vm->config.name);
	core_command_mean(st, &claim);
	sim_command(node, PLAN_ACT_NONE, 0, false, &claim);
}

void sim_transfer_commit(uint8_t node)
{
	const struct core_state *st = &sim.nodes[node].r->st;
	const struct core_vm *vm;

	if (!(sim.plan.plays & PLAN_PLAYS_TRANSFERS) || st->applied_seq != sim.commit_max)
		return;
	for (vm = st->vms; vm < st->vms + st->vm_count; vm++) {
		int id = vm->transfer.step == CORE_TRANSFER_LEFT ? sim_vm_of(vm->config.name) : -1;

		if (id >= 0 && sim.top_generation[id] > g.left[id])
			sim_fail("I38: v%d has left with generation %llu, and generation %llu has run here", id, (unsigned long long)g.left[id],
				 (unsigned long long)sim.top_generation[id]);
	}
}
