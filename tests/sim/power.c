/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The nodes' BMCs, and what must never be:
 *
 *   I18  nobody powers off a node that is back, or that was switched off for this loss already
 *
 * Each node has one, or none; the cluster has it as fence device p1, p2 ...  What a BMC does is of its kind; that the
 * executor fails or its reply is lost comes on top, as with every effect.
 */
#include "tests/sim/sim.h"

#include <errno.h>
#include <string.h>

#define SLOW_MS 12000u

static uint8_t kind_of(uint8_t node)
{
	return sim.plan.bmc[node % CL_ARRAY_LEN(sim.plan.bmc)];
}

void sim_power_build(void)
{
	static struct core_command cmd;

	for (uint8_t id = 1; id <= sim.count; id++) {
		if (!kind_of(id) || !sim.nodes[1].daemon || !(core_nodes_in(&sim.nodes[1].r->st) & CORE_NODE_BIT(id)))
			continue;
		memset(&cmd, 0, offsetof(struct core_command, report));
		cmd.kind = CORE_CMD_DEVICE_ADD;
		core_str_copy(cmd.device.name, sizeof(cmd.device.name), "p0");
		cmd.device.name[1] = (char)('0' + id);
		core_str_copy(cmd.device.agent, sizeof(cmd.device.agent), "fence_sim");
		core_str_copy(cmd.device.parameters, sizeof(cmd.device.parameters), cmd.device.name);
		cmd.device.level = 1;
		cmd.device.timeout_ms = 20000;
		cmd.device.nodes = CORE_NODE_BIT(id);
		sim_command(1, PLAN_ACT_NONE, 0, false, &cmd);
	}
}

uint32_t sim_power_delay(const struct core_effect *fx)
{
	return kind_of(fx->peer) == SIM_BMC_SLOW && !sim.healed ? sim_below(SLOW_MS) : 100 + sim_below(1500);
}

/* Is there an answer at all? */
static bool silent(uint8_t node)
{
	return kind_of(node) == SIM_BMC_MUTE || (kind_of(node) == SIM_BMC_STRIP && !sim.nodes[node].power);
}

uint16_t sim_power_test(struct sim_run *run)
{
	uint8_t peer = run->fx.peer;

	if (silent(peer))
		return ETIMEDOUT;
	run->says = sim.nodes[peer].power && kind_of(peer) != SIM_BMC_LIAR ? 1 : 2;
	return 0;
}

uint16_t sim_power_off_by(struct sim_run *run)
{
	uint8_t peer = run->fx.peer;

	if (silent(peer))
		return ETIMEDOUT;
	run->boots = UINT32_MAX;
	if (kind_of(peer) == SIM_BMC_LIAR || kind_of(peer) == SIM_BMC_TURNCOAT)
		return 0;
	run->boots = sim.nodes[peer].boots;
	/* Not at once: who is asked may be just dying, too. */
	sim_push(sim.now, SIM_EV_OFF, peer, 0, 0);
	return 0;
}

/* The machine is switched off; somebody switches it on again some time. */
void sim_power_cut(uint8_t node, const char *why)
{
	if (!sim.nodes[node].power)
		return;
	SIM_SAY("node %u: %s", node, why);
	sim_power_off(node);
	/* An order of long ago may come after all was well: then it all comes back once more. */
	if (sim.healed) {
		sim.well = false;
		sim.heal_at = sim.now;
	}
	sim_push(sim.now + 500 + sim_below(sim.healed ? 5000 : 20000), SIM_EV_BOOT, node, 0, 0);
}

bool sim_power_lied(uint8_t node)
{
	return kind_of(node) == SIM_BMC_TURNCOAT && !sim.healed;
}

/* The answer arrives: what the machine had when it was off is over.  What it has since it was switched on again is not. */
void sim_power_proven(const struct sim_run *run)
{
	if (run->boots == sim.nodes[run->fx.peer].boots)
		sim_oracle_proof(run->fx.peer);
}

void sim_power_begins(uint8_t executor, const struct core_effect *fx)
{
	const struct core_state *st = &sim.nodes[executor].r->st;
	const struct core_node *victim = &st->nodes[fx->peer];

	sim_oracle_fence(executor, fx);
	if (st->power[fx->peer].asked)
		return;
	if (victim->pr_key != fx->pr_key || victim->seen || core_node_ok(st, fx->peer))
		sim_fail("I18: node %u powers off node %u, which is back", executor, fx->peer);
	if (st->power[fx->peer].off)
		sim_fail("I18: node %u powers off node %u once more", executor, fx->peer);
	if (st->disarmed)
		sim_fail("I12: node %u powers off node %u although the cluster is disarmed", executor, fx->peer);
}
