/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A VM's change map on its volume (docs/formats/replica.md). Each block has the epoch of its last
 * write, so any number of readers can ask what has changed since an epoch. The stamp of a hot
 * block may be out of date, so that block counts as changed. Pure.
 */
#ifndef CL_TRACK_LAYOUT_H
#define CL_TRACK_LAYOUT_H

#include <stdbool.h>
#include <stdint.h>

#include "common/cl_wire.h"

#define CL_TRACK_DISKS	       72u
#define CL_TRACK_PAGE	       4096u
#define CL_TRACK_REGION_BLOCKS 64u
#define CL_TRACK_REGIONS       15u /* in a page */
#define CL_TRACK_BLOCKS	       960u
#define CL_TRACK_PAGES_MAX     36864u /* the blocks of a VM above 1 TiB are larger */
#define CL_TRACK_CHANGES_BYTES 32768u
/* On a file that only vmms have written since a vmm opened it. The volume's owner maintains it. */
#define CL_TRACK_UNEDITED "user.holdfast.unedited"

struct cl_track_extent {
	uint32_t key; /* 0: the disk is gone */
	uint32_t first, pages;
};

struct cl_track_header {
	uint64_t id;
	uint32_t ceiling; /* no reader has a higher epoch */
	uint32_t pages;	  /* of the file, with the header */
	uint8_t shift;	  /* of the block size */
	uint8_t count;
	struct cl_track_extent extents[CL_TRACK_DISKS];
};

struct cl_track_page {
	uint32_t stamps[CL_TRACK_BLOCKS];
	uint64_t hot[CL_TRACK_REGIONS]; /* a bit for each block */
};

static inline bool cl_track_is_hot(const struct cl_track_page *page, unsigned block)
{
	return page->hot[block / CL_TRACK_REGION_BLOCKS] >> block % CL_TRACK_REGION_BLOCKS & 1;
}

/* Lays out the disks whose key is not 0. */
void cl_track_plan(struct cl_track_header *h, const uint32_t *keys, const uint64_t *sizes,
		   unsigned n);
const struct cl_track_extent *cl_track_extent(const struct cl_track_header *h, uint32_t key);
void cl_track_header_encode(const struct cl_track_header *h, uint8_t out[CL_TRACK_PAGE]);
bool cl_track_header_decode(const uint8_t in[CL_TRACK_PAGE], uint64_t file_bytes,
			    struct cl_track_header *ret);
void cl_track_page_encode(const struct cl_track_header *h, uint32_t number,
			  const struct cl_track_page *page, uint8_t out[CL_TRACK_PAGE]);
/* Stamps hot blocks with `epoch`. A damaged page is all hot. */
void cl_track_page_decode(const struct cl_track_header *h, uint32_t number,
			  const uint8_t in[CL_TRACK_PAGE], uint32_t epoch,
			  struct cl_track_page *ret);

struct cl_track_query {
	const struct cl_track_header *header;
	const struct cl_track_page *(*page)(void *arg, uint32_t number); /* NULL: never written */
	void *arg;
	uint32_t key;
	uint64_t since, size_bytes;
};

/*
 * Appends changed ranges from `offset` on, as offset and length, to a writer of
 * CL_TRACK_CHANGES_BYTES. Returns where to continue. What the map does not cover counts as changed.
 */
uint64_t cl_track_changes(const struct cl_track_query *q, uint64_t offset, struct cl_writer *w);

#endif
