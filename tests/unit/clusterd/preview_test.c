/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The preview of a schedule against a scheduler that looks each minute and prunes each backup. */
#include <stdlib.h>
#include <string.h>

#include "clusterd/protect/calendar.h"
#include "clusterd/protect/preview.h"
#include "common/cl_types.h"
#include "tests/unit/unit.h"

#define HOUR	3600l
#define DAY	(24 * HOUR)
#define SPRING	1711846800l /* 31 March 2024, 02:00 becomes 03:00 */
#define AUTUMN	1729990800l /* 27 October 2024, 03:00 becomes 02:00 */
#define HISTORY (100 * DAY)

static const char *const schedules[] = { "22:00",     "02:30",	   "02:59",
					 "sat 23:00", "every 15m", "every 7h",
					 "every 10d", "23:30",	   "mon-fri 00:00,12:00" };

static void zone_set(void)
{
	setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
	tzset();
}

static void runs_check(const char *schedule, time_t now)
{
	json_auto_t *runs = cd_preview_runs(schedule, now, 5);
	time_t last = now - DAY;
	size_t n = 0;

	CU_ASSERT_EQUAL_FATAL(json_array_size(runs), 5);
	for (time_t at = last - last % 60 + 60; n < 5; at += 60) {
		if (cd_calendar_due(schedule, at) <= last)
			continue;
		last = at;
		if (at > now)
			CU_ASSERT_EQUAL(json_integer_value(json_array_get(runs, n++)), at * 1000);
	}
}

static void test_runs(void)
{
	static const time_t before[] = { 2 * DAY, 2 * HOUR, 700, 0, -700, -2 * HOUR };
	json_auto_t *none = cd_preview_runs("manual", SPRING, 5),
		    *rare = cd_preview_runs("every 400d", SPRING, 5), *zone = NULL;

	zone_set();
	for (size_t s = 0; s < CL_ARRAY_LEN(schedules); s++)
		for (size_t b = 0; b < CL_ARRAY_LEN(before); b++) {
			runs_check(schedules[s], SPRING - before[b]);
			runs_check(schedules[s], AUTUMN - before[b]);
		}
	CU_ASSERT_EQUAL(json_array_size(none), 0);
	CU_ASSERT_EQUAL(json_array_size(rare), 5);
	zone = cd_preview_zone(SPRING);
	CU_ASSERT_STRING_EQUAL(json_string_value(json_object_get(zone, "time_zone")), "CEST");
	CU_ASSERT_EQUAL(json_integer_value(json_object_get(zone, "utc_offset_s")), 2 * HOUR);
}

static json_int_t time_of(const json_t *kept, size_t i)
{
	const json_t *point = json_array_get(json_object_get(kept, "points"), i);

	return json_integer_value(json_object_get(point, "time_ms")) / 1000;
}

/* Every backup goes through the rules, as in a prune. */
static void kept_check(const char *schedule, struct cd_retention rules, time_t now)
{
	json_auto_t *kept = cd_preview_kept(schedule, rules, now);
	size_t n = 0;

	for (time_t at = cd_calendar_due(schedule, now); at > now - HISTORY;
	     at = cd_calendar_due(schedule, at - 1))
		if (cd_retention_next(&rules, at, true) != CD_KEEP_NONE)
			CU_ASSERT_EQUAL(time_of(kept, n++), at);
	CU_ASSERT_EQUAL(json_integer_value(json_object_get(kept, "count")), (json_int_t)n);
	CU_ASSERT_EQUAL(json_integer_value(json_object_get(kept, "oldest_age_s")),
			now - time_of(kept, n - 1));
}

static void test_kept(void)
{
	const struct cd_retention rules = { .keep = { 3, 6, 4, 3 } };

	zone_set();
	for (size_t s = 0; s < CL_ARRAY_LEN(schedules); s++) {
		kept_check(schedules[s], rules, SPRING + 3 * DAY);
		kept_check(schedules[s], rules, AUTUMN + 3 * DAY);
	}
	CU_ASSERT_PTR_NULL(cd_preview_kept("manual", rules, SPRING));
}

static void test_ten_years(void)
{
	json_auto_t *kept = NULL;
	const json_t *points;

	zone_set();
	kept = cd_preview_kept("every 1m", (struct cd_retention){ .keep = { 2, 2, 0, 120 } },
			       AUTUMN + DAY);
	points = json_object_get(kept, "points");
	CU_ASSERT_EQUAL_FATAL(json_array_size(points), 2 + 1 + 119);
	for (size_t i = 1; i < 4; i++)
		CU_ASSERT_STRING_EQUAL(
			json_string_value(json_object_get(json_array_get(points, i), "rule")),
			((const char *[]){ "last", "daily", "monthly" })[i - 1]);
	CU_ASSERT_EQUAL(time_of(kept, 121), 1417388340); /* 30 November 2014, 23:59 */
}

UNIT_MAIN("preview", { "next runs", test_runs }, { "kept backups", test_kept },
	  { "ten years of minutes", test_ten_years })
