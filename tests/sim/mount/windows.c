/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Windows and their commits: the shipped table of layouts and the shipped batch, on one file whose
 * new blocks hold foreign data. Replies are lost, requests arrive again late, writes fail, and
 * nodes crash, the owner also between the writes of a commit. Data is one stamp per half block.
 */
#include <string.h>

#include "csv/owner/layout.h"
#include "csv/owner/mutant.h"
#include "csv/rpc/batch.h"
#include "tests/sim/mount/sim.h"

#define NODES	2u
#define BLOCKS	5u
#define BLOCK	((uint64_t)CSV_BATCH_BLOCK)
#define HALF	(BLOCK / 2)
#define HALVES	(2 * BLOCKS)
#define FOREIGN 0xffu
#define ANY	0xfeu /* a crash may have lost the last write */
#define STEPS	2000u

struct client {
	enum { NONE, GRANTED, OPEN, SEALED } stage; /* GRANTED: the reply is on its way */
	bool connected, stamped;
	uint64_t seq, recall_seq,
		recall; /* of the grant, the last recall seen, and one unanswered */
	struct csv_batch batch, late;
	bool uncommitted[HALVES];
};

static const struct csv_fh file = { 7, 1 };
static struct {
	uint64_t rng, term;
	struct csv_lfile files[4];
	struct csv_layouts table;
	uint32_t awaited;
	uint32_t changer; /* the node whose change waits for its recall */
	enum { HOLE, RESERVED, WRITTEN } blocks[BLOCKS];
	uint8_t lun[HALVES], stable[HALVES], expected[HALVES];
	struct client clients[NODES];
	struct mount_counts *counts;
	const char *violation;
} w;

static unsigned below(unsigned n)
{
	return random_below(&w.rng, n);
}

static uint32_t node_of(const struct client *c)
{
	return (uint32_t)(c - w.clients) + 1;
}

static void owner_crash(void)
{
	csv_layouts_init(&w.table, w.files, CL_ARRAY_LEN(w.files));
	w.table.base = ++w.term << 32;
	w.awaited = (1u << NODES) - 1;
	w.changer = 0;
	for (struct client *c = w.clients; c < w.clients + NODES; c++) {
		c->connected = false;
		c->late.ticket = c->recall = 0; /* messages name their term */
	}
	w.counts->crashes++;
}

static void client_crash(struct client *c)
{
	for (unsigned h = 0; h < HALVES; h++) {
		if (c->uncommitted[h] && w.blocks[h / 2] == WRITTEN && !c->stamped)
			w.violation = "an overwritten file keeps its modification time";
		if (c->uncommitted[h])
			w.expected[h] = ANY;
	}
	memset(c, 0, sizeof(*c));
	csv_layout_node_gone(&w.table, node_of(c), NULL, NULL);
	w.awaited &= ~csv_node_bit(node_of(c));
}

static void recalls_send(uint32_t nodes, uint64_t seq)
{
	for (struct client *c = w.clients; c < w.clients + NODES; c++)
		if (nodes & csv_node_bit(node_of(c)))
			c->recall = seq;
}

/* The requester does not wait, and asks again later. */
static void writer_recall(void)
{
	uint64_t seq;
	const uint32_t nodes = csv_layout_recall_begin(&w.table, file, CSV_RECALL_WRITERS, 0, &seq);

	recalls_send(nodes, seq);
	(void)csv_layout_recall_end(&w.table, file, 0, false);
}

static void block_free(size_t b)
{
	w.blocks[b] = HOLE;
	memset(&w.lun[2 * b], FOREIGN, 2);
	memset(&w.stable[2 * b], FOREIGN, 2);
}

static void xfs_write(size_t h, uint8_t stamp)
{
	if (w.blocks[h / 2] != WRITTEN)
		w.lun[h ^ 1] = w.stable[h ^ 1] = 0;
	w.lun[h] = w.stable[h] = stamp;
	w.blocks[h / 2] = WRITTEN;
}

/* False: the owner has crashed before one of its writes. */
static bool commit_apply(const struct csv_batch *b)
{
	if (!CSV_MUTANT(86))
		memcpy(w.stable, w.lun, sizeof(w.lun));
	for (const struct csv_batch_range *r = b->ranges; r < b->ranges + b->count; r++) {
		for (uint64_t at = r->off; at < r->end; at += BLOCK) {
			if (!below(40))
				return false;
			w.blocks[at / BLOCK] = WRITTEN;
		}
	}
	if (b->tail_bytes)
		xfs_write(b->tail_off / HALF, b->tail[0]);
	for (size_t i = 0; i < BLOCKS; i++) {
		if (!below(100))
			return false;
		if (w.blocks[i] == RESERVED)
			block_free(i);
	}
	memcpy(w.stable, w.lun, sizeof(w.lun));
	return true;
}

/* The owner's status; 1: no reply. */
static int commit_serve(const struct client *c, const struct csv_batch *sent)
{
	uint8_t wire[CSV_BATCH_WIRE_BYTES];
	struct csv_batch b;
	int rc = csv_batch_decode(wire, csv_batch_encode(sent, wire), &b);

	rc = rc ? rc : csv_layout_commit_check(&w.table, file, node_of(c), b.ticket, w.awaited);
	if (rc <= 0)
		return rc;
	if (!commit_apply(&b)) {
		owner_crash();
		return 1;
	}
	csv_layout_committed(&w.table, file, b.ticket);
	w.counts->commits++;
	return 0;
}

/* True once the client has no batch. */
static bool commit(struct client *c)
{
	int rc;

	if (c->stage < OPEN)
		return true;
	c->stage = SEALED;
	c->late = c->batch;
	rc = below(4) ? commit_serve(c, &c->batch) : 1;
	if (rc > 0 || !below(3))
		return false;
	if (rc)
		w.violation = "completed writes are refused";
	c->stage = NONE;
	memset(c->uncommitted, 0, sizeof(c->uncommitted));
	return true;
}

/* With a batch, this is a late request that nobody waits for. */
static void reserve(struct client *c)
{
	uint64_t seq, ticket;
	const enum csv_grant g = csv_layout_reserve(&w.table, file, node_of(c), 0, &seq, &ticket);

	if (g == CSV_GRANT_CONFLICT)
		writer_recall();
	for (unsigned i = 0; !g && i < BLOCKS; i++)
		if (w.blocks[i] == HOLE)
			w.blocks[i] = RESERVED;
	if (g || c->stage != NONE)
		return;
	c->stage = GRANTED;
	c->seq = seq;
	c->stamped = !CSV_MUTANT(89);
	c->batch = (struct csv_batch){ .ticket = ticket, .window.len = BLOCKS * BLOCK };
}

static void window_write(struct client *c)
{
	const uint8_t stamp = (uint8_t)(1 + below(200));
	const size_t first = below(HALVES);
	struct csv_batch_step step;
	uint8_t data[HALF];

	if (!csv_batch_begin(&c->batch, first * HALF, (1 + below(4)) * HALF, &step))
		return;
	if (step.direct && !below(10)) {
		csv_batch_end(&c->batch, &step, NULL);
		return;
	}
	if (step.lead)
		w.lun[step.off / HALF] = c->batch.tail[0];
	for (size_t h = first; h < first + step.take / HALF; h++) {
		if (w.blocks[h / 2] == HOLE)
			w.violation = "a write to another file's block";
		if (step.direct)
			w.lun[h] = stamp;
		w.expected[h] = stamp;
		c->uncommitted[h] = true;
	}
	csv_batch_end(&c->batch, &step, memset(data, stamp, sizeof(data)));
}

static void recall_answer(struct client *c)
{
	c->recall_seq = c->recall;
	if (!commit(c) && !CSV_MUTANT(87))
		return;
	(void)csv_layout_returned(&w.table, file, node_of(c), c->recall);
	c->recall = 0;
}

static void reclaim(struct client *c)
{
	csv_layout_session_begin(&w.table, node_of(c));
	(void)csv_layout_open(&w.table, file, node_of(c));
	if (!commit(c))
		return;
	csv_layout_session_end(&w.table, node_of(c), NULL, NULL);
	w.awaited &= ~csv_node_bit(node_of(c));
	c->stage = NONE;
	c->recall = c->recall_seq = 0;
	c->connected = true;
}

/* A write through the owner, or a punched hole. */
static void change_step(const struct client *c)
{
	const struct csv_user by = { node_of(c), 0, "" };
	const size_t h = below(HALVES);
	uint32_t nodes;
	uint64_t seq;

	if (!w.changer) {
		(void)csv_layout_change_begin(&w.table, file, &by, &nodes, &seq);
		recalls_send(nodes, seq);
		w.changer = by.node;
	}
	if (csv_layout_awaited(&w.table, file, w.changer))
		return;
	if (below(3)) {
		block_free(h / 2);
		w.expected[h] = w.expected[h ^ 1] = 0;
	} else {
		w.expected[h] = (uint8_t)(1 + below(200));
		xfs_write(h, w.expected[h]);
	}
	(void)csv_layout_recall_end(&w.table, file, 0, false);
	w.changer = 0;
}

static void file_check(void)
{
	const bool readable = !w.awaited && !csv_layout_ticket(&w.table, file);

	for (unsigned h = 0; h < HALVES; h++) {
		const bool written = w.blocks[h / 2] == WRITTEN;

		if (written && w.stable[h] == FOREIGN)
			w.violation = "another file's data is visible, at least after a power cut";
		else if (readable && w.expected[h] != ANY &&
			 w.expected[h] != (written ? w.lun[h] : 0))
			w.violation = "a read misses a completed write";
	}
	w.counts->reads += readable;
}

static void client_step(struct client *c)
{
	const unsigned what = below(20);

	if (what < 8 && c->stage == OPEN)
		window_write(c);
	else if (what < 4 && c->stage == GRANTED)
		c->stage = c->seq > c->recall_seq || CSV_MUTANT(88) ? OPEN : NONE;
	else if (what == 8 && c->late.ticket)
		(void)commit_serve(c, &c->late);
	else if (what < 12 && !c->connected)
		reclaim(c);
	else if (!c->connected || w.awaited)
		return;
	else if (what < 12 && c->recall)
		recall_answer(c);
	else if (what == 12)
		(void)commit(c);
	else if (what < 15 && (c->stage == NONE || !below(10)))
		reserve(c);
	else if (what == 15 || w.changer)
		change_step(c);
}

const char *windows_run(uint64_t seed, struct mount_counts *counts)
{
	memset(&w, 0, sizeof(w));
	w.rng = seed;
	w.counts = counts;
	for (size_t i = 0; i < BLOCKS; i++)
		block_free(i);
	owner_crash();
	for (unsigned step = 0; step < STEPS && !w.violation; step++) {
		struct client *c = &w.clients[below(NODES)];

		if (!below(200))
			owner_crash();
		else if (!below(300))
			client_crash(c);
		else if (!below(200))
			c->connected = false;
		else
			client_step(c);
		file_check();
	}
	return w.violation;
}
