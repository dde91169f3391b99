/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Merges an overlay into the image below it. For hfimg; the vmm only announces. Blocking.
 *
 *   announce   the overlay accepts the id that the lower image will get
 *   discards   frees the lower blocks that the overlay has discarded, so that the copy reuses them
 *   range      copies, and may release from the overlay what is stable below
 *   compact    optional: moves the last blocks into the gaps
 *   finish     makes the result stable, and only then changes the id
 *
 * The lower disk changes only where the overlay covers it. The chain therefore reads the same after
 * every write, and a merge can be interrupted and repeated. A discarded block of the overlay reads
 * as zeros, so below it becomes a zero block, never an absent one that would show the parent.
 *
 * A differencing lower image needs its parent (img_parent_set()) for the blocks that the overlay
 * covers in part.
 *
 * Functions return 0 or -errno, with a line in the error of the file that failed.
 */
#ifndef IMAGES_MERGE_H
#define IMAGES_MERGE_H

#include "images/image.h"

#define IMG_MERGE_BUFFER_BYTES (2u << 20)

struct img_merge {
	/* Called before each piece of work, with the position in the disk. May wait, or fail. */
	int (*proceed)(struct img_merge *m, uint64_t offset_bytes);
	struct img *upper;
	uint64_t size_bytes; /* of the overlay's disk; the lower disk is at least as large */
	struct img *lower;   /* open for writing */
	uint8_t *buffer;     /* IMG_MERGE_BUFFER_BYTES */
	/*
	 * The overlay is open for writing, and is released after that much data, so that a repeated
	 * merge copies only the rest. 0: the overlay is only read.
	 */
	uint64_t release_bytes;
};

/* The overlay is open for writing, and must be closed afterwards, as after img_parent_note(). */
int img_merge_announce(struct img *upper, const struct img_facts *lower);
/* Ends with a commit. No freed place is written before this call returns. */
int img_merge_discards(struct img_merge *m);
int img_merge_range(struct img_merge *m, uint64_t offset_bytes, uint64_t len_bytes);
int img_merge_commit(struct img_merge *m);
/*
 * Commits, and compacts a VHDX if that is worthwhile. The old places of moved blocks keep their
 * data until the next img_merge_range().
 */
int img_merge_compact(struct img_merge *m);
/* id: the overlay's, if other images are backed by the overlay; NULL keeps the lower image's id. */
int img_merge_finish(struct img_merge *m, const uint8_t *id);
/* After img_merge_finish(): the size to which the lower file should be truncated, or 0. */
uint64_t img_merge_truncation(const struct img_merge *m);

#endif
