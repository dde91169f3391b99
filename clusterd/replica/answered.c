/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * When this node last answered a node that is lost now: said to the log when that asks (core/node/hold.c), because the
 * lost one's lease is no younger than the newest beat that a majority has answered.
 *
 * Answers that are sent after the loss was applied here need not be counted: who counts them has applied it, too (beat.c).
 * Answers of an earlier process of this clusterd are not known, nor is who made a majority before the votes changed last:
 * until then this node may have answered at any moment.  How long ago that was is measured when it is proposed, so an entry
 * that is late makes the hold longer, never shorter.
 *
 * The witness answers a beat only by a write to the slot of the node that asks it.  So it has answered through another node no
 * later than this one first saw the others' slots as they are now, and through this one no later than this one had the beat.
 */
#include <string.h>

#include "clusterd/core/internal.h"
#include "clusterd/core/node/hold.h"
#include "clusterd/replica/replica_int.h"

void replica_answered_anew(struct replica *r)
{
	r->answers_since_ms = r->now_ms;
}

void replica_witness_seen(struct replica *r, uint64_t now_ms, uint64_t id, const struct log_slot *slots)
{
	/* Nodes of a release before that level take a read for an answer, too. */
	bool same = id == r->slots_id && r->st.level >= CORE_LEVEL_R2;

	replica_witness_slots_note(r, now_ms, id, slots);
	for (uint8_t node = 1; same && node <= CL_NODES_MAX; node++)
		same = node == r->self || log_slot_equal(&slots[node], &r->slots[node]);
	if (same)
		return;
	r->slots_id = r->st.level >= CORE_LEVEL_R2 ? id : 0;
	r->slots_ms = now_ms;
	memcpy(r->slots, slots, sizeof(r->slots));
}

/* It has promised this epoch to this node, and the nodes that are here are no majority without it. */
static bool speaks_for_witness(const struct replica *r)
{
	return log_witness_ours(&r->log) && r->slots_id == r->log.witness.id && !r->arbiter.id &&
	       !log_has_majority(&r->log, r->present);
}

static uint32_t age_ms(const struct replica *r, uint8_t lost, uint8_t voter)
{
	uint64_t had_ms = r->had_ms[lost], age;

	if (voter == CORE_WITNESS && had_ms < r->slots_ms && !CORE_MUTANT(286))
		had_ms = r->slots_ms;
	if (had_ms < r->answers_since_ms && !(CORE_MUTANT(95) && !had_ms))
		had_ms = r->answers_since_ms;
	age = r->now_ms - had_ms;
	if (CORE_MUTANT(91))
		age += 5000 - age % 5000; /* planted: in pieces of five seconds, rounded up */
	return age > UINT32_MAX ? UINT32_MAX : (uint32_t)age;
}

static void say(struct replica *r, uint8_t voter)
{
	struct core_command *cmd;
	uint8_t id;

	for (id = 1; id <= CL_NODES_MAX && !core_hold_asks(&r->st, id, voter); id++)
		;
	if (id > CL_NODES_MAX || r->answered_cookie)
		return;
	cmd = replica_fresh(r);
	cmd->kind = CORE_CMD_ANSWERED;
	cmd->node = voter;
	cmd->peer = id;
	cmd->incarnation = r->st.nodes[id].incarnation;
	cmd->delta_ms = age_ms(r, id, voter);
	cmd->votes = r->log.voters;
	r->answered_cookie = replica_propose(r, cmd, 0);
}

void replica_answered_say(struct replica *r)
{
	say(r, r->self);
	if (speaks_for_witness(r))
		say(r, CORE_WITNESS);
}
