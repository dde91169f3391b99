/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a schedule and its keep rules lead to, by the scheduler's and the prune's own rules. */
#ifndef CD_PROTECT_PREVIEW_H
#define CD_PROTECT_PREVIEW_H

#include <jansson.h>

#include "clusterd/system/retention.h"

/* The times of the next `count` runs after `now`, in milliseconds; none if the job is manual. */
json_t *cd_preview_runs(const char *schedule, time_t now, unsigned count);
/*
 * {count, oldest_age_s, points} that exist at `now` if the job has always run; NULL if the job is
 * manual. The cost is one step for each kept backup or day.
 */
json_t *cd_preview_kept(const char *schedule, struct cd_retention rules, time_t now);
/* {time_zone, utc_offset_s} of this node. */
json_t *cd_preview_zone(time_t now);

#endif
