/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See stream.h. */
#include "csv/client/stream.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/cl_log.h"
#include "common/cl_time.h"
#include "csv/client/client.h"
#include "csv/client/halves.h"
#include "csv/rpc/batch.h"
#include "csv/rpc/buf.h"

#define BLOCK	     CSV_BATCH_BLOCK
#define AGE_MS	     5000u
#define FIRST_WINDOW (64u << 20)
#define LARGE_WRITE  (64u << 10)
#define START_BYTES  (512u << 10) /* a smaller file goes through the owner */
#define WORTH_BYTES  (4u << 20)	  /* a smaller batch costs more than it saves */
#define BACKOFF_MAX  (256u << 20)
#define LATE_BYTES   (16u << 20) /* parallel writers overtake each other by at most so much */
#define PARDONS_MAX  4u

static int step_write(struct csv_vol *v, const struct csv_batch *b,
		      const struct csv_batch_step *step, const void *data)
{
	const size_t len = step->lead + step->take;
	ssize_t done;

	if (step->lead || (uintptr_t)data % BLOCK) {
		char *copy = csv_thread_buf(CSV_BUF_DATA);

		memcpy(copy, b->tail, step->lead);
		memcpy(copy + step->lead, data, step->take);
		data = copy;
	}
	done = csv_halves_pwrite(v->data_fd, data, len, csv_batch_place(b, step->off));
	if (done != (ssize_t)len)
		return done < 0 ? -errno : -EIO;
	v->counts.direct_bytes += len;
	return 0;
}

ssize_t csv_stream_write(struct csv_vol *v, struct csv_inode *n, const struct csv_write *w)
{
	struct csv_stream *s = &n->stream;
	struct csv_batch_step step;
	bool taken;
	int rc = 0;

	if (!s->since_ms || w->append || w->sync)
		return 0;
	pthread_rwlock_rdlock(&n->io);
	if (s->batch && (s->batch->tail_bytes || w->len < BLOCK)) {
		pthread_rwlock_unlock(&n->io);
		pthread_rwlock_wrlock(&n->io);
	}
	pthread_mutex_lock(&v->lock);
	taken = s->batch && !s->sealed && csv_batch_begin(s->batch, w->off, w->len, &step);
	pthread_mutex_unlock(&v->lock);
	if (taken) {
		rc = step.direct ? step_write(v, s->batch, &step, w->data) : 0;
		pthread_mutex_lock(&v->lock);
		csv_batch_end(s->batch, &step, rc ? NULL : w->data);
		s->next_off = w->off + step.take;
		pthread_mutex_unlock(&v->lock);
	}
	pthread_rwlock_unlock(&n->io);
	return taken && !rc ? (ssize_t)step.take : rc;
}

/*
 * A write just before the last window's start was overtaken by the write that opened the window.
 * It goes through the owner and so ends the window, which says nothing against the next one.
 * Under vol->lock: notes such a write, and returns whether this is one.
 */
static bool late_note(struct csv_stream *s, uint64_t off)
{
	const bool late = off < s->window_off && s->window_off - off <= LATE_BYTES;

	s->overtaken |= late;
	return late;
}

void csv_stream_missed(struct csv_vol *v, struct csv_inode *n, uint64_t off)
{
	if (!n->stream.since_ms)
		return;
	pthread_mutex_lock(&v->lock);
	(void)late_note(&n->stream, off);
	pthread_mutex_unlock(&v->lock);
}

void csv_stream_bypass_begin(struct csv_vol *v, struct csv_inode *n, uint64_t off)
{
	pthread_rwlock_rdlock(&n->stream.reserving);
	csv_stream_missed(v, n, off); /* a window may have opened meanwhile */
}

void csv_stream_bypass_end(struct csv_inode *n)
{
	pthread_rwlock_unlock(&n->stream.reserving);
}

bool csv_stream_wanted(struct csv_vol *v, struct csv_inode *n, const struct csv_write *w)
{
	struct csv_stream *s = &n->stream;
	bool wanted = false;

	if (w->append || w->sync || n->cached)
		return false;
	pthread_mutex_lock(&v->lock);
	if (w->len >= LARGE_WRITE || w->off == s->next_off) {
		s->credit_bytes += w->len;
		wanted = v->leasing && csv_state_direct(&v->state) &&
			 s->credit_bytes >= START_BYTES + s->backoff_bytes;
	}
	s->next_off = w->off + w->len;
	pthread_mutex_unlock(&v->lock);
	return wanted;
}

/* Under vol->lock. Each window that did not pay off sends twice as much through the owner. */
static void backoff(struct csv_stream *s)
{
	s->credit_bytes = 0;
	if (s->backoff_bytes < BACKOFF_MAX)
		s->backoff_bytes = 2 * s->backoff_bytes + START_BYTES;
}

bool csv_stream_due(const struct csv_inode *n)
{
	const uint64_t since_ms = n->stream.since_ms;

	return since_ms && cl_now_ms() >= since_ms + AGE_MS;
}

/* Under n->io for writing. */
static void batch_answered(struct csv_vol *v, struct csv_inode *n, int status)
{
	struct csv_stream *s = &n->stream;
	const uint64_t bytes = csv_batch_bytes(s->batch);

	if (status && (bytes || s->batch->tail_bytes)) {
		cl_error("volume %s: %llu bytes that were written to inode %llx are lost: %s",
			 v->name, (unsigned long long)bytes + s->batch->tail_bytes,
			 (unsigned long long)n->fh.ino, strerror(-status));
		s->error = status == -ENOSPC ? -ENOSPC : -EIO;
	}
	pthread_mutex_lock(&v->lock);
	if (bytes >= WORTH_BYTES)
		s->backoff_bytes = s->pardons = 0;
	else if (s->overtaken && s->pardons < PARDONS_MAX)
		s->pardons++;
	else if (!csv_stream_due(n))
		backoff(s);
	pthread_mutex_unlock(&v->lock);
	v->counts.commits++;
	n->next_try_ms = 0; /* a layout would cover more now */
	free(s->batch);
	s->batch = NULL;
	s->since_ms = 0;
}

static int batch_commit(struct csv_vol *v, struct csv_inode *n, csv_caller call)
{
	uint8_t wire[CSV_BATCH_WIRE_BYTES];
	struct csv_rpc_msg m = { .fh = n->fh, .data = wire }, r;
	struct csv_stream *s = &n->stream;
	uint64_t ticket = 0;
	int rc;

	pthread_rwlock_wrlock(&n->io);
	if (s->batch) {
		s->sealed = true;
		ticket = s->batch->ticket;
		m.data_bytes = csv_batch_encode(s->batch, wire);
	}
	pthread_rwlock_unlock(&n->io);
	if (!ticket)
		return 0;
	rc = call(v, CSV_OP_COMMIT, &m, &r);
	if (rc == -ENOTCONN || rc == -EINTR)
		return rc;
	pthread_rwlock_wrlock(&n->io);
	if (s->batch && s->batch->ticket == ticket)
		batch_answered(v, n, rc);
	pthread_rwlock_unlock(&n->io);
	return 0;
}

int csv_stream_commit(struct csv_vol *v, struct csv_inode *n, csv_caller call)
{
	return n->stream.since_ms ? batch_commit(v, n, call) : 0;
}

static bool window_overlaps(struct csv_inode *n, uint64_t off, uint64_t len, bool open)
{
	const struct csv_stream *s = &n->stream;
	bool overlaps;

	if (!s->since_ms)
		return false;
	pthread_rwlock_rdlock(&n->io);
	overlaps = s->batch && !(open && s->sealed) && csv_batch_overlaps(s->batch, off, len);
	pthread_rwlock_unlock(&n->io);
	return overlaps;
}

int csv_stream_flush(struct csv_vol *v, struct csv_inode *n, uint64_t off, uint64_t len)
{
	int rc = window_overlaps(n, off, len, false) ? batch_commit(v, n, csv_call) : 0;

	return rc ? rc : n->stream.error;
}

/* Under stream.reserving, without a batch. */
static void window_get(struct csv_vol *v, struct csv_inode *n, uint64_t off)
{
	struct csv_rpc_msg m = { .fh = n->fh, .off = off }, r;
	struct csv_batch *b = malloc(sizeof(*b));
	struct csv_stream *s = &n->stream;
	uint64_t link;
	bool valid;

	m.len = off < FIRST_WINDOW ? FIRST_WINDOW : CSV_BATCH_WINDOW_MAX;
	pthread_mutex_lock(&v->lock);
	link = v->link;
	pthread_mutex_unlock(&v->lock);
	valid = b && !csv_call(v, CSV_OP_RESERVE, &m, &r) &&
		!csv_batch_decode(r.data, r.data_bytes, b) && !b->count && !b->tail_bytes &&
		b->window.dev_off + b->window.len <= v->backing.size_bytes;
	pthread_rwlock_wrlock(&n->io);
	pthread_mutex_lock(&v->lock);
	/* As for a layout, a reply that a recall or an owner change has overtaken is void. */
	if (valid && r.seq > n->recall_seq && link == v->link && csv_state_direct(&v->state)) {
		s->batch = b;
		s->sealed = s->overtaken = false;
		s->window_off = off;
		s->since_ms = cl_now_ms();
		v->writes_seen = true;
		if (off > n->size_hint)
			n->size_hint = off;
	} else {
		free(b);
		backoff(s);
	}
	pthread_mutex_unlock(&v->lock);
	pthread_rwlock_unlock(&n->io);
}

/*
 * Takes stream.reserving, unless the write at off is late, or becomes late while it waits. The
 * writers that wait wake in any order, so *ret_start is the lowest of their offsets: a window from
 * there leaves none of them late.
 */
static bool turn_take(struct csv_vol *v, struct csv_stream *s, uint64_t off, uint64_t *ret_start)
{
	bool late;

	pthread_mutex_lock(&v->lock);
	late = late_note(s, off);
	if (!late && (!s->awaited || off < s->awaited_off)) {
		s->awaited_off = off;
		s->awaited = true;
	}
	pthread_mutex_unlock(&v->lock);
	if (late)
		return false;

	pthread_rwlock_wrlock(&s->reserving);
	pthread_mutex_lock(&v->lock);
	*ret_start = off;
	if (s->awaited && s->awaited_off < off && off - s->awaited_off <= LATE_BYTES)
		*ret_start = s->awaited_off;
	s->awaited = false;
	late = late_note(s, off);
	pthread_mutex_unlock(&v->lock);
	if (late)
		pthread_rwlock_unlock(&s->reserving);
	return !late;
}

void csv_stream_reserve(struct csv_vol *v, struct csv_inode *n, uint64_t off)
{
	uint64_t start;

	if (!turn_take(v, &n->stream, off, &start))
		return;
	if (!window_overlaps(n, off, 1, true) && !csv_stream_flush(v, n, 0, UINT64_MAX))
		window_get(v, n, start);
	pthread_rwlock_unlock(&n->stream.reserving);
}
