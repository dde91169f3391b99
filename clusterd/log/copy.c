/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A copy of the log on the witness.
 *
 * Who speaks for the witness leaves there what its disk has: the state, and the entries after it.  Nodes that are away may never see
 * that node again.  One of them that is back, and finds that the witness knows of newer entries, takes the copy
 * over, as if that node had sent it (transfer.c), and has the witness's vote from then on.
 *
 * Decides: whether a copy is the log that the witness knows of.  The end must be in it, with the same hash, or before its snapshot in the same epoch: so it does not matter
 * who wrote it, when, or whether two wrote at once.
 */
#include "clusterd/log/internal.h"
#include "clusterd/log/mutant.h"

#include <errno.h>

struct copy {
	uint64_t commit;
	struct log_mark mark;
	log_nodes voters;
	const void *data;
	size_t len_bytes;
	struct cl_reader tail;
};

/* A young log has no state yet: mark and length are 0, and the entries begin with the first. */
void log_copy_begin(struct cl_writer *w, uint64_t commit, const struct log_mark *mark, log_nodes voters, const void *data,
		    size_t len_bytes)
{
	cl_write_u64(w, commit);
	cl_write_u64(w, mark->epoch);
	cl_write_u64(w, mark->seq);
	cl_write_u64(w, mark->hash);
	cl_write_u32(w, voters);
	cl_write_u32(w, (uint32_t)len_bytes);
	cl_write_bytes(w, data, len_bytes);
}

void log_copy_add(struct cl_writer *w, const struct log_entry *entry)
{
	log_entry_write(w, entry);
}

static int copy_open(struct copy *c, const void *bytes, size_t len_bytes)
{
	struct cl_reader r;

	cl_reader_init(&r, bytes, len_bytes);
	c->commit = cl_read_u64(&r);
	c->mark.epoch = cl_read_u64(&r);
	c->mark.seq = cl_read_u64(&r);
	c->mark.hash = cl_read_u64(&r);
	c->voters = cl_read_u32(&r);
	c->len_bytes = cl_read_u32(&r);
	c->data = cl_read_ref(&r, c->len_bytes);
	c->tail = r;
	return r.bad || !c->mark.seq != !c->len_bytes || c->len_bytes > LOG_SNAPSHOT_MAX || c->voters >> LOG_WITNESS ? -EBADMSG : 0;
}

/* The next entry, if it continues the log from *at. */
static bool next(struct cl_reader *tail, struct log_mark *at, struct log_entry *entry)
{
	if (!cl_reader_left(tail))
		return false;
	log_entry_read(tail, entry);
	if (tail->bad || entry->mark.seq != at->seq + 1 || entry->mark.epoch < at->epoch ||
	    log_entry_hash(at->hash, entry) != entry->mark.hash)
		return false;
	*at = entry->mark;
	return true;
}

/* That end is in it, and what we have committed is, too, or is older than its state. */
static bool fits(const struct log *log, const struct copy *c, const struct log_mark *end, struct log_entry *entry)
{
	struct cl_reader tail = c->tail;
	struct log_mark at = c->mark;
	bool joins = log->commit.seq < at.seq;
	/* The witness gets a mark only once in an epoch that does not need its vote.  An epoch has one history. */
	bool ends = at.epoch == end->epoch && at.seq > end->seq && !LOG_MUTANT(561);

	do {
		joins = joins || log_mark_equal(&at, &log->commit);
		ends = ends || log_mark_equal(&at, end);
	} while (next(&tail, &at, entry));
	return joins && ends && !tail.bad && !cl_reader_left(&tail);
}

int log_copy_take(struct log *log, const struct log_mark *end, const void *bytes, size_t len_bytes)
{
	struct log_entry *entry = &log->spare;
	struct log_mark at, own;
	struct copy c;

	if (copy_open(&c, bytes, len_bytes) || !fits(log, &c, end, entry))
		return -EBADMSG;
	if (log->commit.seq < c.mark.seq)
		log_state_take(log, &c.mark, c.voters, c.data, c.len_bytes);
	own = log->commit;
	for (at = c.mark; next(&c.tail, &at, entry);)
		if (at.seq > log->commit.seq && !log_entry_take(log, &own, entry))
			return -EBADMSG;
	log_truncate(log, &own);
	log_commit_known(log, c.commit);
	return 0;
}
