/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Planned shutdowns and Pacemaker's fences, and their invariants:
 *
 *   S1  a node that announced a shutdown is not powered off, except on an operator's order
 *   S2  a guest that shuts down with its node keeps its run order
 *   S3  a node that was cut with --keep-out gets no keys before it reboots or is unfenced
 *   S4  a node that shuts down does not wait for a target while no other node is up
 *
 * No run lasts as long as the grace period after which S1 ends.
 */
#include "tests/sim/shutdown.h"

#include <string.h>

static struct {
	uint8_t state[CL_NODES_MAX + 1];
	bool announced[CL_NODES_MAX + 1];
	bool left_announced[CL_NODES_MAX + 1];
	bool kept_out[CL_NODES_MAX + 1];
	bool shuts_down[SIM_VMS];
} seen;

static void step_add(struct plan *plan, struct plan_step step, uint32_t limit_ms)
{
	if (plan->count < PLAN_STEPS - 1 && step.at_ms < limit_ms)
		plan->steps[plan->count++] = step;
}

/* What drain-node and systemd do; each phase may be cut short. */
static void reboot_add(struct plan *plan, uint8_t node, uint32_t at_ms, uint64_t dice,
		       uint32_t limit_ms)
{
	struct plan_step step = { .at_ms = at_ms,
				  .act = PLAN_NODE_PAUSE,
				  .node = node,
				  .peer = node,
				  .value = SIM_PAUSE_SHUTDOWN_DRAIN };

	step_add(plan, step, limit_ms);
	step.at_ms += (uint32_t)(dice % 4000);
	step.value = SIM_PAUSE_SHUTDOWN_STOP;
	if (dice >> 12 & 1)
		step_add(plan, step, limit_ms);
	step = (struct plan_step){ .at_ms = step.at_ms + (uint32_t)((dice >> 16) % 3000),
				   .act = PLAN_DAEMON,
				   .node = node };
	step_add(plan, step, limit_ms);
	step.at_ms += (uint32_t)((dice >> 32) % 2000);
	step.act = PLAN_POWER;
	step.for_ms = 3000 + (uint32_t)((dice >> 48) % 15000);
	step_add(plan, step, limit_ms);
}

void sim_shutdown_plan(struct plan *plan, uint64_t seed, uint32_t limit_ms)
{
	uint64_t dice = cl_hash64(seed, "shutdown", 8);
	uint32_t at_ms = 13000 + (uint32_t)((dice >> 16) % 15000);
	bool all = (dice >> 8) % 3 == 0;

	for (uint32_t i = 0; i < plan->count; i++)
		if (plan->steps[i].act == PLAN_NODE_CUT)
			plan->steps[i].value = (int32_t)(dice >> 40 & 1);
	if (dice % 10)
		return;
	for (uint8_t node = 1; node <= plan->nodes; node++)
		if (all || node == 1 + (dice >> 48) % plan->nodes)
			reboot_add(plan, node, at_ms + node * 7u, cl_hash64(dice, &node, 1),
				   limit_ms);
}

void sim_shutdown_start(void)
{
	memset(&seen, 0, sizeof(seen));
}

bool sim_shutdown_step(const struct plan_step *step)
{
	static struct core_command cmd;

	if ((step->act != PLAN_NODE_PAUSE && step->act != PLAN_NODE_RESUME) || step->value < 2)
		return false;
	memset(&cmd, 0, offsetof(struct core_command, report));
	cmd.name[0] = 'n';
	cmd.name[1] = (char)('0' + step->peer);
	cmd.shutdown = step->act == PLAN_NODE_PAUSE;
	cmd.unfence = !cmd.shutdown;
	cmd.drain = cmd.shutdown && step->value == SIM_PAUSE_SHUTDOWN_DRAIN;
	cmd.kind = cmd.shutdown ? CORE_CMD_NODE_PAUSE : CORE_CMD_NODE_RESUME;
	sim_command(step->node, PLAN_ACT_NONE, 0, false, &cmd);
	return true;
}

static bool operator_fences(uint8_t node)
{
	for (uint32_t i = 0; i < sim.plan.count; i++)
		if (sim.plan.steps[i].act == PLAN_NODE_FENCE && sim.plan.steps[i].peer == node)
			return true;
	return false;
}

/* Something other than the shutdown may withdraw the VM's run order. */
static bool may_stop(int vm)
{
	for (uint32_t i = 0; i < sim.plan.count; i++) {
		const struct plan_step *step = &sim.plan.steps[i];

		if (step->vm == vm && (step->act == PLAN_VM_STOP || step->act == PLAN_GUEST))
			return true;
	}
	return sim.plan.plays || (sim.plan.managed >> vm & 1);
}

static void node_trace(const struct core_trace *trace)
{
	uint8_t id = (uint8_t)(trace->name[1] - '0');

	seen.state[id] = trace->after;
	if (trace->after == CORE_NODE_LOST && trace->before != CORE_NODE_LOST)
		seen.left_announced[id] = seen.announced[id];
	switch (trace->cause.reason) {
	case CORE_WHY_SHUTDOWN_ANNOUNCED:
	case CORE_WHY_SHUTDOWN_CANCELLED:
		seen.announced[id] = trace->cause.reason == CORE_WHY_SHUTDOWN_ANNOUNCED;
		break;
	case CORE_WHY_KEPT_OUT:
	case CORE_WHY_UNFENCED:
		seen.kept_out[id] = trace->cause.reason == CORE_WHY_KEPT_OUT;
		break;
	case CORE_WHY_NODE_ADDED:
	case CORE_WHY_HELLO_NEW_BOOT:
		seen.announced[id] = seen.kept_out[id] = false;
		break;
	case CORE_WHY_ADMITTED_AGAIN:
		if (seen.kept_out[id])
			sim_fail("S3: node %u was fenced for Pacemaker, and is admitted again", id);
		break;
	case CORE_WHY_POWER_STARTED:
		if (seen.left_announced[id] && !operator_fences(id))
			sim_fail("S1: node %u is powered off during its planned shutdown", id);
		break;
	default:
		break;
	}
}

static bool any_node_comes_or_is_up(void)
{
	for (unsigned id = 1; id <= sim.count; id++)
		if (seen.state[id] == CORE_NODE_UP || seen.state[id] == CORE_NODE_JOINING ||
		    seen.state[id] == CORE_NODE_SILENT)
			return true;
	return false;
}

void sim_shutdown_trace(const struct core_trace *trace)
{
	int vm = trace->object == CORE_OBJECT_VM ? sim_vm_of(trace->name) : -1;

	if (trace->object == CORE_OBJECT_NODE)
		node_trace(trace);
	if (vm < 0)
		return;
	if (trace->after == CORE_VM_STOPPED && seen.shuts_down[vm] && !may_stop(vm))
		sim_fail("S2: v%d shut down with its node, and stays stopped", vm);
	if (trace->cause.reason == CORE_WHY_DRAIN_NO_TARGET && seen.announced[trace->cause.node] &&
	    !any_node_comes_or_is_up())
		sim_fail("S4: v%d waits for a target, and no other node is up", vm);
	if (trace->cause.reason == CORE_WHY_SHUTDOWN_GUEST)
		seen.shuts_down[vm] = true;
	else if (trace->after != CORE_VM_STOPPING && trace->after != CORE_VM_UNKNOWN)
		seen.shuts_down[vm] = false;
}
