/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See merge.h. */
#include "images/merge.h"

#include <assert.h>

#include "common/cl_growth.h"
#include "common/track/record.h"
#include "images/image_int.h"

#define SCAN_BYTES  (1ull << 30)   /* between two calls of proceed(), where only tables change */
#define SPARE_BYTES (48 * IMG_MIB) /* stay in a truncated file, as the next guest's reserve */

int img_merge_announce(struct img *upper, const struct img_facts *lower)
{
	const struct img_facts facts = upper->facts;
	const struct img_make make = { .kind = IMG_DIFFERENCING,
				       .parent = lower,
				       .parent_id_next = facts.id,
				       .parent_name = facts.parent_name,
				       .parent_path = facts.parent_path };

	return img_parent_note(upper, &make);
}

/*
 * Discards the lower block around offset if the overlay has discarded all of it. That may take
 * several of the overlay's blocks: Hyper-V's base disks have blocks of 32 MiB.
 */
static bool block_discard(struct img_merge *m, uint64_t offset)
{
	const struct img_facts *facts = &m->lower->facts;
	uint64_t first, end;
	struct img_extent e;

	if (!img_is_thin(m->lower))
		return false;
	first = offset - offset % facts->block_bytes;
	end = img_min(first + facts->block_bytes, facts->size_bytes);
	if (end > m->size_bytes)
		return false;
	for (uint64_t at = first; at < end; at += e.len_bytes) {
		img_map(m->upper, at, end - at, &e);
		if (e.where != IMG_ZERO)
			return false;
	}
	return img_discard(m->lower, first, end - first) != 0;
}

int img_merge_discards(struct img_merge *m)
{
	const uint64_t block_bytes = m->lower->facts.block_bytes;
	int r = 0;

	for (uint64_t at = 0, len; img_is_thin(m->lower) && at < m->size_bytes && r == 0;
	     at += len) {
		struct img_extent e;

		img_map(m->upper, at, img_min(m->size_bytes - at, SCAN_BYTES - at % SCAN_BYTES),
			&e);
		len = e.where == IMG_ZERO ? img_discard(m->lower, at, e.len_bytes) : e.len_bytes;
		if (!len)
			(void)block_discard(m, at);
		len = img_round_up(len + !len, block_bytes);
		r = at % SCAN_BYTES ? 0 : m->proceed(m, 0);
	}
	return r < 0 ? r : img_merge_commit(m);
}

/*
 * Zeros for a range that cannot be discarded. Reads first, because a write would allocate a block
 * of an image, a sparse file or a thin LUN. The read also verifies an unmap.
 */
static int zeros_write(struct img_merge *m, uint64_t offset, uint64_t len)
{
	int r = img_read(m->lower, m->buffer, len, offset);

	if (r < 0 || cl_is_zero(m->buffer, len))
		return r;
	memset(m->buffer, 0, len);
	return img_write(m->lower, m->buffer, len, offset);
}

/* discarded: the overlay has no data here, as opposed to written zeros. */
static int zeros_merge(struct img_merge *m, uint64_t offset, uint64_t len, bool discarded)
{
	struct img_file *file = m->lower->file;
	const uint64_t end = offset + len;
	const uint64_t block = img_is_thin(m->lower) ? m->lower->facts.block_bytes : UINT64_MAX;
	int r = 0;

	while (offset < end && r == 0) {
		struct img_extent e;

		offset += img_discard(m->lower, offset, end - offset);
		if (offset == end)
			break;
		img_map(m->lower, offset, img_min(end - offset, block - offset % block), &e);
		if (e.where != IMG_ZERO && !block_discard(m, offset)) {
			if (discarded && e.writable && file->unmap)
				file->unmap(file, e.len_bytes, e.file_offset_bytes);
			r = zeros_write(m, offset, e.len_bytes);
		}
		offset += e.len_bytes;
	}
	return r;
}

static int extent_merge(struct img_merge *m, uint64_t offset, const struct img_extent *e)
{
	int r;

	if (e->where == IMG_PARENT)
		return 0;
	if (e->where == IMG_ZERO)
		return zeros_merge(m, offset, e->len_bytes, true);
	assert(e->where == IMG_HERE); /* an overlay is not compressed */
	r = img_file_read(m->upper->file, m->buffer, e->len_bytes, e->file_offset_bytes, "data");
	if (r < 0)
		return r;
	return cl_is_zero(m->buffer, e->len_bytes)
		       ? zeros_merge(m, offset, e->len_bytes, false)
		       : img_write(m->lower, m->buffer, e->len_bytes, offset);
}

/* The overlay may forget a range only when the lower image has that range through a power cut. */
static int release(struct img_merge *m, uint64_t offset, uint64_t len)
{
	int r = 0;

	if (!IMG_MUTANT(30)) {
		img_commit(m->lower);
		r = img_run(m->lower);
	}
	r = r < 0 ? r : img_forget_range(m->upper, offset, len);
	if (r < 0)
		return r;
	img_commit(m->upper);
	return img_run(m->upper);
}

int img_merge_range(struct img_merge *m, uint64_t offset_bytes, uint64_t len_bytes)
{
	const uint64_t end = offset_bytes + len_bytes, block = m->lower->facts.block_bytes;
	/* No piece spans two large lower blocks, so a block of zeros beside data is not allocated.
	 */
	const uint64_t unit = block && m->lower->facts.format != IMG_QCOW2
				      ? img_min(block, IMG_MERGE_BUFFER_BYTES)
				      : IMG_MERGE_BUFFER_BYTES;
	uint64_t released = offset_bytes, copied = 0;
	struct img_extent e;

	for (uint64_t at = offset_bytes; at < end; at += e.len_bytes) {
		int r = m->proceed(m, at);

		if (r == 0 && m->release_bytes && copied >= m->release_bytes &&
		    at % m->upper->facts.block_bytes == 0) {
			r = release(m, released, at - released);
			released = at;
			copied = 0;
		}
		if (r < 0)
			return r;
		img_map(m->upper, at, img_min(end - at, unit - at % unit), &e);
		copied += e.where == IMG_HERE ? e.len_bytes : 0;
		r = extent_merge(m, at, &e);
		if (r < 0)
			return r;
	}
	return 0;
}

int img_merge_commit(struct img_merge *m)
{
	int r = m->proceed(m, m->size_bytes);

	if (r < 0)
		return r;
	img_commit(m->lower);
	return img_run(m->lower);
}

int img_merge_compact(struct img_merge *m)
{
	uint64_t offset;
	int r = img_merge_commit(m);

	if (r < 0 || !img_is_thin(m->lower) || !img_has_gaps(m->lower))
		return r;
	while (r == 0 && img_move(m->lower, &offset)) {
		r = img_run(m->lower);
		r = r < 0 ? r : m->proceed(m, m->size_bytes);
	}
	return r < 0 ? r : img_merge_commit(m);
}

int img_merge_finish(struct img_merge *m, const uint8_t *id)
{
	int r = img_merge_commit(m);

	if (r == 0 && id)
		r = img_id_renew(m->lower, id);
	if (r < 0)
		return r;
	img_finish(m->lower);
	return img_run(m->lower);
}

/* A finished VHDX has no log, so nothing in the file records its length. */
uint64_t img_merge_truncation(const struct img_merge *m)
{
	uint64_t size;

	if (!img_is_thin(m->lower))
		return 0;
	size = img_end_bytes(m->lower) + SPARE_BYTES;
	size = img_round_up(size, cl_growth_step(size));
	return size + IMG_COMPACT_GAIN_BYTES <= m->lower->file->size_bytes ? size : 0;
}
