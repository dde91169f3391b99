/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a client has written into one window of reserved blocks, and has yet to commit.
 *
 * The blocks may hold another file's old data, so a range lists only whole blocks whose write has
 * succeeded. One partial block, the tail, stays in memory until a write completes it, or travels
 * with the commit. Pure.
 */
#ifndef CSV_RPC_BATCH_H
#define CSV_RPC_BATCH_H

#include "csv/rpc/proto.h"

#define CSV_BATCH_BLOCK	     4096u
#define CSV_BATCH_RANGES     96u
#define CSV_BATCH_WINDOW_MAX (256u << 20)
#define CSV_BATCH_WIRE_BYTES (64u + 16u * CSV_BATCH_RANGES + CSV_BATCH_BLOCK)

struct csv_batch {
	uint64_t ticket;
	struct csv_wire_extent window;
	bool spare;	    /* the window was a hole: the commit frees what is unused */
	unsigned in_flight; /* steps; each may add a range */
	unsigned count;
	struct csv_batch_range {
		uint64_t off, end;
	} ranges[CSV_BATCH_RANGES]; /* of the file; ascending, with gaps between them */
	uint64_t tail_off;	    /* the start of a block */
	uint32_t tail_bytes;
	uint8_t tail[CSV_BATCH_BLOCK];
};

/* The next part of a write: `lead` bytes of the tail and `take` bytes of the write belong at off.
 */
struct csv_batch_step {
	uint64_t off;
	size_t lead, take;
	bool direct; /* whole blocks, which the caller writes to the LUN */
};

static inline uint64_t csv_batch_place(const struct csv_batch *b, uint64_t file_off)
{
	return b->window.dev_off + (file_off - b->window.file_off);
}

static inline bool csv_batch_overlaps(const struct csv_batch *b, uint64_t off, uint64_t len)
{
	return off < b->window.file_off + b->window.len && off + len > b->window.file_off;
}

/* False: the batch cannot take this write. Only direct steps without a tail may run in parallel. */
bool csv_batch_begin(struct csv_batch *b, uint64_t off, size_t len, struct csv_batch_step *ret);
/* data: of the write; NULL: the LUN has failed. */
void csv_batch_end(struct csv_batch *b, const struct csv_batch_step *step, const void *data);
uint64_t csv_batch_bytes(const struct csv_batch *b);

/* buf has CSV_BATCH_WIRE_BYTES. Returns the length. */
uint32_t csv_batch_encode(const struct csv_batch *b, void *buf);
/* -EBADMSG unless everything is aligned, in order and inside the window. */
int csv_batch_decode(const void *data, size_t len_bytes, struct csv_batch *ret);

#endif
