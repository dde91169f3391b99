/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See calendar.h. */
#include "clusterd/protect/calendar.h"

#include "clusterd/core/protect/syntax.h"

#define DAY_S 86400

static long offset_at(time_t at)
{
	struct tm local;

	return localtime_r(&at, &local) ? local.tm_gmtoff : 0;
}

time_t cd_calendar_due(const char *schedule, time_t at)
{
	const long offset = offset_at(at);
	const time_t local = core_schedule_due(schedule, at + offset), due = local - offset;
	const long former = offset_at(due - DAY_S);
	const time_t first = local - former; /* the same local time, before a change of the clock */

	if (local <= 0)
		return 0;
	if (former == offset || offset_at(first) != former)
		return due;
	/* In the hour that is repeated, a job that runs at least hourly keeps its interval. */
	if (offset_at(due) == offset &&
	    local - core_schedule_due(schedule, local - 1) <= due - first)
		return due;
	return first;
}
