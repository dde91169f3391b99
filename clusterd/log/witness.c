/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The witness: one more voter of the log, that nobody runs.  It is a slot for each node on something that all of them
 * reach (LOG_OUT_WITNESS); who sent the SYNC in force asks it, and speaks for it.
 *
 *   promise of e    write "e" into the own slot, then read all.  Nobody else has promised e or more: it is given.  How far
 *                   its log reaches is the highest mark of all slots
 *   ACK of a mark   write e and the mark, then read all.  Nobody else has promised e or more: it counts
 *
 * Why it is one voter, though two may ask it at once: of an ACK in e and a promise of a later epoch, each written before
 * it reads the other's, at least one sees the other.  Then either the ACK does not count, or the promise knows the mark.
 * (That is a disk of Disk Paxos.)  No lock is needed, so none is left behind by who dies or stands still.
 *
 * It has the end of a log only, not the log: a member whose last entry is older than its mark cannot win with it.  It takes over the
 * copy of the log that the node with more may have left beside its slot (copy.c), or waits for that node.  So it is told of an entry when that node has it durably; and while the nodes are a
 * majority without it, only once in each epoch, of what they have committed: who is left of them is never behind it.
 *
 * Two sides of a split would take it from each other in turns: who has it writes each second, and nobody asks it while
 * somebody who is not here does.  Who had it last need not wait, so of two equal halves that one goes on.  Nothing but
 * calm depends on these times.
 */
#include "clusterd/log/internal.h"
#include "clusterd/log/mutant.h"

#include <string.h>

#define RENEW_MS   1000u  /* who needs it writes so often */
#define RIVAL_MS   2500u  /* who needed it and has not written for so long is gone */
#define FIRST_MS   700u	  /* who did not need it, and lives, needs it now: it has seen the same loss as we have */
#define RANK_MS	   200u	  /* the nodes do not all find that out at once */
#define FRESH_MS   1000u  /* what was read so long ago is read again before it is gone by */
#define AGAIN_MS   500u
#define LOOK_MS	   10000u /* whether it answers, while nobody needs it */
#define COPY_EACH_MS 200u /* while entries are committed without its vote, it gets a copy so often */
#define COPY_MS	   5000u  /* a copy that was not there is looked for again */
#define FIRST_LOOK_MS 1500u /* who was away waits so long for it before an epoch is opened without it */
#define STALLED_MS 500u	  /* an entry that the nodes have not committed for so long: the witness is asked */

/* It is this node that speaks for it. */
static bool acting(const struct log *log)
{
	return log->sync_leader == log->self && log->sync_instance == log->instance && !log->halted;
}

static bool opened(const struct log *log)
{
	return log->state == LOG_STATE_OPENING || log->state == LOG_STATE_OPEN;
}

log_nodes log_witness_hoped(const struct log *log, log_nodes members)
{
	return log->witness.id ? members | LOG_NODE_BIT(LOG_WITNESS) : members;
}

bool log_witness_ours(const struct log *log)
{
	return opened(log) && acting(log) && log->witness.id && log->witness.joined == log->epoch;
}

bool log_witness_in_step(const struct log *log)
{
	return opened(log) && log->peers[LOG_WITNESS].acked > log->epoch_base.seq;
}

/* Not by its acknowledgements, which all have seen: while it has no vote those may be of a witness that the cluster had before. */
bool log_witness_told(const struct log *log)
{
	return LOG_MUTANT(144) ? log_witness_in_step(log) : log_witness_ours(log) && log->witness.told == log->epoch;
}

/* ---- what was read -------------------------------------------------------------------------- */

/* The latest epoch that it has promised to another node, or 0, and to which. */
static uint64_t promised_to(const struct log *log, uint8_t *ret_whose)
{
	uint64_t top = 0;

	*ret_whose = 0;
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++) {
		if (id == log->self || log->witness.slots[id].promised <= top)
			continue;
		top = log->witness.slots[id].promised;
		*ret_whose = id;
	}
	return top;
}

static uint64_t promised_by_others(const struct log *log)
{
	uint8_t whose;

	return promised_to(log, &whose);
}

uint8_t log_witness_forced(const struct log *log, const struct log_mark *ours)
{
	uint8_t whose;
	uint64_t top = promised_to(log, &whose);

	return log->witness.id && top >= ours->epoch + LOG_FORCED_JUMP / 2 ? whose : 0;
}

bool log_witness_unseen(const struct log *log)
{
	const struct log_witness *w = &log->witness;

	return w->id && log->away && w->read_ms <= log->away_ms && log->now_ms - log->sync_since_ms < FIRST_LOOK_MS;
}

/* The end of its log, and whose slot says so. */
static uint8_t end_of(const struct log *log, struct log_mark *ret_mark)
{
	uint8_t id, whose = 0;

	memset(ret_mark, 0, sizeof(*ret_mark));
	for (id = 1; id <= CL_NODES_MAX; id++) {
		if (!log_mark_less(ret_mark, &log->witness.slots[id].mark))
			continue;
		*ret_mark = log->witness.slots[id].mark;
		whose = id;
	}
	return whose;
}

uint8_t log_witness_misses(const struct log *log)
{
	struct log_mark end;
	uint8_t id, whose;

	if (!log->witness.id || !log->witness.read_ms || log->state != LOG_STATE_SYNC)
		return 0;
	whose = end_of(log, &end);
	if (!log_mark_less(&log->last, &end))
		return log_witness_forced(log, &log->last);
	for (id = 1; id <= CL_NODES_MAX; id++)
		if ((log->members & LOG_NODE_BIT(id)) && log->peers[id].status &&
		    !log_mark_less(&log->peers[id].last, &end))
			return 0;
	return whose;
}

/* Somebody who is not here writes: it is that one's. */
static bool rival_writes(struct log *log)
{
	struct log_witness *w = &log->witness;
	uint64_t top = w->mine.promised, counters = 0;
	uint8_t id, last = log->self;

	for (id = 1; id <= CL_NODES_MAX; id++) {
		if (id != log->self && w->slots[id].promised >= top && w->slots[id].counter) {
			top = w->slots[id].promised;
			last = id;
		}
		if (!(log->members & LOG_NODE_BIT(id)))
			counters += w->slots[id].counter;
	}
	if (last != w->rival || counters != w->rival_counter) {
		w->rival = last;
		w->rival_counter = counters;
		w->rival_ms = log->now_ms;
	}
	if ((log->members | w->suspects) & LOG_NODE_BIT(last))
		return false;
	return w->read_ms < w->rival_ms + (w->slots[last].held ? RIVAL_MS : FIRST_MS) + RANK_MS * log->self;
}

bool log_witness_taken(const struct log *log)
{
	const struct log_witness *w = &log->witness;

	return w->id && w->rival && w->rival != log->self && !(log->members & LOG_NODE_BIT(w->rival)) &&
	       w->slots[w->rival].held && log->now_ms < w->rival_ms + RIVAL_MS + RANK_MS * CL_NODES_MAX;
}

/* ---- asking --------------------------------------------------------------------------------- */

/* The nodes that are here do not commit without it. */
static bool leaned_on(const struct log *log)
{
	log_nodes voters = opened(log) ? log->seen_voters : log->voters;

	if (!(voters & LOG_NODE_BIT(LOG_WITNESS)))
		return false;
	return log->witness.needed || !log_nodes_majority(voters, log->members) ||
	       (log->waiting_ms && log->now_ms - log->waiting_ms >= STALLED_MS);
}

/* The own slot was written, and nobody has promised what would make it void. */
static void given(struct log *log)
{
	struct log_witness *w = &log->witness;
	struct log_peer *peer = &log->peers[LOG_WITNESS];
	struct log_message msg = { .type = LOG_MSG_WITNESS, .epoch = log->epoch };

	w->joined = w->mine.promised;
	if (!acting(log))
		return;
	if (log->state == LOG_STATE_SYNC && log->sync_epoch == w->joined) {
		peer->status = true;
		peer->promised = w->joined;
		end_of(log, &peer->last);
		log_sync_look(log);
	} else if (opened(log) && log->epoch == w->joined && w->mine.mark.epoch == log->epoch &&
		   w->mine.mark.seq > peer->acked) {
		w->told = log->epoch;
		msg.mark = w->mine.mark;
		log_send(log, &msg);
	}
}

/* Whoever is away may come back to nothing but the witness. */
static bool copy_due(const struct log *log)
{
	return log->witness.room && log_is_open(log) && log->commit.seq > log->witness.copied && log->now_ms - log->witness.copied_ms >= COPY_EACH_MS;
}

static void ask(struct log *log, const struct log_slot *slot)
{
	struct log_witness *w = &log->witness;
	struct log_out out = { .kind = LOG_OUT_WITNESS };

	w->busy = true;
	w->written = slot != NULL;
	w->opened = log->state == LOG_STATE_OPEN;
	w->asked_ms = log->now_ms;
	if (slot) {
		w->mine = *slot;
		w->mine.counter++;
		w->mine.held = leaned_on(log);
		out.slot = &w->mine;
		/* What is committed with its vote must be there: nobody else may have it. */
		out.copy = (w->room && w->mine.held && log->durable.seq > w->copied && opened(log)) || copy_due(log);
	}
	if (out.copy) {
		w->copied = log->durable.seq;
		w->copied_ms = log->now_ms;
	}
	out.op = ++w->op;
	log->sink(log->sink_arg, &out);
	if (LOG_MUTANT(111) && slot && w->joined == slot->promised)
		given(log);
}

/* What it is to be told of this epoch; false: nothing new. */
static bool mark_due(struct log *log, struct log_mark *ret_mark)
{
	const struct log_mark *told = &log->witness.mine.mark;
	uint64_t seq = log->durable.seq;

	if (!opened(log) || log->hole || log->durable.epoch != log->epoch)
		return false;
	if (!leaned_on(log)) {
		if (log->agreed <= log->epoch_base.seq || told->epoch == log->epoch)
			return false;
		seq = log->agreed < seq ? log->agreed : seq;
	}
	return log_mark_at(log, seq, ret_mark) == 0 && ret_mark->epoch == log->epoch &&
	       log_mark_less(told, ret_mark);
}

/* Another node has left it the log that we lack. */
static void copy_ask(struct log *log)
{
	struct log_witness *w = &log->witness;
	struct log_out out = { .kind = LOG_OUT_WITNESS_COPY, .op = ++w->op };

	w->busy = true;
	w->written = false;
	w->copy_ms = log->now_ms + COPY_MS;
	log->sink(log->sink_arg, &out);
}

/* It is to promise the epoch: if nobody else has it, it has promised no later one, and its log is no newer than ours. */
static void join(struct log *log, uint64_t epoch)
{
	struct log_witness *w = &log->witness;
	struct log_slot slot = w->mine;
	uint64_t top = promised_by_others(log);
	bool rival = rival_writes(log), misses = log_witness_misses(log) != 0 && !LOG_MUTANT(110) && !(LOG_MUTANT(152) && w->copy_ms);

	if (w->room && misses && !rival && log->now_ms >= w->copy_ms) {
		copy_ask(log);
		return;
	}
	if (rival || misses) {
		w->next_ms = log->now_ms + AGAIN_MS;
		w->read_ms = 1; /* long ago: it is read again */
		return;
	}
	if (top >= epoch) {
		/* Not above an epoch that was forced without us: our log would win over what came of it. */
		if (!log_witness_forced(log, &log->last) || LOG_MUTANT(119))
			log->peers[LOG_WITNESS].promised = top;
		w->next_ms = log->now_ms + AGAIN_MS;
		log_sync_start(log);
		return;
	}
	slot.promised = epoch;
	/* What it has is what was read, not what it was told last: an old copy would look like a new one (seed 6370968). */
	if (!opened(log) && !LOG_MUTANT(118))
		slot.mark = w->slots[log->self].mark;
	(void)mark_due(log, &slot.mark);
	ask(log, &slot);
}

/* A node that is behind may know only a witness that the cluster no longer has. */
static bool is_current(const struct log *log)
{
	return !opened(log) || log->witness.checked == log->epoch || log->commit.seq >= log->epoch_base.seq;
}

void log_witness_step(struct log *log)
{
	struct log_witness *w = &log->witness;
	struct log_slot slot = w->mine;
	uint64_t epoch = log->state == LOG_STATE_SYNC ? log->sync_epoch : log->epoch;
	bool due;

	if (!opened(log) || log->seen.seq <= log->agreed)
		log->waiting_ms = 0;
	else if (!log->waiting_ms)
		log->waiting_ms = log->now_ms;
	if (!w->id || w->busy || w->yields || !acting(log) || !is_current(log) || log->now_ms < w->next_ms ||
	    (log->state == LOG_STATE_SYNC && (!log->sync_answered || log->sync_decided)))
		return;
	if (w->joined != epoch) {
		if (!w->read_ms || log->now_ms - w->read_ms >= FRESH_MS)
			ask(log, NULL);
		else
			join(log, epoch);
		return;
	}
	due = mark_due(log, &slot.mark);
	due |= w->announces && log->now_ms - w->asked_ms >= RENEW_MS;
	if (due || copy_due(log) || (leaned_on(log) && (log->now_ms - w->asked_ms >= RENEW_MS ||
				       (log->state == LOG_STATE_OPEN && !w->opened))))
		ask(log, &slot);
	else if (log->now_ms - w->asked_ms >= LOOK_MS)
		ask(log, NULL);
}

bool log_slot_equal(const struct log_slot *a, const struct log_slot *b)
{
	return a->counter == b->counter && a->promised == b->promised && log_mark_equal(&a->mark, &b->mark);
}

void log_witness_answer(struct log *log, uint64_t now_ms, uint64_t op, const struct log_slot *slots)
{
	struct log_witness *w = &log->witness;

	log->now_ms = now_ms;
	if (!w->busy || op != w->op)
		return;
	w->busy = false;
	if (!slots && w->written && LOG_MUTANT(116)) {
		given(log);
		return;
	}
	if (!slots) {
		w->failures++;
		w->copied = 0;
		w->joined = w->read_ms = 0; /* what it has promised since is not known */
		w->next_ms = now_ms + AGAIN_MS;
		return;
	}
	w->failures = 0;
	memcpy(w->slots, slots, sizeof(w->slots));
	w->read_ms = w->asked_ms;
	if (!w->written && w->slots[log->self].counter > w->mine.counter) {
		w->mine = w->slots[log->self];
		w->mine.counter++; /* the write of a process that was killed may be on its way: not to the same copy */
	}
	if (promised_by_others(log) >= w->mine.promised && !LOG_MUTANT(112))
		w->joined = 0;
	else if (w->written && log_slot_equal(&w->slots[log->self], &w->mine))
		given(log);
	log_witness_step(log);
}

void log_witness_copy(struct log *log, uint64_t now_ms, uint64_t op, const void *bytes, size_t len_bytes)
{
	struct log_witness *w = &log->witness;
	struct log_mark end;

	log->now_ms = now_ms;
	if (!w->busy || op != w->op)
		return;
	w->busy = false;
	if (bytes && acting(log) && log->state == LOG_STATE_SYNC && log_witness_misses(log)) {
		end_of(log, &end);
		if (log_copy_take(log, &end, bytes, len_bytes) == 0)
			log_sync_start(log); /* so that everybody hears how far our log reaches now */
	}
	log_witness_step(log);
}

void log_witness_use(struct log *log, uint64_t id, uint64_t voter_id, bool room, bool needed)
{
	struct log_witness *w = &log->witness;

	if (id != w->id) {
		uint64_t op = w->op;

		memset(w, 0, sizeof(*w));
		w->op = op; /* an answer of the one before is none of this */
		w->id = id;
	}
	w->voter_id = voter_id;
	w->room = room;
	w->needed = needed;
}

void log_witness_policy(struct log *log, bool announces, bool yields, log_nodes suspects)
{
	log->witness.announces = announces;
	log->witness.yields = yields;
	log->witness.suspects = suspects;
}
