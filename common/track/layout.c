/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See layout.h. */
#include "common/track/layout.h"

#include <sys/param.h>

#include "common/cl_types.h"
#include "common/track/mutant.h"
#include "common/track/record.h"

#define MAGIC 0x324b434152544648ull /* HFTRACK2 */
#ifdef HF_MUTANTS
#define SHIFT_MIN 9u /* the simulator's small disks need several pages */
#else
#define SHIFT_MIN 15u
#endif
#define SHIFT_MAX   30u
#define QUERY_PAGES 256u /* a query must not delay the guest's I/O */

void cl_track_plan(struct cl_track_header *h, const uint32_t *keys, const uint64_t *sizes,
		   unsigned n)
{
	for (h->shift = SHIFT_MIN;; h->shift++) {
		h->count = 0;
		h->pages = 1;
		for (unsigned i = 0; i < n; i++) {
			const uint32_t pages =
				(uint32_t)((sizes[i] >> h->shift) / CL_TRACK_BLOCKS + 1);

			if (!keys[i])
				continue;
			h->extents[h->count++] =
				(struct cl_track_extent){ keys[i], h->pages, pages };
			h->pages += pages;
		}
		if (h->pages <= CL_TRACK_PAGES_MAX)
			return;
	}
}

const struct cl_track_extent *cl_track_extent(const struct cl_track_header *h, uint32_t key)
{
	for (unsigned i = 0; key && i < h->count; i++)
		if (h->extents[i].key == key)
			return &h->extents[i];
	return NULL;
}

void cl_track_header_encode(const struct cl_track_header *h, uint8_t out[CL_TRACK_PAGE])
{
	struct cl_writer w;

	memset(out, 0, CL_TRACK_PAGE);
	cl_writer_init(&w, out, CL_TRACK_PAGE);
	cl_write_u64(&w, MAGIC);
	cl_write_u64(&w, h->id);
	cl_write_u32(&w, h->ceiling);
	cl_write_u8(&w, h->shift);
	cl_write_u8(&w, h->count);
	for (unsigned i = 0; i < h->count; i++) {
		cl_write_u32(&w, h->extents[i].key);
		cl_write_u32(&w, h->extents[i].pages);
	}
	cl_write_u32(&w, cl_crc32c(0, out, w.pos));
}

bool cl_track_header_decode(const uint8_t in[CL_TRACK_PAGE], uint64_t file_bytes,
			    struct cl_track_header *ret)
{
	struct cl_track_header h = { .pages = 1 };
	struct cl_reader r;
	uint32_t check;

	cl_reader_init(&r, in, CL_TRACK_PAGE);
	if (cl_read_u64(&r) != MAGIC)
		return false;
	h.id = cl_read_u64(&r);
	h.ceiling = cl_read_u32(&r);
	h.shift = cl_read_u8(&r);
	h.count = cl_read_u8(&r);
	if (!h.id || h.id > INT64_MAX || !h.ceiling || h.ceiling > INT32_MAX ||
	    h.shift < SHIFT_MIN || h.shift > SHIFT_MAX || h.count > CL_TRACK_DISKS)
		return false;
	for (struct cl_track_extent *e = h.extents; e < h.extents + h.count; e++) {
		e->key = cl_read_u32(&r);
		e->first = h.pages;
		e->pages = cl_read_u32(&r);
		if (e->pages > CL_TRACK_PAGES_MAX - h.pages)
			return false;
		h.pages += e->pages;
	}
	check = cl_crc32c(0, in, r.pos);
	if (cl_read_u32(&r) != check || h.pages > file_bytes / CL_TRACK_PAGE)
		return false;
	*ret = h;
	return true;
}

void cl_track_page_encode(const struct cl_track_header *h, uint32_t number,
			  const struct cl_track_page *page, uint8_t out[CL_TRACK_PAGE])
{
	struct cl_writer w;

	memset(out, 0, CL_TRACK_PAGE);
	cl_writer_init(&w, out, CL_TRACK_PAGE);
	for (unsigned i = 0; i < CL_TRACK_REGIONS; i++)
		cl_write_u64(&w, page->hot[i]);
	for (unsigned i = 0; i < CL_TRACK_BLOCKS; i++)
		cl_write_u32(&w, page->stamps[i]);
	cl_write_u32(&w, cl_crc32c((uint32_t)h->id + number, out, w.pos));
}

void cl_track_page_decode(const struct cl_track_header *h, uint32_t number,
			  const uint8_t in[CL_TRACK_PAGE], uint32_t epoch,
			  struct cl_track_page *ret)
{
	struct cl_reader r;
	uint32_t check;

	cl_reader_init(&r, in, CL_TRACK_PAGE);
	for (unsigned i = 0; i < CL_TRACK_REGIONS; i++)
		ret->hot[i] = cl_read_u64(&r);
	for (unsigned i = 0; i < CL_TRACK_BLOCKS; i++)
		ret->stamps[i] = cl_read_u32(&r);
	check = cl_crc32c((uint32_t)h->id + number, in, r.pos);
	if (cl_read_u32(&r) != check && !cl_is_zero(in, CL_TRACK_PAGE))
		memset(ret->hot, 0xff, sizeof(ret->hot));
	for (unsigned i = 0; i < CL_TRACK_BLOCKS; i++)
		if (cl_track_is_hot(ret, i))
			ret->stamps[i] = epoch;
}

static void range_put(struct cl_writer *w, uint64_t from, uint64_t to)
{
	if (from >= to)
		return;
	cl_write_u64(w, from);
	cl_write_u64(w, to - from);
}

uint64_t cl_track_changes(const struct cl_track_query *q, uint64_t offset, struct cl_writer *w)
{
	const struct cl_track_extent *e = cl_track_extent(q->header, q->key);
	const unsigned shift = q->header->shift;

	for (unsigned n = 0; n < QUERY_PAGES && offset < q->size_bytes && w->pos < w->cap_bytes / 2;
	     n++) {
		const uint64_t index = (offset >> shift) / CL_TRACK_BLOCKS,
			       base = index * CL_TRACK_BLOCKS;
		const struct cl_track_page *page;

		if (!e || index >= e->pages) {
			range_put(w, offset, CL_MUTANT(641) ? 0 : q->size_bytes);
			return q->size_bytes;
		}
		page = q->page(q->arg, e->first + (uint32_t)index);
		for (unsigned i = 0; page && i < CL_TRACK_BLOCKS; i++) {
			const uint64_t from = (base + i) << shift;

			while (i < CL_TRACK_BLOCKS && page->stamps[i] >= q->since)
				i++;
			range_put(w, MAX(from, offset), MIN((base + i) << shift, q->size_bytes));
		}
		offset = (base + CL_TRACK_BLOCKS) << shift;
	}
	return MIN(offset, q->size_bytes);
}
