/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See preview.h. */
#include "clusterd/protect/preview.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clusterd/protect/calendar.h"

#define HOUR_S	  3600l
#define DAY_S	  (24 * HOUR_S)
#define QUARTER_S 900l /* clocks change at a multiple of this */
#define HORIZON_S (DAY_S * 366 * 100)

/*
 * The first time after `last` at which the scheduler finds a run due that is later than `last`;
 * 0: none. The due time steps back in a repeated hour, so bisection is safe only between two
 * possible changes of the clock. Only `every` has gaps of more than a week, and needs no such care.
 */
static time_t run_after(const char *schedule, time_t last)
{
	time_t low = last, high = last - last % QUARTER_S + QUARTER_S - 1;

	while (cd_calendar_due(schedule, high) <= last) {
		if (high - last > HORIZON_S)
			return 0;
		low = high;
		high += high - last < 8 * DAY_S ? QUARTER_S : high - last;
	}
	while (high - low > 1) {
		const time_t middle = low + (high - low) / 2;

		if (cd_calendar_due(schedule, middle) > last)
			high = middle;
		else
			low = middle;
	}
	return high;
}

json_t *cd_preview_runs(const char *schedule, time_t now, unsigned count)
{
	json_t *runs = json_array();
	/* Around a change of the clock, the next run depends on the previous one. */
	time_t at = now - 3 * HOUR_S;

	while (json_array_size(runs) < count && (at = run_after(schedule, at)))
		if (at > now)
			json_array_append_new(runs, json_integer((json_int_t)at * 1000));
	return runs;
}

static time_t day_start(time_t at)
{
	struct tm local = { 0 }, earlier = { 0 };
	time_t start;

	localtime_r(&at, &local);
	start = at - local.tm_hour * HOUR_S - local.tm_min * 60l - local.tm_sec;
	localtime_r(&start, &earlier);
	start += local.tm_gmtoff - earlier.tm_gmtoff;
	return start < at ? start : at;
}

static bool keeps_more(const struct cd_retention *rules)
{
	for (enum cd_keep_rule rule = CD_KEEP_LAST; rule < CD_KEEP_NONE; rule++)
		if (cd_retention_is_open(rules, rule))
			return true;
	return false;
}

json_t *cd_preview_kept(const char *schedule, struct cd_retention rules, time_t now)
{
	static const char *const names[] = { "last", "daily", "weekly", "monthly" };
	json_auto_t *points = json_array();
	time_t at = cd_calendar_due(schedule, now), oldest = now;

	if (at <= 0)
		return NULL;
	while (at > 0 && keeps_more(&rules)) {
		const enum cd_keep_rule rule = cd_retention_next(&rules, at, true);

		if (rule != CD_KEEP_NONE) {
			json_array_append_new(points, json_pack("{s:I s:I s:s}", "time_ms",
								(json_int_t)at * 1000, "age_s",
								(json_int_t)(now - at), "rule",
								names[rule]));
			oldest = at;
		}
		/* The other rules keep nothing but the last backup of a day. */
		if (!cd_retention_is_open(&rules, CD_KEEP_LAST))
			at = day_start(at);
		at = cd_calendar_due(schedule, at - 1);
	}
	return json_pack("{s:I s:I s:O}", "count", (json_int_t)json_array_size(points),
			 "oldest_age_s", (json_int_t)(now - oldest), "points", points);
}

json_t *cd_preview_zone(time_t now)
{
	static const char database[] = "zoneinfo/";
	char link[PATH_MAX] = "";
	struct tm local = { .tm_zone = "UTC" };
	const char *name = NULL;
	json_t *text;

	localtime_r(&now, &local);
	if (!getenv("TZ") && readlink("/etc/localtime", link, sizeof(link) - 1) > 0)
		name = strstr(link, database);
	text = json_string(name ? name + strlen(database) : local.tm_zone);
	return json_pack("{s:o s:I}", "time_zone", text ? text : json_string("local time"),
			 "utc_offset_s", (json_int_t)local.tm_gmtoff);
}
