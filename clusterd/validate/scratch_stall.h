/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `validate --scratch`: how long the LUN reset of a fence stalls the other initiators.  Blocking.
 */
#ifndef CD_SCRATCH_STALL_H
#define CD_SCRATCH_STALL_H

#include "clusterd/validate/judge_int.h"
#include "scsi3pr/array.h"

/*
 * Reads on one path while the first path sends the commands of a fence, without the pause that
 * protects a volume.  paths are registered with key, and the LUN is reserved.  text (SEEN_MAX
 * bytes) says what was seen, or is "" if no second path is active.
 */
enum cd_verdict cd_scratch_stall(struct scsi3pr_dev *const *paths, unsigned n, uint64_t key,
				 char *text);

#endif
