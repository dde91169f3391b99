/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `validate --scratch`: a real path failover on a spare LUN.  Writes no data.  Blocking. */
#ifndef CD_SCRATCH_FAILOVER_H
#define CD_SCRATCH_FAILOVER_H

#include <jansson.h>

#include "clusterd/validate/judge_int.h"
#include "scsi3pr/array.h"

/*
 * Registers key on all paths, of which the first must be active, fences the last one as if it had
 * failed, and removes the key.  text (SEEN_MAX bytes) says what was seen.
 */
enum cd_verdict cd_scratch_failover_try(struct scsi3pr_dev *const *paths, unsigned n,
					int last_initiator, uint64_t key, char *text);

/* Adds an `array` line if this node has several paths.  The caller has found the LUN unused. */
void cd_scratch_failover(json_t *lines, const char *node, const char *id, uint64_t key);

#endif
