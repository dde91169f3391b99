/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The hold of a lost node's VMs.
 *
 * They execute until their lease ends, wherever they are and whatever is dead there; the lease was renewed last by a beat
 * that a majority answered.  So each node that is left says how long ago it had the lost one's last beat.  Once those who
 * have spoken are a majority of the votes, no other majority can have answered without one of them, and the newest
 * of these moments bounds the lease.  Until then the hold is what it would be if the node had been heard when it was given up.
 *
 * Decides: from when on the VMs may start elsewhere.  Assumes: docs/design/fencing.md#takeover-delay, where the proof is.
 * Never: makes the hold longer than that bound, or reads a clock.
 */
#include "clusterd/core/node/hold.h"

#include "clusterd/core/internal.h"
#include "clusterd/core/node/loss.h"

uint64_t core_hold_from_now(struct core_state *st, uint32_t ms)
{
	st->fast_seq = st->applied_seq;
	return st->now_ms + ms;
}

void core_hold_begin(struct core_state *st, struct core_node *n)
{
	st->holds[n->id] = (struct core_hold){ .beats = st->level >= CORE_LEVEL_R2 &&
							(!n->loose || CORE_MUTANT(98)) };
	n->hold_until_ms = core_hold_from_now(st, takeover_ms(st, n));
}

uint64_t core_hold_until(struct core_state *st, const struct core_node *n, enum core_proof proof)
{
	if (CORE_MUTANT(6) || st->holds[n->id].ended || (!core_proof_only_bars(proof) && proof != CORE_PROOF_OPERATOR))
		return st->now_ms;
	/* While it believes that the cluster is disarmed, its keys renew its lease, not beats. */
	return n->loose && !CORE_MUTANT(98) ? core_hold_from_now(st, takeover_ms(st, n)) : n->hold_until_ms;
}

/* One that is still a member is told by the log. */
uint32_t core_hold_ask_ms(const struct core_state *st, const struct core_node *n)
{
	if (st->level < CORE_LEVEL_R2 || (st->members & CORE_NODE_BIT(n->id)) || st->holds[n->id].ended)
		return 0;
	return takeover_ms(st, n) / 4; /* its fence waits no longer than its VMs would have been held anyway */
}

void core_hold_ended(struct core_state *st, struct core_node *n, uint8_t asked_by)
{
	struct core_hold *h = &st->holds[n->id];

	if (h->ended)
		return;
	h->ended = true;
	core_trace_add(st, CORE_OBJECT_NODE, n->name, n->state, n->state, core_cause(CORE_WHY_ENDED_VMS, asked_by, 0, 0));
}

/* A witness that qnetd has given to a node has answered only whom that node had heard: its owner's word is for both. */
static bool majority(const struct core_hold *h, bool by_owner)
{
	uint32_t said = h->said | (h->witness || by_owner ? 1u << (CORE_WITNESS - 1) : 0);
	unsigned need = (unsigned)__builtin_popcount(h->votes) / 2 + 1;

	if (CORE_MUTANT(90))
		return true; /* planted: one survivor is as good as all */
	return (unsigned)__builtin_popcount(said & h->votes) >= need;
}

/* VMs that were held for this node wait no longer than for the last of all that are lost. */
static void vms_shorten(struct core_state *st, uint64_t before_ms)
{
	uint64_t until_ms = 0;

	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (st->nodes[id].doomed && st->nodes[id].hold_until_ms > until_ms)
			until_ms = st->nodes[id].hold_until_ms;
	for (uint16_t i = 0; i < st->vm_count; i++)
		if (st->vms[i].hold_until_ms == before_ms && until_ms < before_ms)
			st->vms[i].hold_until_ms = until_ms;
}

void core_hold_said(struct core_state *st, const struct core_command *cmd)
{
	struct core_node *n = &st->nodes[cmd->peer];
	struct core_hold *h = &st->holds[cmd->peer];
	uint64_t lease_ms = CORE_MUTANT(97) ? st->timing.takeover_ms : takeover_ms(st, n);
	uint64_t until_ms, before_ms = n->hold_until_ms;

	if (!core_hold_asks(st, cmd->peer, cmd->node) || n->incarnation != cmd->incarnation)
		return;
	/* What a TICK has measured since before this entry is in the answer's age already. */
	st->fast_seq = st->applied_seq;
	if (CORE_MUTANT(93))
		lease_ms -= CORE_LEASE_STOP_MS; /* planted: a vmm stops at once */
	lease_ms += CORE_RATES_MS(lease_ms);
	until_ms = st->now_ms + (cmd->delta_ms < lease_ms ? lease_ms - cmd->delta_ms : 0);
	if (cmd->node == CORE_WITNESS)
		h->witness = true;
	else
		h->said |= CORE_NODE_BIT(cmd->node);
	h->votes |= cmd->votes;
	if (until_ms > h->until_ms)
		h->until_ms = until_ms;
	if (!majority(h, cmd->node == st->witness.owner) || h->until_ms >= before_ms)
		return;
	n->hold_until_ms = h->until_ms;
	vms_shorten(st, before_ms);
	if (before_ms - h->until_ms < CORE_BEAT_MS)
		return; /* not worth a line */
	core_trace_add(st, CORE_OBJECT_NODE, n->name, n->state, n->state,
		       core_cause(CORE_WHY_HOLD_KNOWN, 0, h->until_ms - st->now_ms, before_ms - h->until_ms));
}

static bool yet_to_speak(const struct core_state *st, const struct core_hold *h, uint8_t voter)
{
	if (voter == CORE_WITNESS)
		return st->level >= CORE_LEVEL_R2 && st->witness.voter && !h->witness;
	return st->nodes[voter].state != CORE_NODE_UNUSED && st->nodes[voter].state != CORE_NODE_REMOVING &&
	       !(h->said & CORE_NODE_BIT(voter));
}

bool core_hold_asks(const struct core_state *st, uint8_t lost, uint8_t voter)
{
	const struct core_node *n = &st->nodes[lost];

	if (lost == voter || !yet_to_speak(st, &st->holds[lost], voter))
		return false;
	return st->holds[lost].beats && (!n->loose || CORE_MUTANT(98)) && n->hold_until_ms > st->now_ms &&
	       (n->state == CORE_NODE_LOST || n->state == CORE_NODE_FENCING || n->state == CORE_NODE_FENCED);
}
