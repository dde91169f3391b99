/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A backup that reads the whole disks, and so checks the change map. Whatever differs is copied.
 *
 * The feed announces each write up to the final cut: as a change since the copy's position, or as
 * the write itself. The map has therefore missed exactly the differences that were never announced.
 * They are counted in units of 256 KiB, the largest that a destination compares.
 */
#ifndef PROTECT_COMPARE_H
#define PROTECT_COMPARE_H

#include "protect/engine/sync.h"

/* Zeroed, it ignores all calls. */
struct pr_compare {
	bool judges; /* the copy has a position, so a difference can be unexpected */
	struct pr_ranges announced, differing;
};

/* After pr_sync_init(). */
void pr_compare_begin(struct pr_compare *c, struct pr_sync *sync);
/* Each record of the feed that the sync has accepted. */
void pr_compare_hear(struct pr_compare *c, const struct pr_sync *sync,
		     const struct cl_record *record);
/* The destination had other contents in that range. disk: an index in the sync's disks. */
void pr_compare_differs(struct pr_compare *c, const struct pr_sync *sync, size_t disk,
			uint64_t offset, uint64_t len_bytes);
/* After the final cut. Returns the missed bytes, and frees the sets. */
uint64_t pr_compare_end(struct pr_compare *c);

#endif
