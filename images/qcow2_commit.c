/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Makes an overlay's changed tables stable. There is no log: an entry lies within one sector, and
 * does not depend on other entries. A batch of tables is copied, and then written in this order:
 *
 *   flush      only if the header will record a file size that is not stable yet
 *   prepare    the header, new tables, and checksums that accept the old and the new sectors
 *   flush      also covers the data: each bit in the copy was set after its write had completed
 *   update     the changed sectors of L2 tables, and the L1 entries of the new ones
 *   flush
 *   seal       checksums that would still accept a sector of zeros, which is a common damage
 *
 * The pages stay pinned until then, so none is read from the file while it is being written.
 */
#include <errno.h>

#include "images/qcow2_int.h"

#define PAGES_MIN  48u /* of a batch; one more for each 128 MiB of the disk */
#define PAGES_MAX  256u
#define COPY_BYTES (QCOW2_CLUSTER + QCOW2_BLOCK)
#define SLACK	   256u /* clusters by which the header may be off, so most commits skip it */

enum phase { SIZE_FLUSH, PREPARE, PREPARE_FLUSH, UPDATE, UPDATE_FLUSH, SEAL, PHASES };

struct copy {
	struct qcow2_page *page;
	uint32_t dirty;
	bool is_new, seals;
};

struct qcow2_batch {
	enum phase phase;
	bool header;
	unsigned n, next; /* copies; the next one that this phase looks at */
	uint8_t *bytes;	  /* the header, then COPY_BYTES for each copy */
	struct copy copies[];
};

static uint8_t *copy_bytes(const struct qcow2_batch *b, unsigned i)
{
	return b->bytes + QCOW2_BLOCK + i * COPY_BYTES;
}

void qcow2_batch_free(struct qcow2 *q)
{
	if (q->batch)
		q->img.file->free(q->batch->bytes);
	q->img.file->free(q->batch);
	q->batch = NULL;
}

/* The batch takes over the table's pin, and one pin of its L1 page. */
static void table_take(struct qcow2 *q)
{
	struct qcow2_page *t = q->dirty, *l1 = t->unlinked_from;
	const uint64_t at = qcow2_table_number(t) % QCOW2_L1_ENTRIES * 8;
	struct qcow2_batch *b = q->batch;

	q->dirty = t->next_dirty;
	q->n_dirty--;
	q->commit_left--;
	b->copies[b->n++] = (struct copy){ .page = t, .is_new = l1 != NULL };
	if (!l1)
		return;
	t->unlinked_from = NULL;
	if (l1->dirty)
		img_page_unpin(&q->img, &l1->page);
	else
		b->copies[b->n++] = (struct copy){ .page = l1 };
	img_be_put((uint8_t *)l1->page.data + at, 8, t->place_bytes | QCOW2_COPIED);
	l1->dirty |= 1u << at / QCOW2_SECTOR;
}

static bool end_is_too_high(const struct qcow2 *q)
{
	return q->summed && q->end > q->space.end + (q->exact_end ? 0 : SLACK);
}

/* The next writer allocates from the header's end on, so no table may name a later cluster. */
static bool header_update(struct qcow2 *q)
{
	const uint64_t used = img_space_taken_count(&q->space), slack = q->exact_end ? 0 : SLACK;

	if (!q->summed || ((q->end >= q->space.end || IMG_MUTANT(7)) && !end_is_too_high(q) &&
			   used <= q->used + slack && q->used <= used + slack))
		return false;
	q->end = img_min(q->space.end + slack, q->space.n);
	q->used = used;
	qcow2_header_encode(q, q->batch->bytes);
	return true;
}

static int batch_new(struct qcow2 *q)
{
	const uint64_t limit = img_min(PAGES_MAX, PAGES_MIN + (q->img.facts.size_bytes >> 27));
	const uint64_t cap = img_min(limit, q->commit_left * 2);
	struct qcow2_batch *b = img_alloc(q->img.file, 1, sizeof(*b) + cap * sizeof(struct copy));

	q->batch = b;
	if (!b)
		return -ENOMEM;
	while (q->commit_left && b->n + 2 <= cap)
		table_take(q);
	b->bytes = img_alloc(q->img.file, 1, QCOW2_BLOCK + b->n * COPY_BYTES);
	if (!b->bytes)
		return -ENOMEM;
	for (unsigned i = 0; i < b->n; i++) {
		struct copy *c = &b->copies[i];

		c->dirty = c->page->dirty;
		c->seals = qcow2_page_encode(c->page, copy_bytes(b, i));
	}
	b->header = header_update(q);
	return 0;
}

/* Moves on to the next copy that this phase writes. */
static bool copy_find(struct qcow2_batch *b)
{
	for (; b->next < b->n; b->next++) {
		const struct copy *c = &b->copies[b->next];

		if (b->phase == PREPARE || (!c->is_new && (b->phase == UPDATE || c->seals)))
			return true;
	}
	return false;
}

static struct img_step copy_write(struct qcow2 *q, unsigned i)
{
	const struct qcow2_batch *b = q->batch;
	const struct copy *c = &b->copies[i];
	const uint64_t place = qcow2_page_offset(q, c->page);
	const uint64_t first = __builtin_ctz(c->dirty) * QCOW2_SECTOR / QCOW2_BLOCK * QCOW2_BLOCK;
	const uint64_t end =
		img_round_up((32 - __builtin_clz(c->dirty)) * QCOW2_SECTOR, QCOW2_BLOCK);
	uint8_t *page = copy_bytes(b, i), *sums = page + QCOW2_CLUSTER;

	if (c->is_new || b->phase == SEAL)
		qcow2_sums_seal(sums);
	if (c->is_new)
		return (struct img_step){ IMG_STEP_WRITE, page, place, COPY_BYTES };
	if (b->phase == UPDATE)
		return (struct img_step){ IMG_STEP_WRITE, page + first, place + first,
					  end - first };
	return (struct img_step){ IMG_STEP_WRITE, sums, qcow2_sums_offset(q, c->page),
				  QCOW2_BLOCK };
}

static void writes_next(struct qcow2 *q, struct img_step *step)
{
	struct qcow2_batch *b = q->batch;

	if (b->header)
		*step = (struct img_step){ IMG_STEP_WRITE, b->bytes, 0, QCOW2_BLOCK };
	else if (copy_find(b))
		*step = copy_write(q, b->next++);
	b->header = false;
	q->img.step_overlaps = copy_find(b);
	if (!q->img.step_overlaps) {
		b->phase++;
		b->next = 0;
	}
}

static void flush_if(struct qcow2 *q, bool needed, struct img_step *step)
{
	q->batch->phase++;
	if (!needed)
		return;
	q->flushed_bytes = q->img.file->size_bytes;
	step->kind = IMG_STEP_FLUSH;
}

static void batch_end(struct qcow2 *q)
{
	for (unsigned i = 0; i < q->batch->n; i++)
		img_page_unpin(&q->img, &q->batch->copies[i].page->page);
	qcow2_batch_free(q);
	if (q->commit_left)
		return;
	img_space_commit_done(&q->space);
	/* A file that is shorter than its header says counts as damaged, and a truncation may
	 * follow. */
	if (end_is_too_high(q))
		return;
	if (q->finishing)
		q->img.flags &= ~IMG_WRITE;
	q->committing = false;
	q->advance = NULL;
}

static int commit_advance(struct qcow2 *q, struct img_step *step)
{
	if (!q->batch)
		return batch_new(q);
	switch (q->batch->phase) {
	case SIZE_FLUSH:
		flush_if(q, q->end * QCOW2_CLUSTER > q->flushed_bytes && !IMG_MUTANT(8), step);
		break;
	case PREPARE_FLUSH:
		flush_if(q, !q->batch->n || !IMG_MUTANT(9), step);
		break;
	case UPDATE_FLUSH:
		flush_if(q, q->batch->n && !IMG_MUTANT(10), step);
		break;
	case PHASES:
		batch_end(q);
		break;
	default:
		writes_next(q, step);
	}
	return 0;
}

void qcow2_commit(struct img *img, bool finish)
{
	struct qcow2 *q = (struct qcow2 *)img;

	img->changed = false;
	q->committing = true;
	q->finishing = q->exact_end = finish;
	q->commit_left = q->n_dirty;
	q->advance = commit_advance;
	img_space_commit_begin(&q->space);
}

void qcow2_trim(struct img *img, uint64_t size_bytes)
{
	struct qcow2 *q = (struct qcow2 *)img;

	qcow2_commit(img, false);
	q->exact_end = !IMG_MUTANT(11);
}
