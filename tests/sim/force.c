/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The model of `quorum force` as clusterd runs it, and what must never be:
 *
 *   I60  a quorum is forced after the command has timed out, or with other members than it had
 *   I61  the command is accepted although this node can see that another one runs the cluster
 */
#include <string.h>

#include "tests/sim/sim.h"

#define COMMAND_TIMEOUT_MS 30000u

static bool uses_lun(uint8_t node, uint32_t volume)
{
	return sim_node_runs(node) && sim.nodes[node].daemon && !sim_mute(node, volume) &&
	       sim_may_write(node, volume) && !sim_volume_raw(volume);
}

static core_nodes heartbeats_seen_by(uint8_t node)
{
	core_nodes seen = 0;

	for (uint32_t id = 1; id <= sim.count; id++)
		for (uint32_t volume = 0; volume < sim.volume_count; volume++)
			if (uses_lun(node, volume) && uses_lun(id, volume))
				seen |= CORE_NODE_BIT(id);
	return seen;
}

static bool visibly_quorate(uint8_t node, uint8_t other)
{
	const struct sim_node *n = &sim.nodes[other];

	if (other == node || !n->daemon || !sim_node_runs(other) || !log_is_open(&n->r->log))
		return false;
	return (heartbeats_seen_by(node) & CORE_NODE_BIT(other)) ||
	       (sim.plan.witness == PLAN_SLOTS && !sim_witness_away(node) &&
		!sim_witness_away(other));
}

bool sim_force_ask(uint8_t node)
{
	struct replica *r = sim.nodes[node].r;
	int rc;

	replica_heartbeats(r, heartbeats_seen_by(node));
	rc = replica_force(r, sim_now(node));
	if (rc < 0) {
		SIM_SAY("node %u: refuses to force a quorum: %s", node, strerrorname_np(-rc));
		return false;
	}
	for (uint32_t id = 1; id <= sim.count; id++)
		if (visibly_quorate(node, id))
			sim_fail("I61: node %u forces a quorum while node %u has one", node, id);
	sim.witness.force = (struct sim_force){
		.node = node,
		.until_ms = sim.now + COMMAND_TIMEOUT_MS,
		.forced = r->st.forced,
		.members = r->members,
	};
	return true;
}

void sim_force_watch(uint8_t node)
{
	struct sim_force *f = &sim.witness.force;
	struct replica *r = sim.nodes[node].r;

	if (f->node != node)
		return;
	if (r->st.forced > f->forced) {
		if (!f->until_ms || r->members != f->members)
			sim_fail("I60: node %u forces a quorum that nobody asks for now", node);
		f->node = 0;
	} else if (f->until_ms && sim.now >= f->until_ms) {
		SIM_SAY("node %u: quorum force times out", node);
		replica_withdraw(r, r->force_cookie);
		f->until_ms = 0;
	}
}
