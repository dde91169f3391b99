/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Between a sync with a `grain` and a copy that stores only whole chunks. It does no I/O itself.
 *
 * The guest's writes wait in memory as patches, so a chunk is stored once however often it is
 * written, and only after the cut. Until then the sync's position does not cover those writes, so
 * a position may be saved, and patches may be lost, at any time.
 *
 * At the memory limit the stream is given up: the next pass reads those chunks from the VM, which
 * is cheaper than from the copy. A pass that throttles or freezes the guest must succeed, and
 * applies the least recently written patches instead.
 */
#ifndef PROTECT_PATCHES_H
#define PROTECT_PATCHES_H

#include <sys/queue.h>

#include "protect/engine/sync.h"

struct pr_patches {
	/* Set by the caller. disk: an index in the sync. -EBADMSG: the copy has lost the chunk. */
	struct pr_sync *sync;
	int (*read)(size_t disk, uint64_t offset, void *data, size_t len_bytes);
	/* Whole chunks. data NULL: zeros. */
	int (*write)(size_t disk, uint64_t offset, const void *data, size_t len_bytes);
	size_t limit_bytes; /* doubled during a freeze */

	void *tree;
	TAILQ_HEAD(, pr_patch) by_age;
	size_t bytes;
};

/* A READ or WRITE of the sync. */
int pr_patches_take(struct pr_patches *p, size_t disk, const struct cl_record *record,
		    bool freezing);
/* After the COMMIT. If this fails, the position of that cut must not be saved. */
int pr_patches_apply(struct pr_patches *p);
void pr_patches_clear(struct pr_patches *p);

#endif
