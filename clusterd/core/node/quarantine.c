/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Quarantine: a node that is lost again and again does more harm than good.
 *
 * Decides: which losses count, and who stays out.  A loss is the node's own fault only if the
 * cluster kept its majority until the node was back.  Else what took the node may be what took
 * all of them: the power or the network of the site.
 *
 * No clock can say that (cluster time stands still without a majority), but the log can.  A
 * clusterd that had no majority, or has just started, names in its HELLO the epoch of the log in
 * which it found one.  When a majority of the voters names the same epoch there was no majority
 * just before it: one would have had a node in common with them, and that node would not have
 * been without.
 *
 *   epoch   4          7               9
 *   n1      --- lost   back --------   ---------   7: nobody else names it: its own fault
 *   n2      ------------------------   ---------   9: n1 and n2 name it: there was an outage,
 *   n3      ------------------------        lost      so that n3 is missing is not its fault
 *
 * Assumes: who had no majority says HELLO again.
 */
#include "clusterd/core/internal.h"

#include <string.h>

static unsigned losses_recent(const struct core_state *st, const struct core_node *n)
{
	unsigned count = 0;
	uint8_t i;

	for (i = 0; i < n->losses; i++)
		count += st->now_ms - n->lost_ms[i] < (uint64_t)st->quarantine.period_s * 1000;
	return count;
}

/* It was away at the last outage: lost before it or by it, and not back before it. */
static bool loss_shared(const struct core_state *st, const struct core_node *n)
{
	bool back = n->epoch > n->lost_epoch;

	if (CORE_MUTANT(73))
		return n->lost_epoch != 0; /* planted: nothing is ever a node's fault */
	return n->lost_epoch && n->lost_epoch < st->outage_epoch &&
	       (back ? n->epoch >= st->outage_epoch : n->doomed) && !CORE_MUTANT(72);
}

/* Its last loss is struck out if it was no fault of its own. */
static void loss_judge(struct core_state *st, struct core_node *n)
{
	if (!loss_shared(st, n))
		return;
	n->lost_epoch = 0;
	if (n->losses)
		n->losses--;
	core_trace_add(st, CORE_OBJECT_NODE, n->name, n->state, n->state,
		       core_cause(CORE_WHY_LOSS_SHARED, 0, 0, 0));
	if (n->state == CORE_NODE_QUARANTINED && losses_recent(st, n) < st->quarantine.losses)
		n->quarantine_until_ms = st->now_ms; /* it was back before the others had said so */
}

void core_quarantine_lost(struct core_state *st, struct core_node *n, enum core_reason why)
{
	n->lost_epoch = 0;
	/*
	 * A paused node is being worked on: that it goes away is no fault.  Nor is a key that is
	 * gone from an incarnation in good standing: the cluster takes keys only of those that it
	 * has given up.
	 */
	if (n->pause || core_drill_disrupts(st) || why == CORE_WHY_FENCE_ASKED || why == CORE_WHY_TOLD_TO_END || (why == CORE_WHY_KEY_LOST && st->level >= CORE_LEVEL_R2))
		return;
	if (n->losses == CORE_LOSSES_MAX) {
		memmove(n->lost_ms, n->lost_ms + 1, sizeof(n->lost_ms) - sizeof(n->lost_ms[0]));
		n->losses--;
	}
	n->lost_ms[n->losses++] = st->now_ms;
	if (st->level < CORE_LEVEL_R2)
		return;
	n->lost_epoch = n->epoch ? n->epoch : 1;
	loss_judge(st, n);
}

void core_quarantine_hello(struct core_state *st, struct core_node *n, uint64_t epoch)
{
	unsigned votes = 0, same = 0;
	uint8_t id;

	if (st->level < CORE_LEVEL_R2 || epoch <= n->epoch)
		return;
	if (!n->doomed || n->epoch > n->lost_epoch)
		n->lost_epoch = 0; /* it was back from that loss already */
	n->epoch = epoch;
	for (id = 1; id <= CL_NODES_MAX; id++) {
		votes += st->nodes[id].voter;
		same += st->nodes[id].voter && st->nodes[id].epoch == epoch;
	}
	if ((2 * same > votes || (CORE_MUTANT(83) && same > 1)) && epoch > st->outage_epoch)
		st->outage_epoch = epoch;
	for (id = 1; id <= CL_NODES_MAX; id++)
		loss_judge(st, &st->nodes[id]);
}

/*
 * Never the last one: another node must be up.  And never many at once (a quarter of the nodes, at
 * least one): when all of them flap, the fault is not theirs.
 */
static bool quarantine_due(const struct core_state *st, const struct core_node *n)
{
	unsigned nodes = 0, out = 0;
	bool other = false;
	uint8_t id;

	if (!st->quarantine.losses || st->level < CORE_LEVEL_QUARANTINE || CORE_MUTANT(51) ||
	    losses_recent(st, n) < st->quarantine.losses)
		return false;
	for (id = 1; id <= CL_NODES_MAX; id++) {
		nodes += st->nodes[id].state != CORE_NODE_UNUSED;
		out += st->nodes[id].state == CORE_NODE_QUARANTINED;
		other |= id != n->id && core_node_up(st, id);
	}
	return other && out < (nodes / 4 ? nodes / 4 : 1);
}

static bool quarantine_over(const struct core_state *st, const struct core_node *n)
{
	uint8_t id;

	if (st->now_ms >= n->quarantine_until_ms)
		return true;
	for (id = 1; id <= CL_NODES_MAX; id++)
		if (id != n->id &&
		    (core_node_ok(st, id) || st->nodes[id].state == CORE_NODE_JOINING ||
		     st->nodes[id].state == CORE_NODE_SILENT))
			return false;
	return true; /* better a node that flaps than none */
}

bool core_quarantine_holds(struct core_state *st, struct core_node *n)
{
	if (n->state != CORE_NODE_QUARANTINED && quarantine_due(st, n))
		n->quarantine_until_ms = st->now_ms + (uint64_t)st->quarantine.time_s * 1000;
	if (n->quarantine_until_ms && !quarantine_over(st, n)) {
		core_node_set(
			st, n, CORE_NODE_QUARANTINED,
			core_cause(CORE_WHY_QUARANTINED, 0,
				   st->level < CORE_LEVEL_R2 ? n->losses : losses_recent(st, n),
				   st->quarantine.time_s / 60));
		return true;
	}
	if (n->state == CORE_NODE_QUARANTINED) {
		n->losses = 0;
		core_node_set(st, n, CORE_NODE_QUARANTINED,
			      core_cause(CORE_WHY_QUARANTINE_OVER, 0, 0, 0));
	}
	return false;
}

bool core_quarantine_waits(const struct core_state *st, const struct core_node *n)
{
	return n->state != CORE_NODE_UNUSED &&
	       (n->state == CORE_NODE_QUARANTINED || losses_recent(st, n));
}
