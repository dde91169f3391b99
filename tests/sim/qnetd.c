/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The model of corosync-qnetd (tests/contract/qnetd_contract.c holds the real one to it), and what must never be:
 *
 *   I35  two nodes own one witness
 *
 * It decides when every session that it still has is a claim, and remembers nothing of sessions that have ended.
 */
#include "tests/sim/sim.h"

#define SILENT_MS 4500u

enum { NONE, CONNECTING, OPEN, CLAIMED };

void sim_qnetd_ask(uint8_t node, enum replica_arbiter_op op)
{
	struct sim_qnetd_session *s = &sim.witness.sessions[node];

	if (op == REPLICA_ARBITER_CLAIM || op == REPLICA_ARBITER_CLAIM_LOW) {
		SIM_SAY("node %u: claims the vote of qnetd", node);
		s->claims = true;
		s->low = op == REPLICA_ARBITER_CLAIM_LOW;
	} else {
		*s = (struct sim_qnetd_session){ .state = op == REPLICA_ARBITER_CONNECT ? CONNECTING : NONE, .heard = sim.now };
	}
}

static void decide(void)
{
	struct sim_qnetd_session *all = sim.witness.sessions;
	bool granted = false, waits = false, ordinary = false;

	for (uint8_t id = 1; id <= sim.count; id++) {
		if (all[id].state && sim.now - all[id].heard >= SILENT_MS)
			all[id] = (struct sim_qnetd_session){ .news = CORE_SESSION_ENDED };
		waits |= all[id].state == OPEN;
		ordinary |= all[id].state == CLAIMED && !all[id].low;
	}
	for (unsigned i = 0; i < sim.count && !waits; i++) {
		struct sim_qnetd_session *s = &all[1 + (i + sim.now) % sim.count];
		bool wins = !granted && !(s->low && ordinary);

		if (s->state != CLAIMED)
			continue;
		*s = (struct sim_qnetd_session){ .news = wins ? CORE_SESSION_GRANTED : CORE_SESSION_ENDED };
		granted |= wins;
	}
}

static void owner_check(uint8_t node)
{
	const struct replica_arbiter *a = &sim.nodes[node].r->arbiter;

	if (a->state != REPLICA_ARBITER_OWNER || sim.witness.owned[node] == a->id)
		return;
	SIM_SAY("node %u: owns the witness", node);
	for (uint8_t id = 1; id <= sim.count; id++)
		if (sim.witness.owned[id] == a->id)
			sim_fail("I35: nodes %u and %u own one witness", id, node);
	sim.witness.owned[node] = a->id;
}

void sim_qnetd_serve(uint8_t node)
{
	struct sim_qnetd_session *s = &sim.witness.sessions[node];
	uint8_t news;

	if (sim.plan.witness != PLAN_QNETD)
		return;
	decide();
	news = s->news;
	s->news = 0;
	if (sim_witness_away(node)) {
		sim_oracle_blame(node);
		news = news ? CORE_SESSION_ENDED : 0;
	} else if (s->state) {
		s->heard = sim.now;
		news = s->state == CONNECTING ? CORE_SESSION_OPEN : 0;
		s->state = s->claims ? CLAIMED : OPEN;
	}
	if (news)
		replica_arbiter(sim.nodes[node].r, sim_now(node), news);
	owner_check(node);
}
