/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * corosync-qnetd as the witness.  It stores nothing, so it decides one thing, once: which node owns this witness.  The owner
 * keeps the witness's slot itself, and nobody else ever gets an answer (docs/design/quorum.md#qnetd).
 *
 *   IDLE -> OPENING -> OPEN -> ARMED -> CLAIMED -> OWNER
 *                        \-------\---------\-----> OUT
 *
 *   OPEN     there is a session with qnetd; the log is being told
 *   ARMED    the log has this session, from before the witness got its vote
 *   CLAIMED  the vote is committed, this node needs it, and qnetd was asked
 *   OUT      the session ended or the claim was refused: this node never owns this witness
 *
 * Assumes: of the sessions that were open before the first claim, qnetd grants at most one.
 * Never: opens a second session for a witness that has its vote.  The cluster replaces such a witness by a new one.
 */
#include <string.h>

#include "clusterd/core/internal.h"
#include "clusterd/replica/replica_int.h"

#define OPEN_AGAIN_MS 2000u
#define ANSWERS_MAX   4u /* in one step: read, promise, acknowledge */

static void ask(struct replica *r, enum replica_arbiter_op op)
{
	replica_emit(r, &(struct replica_out){ .kind = REPLICA_ARBITER, .arbiter = op });
}

static void session_end(struct replica *r, enum replica_arbiter_state next)
{
	struct replica_arbiter *a = &r->arbiter;

	if (a->state >= REPLICA_ARBITER_OPENING && a->state <= REPLICA_ARBITER_CLAIMED)
		ask(r, REPLICA_ARBITER_CLOSE);
	if (a->cookie)
		log_withdraw(&r->log, a->cookie);
	a->cookie = 0;
	a->state = next;
}

static void session_lost(struct replica *r)
{
	if (r->arbiter.state < REPLICA_ARBITER_OWNER)
		session_end(r, r->arbiter.state <= REPLICA_ARBITER_OPENING ? REPLICA_ARBITER_IDLE : REPLICA_ARBITER_OUT);
}

/* All that this witness has ever acknowledged is on this node's disk. */
static void own(struct replica *r)
{
	session_end(r, REPLICA_ARBITER_OWNER);
	r->arbiter.slot = (struct log_slot){ .counter = 1, .mark = r->log.durable };
}

static void answer(struct replica *r)
{
	struct log_witness *w = &r->log.witness;
	struct log_slot slots[CL_NODES_MAX + 1] = { 0 };

	for (unsigned i = 0; i < ANSWERS_MAX && w->busy && w->id == r->arbiter.id; i++) {
		if (w->written)
			r->arbiter.slot = w->mine;
		slots[r->self] = r->arbiter.slot;
		replica_witness_take(r, w->op, slots);
	}
}

static void claim(struct replica *r)
{
	if (r->arbiter.state != REPLICA_ARBITER_ARMED || !r->st.witness.voter)
		return;
	r->arbiter.state = REPLICA_ARBITER_CLAIMED;
	ask(r, replica_storage_lost(r) && !CORE_MUTANT(465) ? REPLICA_ARBITER_CLAIM_LOW : REPLICA_ARBITER_CLAIM);
}

/* qnetd decides when each session has claimed or ended: so one node of a side claims, and the others close. */
static void without_majority(struct replica *r)
{
	log_nodes here = r->members & r->log.voters;
	bool speaks = (here & -here) == LOG_NODE_BIT(r->self) &&
		      log_has_majority(&r->log, here | LOG_NODE_BIT(LOG_WITNESS));

	if (speaks && CORE_MUTANT(280) && r->arbiter.state == REPLICA_ARBITER_OUT) {
		ask(r, REPLICA_ARBITER_CONNECT); /* planted: a new session is as good as the old one */
		r->arbiter.state = REPLICA_ARBITER_ARMED;
	}
	if (speaks)
		claim(r);
	if (!speaks || r->arbiter.state != REPLICA_ARBITER_CLAIMED)
		session_lost(r);
}

void replica_arbiter_step(struct replica *r)
{
	const struct core_witness *w = &r->st.witness;
	struct replica_arbiter *a = &r->arbiter;
	uint64_t id = core_witness_kind(w) == CORE_WITNESS_QNETD ? w->id : 0;

	if (id != a->id) {
		if (!(CORE_MUTANT(281) && a->state == REPLICA_ARBITER_OWNER))
			session_end(r, REPLICA_ARBITER_IDLE);
		a->id = id;
	}
	if (!id)
		return;
	if (w->owner == r->self && a->state != REPLICA_ARBITER_OWNER)
		own(r);
	if (a->state <= REPLICA_ARBITER_OPENING && (w->voter || (w->ready & CORE_NODE_BIT(r->self))))
		session_end(r, REPLICA_ARBITER_OUT);
	if (a->state == REPLICA_ARBITER_OWNER) {
		answer(r);
	} else if (!log_has_majority(&r->log, r->members)) {
		without_majority(r);
	} else if (log_is_open(&r->log) && a->state == REPLICA_ARBITER_IDLE && r->now_ms >= a->open_ms) {
		a->open_ms = r->now_ms + OPEN_AGAIN_MS;
		a->state = REPLICA_ARBITER_OPENING;
		ask(r, REPLICA_ARBITER_CONNECT);
	} else if (log_is_open(&r->log) && r->log.sync_leader == r->self && replica_beat_member_stalls(r)) {
		claim(r);
	} else if (log_is_open(&r->log) && a->state == REPLICA_ARBITER_CLAIMED && !r->log.witness.needed &&
		   !CORE_MUTANT(1714)) {
		/* qnetd would keep the claim, and might grant it at the next failure though this node has no storage by then. */
		session_lost(r);
	}
}

void replica_arbiter_say(struct replica *r)
{
	const struct core_witness *w = &r->st.witness;
	struct replica_arbiter *a = &r->arbiter;
	struct core_command *cmd;
	uint8_t session;

	if (!a->id || a->cookie)
		return;
	if (a->state == REPLICA_ARBITER_OPEN)
		session = CORE_SESSION_OPEN;
	else if (a->state == REPLICA_ARBITER_OWNER && w->voter && !w->owner)
		session = CORE_SESSION_GRANTED;
	else if (a->state == REPLICA_ARBITER_OUT && !w->spent && (r->log.voters & LOG_NODE_BIT(r->self)))
		session = CORE_SESSION_ENDED;
	else
		return;
	cmd = replica_report(r, CORE_CMD_SESSION);
	cmd->generation = a->id;
	cmd->session = session;
	a->cookie = replica_propose(r, cmd, 0);
}

void replica_arbiter_said(struct replica *r, uint64_t cookie, bool accepted)
{
	struct replica_arbiter *a = &r->arbiter;

	if (!cookie || a->cookie != cookie)
		return;
	a->cookie = 0;
	if (a->state == REPLICA_ARBITER_OPEN && accepted)
		a->state = REPLICA_ARBITER_ARMED;
	else if (a->state == REPLICA_ARBITER_OPEN)
		session_lost(r);
}

void replica_arbiter_take(struct replica *r, enum core_session session)
{
	struct replica_arbiter *a = &r->arbiter;

	if (a->state == REPLICA_ARBITER_CLAIMED && (session == CORE_SESSION_GRANTED || CORE_MUTANT(282)))
		own(r);
	else if (a->state == REPLICA_ARBITER_OPENING && session == CORE_SESSION_OPEN)
		a->state = REPLICA_ARBITER_OPEN;
	else if (session == CORE_SESSION_ENDED)
		session_lost(r);
}
