/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * From a new configuration to an open epoch.
 *
 *   lowest member   SYNC(e)     multicast; the SYNC delivered last is in force
 *   every member    promise e, durably; then STATUS(how far my log reaches)
 *                   or STATUS(refused) if it has promised e or more before
 *   SYNC's sender   all answered, or a majority and a second passed: EPOCH(e, base) where base is the
 *                   end of the longest log by (epoch, seq)
 *   every member    has base: cut the log back to it, append the epoch's first entry, fsync, ACK
 *                   else: WANT (transfer.c)
 *   majority ACKed  OPEN
 *
 * Why it is safe: an entry of epoch e is appended only after a majority has
 * durably promised e, so no later epoch can be chosen below e; and a committed
 * entry is durable on a majority, of which at least one answers any later SYNC
 * that succeeds, after it has stopped acknowledging in the older epoch.
 *
 * Assumes nothing of timing: a member that sees no progress sends a SYNC of its own.
 */
#include "clusterd/log/internal.h"
#include "clusterd/log/mutant.h"

#include <errno.h>
#include <string.h>

#define PATIENCE_MS	2000u
#define PATIENCE_MAX_MS 30000u
#define STRAGGLER_MS	1000u /* how long the leader waits for members beyond a majority */

static unsigned rank(const struct log *log)
{
	return log_nodes_count(log->members & (log_nodes)(LOG_NODE_BIT(log->self) - 1u));
}

static void patience_reset(struct log *log)
{
	log->progress_ms = log->now_ms;
	log->patience_ms = PATIENCE_MS + rank(log) * 1000u;
}

/* Stops everything of the epoch that was. */
static void epoch_leave(struct log *log, enum log_state state)
{
	if (state == LOG_STATE_DOWN && !log->away) {
		log->away = true;
		log->away_ms = log->now_ms;
	}
	log->state = state;
	log->hole = log->wanted = false;
	log->ahead_first = 0;
	log->recv_have = 0;
	log->sync_instance = log->sync_counter = 0;
	log->sync_leader = 0;
	log->sync_op = 0;
	log->sync_answered = log->sync_decided = false;
}

void log_sync_start(struct log *log)
{
	struct log_message msg = { .type = LOG_MSG_SYNC, .instance = log->instance };
	uint64_t epoch = log->promised;
	uint8_t id;

	for (id = 1; id <= LOG_WITNESS; id++)
		if (log->peers[id].promised > epoch)
			epoch = log->peers[id].promised;
	msg.epoch = epoch + (log->forcing ? LOG_FORCED_JUMP : 1);
	msg.counter = ++log->counter;
	log_send(log, &msg);
}

void log_votes_own(struct log *log, bool own)
{
	log->own_votes = own;
}

static bool quorum_said(const struct log *log)
{
	return log->quorate || log->own_votes || log->forcing;
}

void log_config(struct log *log, uint64_t now_ms, log_nodes members, bool quorate)
{
	bool changed = members != log->members;
	bool gained = quorate && !log->quorate;

	log->now_ms = now_ms;
	log->members = members;
	log->quorate = quorate;
	if (log->halted)
		return;
	if (changed) {
		if (!LOG_MUTANT(461))
			log_force_cancel(log);
		epoch_leave(log, log_has_majority(log, log_witness_hoped(log, members)) || !log->voters ?
					 LOG_STATE_SYNC :
					 LOG_STATE_DOWN);
		patience_reset(log);
	}
	/* votequorum may speak after CPG: a SYNC that came before stays in force. */
	if ((changed || gained) && log->state == LOG_STATE_SYNC && !log->sync_leader && quorum_said(log) &&
	    log->voters && rank(log) == 0)
		log_sync_start(log);
}

void log_sync_timer(struct log *log)
{
	if (log->state == LOG_STATE_OPEN || !quorum_said(log) ||
	    (!log->forcing && !log_has_majority(log, log_witness_hoped(log, log->members))))
		return;
	if (log->sync_leader == log->self && log->sync_answered && !log->sync_decided &&
	    log->now_ms - log->sync_since_ms >= STRAGGLER_MS)
		log_sync_look(log); /* a majority may do now */
	if (log->now_ms - log->progress_ms < log->patience_ms)
		return;
	log->progress_ms = log->now_ms;
	log->patience_ms = log->patience_ms * 2 < PATIENCE_MAX_MS ? log->patience_ms * 2 :
								    PATIENCE_MAX_MS;
	log_sync_start(log);
}

/* Our promise is durable: everything appended before it is, too. */
static void status_send(struct log *log, bool refused)
{
	uint8_t vouched[LOG_VOUCHED_MAX];
	struct log_message msg = { .type = LOG_MSG_STATUS, .data = vouched };

	msg.instance = log->sync_instance;
	msg.counter = log->sync_counter;
	msg.epoch = log->sync_epoch;
	msg.refused = refused;
	msg.promised = log->promised;
	msg.mark = log->last;
	msg.voters = log->voters;
	msg.witness = log->witness.voter_id;
	msg.len_bytes = log_vouched_encode(log, vouched);
	log->sync_answered = true;
	log_send(log, &msg);
}

void log_sync_durable(struct log *log)
{
	if (log->sync_op && log->op_durable >= log->sync_op && !log->sync_answered) {
		log->sync_op = 0;
		status_send(log, false);
	}
}

void log_on_sync(struct log *log, const struct log_message *msg)
{
	uint8_t vouched[LOG_VOUCHED_MAX];
	struct log_out out = { .epoch = msg->epoch, .data = vouched };
	uint8_t id;

	epoch_leave(log, LOG_STATE_SYNC);
	log->sync_instance = msg->instance;
	log->sync_counter = msg->counter;
	log->sync_leader = msg->sender;
	log->sync_epoch = msg->epoch;
	log->sync_since_ms = log->now_ms;
	log->progress_ms = log->now_ms;
	if (!log->patience_ms)
		patience_reset(log);
	for (id = 1; id <= LOG_WITNESS; id++)
		log->peers[id].status = log->peers[id].refused = false;
	if (msg->epoch <= log->promised) {
		status_send(log, true);
		return;
	}
	log->promised = msg->epoch;
	/*
	 * An empty disk may be filled from now on, and a power cut may leave any part of what it is sent, for instance the
	 * entries in which the cluster's first node was its only voter: alone with those it would open the log.  So the
	 * disk knows from the beginning that it has no vote until it has an entry of this epoch.
	 */
	if (!log->last.seq && !LOG_MUTANT(84))
		log_vouch(log, log->self, msg->epoch, 1);
	out.len_bytes = log_vouched_encode(log, vouched);
	log->sync_op = log_store(log, LOG_STORE_PROMISE, &out);
	if (LOG_MUTANT(17)) {
		log->promised = 0; /* planted: the promise is forgotten as soon as it is given */
		status_send(log, false);
	}
}

/*
 * The witness votes like a node that has all up to its mark; but
 *   it must be the one that has the vote in the longest log: a node that is behind may ask the one before it;
 *   what it knows of must be in the log of somebody who is here;
 *   one that has less than it acknowledged (an old one put back) counts for nothing until it has been told again.
 */
static bool witness_votes(struct log *log, const struct log_peer *best)
{
	const struct log_peer *peer = &log->peers[LOG_WITNESS];

	if (!log->witness.id || best->witness != log->witness.id)
		return false;
	log->witness.checked = log->sync_epoch;
	if (!peer->status || !peer->last.seq)
		return false;
	if (log_mark_less(&best->last, &peer->last) && !LOG_MUTANT(110) && !(LOG_MUTANT(152) && log->witness.copy_ms))
		return false;
	if (!log_vouch_broken(log, LOG_WITNESS, &peer->last) || LOG_MUTANT(113))
		return true;
	if (!(log->forgetful & LOG_NODE_BIT(LOG_WITNESS)))
		log->counters.forgetful++;
	log->forgetful |= LOG_NODE_BIT(LOG_WITNESS);
	return false;
}

/* Leader: has everybody answered, or enough after the wait?  Then the longest log wins. */
static void decide(struct log *log)
{
	struct log_message msg = { .type = LOG_MSG_EPOCH, .epoch = log->sync_epoch };
	const struct log_peer *best = NULL;
	log_nodes yes = 0, refused = 0, answered = 0;
	bool forcing = log->forcing && log->sync_counter > log->force_counter;
	uint8_t id;

	for (id = 1; id <= CL_NODES_MAX; id++) {
		const struct log_peer *peer = &log->peers[id];

		if (!(log->members & LOG_NODE_BIT(id)) || !peer->status)
			continue;
		answered |= LOG_NODE_BIT(id);
		if (peer->refused) {
			refused |= LOG_NODE_BIT(id);
			continue;
		}
		if (!best || (LOG_MUTANT(20) ? log_mark_less(&peer->last, &best->last) :
					       log_mark_less(&best->last, &peer->last)))
			best = peer;
		/*
		 * A vote counts only from a node that still has what it said it had: an empty
		 * or rolled-back disk has forgotten acknowledgements and promises.
		 */
		if (!peer->last.seq)
			continue;
		if (!log_vouch_broken(log, id, &peer->last) || LOG_MUTANT(23)) {
			yes |= LOG_NODE_BIT(id);
		} else if (!(log->forgetful & LOG_NODE_BIT(id))) {
			log->forgetful |= LOG_NODE_BIT(id);
			log->counters.forgetful++;
		}
	}
	if (refused) {
		/* peers[].promised is known now: once more, above it. */
		log->sync_decided = true;
		log_sync_start(log);
		return;
	}
	if (best && witness_votes(log, best))
		yes |= LOG_NODE_BIT(LOG_WITNESS);
	if (!best || !best->last.seq || !(log_nodes_majority(best->voters, yes) || forcing))
		return;
	if (answered != log->members && log->now_ms - log->sync_since_ms < STRAGGLER_MS)
		return;
	/* While we were away an operator may have forced a quorum without us.  Whose votes rest cannot say so. */
	if (!forcing && !LOG_MUTANT(119) && (log_witness_unseen(log) || log_witness_forced(log, &best->last)))
		return;
	log->sync_decided = true;
	msg.instance = log->sync_instance;
	msg.counter = log->sync_counter;
	msg.mark = best->last;
	msg.voters = best->voters;
	if (forcing) {
		msg.type = LOG_MSG_FORCE;
		msg.voters = LOG_NODE_BIT(log->self);
		log->forcing = false;
	}
	log_send(log, &msg);
}

int log_force(struct log *log, uint64_t now_ms)
{
	log->now_ms = now_ms;
	if (!log->last.seq || log->halted)
		return -ENODATA;
	if (log_witness_taken(log))
		return -EBUSY;
	if ((log_has_majority(log, log->members) && !log_witness_forced(log, &log->last)) || log_witness_ours(log))
		return -EALREADY;
	log->forcing = true;
	log->force_cancelled = false;
	log->force_counter = log->counter;
	log_sync_start(log);
	return 0;
}

void log_force_cancel(struct log *log)
{
	log->force_cancelled |= log->forcing;
	log->forcing = false;
}

void log_sync_look(struct log *log)
{
	if (log->state == LOG_STATE_SYNC && log->sync_leader == log->self && !log->sync_decided &&
	    quorum_said(log))
		decide(log);
}

void log_on_status(struct log *log, const struct log_message *msg)
{
	struct log_peer *peer = &log->peers[msg->sender];

	if (log->state != LOG_STATE_SYNC || msg->instance != log->sync_instance ||
	    msg->counter != log->sync_counter)
		return;
	if (log_vouched_decode(log, msg->data, msg->len_bytes)) {
		log->counters.malformed++;
		return;
	}
	log->progress_ms = log->now_ms;
	peer->status = true;
	peer->refused = msg->refused;
	peer->promised = msg->promised;
	peer->last = msg->mark;
	peer->voters = msg->voters;
	peer->witness = msg->witness;
	log_sync_look(log);
}

/*
 * A rolled-back disk is about to be filled: what the others have just said that it had belongs on it first, or a power
 * cut leaves a part of the log with a vote.  An empty one knows already, see log_on_sync().
 */
static void filling_note(struct log *log)
{
	uint8_t vouched[LOG_VOUCHED_MAX];
	struct log_out out = { .epoch = log->promised, .data = vouched };

	if (!log->last.seq || !log_vouch_broken(log, log->self, &log->last))
		return;
	out.len_bytes = log_vouched_encode(log, vouched);
	log_store(log, LOG_STORE_PROMISE, &out);
}

/*
 * An operator forced a quorum without us: what we have beyond it, or beside it, is given up.  The state itself is asked for;
 * until that is there the disk stays as it is, and a restart comes to the same.
 */
static void history_void(struct log *log)
{
	uint32_t i;

	memset(&log->base, 0, sizeof(log->base));
	log->last = log->commit = log->durable = log->base;
	for (i = 0; i < LOG_WINDOW; i++)
		log->window[i].mark.seq = 0;
	log->commits_since_snapshot = 0;
	log->hole = log->given_up = true;
}

void log_on_epoch(struct log *log, const struct log_message *msg)
{
	struct log_mark mark;
	struct log_entry first, *entry = &first;
	uint32_t i;
	uint8_t id;

	if (log->state != LOG_STATE_SYNC || msg->sender != log->sync_leader ||
	    msg->instance != log->sync_instance || msg->counter != log->sync_counter ||
	    msg->epoch != log->sync_epoch || log->promised != msg->epoch)
		return;
	/* It stood still while the epoch went on, and has taken what became of it over from the witness already (copy.c). */
	if (log->last.epoch >= msg->epoch && !LOG_MUTANT(163)) {
		log_sync_start(log);
		return;
	}
	log_force_cancel(log);
	log->state = LOG_STATE_OPENING;
	log->progress_ms = log->now_ms;
	log->epoch = msg->epoch;
	log->epoch_base = msg->mark;
	log->seen_voters = msg->voters;
	log->seen_voters_seq = 0;
	log->agreed = 0;
	log->acked_seq = 0;
	for (id = 1; id <= LOG_WITNESS; id++)
		log->peers[id].acked = 0;
	if (log_mark_at(log, msg->mark.seq, &mark) == 0 && log_mark_equal(&mark, &msg->mark) &&
	    mark.seq >= log->commit.seq) {
		log_truncate(log, &mark);
	} else if (LOG_MUTANT(19)) {
		log->last = log->commit = log->durable = log->base = msg->mark;
	} else if (msg->mark.epoch >= log->commit.epoch + LOG_FORCED_JUMP / 2 && log->commit.seq) {
		history_void(log);
	} else if (msg->mark.seq <= log->commit.seq) {
		/* The cluster's history ends before, or differs from, what we have committed. */
		log->counters.diverged++;
		log->halted = true;
		log->state = LOG_STATE_DOWN;
		return;
	} else {
		log->hole = true;
	}

	/* Everybody knows the epoch's first entry; those in step append it. */
	if (!log->hole)
		entry = &log->window[(msg->mark.seq + 1) % LOG_WINDOW];
	memset(entry, 0, offsetof(struct log_entry, bytes));
	entry->mark.epoch = msg->epoch;
	entry->mark.seq = msg->mark.seq + 1;
	entry->kind = LOG_ENTRY_EPOCH;
	entry->origin = msg->sender;
	if (msg->type == LOG_MSG_FORCE) {
		entry->voter_add = msg->sender | LOG_VOTER_ALONE;
		log->seen_voters_seq = entry->mark.seq;
	}
	entry->mark.hash = log_entry_hash(msg->mark.hash, entry);
	log->seen = entry->mark;
	for (i = 0; i < log->pending_count; i++)
		if (!log->hole && !log->pending[i].accepted)
			log->pending[i].sent = false; /* in step, and it is not there: propose again */
	if (log->hole) {
		filling_note(log);
		log_want(log);
	} else {
		log_append(log, entry);
	}
}
