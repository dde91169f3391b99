/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A node that was given up is powered off, beside the fence on its LUNs; the first sufficient proof frees
 * what it held (docs/design/fencing.md#power).
 *
 *   LOST ---- fences on every LUN ---- all done: PROOF_PR, its VMs wait for the hold
 *        \--- POWER_OFF -------------- confirmed: its key is taken where that can be done, PROOF_POWER, no hold;
 *                                      after PROOF_PR: the hold ends at once
 *
 * Only what one node reports as DONE is proof, only for the incarnation that it was ordered for, and only by
 * devices that have said ON for this node while it ran.  UNKNOWN and FAILED: another node tries, less and less often.
 *
 * A node that was empty, or had announced a shutdown, is spared: a power off would interrupt a planned reboot and speed up nothing.
 * It is powered off only if its LUNs give no proof within a grace period, and never if it was both empty and paused.
 *
 * Never: powers off a node that has come back, or twice for one incarnation; but for an operator (`node fence`).
 * What comes of an answer is in powered.c.
 */
#include <string.h>

#include "clusterd/core/internal.h"
#include "clusterd/core/node/loss.h"

#define REBOOT_MS 600000u /* a large server's shutdown and firmware self-test */

bool core_power_can(const struct core_state *st, uint8_t node)
{
	uint32_t seen = 0, blind = 0;

	for (uint8_t i = 0; i < st->device_count; i++) {
		const struct core_device *d = &st->devices[i];
		uint32_t level = 1u << d->config.level;

		if (d->config.nodes & CORE_NODE_BIT(node))
			*(d->seen_on & CORE_NODE_BIT(node) ? &seen : &blind) |= level;
	}
	return CORE_MUTANT(102) ? seen | blind : seen & ~blind;
}

static struct core_effect *off_of(struct core_state *st, uint8_t node)
{
	for (uint16_t i = 0; i < st->effect_count; i++)
		if (st->effects[i].kind == CORE_FX_POWER_OFF && st->effects[i].peer == node)
			return &st->effects[i];
	return NULL;
}

/* Those that its devices have answered first; then whoever is there. */
uint8_t core_power_executor(const struct core_state *st, uint8_t victim, uint8_t last)
{
	core_nodes ok = 0, able = 0xffff;

	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (id != victim && core_node_ok(st, id))
			ok |= CORE_NODE_BIT(id);
	for (uint8_t i = 0; i < st->device_count; i++)
		if (st->devices[i].config.nodes & CORE_NODE_BIT(victim))
			able &= st->devices[i].able;
	return core_node_after(ok & able ? ok & able : ok, last);
}

void core_power_lost(struct core_state *st, struct core_node *n)
{
	struct core_power *p = &st->power[n->id];
	uint64_t until_ms;
	bool planned;

	if (st->level < CORE_LEVEL_R3 || !core_power_can(st, n->id) || CORE_MUTANT(480))
		return;
	/* A drill tests the LUNs' proof, and must not follow a wrong BMC address to a second node. */
	planned = n->shutdown || core_drill_disrupts(st);
	n->spared = planned || !core_node_held(st, n);
	if (!n->spared)
		return;
	until_ms = st->now_ms + (planned ? REBOOT_MS : takeover_ms(st, n));
	if (until_ms > p->retry_ms)
		p->retry_ms = until_ms;
}

/* A spared node has its proof: the grace period needs no more ticks. */
static void spared_proven(struct core_state *st, struct core_node *n, struct core_power *p)
{
	if (!n->spared || !n->over || p->asked || p->off || !p->retry_ms)
		return;
	p->retry_ms = 0;
	core_trace_add(st, CORE_OBJECT_NODE, n->name, n->state, n->state, core_cause(CORE_WHY_POWER_SPARED, 0, 0, 0));
}

static bool wanted(const struct core_state *st, const struct core_node *n, const struct core_power *p)
{
	if ((st->disarmed && !CORE_MUTANT(107)) || p->off || !core_power_can(st, n->id))
		return false;
	if (p->asked)
		return true;
	if (n->seen && !CORE_MUTANT(103))
		return false; /* it is back, and stops everything itself */
	if (n->spared && (n->over || (n->pause && !core_node_held(st, n))))
		return false;
	if (n->state == CORE_NODE_LOST || n->state == CORE_NODE_FENCING)
		return true;
	/* What runs there is barred from its disks: now only the hold can be spared. */
	return n->state == CORE_NODE_FENCED && st->now_ms < n->hold_until_ms;
}

void core_power_reconcile(struct core_state *st, struct core_node *n)
{
	struct core_power *p = &st->power[n->id];
	struct core_effect *fx;
	uint8_t node;

	if (p->asked && !core_power_can(st, n->id)) {
		/* Its device was removed, or does not mean it any more: the node is not kept out for that. */
		p->asked = false;
		core_job_end(st, &p->job, false, "no remaining fence device can power the node off");
	} else if (p->asked && n->seen && n->over && core_node_alone(st, n->id)) {
		/* It has stopped everything, and may be the last one that can run anything (seed 6246139). */
		p->asked = false;
		core_job_end(st, &p->job, false, "the node is back, and no other node is up to power it off");
	}
	spared_proven(st, n, p);
	if (!st->device_count)
		return;
	fx = off_of(st, n->id);
	if (!wanted(st, n, p)) {
		/*
		 * The node is back, but a slow device may carry the order out all the same, and take it down again.  Another
		 * order would then come late, too, and so on for ever: for a while the node's LUNs have to prove it.
		 */
		if (fx && n->seen)
			p->retry_ms = st->now_ms + CORE_STABLE_MS;
		if (!CORE_MUTANT(101))
			core_effect_drop(st, fx);
		return;
	}
	if (fx && core_node_ok(st, fx->node))
		return;
	core_effect_drop(st, fx);
	node = core_power_executor(st, n->id, p->last);
	if (!node || st->now_ms < p->retry_ms)
		return;
	fx = core_effect_new(st, CORE_FX_POWER_OFF, node, CORE_NONE, CORE_NONE);
	if (!fx)
		return;
	n->spared = false;
	fx->peer = n->id;
	fx->pr_key = n->pr_key;
	core_trace_add(st, CORE_OBJECT_NODE, n->name, n->state, n->state,
		       core_cause(CORE_WHY_POWER_STARTED, node, 0, 0));
}

void core_power_forget(struct core_state *st, struct core_node *n)
{
	struct core_power *p = &st->power[n->id];
	uint64_t retry_ms = p->retry_ms;

	if (!CORE_MUTANT(101))
		core_effect_drop(st, off_of(st, n->id));
	core_job_fail(st, &p->job, CL_REASON_WRONG_STATE, "the node is back");
	memset(p, 0, sizeof(*p));
	p->retry_ms = retry_ms;
	n->spared = false;
}

bool core_power_holds(const struct core_state *st, const struct core_node *n)
{
	return st->power[n->id].asked;
}
