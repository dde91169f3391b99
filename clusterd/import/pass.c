/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See pass.h. */
#include "clusterd/import/pass.h"

#include <string.h>

#include "clusterd/import/reader.h"
#include "clusterd/import/stream.h"
#include "images/bytes.h"

#define MARK_BYTES (256u << 20)

static bool is_unallocated(const struct target *target, uint64_t at, uint64_t len)
{
	struct img_extent extent;

	if (!target_is_thin(target))
		return false;
	img_map(target->img, at, len, &extent);
	return extent.where == IMG_ZERO && extent.len_bytes == len;
}

/* Up to the end of the target's block. 1: these were zeros that a thin target does not need. */
static int block_copy(struct pass *p, struct reader *reader, uint64_t end)
{
	static _Alignas(4096) uint8_t block[TARGET_BLOCK_BYTES];
	const uint64_t len = img_min(sizeof(block) - p->at % sizeof(block), end - p->at);
	int r = reader_read(reader, block, len, p->at);
	const bool skipped = !block[0] && !memcmp(block, block + 1, len - 1) &&
			     is_unallocated(p->target, p->at, len);

	if (r == 0 && !skipped)
		r = target_checked(p->target, img_write(p->target->img, block, len, p->at));
	p->at += len;
	p->read_bytes += len;
	if (r == 0 && p->mark && p->read_bytes % MARK_BYTES < len) {
		r = target_commit(p->target);
		r = r < 0 ? r : p->mark(p);
	}
	progress_print("", p->at, reader->source->size_bytes);
	return r < 0 ? r : skipped;
}

static int changes_copy(struct pass *p, struct reader *reader)
{
	int r = 0;

	while (r >= 0 && p->at < reader->source->size_bytes) {
		uint64_t end = p->at;

		r = reader_has_data(reader, p->at, &end);
		if (r == 0)
			p->at = end;
		while (r >= 0 && p->at < end)
			r = block_copy(p, reader, end);
	}
	return r;
}

static int whole_copy(struct pass *p, struct reader *reader)
{
	int r = target_is_thin(p->target);

	while (r >= 0 && p->at < reader->source->size_bytes) {
		const uint64_t blocks = r ? reader_zeros(reader, p->at) / TARGET_BLOCK_BYTES : 0;

		p->at += blocks * TARGET_BLOCK_BYTES;
		if (!blocks)
			r = block_copy(p, reader, reader->source->size_bytes);
	}
	return r;
}

int pass_run(struct pass *pass, struct source *source)
{
	struct reader reader;
	int r = reader_open(&reader, source);

	if (r == 0)
		r = source->upper_images ? changes_copy(pass, &reader) : whole_copy(pass, &reader);
	reader_close(&reader);
	return r < 0 ? r : 0;
}
