/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Allocates and frees the clusters of an overlay, in memory.
 *
 * A cluster is never zeroed, and may hold earlier data of this disk. A sector's bit is set only
 * after its write has completed, so neither a read nor a commit exposes a sector that was not
 * written.
 */
#include <errno.h>

#include "images/qcow2_int.h"

#define SPAN_BYTES     (QCOW2_ENTRIES * QCOW2_CLUSTER)
#define SECTOR_ENTRIES (QCOW2_ENTRIES / QCOW2_SECTORS)

/* The bits first to last. */
static uint32_t bits(uint64_t first, uint64_t last)
{
	return (uint32_t)((2ull << last) - (1ull << first));
}

static uint32_t entry_of(uint64_t offset_bytes)
{
	return offset_bytes / QCOW2_CLUSTER % QCOW2_ENTRIES;
}

/* A running scan must not report these clusters as free, even if it has passed their table. */
void qcow2_take(struct qcow2 *q, uint64_t cluster, uint64_t n)
{
	img_space_cover(&q->space, cluster, n);
	if (!IMG_MUTANT(4))
		img_space_cover(&q->compaction.named, cluster, n);
}

void qcow2_give_up(struct qcow2 *q, uint64_t cluster, uint64_t n)
{
	img_space_give_up(&q->space, cluster, n);
	if (!IMG_MUTANT(5))
		img_space_cover(&q->compaction.named, cluster, n);
}

static void dirty_add(struct qcow2 *q, struct qcow2_page *t, uint32_t sectors)
{
	if (!t->dirty) {
		img_page_pin(&q->img, &t->page);
		t->next_dirty = NULL;
		*(q->dirty ? q->dirty_end : &q->dirty) = t;
		q->dirty_end = &t->next_dirty;
		q->n_dirty++;
	}
	t->dirty |= sectors;
	q->img.changed = true;
}

int qcow2_run_change(struct qcow2 *q, struct qcow2_page *t, struct qcow2_run run)
{
	const int r = qcow2_run_put(q, t, run);

	if (r == 0)
		dirty_add(
			q, t,
			bits(run.first / SECTOR_ENTRIES, (run.first + run.n - 1) / SECTOR_ENTRIES));
	return r;
}

void qcow2_table_place(struct qcow2 *q, struct qcow2_page *t, uint64_t cluster)
{
	qcow2_take(q, cluster, QCOW2_TABLE_CLUSTERS);
	t->place_bytes = cluster * QCOW2_CLUSTER;
	if (!t->unlinked_from) {
		t->unlinked_from = qcow2_l1_page(q, qcow2_table_number(t));
		img_page_pin(&q->img, &t->unlinked_from->page);
	}
	dirty_add(q, t, QCOW2_ALL);
}

/* n consecutive free clusters; -EAGAIN: the file must grow first. */
static int clusters_find(struct qcow2 *q, uint64_t n, uint64_t *ret_cluster)
{
	const int r = img_space_grow(&q->space, q->img.file->size_bytes / QCOW2_CLUSTER);

	*ret_cluster = img_space_find(&q->space, n);
	if (r < 0 || *ret_cluster + n <= q->space.n)
		return r;
	q->wanted = n;
	return -EAGAIN;
}

static int table_need(struct qcow2 *q, uint64_t offset_bytes, struct qcow2_page **ret_table)
{
	uint64_t cluster;
	int r;

	*ret_table = qcow2_table(q, offset_bytes / SPAN_BYTES);
	if (q->failed)
		return -EAGAIN; /* the job reports the error */
	if (*ret_table)
		return 0;
	r = clusters_find(q, QCOW2_TABLE_CLUSTERS, &cluster);
	if (r < 0)
		return r;
	*ret_table = qcow2_table_new(q, offset_bytes / SPAN_BYTES);
	if (!*ret_table)
		return -ENOMEM;
	qcow2_table_place(q, *ret_table, cluster);
	return 0;
}

/* May shorten the run. */
static int run_allocate(struct qcow2 *q, struct qcow2_page *t, struct qcow2_run *run)
{
	uint64_t cluster;
	int r = clusters_find(q, 1, &cluster);

	if (r < 0)
		return r;
	run->host = cluster * QCOW2_CLUSTER;
	run->n = (uint32_t)img_space_run(&q->space, cluster, run->n);
	r = qcow2_run_change(q, t, *run);
	if (r < 0)
		return r;
	qcow2_take(q, cluster, run->n);
	q->img.facts.blocks_here += run->n;
	return 0;
}

static int sectors_mark(struct qcow2 *q, struct qcow2_page *t, uint64_t offset, uint64_t len)
{
	int r = 0;

	for (uint64_t done; len && r == 0; offset += done, len -= done) {
		struct qcow2_run run = qcow2_run_get(q, t, entry_of(offset));
		const uint64_t in = offset % QCOW2_CLUSTER;

		run.n = in || len < QCOW2_CLUSTER ? 1
						  : (uint32_t)img_min(run.n, len / QCOW2_CLUSTER);
		done = img_min(len, run.n * QCOW2_CLUSTER - in);
		run.data |= bits(in / QCOW2_SECTOR, (in + done - 1) % QCOW2_CLUSTER / QCOW2_SECTOR);
		run.zero &= ~run.data;
		r = qcow2_run_change(q, t, run);
	}
	return r;
}

int qcow2_claim(struct img *img, uint64_t offset_bytes, uint64_t len_bytes,
		struct img_extent *ret_extent)
{
	struct qcow2 *q = (struct qcow2 *)img;
	const uint64_t in = offset_bytes % QCOW2_CLUSTER;
	struct qcow2_page *t;
	struct qcow2_run run;
	int r;

	if ((offset_bytes | len_bytes) % QCOW2_SECTOR)
		return img_say(img->file, EINVAL,
			       "a write of %llu bytes at %llu; allowed: whole sectors",
			       (unsigned long long)len_bytes, (unsigned long long)offset_bytes);
	r = table_need(q, offset_bytes, &t);
	if (r < 0)
		return r;
	run = qcow2_run_get(q, t, entry_of(offset_bytes));
	run.n = (uint32_t)img_min(run.n, (in + len_bytes + QCOW2_CLUSTER - 1) / QCOW2_CLUSTER);
	r = run.host ? 0 : run_allocate(q, t, &run);
	if (r < 0)
		return r;
	img_page_pin(img, &t->page);
	*ret_extent = (struct img_extent){ IMG_HERE, true, run.host + in,
					   img_min(len_bytes, run.n * QCOW2_CLUSTER - in) };
	return IMG_MUTANT(6) ? sectors_mark(q, t, offset_bytes, ret_extent->len_bytes) : 0;
}

int qcow2_claim_end(struct img *img, uint64_t offset_bytes, uint64_t len_bytes, bool written)
{
	struct qcow2 *q = (struct qcow2 *)img;
	struct qcow2_page *t = qcow2_table(q, offset_bytes / SPAN_BYTES);
	const int r = written ? sectors_mark(q, t, offset_bytes, len_bytes) : 0;

	img_page_unpin(img, &t->page);
	return r;
}

int qcow2_drop(struct img *img, uint64_t offset_bytes, uint64_t len_bytes, enum img_where to,
	       uint64_t *ret_bytes)
{
	struct qcow2 *q = (struct qcow2 *)img;
	struct qcow2_run old,
		run = { .zero = to == IMG_ZERO ? QCOW2_ALL : 0, .first = entry_of(offset_bytes) };
	struct qcow2_page *t;
	int r;

	if (to == IMG_PARENT && !qcow2_table(q, offset_bytes / SPAN_BYTES)) {
		struct img_extent absent;

		qcow2_map(img, offset_bytes, len_bytes, &absent);
		*ret_bytes = absent.len_bytes;
		return 0;
	}
	r = table_need(q, offset_bytes, &t);
	if (r < 0)
		return r;
	old = qcow2_run_get(q, t, run.first);
	run.n = (uint32_t)img_min(old.n, (len_bytes + QCOW2_CLUSTER - 1) / QCOW2_CLUSTER);
	r = old.host || old.zero != run.zero ? qcow2_run_change(q, t, run) : 0;
	if (r < 0)
		return r;
	if (old.host) {
		qcow2_give_up(q, old.host / QCOW2_CLUSTER, run.n);
		img->facts.blocks_here -= img_min(img->facts.blocks_here, run.n);
	}
	*ret_bytes = img_min(len_bytes, run.n * QCOW2_CLUSTER);
	return 0;
}

static int file_extend(struct qcow2 *q, struct img_step *step)
{
	uint64_t cluster;
	const int r = clusters_find(q, q->wanted ? q->wanted : 1, &cluster);

	q->advance = NULL;
	if (r != -EAGAIN)
		return r;
	*step = (struct img_step){ .kind = IMG_STEP_RESIZE,
				   .offset_bytes = img_round_up(q->img.file->size_bytes, IMG_MIB) +
						   IMG_MIB };
	return 0;
}

void qcow2_fill(struct img *img, uint64_t offset_bytes)
{
	((struct qcow2 *)img)->advance = file_extend;
}
