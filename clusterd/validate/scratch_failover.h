/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `validate --scratch`: a real path failover on a spare LUN, and the stall that a fence causes.
 * Writes no data.  Blocking.
 */
#ifndef CD_SCRATCH_FAILOVER_H
#define CD_SCRATCH_FAILOVER_H

#include <jansson.h>

#include "clusterd/validate/judge_int.h"
#include "scsi3pr/array.h"

struct cd_scratch_finding {
	enum cd_verdict verdict;
	char seen[SEEN_MAX];
};

/*
 * Registers key on all paths, of which the first must be active, measures the stall, fences each
 * path as if it had failed, and removes the key.
 */
void cd_scratch_paths_try(struct scsi3pr_dev *const *paths, unsigned n, uint64_t key,
			  struct cd_scratch_finding *ret_failover,
			  struct cd_scratch_finding *ret_stall);

/* Adds two `array` lines if this node has several paths.  The caller has found the LUN unused. */
void cd_scratch_failover(json_t *lines, const char *node, const char *id, uint64_t key);

#endif
