/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The store of the usage history, on a real file, as the replies show it. */
#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "clusterd/history/replies.h"
#include "clusterd/system/ipc_qb.h"
#include "clusterd/system/paths.h"
#include "tests/unit/unit.h"

#define FILE_NAME  "history_rings_test.db"
#define DAY_S	   86400LL
#define MIDNIGHT_S (20000 * DAY_S)
#define MANY	   8000u

static struct cd_rings *rings;
static struct cd_sample samples[MANY];
static struct cd_subject vms[MANY];

static void begin(void)
{
	for (unsigned i = 0; i < MANY; i++) {
		vms[i].id = (int64_t)cl_hash64(0, &i, sizeof(i));
		snprintf(vms[i].name, CL_NAME_MAX, "%0*u", (int)CL_NAME_MAX - 1, i);
		samples[i] = (struct cd_sample){ vms[i].id, 30000, { 2, 4096, 100, 200, 0, NAN } };
	}
	unlink(FILE_NAME);
	CU_ASSERT_EQUAL_FATAL(cd_rings_open(FILE_NAME, &rings), 0);
}

static void end(void)
{
	cd_rings_close(rings);
	unlink(FILE_NAME);
}

/* Returns the size of the file. */
static off_t reopen(void)
{
	struct stat file;

	cd_rings_close(rings);
	CU_ASSERT_EQUAL_FATAL(cd_rings_open(FILE_NAME, &rings), 0);
	CU_ASSERT_EQUAL_FATAL(stat(FILE_NAME, &file), 0);
	return file.st_size;
}

static void add(int64_t at_s, size_t count)
{
	CU_ASSERT_EQUAL(cd_rings_add(rings, (MIDNIGHT_S + at_s) * 1000, samples, count), 0);
}

/* A value of the first VM: of a point, or with index -1 of the totals.  NAN stands for null. */
static double value(const char *period, int64_t now_s, int index, const char *key)
{
	json_t *reply = NULL, *points, *found;
	double result;

	CU_ASSERT_EQUAL(
		cd_history_points(rings, cd_period_find(period), MIDNIGHT_S + now_s, vms, &reply),
		0);
	points = json_object_get(reply, "points");
	CU_ASSERT_EQUAL(json_array_size(points), cd_period_find(period)->steps);
	found = index < 0 ? json_object_get(reply, "totals")
			  : json_array_get(points, (size_t)index);
	found = json_object_get(found, key);
	CU_ASSERT_PTR_NOT_NULL(found);
	result = json_is_null(found) ? NAN : json_number_value(found);
	json_decref(reply);
	return result;
}

static void test_averages_and_gaps(void)
{
	begin();
	add(10, 1); /* 20 s before midnight, 10 s after */
	samples[0].value[CD_METRIC_CPU] = 6;
	add(40, 1);
	reopen();
	add(150, 1);
	CU_ASSERT_EQUAL(value("hour", 150, 56, "cpu"), 2);
	CU_ASSERT_EQUAL(value("hour", 150, 57, "t"), MIDNIGHT_S);
	CU_ASSERT_EQUAL(value("hour", 150, 57, "cpu"), 5);
	CU_ASSERT(isnan(value("hour", 150, 58, "cpu")));
	CU_ASSERT_EQUAL(value("hour", 150, 59, "disk_read"), 100);
	CU_ASSERT_EQUAL(value("hour", 150, 59, "net_in"), 0);
	CU_ASSERT(isnan(value("hour", 150, 59, "net_out")));
	for (unsigned p = 0; p < CD_PERIOD_COUNT; p++) {
		CU_ASSERT_EQUAL(value(cd_periods[p].name, 150, -1, "measured_s"), 90);
		CU_ASSERT_EQUAL(value(cd_periods[p].name, 150, -1, "cpu_seconds"), 420);
		CU_ASSERT_EQUAL(value(cd_periods[p].name, 150, -1, "memory_average"), 4096);
		CU_ASSERT_EQUAL(value(cd_periods[p].name, 150, -1, "disk_write_bytes"), 18000);
		CU_ASSERT(isnan(value(cd_periods[p].name, 150, -1, "net_out_bytes")));
	}
	CU_ASSERT_EQUAL(value("hour", 7200, -1, "measured_s"), 0);
	end();
}

static void test_clock_jump(void)
{
	begin();
	add(30, 1);
	add(3650 * DAY_S + 7230, 1);
	add(90, 1);
	CU_ASSERT_EQUAL(value("week", 90, -1, "measured_s"), 60);
	end();
}

static void test_bounded(void)
{
	const unsigned count = 10;
	int64_t now_s = 0;

	begin();
	for (unsigned lap = 0; lap < 3; lap++) {
		off_t size;

		for (unsigned p = 0; p < CD_PERIOD_COUNT; p++)
			for (unsigned step = 0; step < cd_periods[p].steps; step++)
				add(now_s += cd_periods[p].step_s, count);
		size = reopen();
		printf("full rings: %lld bytes for each VM\n", (long long)size / count);
		CU_ASSERT(size < count * (60 << 10));
		for (unsigned i = 0; i < count; i++)
			samples[i].id = lap * count + i; /* new VMs replace the old ones */
	}
	end();
}

static void test_many(void)
{
	begin();
	for (unsigned i = 0; i < MANY; i++)
		samples[i].value[CD_METRIC_DISK_READ] = i;
	add(30, MANY);
	for (unsigned first = 0; first < MANY; first += CD_TOTALS_PAGE) {
		json_t *reply = NULL, *next = NULL;
		json_int_t bytes = -1;

		CU_ASSERT_EQUAL(cd_history_totals(rings, cd_period_find("month"), MIDNIGHT_S + 30,
						  vms + first, MANY - first, &reply),
				0);
		json_unpack(reply, "{s:o s:[{s:{s:I}}]}", "next", &next, "vms", "totals",
			    "disk_read_bytes", &bytes);
		CU_ASSERT_EQUAL(bytes, 30 * first);
		CU_ASSERT_EQUAL(json_is_null(next), first + CD_TOTALS_PAGE == MANY);
		CU_ASSERT(json_dumpb(reply, NULL, 0, 0) < CD_IPC_MSG_MAX / 2);
		json_decref(reply);
	}
	end();
}

static void test_damaged(void)
{
	char junk[4096];

	memset(junk, 'x', sizeof(junk));
	CU_ASSERT_EQUAL(cd_file_write("./" FILE_NAME, 0600, junk, sizeof(junk)), 0);
	CU_ASSERT_EQUAL(cd_rings_open(FILE_NAME, &rings), -EBADMSG);
	unlink(FILE_NAME);
	CU_ASSERT_EQUAL(cd_rings_open("missing/" FILE_NAME, &rings), -EIO);
}

UNIT_MAIN("history rings", { "averages and gaps", test_averages_and_gaps },
	  { "clock jump", test_clock_jump }, { "bounded", test_bounded },
	  { "8,000 VMs", test_many }, { "damaged file", test_damaged })
