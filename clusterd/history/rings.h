/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * history.db: one ring of steps for each period.  Blocking; one thread at a time.
 * The functions return 0, -EBADMSG for a damaged file, -ENOSPC or -EIO.
 */
#ifndef CD_HISTORY_RINGS_H
#define CD_HISTORY_RINGS_H

#include <stddef.h>

#include "clusterd/history/series.h"

struct cd_rings;

/* Creates the file if it is missing. */
int cd_rings_open(const char *path, struct cd_rings **ret_rings);
void cd_rings_close(struct cd_rings *rings);
/* Adds samples that end at end_ms (Unix time) to every period: all of them or none. */
int cd_rings_add(struct cd_rings *rings, int64_t end_ms, const struct cd_sample *samples,
		 size_t count);
/* For each subject i, adds the step that begins at start_s to sums[i]. */
int cd_rings_read(struct cd_rings *rings, const struct cd_period *period, int64_t start_s,
		  const struct cd_subject *subjects, size_t count, struct cd_bucket *sums);

#endif
