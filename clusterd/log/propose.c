/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Proposals: what this node wants in the log, until it is there.
 *
 * Decides: whether a delivered proposal is accepted, alike on every member, because all the facts it asks are the same at that
 * point of the total order.
 */
#include "clusterd/log/internal.h"
#include "clusterd/log/mutant.h"

#include <errno.h>
#include <string.h>

void log_pending_remove(struct log *log, uint32_t i)
{
	for (; i + 1u < log->pending_count; i++)
		memcpy(&log->pending[i], &log->pending[i + 1], offsetof(struct log_pending, bytes) + log->pending[i + 1].len_bytes);
	log->pending_count--;
}

int log_propose(struct log *log, uint64_t now_ms, uint64_t cookie, uint8_t voter_add,
		const void *bytes, size_t len_bytes)
{
	struct log_pending *p;

	log->now_ms = now_ms;
	if (len_bytes > LOG_ENTRY_MAX)
		return -EMSGSIZE;
	if (log->pending_count >= LOG_PENDING_MAX)
		return -EAGAIN;
	p = &log->pending[log->pending_count++];
	p->sent = p->accepted = false;
	p->cookie = cookie;
	p->seq = 0;
	p->voter_add = voter_add;
	p->epoch = log->epoch;
	p->len_bytes = (uint32_t)len_bytes;
	memcpy(p->bytes, bytes, len_bytes);
	log_pending_send(log);
	return 0;
}

void log_withdraw(struct log *log, uint64_t cookie)
{
	uint32_t i;

	for (i = 0; i < log->pending_count; i++) {
		if (log->pending[i].cookie == cookie && !(LOG_MUTANT(86) && log->pending[i].accepted)) {
			log_pending_remove(log, i);
			return;
		}
	}
}

/*
 * Who can be spared as a voter is decided by what one epoch knows.  In a later one the last voter may be the one that was to
 * lose its vote (seed 20241851): it is decided anew.
 */
static void old_votes_drop(struct log *log)
{
	uint32_t i;

	for (i = log->pending_count; i-- > 0;) {
		const struct log_pending *p = &log->pending[i];
		struct log_out lost = { .kind = LOG_OUT_LOST, .cookie = p->cookie };

		if (!p->voter_add || p->accepted || p->epoch == log->epoch || LOG_MUTANT(164))
			continue;
		log_pending_remove(log, i);
		log->sink(log->sink_arg, &lost);
	}
}

void log_pending_send(struct log *log)
{
	uint32_t i, flying = 0;

	if (!log_is_open(log))
		return;
	old_votes_drop(log);
	for (i = 0; i < log->pending_count && flying < LOG_UNCOMMITTED / 4; i++) {
		struct log_pending *p = &log->pending[i];
		struct log_message msg = { .type = LOG_MSG_PROPOSE, .epoch = log->epoch };

		flying++;
		if (p->sent || p->accepted)
			continue;
		p->sent = true;
		msg.cookie = p->cookie;
		msg.voter_add = p->voter_add;
		msg.data = p->bytes;
		msg.len_bytes = p->len_bytes;
		log_send(log, &msg);
	}
}

static struct log_pending *pending_find(struct log *log, uint64_t cookie)
{
	uint32_t i;

	for (i = 0; i < log->pending_count; i++)
		if (log->pending[i].cookie == cookie)
			return &log->pending[i];
	return NULL;
}

/*
 * A proposal is delivered.  Every member, in step or not, comes to the same answer: epoch,
 * state, seen, agreed and seen_voters_seq change only with deliveries.
 */
void log_on_propose(struct log *log, const struct log_message *msg)
{
	struct log_pending *p = msg->sender == log->self ? pending_find(log, msg->cookie) : NULL;
	struct log_entry *entry;
	bool ok = log->state == LOG_STATE_OPEN && msg->epoch == log->epoch &&
		  log->seen.seq - log->agreed < LOG_UNCOMMITTED &&
		  (!msg->voter_add || log->seen_voters_seq <= log->agreed);

	if (!ok) {
		/* Goes again with the timer.  One of an older epoch was dealt with when that ended. */
		if (p && msg->epoch == log->epoch) {
			log->counters.refused++;
			p->sent = false;
		}
		return;
	}
	log->seen.epoch = log->epoch;
	log->seen.seq++;
	if (log->hole && log->wanted && log->seen.seq - log->base.seq >= LOG_WINDOW) {
		/* Too far behind to keep what comes: the timer asks again from where we are. */
		log->wanted = false;
		log->ahead_first = 0;
	}
	/* What is not kept goes into a spare slot: the chain must go on, to check what follows. */
	entry = log->hole && !log->wanted ? &log->spare :
					    &log->window[log->seen.seq % LOG_WINDOW];
	entry->mark = log->seen;
	entry->kind = LOG_ENTRY_DATA;
	entry->origin = msg->sender;
	entry->voter_add = msg->voter_add;
	entry->cookie = msg->cookie;
	entry->len_bytes = (uint32_t)msg->len_bytes;
	memcpy(entry->bytes, msg->data, msg->len_bytes);
	entry->mark.hash = log_entry_hash(log->seen.hash, entry);
	log->seen.hash = entry->mark.hash;
	if (msg->voter_add) {
		log->seen_voters = log_voters_after(log->seen_voters, msg->voter_add);
		log->seen_voters_seq = log->seen.seq;
	}
	if (p) {
		p->accepted = true;
		p->sent = false;
		p->seq = log->seen.seq;
	}
	if (LOG_MUTANT(16))
		log->agreed = log->seen.seq;
	if (!log->hole)
		log_append(log, entry);
	else if (log->wanted && !log->ahead_first)
		log->ahead_first = log->seen.seq;
}
