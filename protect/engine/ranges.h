/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A set of the 4 KiB blocks of a VM's disks. It takes at most 32 MiB for each TiB. Zeroed, it is
 * empty. */
#ifndef PROTECT_RANGES_H
#define PROTECT_RANGES_H

#include "protect/engine/base.h"

struct pr_ranges_disk;

struct pr_ranges {
	struct pr_ranges_disk *disks; /* by ascending key */
	uint64_t blocks;
};

void pr_ranges_add(struct pr_ranges *r, uint32_t key, uint64_t offset, uint64_t len);
/* Whether the set has any block of the range. */
bool pr_ranges_meet(const struct pr_ranges *r, uint32_t key, uint64_t offset, uint64_t len);
/* Removes the first run, up to a multiple of CL_RECORD_MAX. False: the set is empty. */
bool pr_ranges_take(struct pr_ranges *r, struct cl_record *ret_range);
/* Adds the next run from *at to end that the set lacks. Returns its length, with its start in *at.
 */
uint64_t pr_ranges_claim(struct pr_ranges *r, uint32_t key, uint64_t *at, uint64_t end);
void pr_ranges_move(struct pr_ranges *to, struct pr_ranges *from);
void pr_ranges_clear(struct pr_ranges *r);

#endif
