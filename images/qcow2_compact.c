/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Compacts an overlay, in up to three passes over its tables:
 *
 *   scan     finds the clusters that earlier writers have freed, since the file has no list of them
 *   data     moves the last clusters into the gaps; a commit then frees their old places
 *   tables   moves the last tables, each of which needs two adjacent clusters
 *
 * The guest writes and discards meanwhile. An old place stays intact until a commit.
 */
#include <errno.h>

#include "images/copy.h"
#include "images/qcow2_int.h"

int qcow2_scan_begin(struct qcow2 *q)
{
	struct img_space *named = &q->compaction.named;

	if (q->space.given_lost || img_space_grow(named, q->space.end) < 0)
		return -ENOMEM;
	img_space_cover(named, 0, 1);
	/* Another program may have reused the clusters of the checksums. */
	if (q->summed)
		img_space_cover(named, q->l1_offset / QCOW2_CLUSTER,
				qcow2_l1_clusters(q->n_tables));
	/* The tables in the file still name these. */
	for (uint64_t i = 0; i < q->space.n_given && !IMG_MUTANT(12); i++)
		img_space_cover(named, q->space.given[i].first, q->space.given[i].n);
	return 0;
}

static bool name(struct img_space *named, uint64_t offset_bytes, uint64_t n)
{
	const bool unique = img_space_run(named, offset_bytes / QCOW2_CLUSTER, n) == n;

	img_space_cover(named, offset_bytes / QCOW2_CLUSTER, n);
	return unique;
}

bool qcow2_scan_table(struct qcow2 *q, const struct qcow2_page *t)
{
	const struct qcow2_run *runs = t->page.data;
	bool unique =
		name(&q->compaction.named, t->place_bytes, q->summed ? QCOW2_TABLE_CLUSTERS : 1);

	for (uint32_t i = 0; i < t->n_runs; i++)
		if (runs[i].host)
			unique &= name(&q->compaction.named, runs[i].host, runs[i].n);
	return unique;
}

void qcow2_scan_end(struct qcow2 *q)
{
	struct img_space *named = &q->compaction.named;

	for (uint64_t at; (at = img_space_find(named, 1)) < named->n;) {
		const uint64_t n = img_space_run(named, at, named->n);

		img_space_put_back(&q->space, at, n);
		img_space_cover(named, at, n);
	}
	q->space.hidden = 0;
	img_space_free(named);
}

/* ---- the jobs ---- */

static int table_load(struct qcow2 *q, struct img_step *step)
{
	*step = (struct img_step){ .kind = IMG_STEP_LOAD, .data = &q->compaction.load };
	q->advance = NULL;
	return 0;
}

void qcow2_move_end(struct qcow2 *q)
{
	struct qcow2_compaction *c = &q->compaction;

	q->advance = NULL;
	if (!c->table)
		return;
	img_space_put_back(&q->space, c->to, c->run.n);
	img_page_unpin(&q->img, &c->table->page);
	c->table = NULL;
}

/* Reads the bitmaps again: writes were in flight when the move was chosen. */
static int run_switch(struct qcow2 *q, struct img_step *step)
{
	struct qcow2_compaction *c = &q->compaction;

	for (; c->run.n; c->run.n--, c->run.first++, c->to++) {
		struct qcow2_run entry = qcow2_run_get(q, c->table, c->run.first);
		const uint64_t old = entry.host / QCOW2_CLUSTER;

		entry.host = c->to * QCOW2_CLUSTER;
		entry.n = 1;
		if (IMG_MUTANT(13))
			entry.data = c->run.data;
		if (qcow2_run_change(q, c->table, entry) < 0)
			return -ENOMEM;
		qcow2_give_up(q, old, 1);
	}
	qcow2_move_end(q);
	return 0;
}

static int run_write(struct qcow2 *q, struct img_step *step)
{
	const struct qcow2_compaction *c = &q->compaction;

	*step = (struct img_step){ IMG_STEP_WRITE, c->buffer, c->to * QCOW2_CLUSTER,
				   q->img.move_bytes };
	q->advance = run_switch;
	return 0;
}

static int run_read(struct qcow2 *q, struct img_step *step)
{
	const struct qcow2_compaction *c = &q->compaction;

	*step = (struct img_step){ IMG_STEP_READ, c->buffer, c->run.host, q->img.move_bytes };
	q->advance = run_write;
	return 0;
}

/* Looks at the run at the cursor, and begins its move if that helps. */
static void run_visit(struct qcow2 *q, struct qcow2_page *t)
{
	struct qcow2_compaction *c = &q->compaction;
	struct qcow2_run run = qcow2_run_get(q, t, c->cursor % QCOW2_ENTRIES);
	const uint64_t host = run.host / QCOW2_CLUSTER;

	c->to = img_space_find(&q->space, 1);
	if (host && host < c->from) {
		run.n = (uint32_t)img_min(run.n, c->from - host);
	} else if (c->to < host) {
		run.n = (uint32_t)img_space_run(&q->space, c->to,
						img_min(run.n, IMG_COPY_BYTES / QCOW2_CLUSTER));
		qcow2_take(q, c->to, run.n);
		img_page_pin(&q->img, &t->page);
		c->table = t;
		c->run = run;
		q->img.move_bytes = run.n * QCOW2_CLUSTER;
		q->advance = run_read;
	}
	c->cursor += run.n;
}

static void table_move(struct qcow2 *q, struct qcow2_page *t)
{
	const uint64_t old = t->place_bytes / QCOW2_CLUSTER;
	const uint64_t to = img_space_find(&q->space, QCOW2_TABLE_CLUSTERS);

	if (old < q->compaction.from || to >= old)
		return;
	qcow2_table_place(q, t, to);
	qcow2_give_up(q, old, QCOW2_TABLE_CLUSTERS);
}

static void stage_next(struct qcow2 *q)
{
	struct qcow2_compaction *c = &q->compaction;

	c->cursor = 0;
	if (c->stage == QCOW2_REST && q->space.hidden && qcow2_scan_begin(q) == 0) {
		c->stage = QCOW2_SCAN;
	} else if (c->stage <= QCOW2_SCAN) {
		if (c->stage == QCOW2_SCAN)
			qcow2_scan_end(q);
		c->from = q->space.end - q->space.gaps;
		c->stage = QCOW2_MOVE_DATA;
	} else if (c->stage == QCOW2_MOVE_DATA) {
		qcow2_commit(&q->img, false);
		c->stage = QCOW2_MOVE_TABLES;
	} else {
		c->stage = QCOW2_REST;
	}
}

static void table_visit(struct qcow2 *q, uint64_t table)
{
	struct qcow2_compaction *c = &q->compaction;
	struct qcow2_page *t = qcow2_table(q, table);

	if (qcow2_l1_missing(q, table, &c->load) ||
	    qcow2_missing(&q->img, c->cursor * QCOW2_CLUSTER, true, &c->load)) {
		q->advance = table_load;
		return;
	}
	if (c->stage == QCOW2_MOVE_DATA) {
		run_visit(q, t);
		return;
	}
	if (c->stage == QCOW2_SCAN)
		(void)qcow2_scan_table(q, t); /* a cluster that was taken meanwhile is seen twice */
	else
		table_move(q, t);
	c->cursor += QCOW2_ENTRIES;
}

bool qcow2_move(struct img *img, uint64_t *ret_offset_bytes)
{
	struct qcow2 *q = (struct qcow2 *)img;
	struct qcow2_compaction *c = &q->compaction;

	if (!c->buffer)
		c->buffer = img_alloc(img->file, 1, IMG_COPY_BYTES);
	if (!c->buffer || q->failed)
		return false;
	if (c->stage == QCOW2_REST)
		stage_next(q);
	while (!q->advance && c->stage != QCOW2_REST) {
		const uint64_t table = qcow2_table_next(q, c->cursor / QCOW2_ENTRIES, q->n_tables);

		if (c->cursor < table * QCOW2_ENTRIES)
			c->cursor = table * QCOW2_ENTRIES;
		*ret_offset_bytes = c->cursor * QCOW2_CLUSTER;
		if (table < q->n_tables)
			table_visit(q, table);
		else
			stage_next(q);
	}
	return q->advance != NULL;
}
