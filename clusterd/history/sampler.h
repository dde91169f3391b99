/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Turns the counters of two successive polls into averages. */
#ifndef CD_HISTORY_SAMPLER_H
#define CD_HISTORY_SAMPLER_H

#include <jansson.h>

#include "clusterd/history/roster.h"

/* Polls that are further apart leave a gap. */
#define CD_SAMPLE_SPAN_MAX_MS 90000

/* Starts zeroed.  The owner frees `readings`. */
struct cd_sampler {
	struct cd_reading *readings; /* of the previous poll, sorted by id */
	size_t count;
};

/*
 * roster: sorted.  answers: an array with one cd_usage_read() for each node that answered.
 * Returns at most one sample for each subject; the caller frees the array.
 */
struct cd_sample *cd_sampler_take(struct cd_sampler *sampler, const struct cd_roster *roster,
				  const json_t *answers, size_t *ret_count);

#endif
