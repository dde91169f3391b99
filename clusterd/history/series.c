/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The table of periods and the arithmetic on steps.  No I/O. */
#include "clusterd/history/series.h"

#include <string.h>

const struct cd_period cd_periods[CD_PERIOD_COUNT] = {
	{ "hour", 60, 60 },
	{ "day", 900, 96 },
	{ "week", 3600, 168 },
	{ "month", 86400, 31 },
};

const struct cd_period *cd_period_find(const char *name)
{
	for (unsigned i = 0; i < CD_PERIOD_COUNT; i++)
		if (strcmp(cd_periods[i].name, name) == 0)
			return &cd_periods[i];
	return NULL;
}

int64_t cd_period_start_s(const struct cd_period *period, int64_t now_s)
{
	return (now_s / period->step_s - period->steps + 1) * period->step_s;
}

void cd_bucket_add(struct cd_bucket *sum, const struct cd_bucket *part)
{
	for (unsigned m = 0; m < CD_METRIC_COUNT; m++) {
		sum->integral[m] += part->integral[m];
		sum->measured_ms[m] += part->measured_ms[m];
	}
}
