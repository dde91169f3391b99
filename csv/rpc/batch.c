/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See batch.h. */
#include "csv/rpc/batch.h"

#include <errno.h>
#include <string.h>

#include "common/cl_wire.h"
#include "csv/owner/mutant.h"

#define BLOCK CSV_BATCH_BLOCK

bool csv_batch_begin(struct csv_batch *b, uint64_t off, size_t len, struct csv_batch_step *ret)
{
	const uint64_t window_end = b->window.file_off + b->window.len;
	const size_t lead = off % BLOCK;
	uint64_t end = off + len < window_end ? off + len : window_end;

	if (!len || !csv_batch_overlaps(b, off, 1) || b->count + b->in_flight >= CSV_BATCH_RANGES)
		return false;
	if (lead && off != b->tail_off + b->tail_bytes && !CSV_MUTANT(75))
		return false;
	ret->off = off - lead;
	ret->lead = lead;
	ret->direct = end - ret->off >= BLOCK;
	if (ret->direct)
		end -= end % BLOCK;
	else if (b->tail_bytes && !lead && !CSV_MUTANT(76))
		return false;
	ret->take = end - off;
	b->in_flight++;
	return true;
}

static void range_add(struct csv_batch *b, struct csv_batch_range range)
{
	unsigned first = 0, after;

	while (first < b->count && b->ranges[first].end < range.off && !CSV_MUTANT(77))
		first++;
	for (after = first; after < b->count && b->ranges[after].off <= range.end; after++) {
		if (b->ranges[after].off < range.off)
			range.off = b->ranges[after].off;
		if (b->ranges[after].end > range.end)
			range.end = b->ranges[after].end;
	}
	memmove(b->ranges + first + 1, b->ranges + after, (b->count - after) * sizeof(range));
	b->ranges[first] = range;
	b->count = first + 1 + b->count - after;
}

void csv_batch_end(struct csv_batch *b, const struct csv_batch_step *step, const void *data)
{
	const uint64_t end = step->off + step->lead + step->take;

	b->in_flight--;
	if (step->direct && (data || CSV_MUTANT(78))) {
		range_add(b, (struct csv_batch_range){ step->off, end });
		if (b->tail_bytes && b->tail_off >= step->off && b->tail_off < end &&
		    (step->lead || !CSV_MUTANT(79)))
			b->tail_bytes = 0;
	} else if (data) {
		memcpy(b->tail + step->lead, data, step->take);
		b->tail_off = step->off;
		b->tail_bytes = (uint32_t)(end - step->off);
	}
}

uint64_t csv_batch_bytes(const struct csv_batch *b)
{
	uint64_t bytes = 0;

	for (unsigned i = 0; i < b->count; i++)
		bytes += b->ranges[i].end - b->ranges[i].off;
	return bytes;
}

uint32_t csv_batch_encode(const struct csv_batch *b, void *buf)
{
	struct cl_writer w;

	cl_writer_init(&w, buf, CSV_BATCH_WIRE_BYTES);
	cl_write_u64(&w, b->ticket);
	cl_write_u64(&w, b->window.file_off);
	cl_write_u64(&w, b->window.dev_off);
	cl_write_u64(&w, b->window.len);
	cl_write_u8(&w, b->spare);
	cl_write_u8(&w, (uint8_t)b->count);
	cl_write_u16(&w, (uint16_t)b->tail_bytes);
	cl_write_u64(&w, b->tail_off);
	for (unsigned i = 0; i < b->count; i++) {
		cl_write_u64(&w, b->ranges[i].off);
		cl_write_u64(&w, b->ranges[i].end);
	}
	cl_write_bytes(&w, b->tail, b->tail_bytes);
	return (uint32_t)cl_writer_done(&w);
}

static bool batch_valid(const struct csv_batch *b)
{
	const struct csv_wire_extent *w = &b->window;
	uint64_t next = w->file_off;

	if (!b->ticket || !w->len || w->len > CSV_BATCH_WINDOW_MAX ||
	    w->file_off > INT64_MAX - w->len || w->dev_off > INT64_MAX - w->len ||
	    (w->file_off | w->dev_off | w->len | b->tail_off) % BLOCK)
		return false;
	for (const struct csv_batch_range *r = b->ranges; r < b->ranges + b->count; r++) {
		if (r->off < next || r->end <= r->off || r->end > w->file_off + w->len ||
		    (r->off | r->end) % BLOCK)
			return false;
		next = r->end + 1;
	}
	return !b->tail_bytes || csv_batch_overlaps(b, b->tail_off, 1);
}

int csv_batch_decode(const void *data, size_t len_bytes, struct csv_batch *ret)
{
	struct cl_reader r;
	uint8_t spare;

	cl_reader_init(&r, data, len_bytes);
	ret->ticket = cl_read_u64(&r);
	ret->window.file_off = cl_read_u64(&r);
	ret->window.dev_off = cl_read_u64(&r);
	ret->window.len = cl_read_u64(&r);
	spare = cl_read_u8(&r);
	ret->spare = spare;
	ret->in_flight = 0;
	ret->count = cl_read_u8(&r);
	ret->tail_bytes = cl_read_u16(&r);
	ret->tail_off = cl_read_u64(&r);
	if (spare > 1 || ret->count > CSV_BATCH_RANGES || ret->tail_bytes >= BLOCK)
		return -EBADMSG;
	for (unsigned i = 0; i < ret->count; i++) {
		ret->ranges[i].off = cl_read_u64(&r);
		ret->ranges[i].end = cl_read_u64(&r);
	}
	cl_read_bytes(&r, ret->tail, ret->tail_bytes);
	return cl_reader_done(&r) || !batch_valid(ret) ? -EBADMSG : 0;
}
