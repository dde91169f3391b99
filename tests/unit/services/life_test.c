/* SPDX-License-Identifier: GPL-2.0-or-later */
/* services/guard/life.c: what a guard does next, and how long a lease is over. */
#include <string.h>

#include "services/guard/life.h"
#include "tests/unit/unit.h"

static const struct service_config config = { .name = "s",	    .agent = "ocf:a:b",	 .generation = 7, .start_ms = 20000,
					      .stop_ms = 20000, .monitor_ms = 5000, .every_ms = 10000 };
static struct life life;
static uint64_t now_ms;

static enum life_call next(bool stop, bool over)
{
	return life_next(&life, now_ms, stop, over);
}

static void answer(int status)
{
	life_answer(&life, now_ms, status, "said so");
}

static void up(void)
{
	now_ms = 1000;
	life_begin(&life, &config, false, now_ms);
	CU_ASSERT_EQUAL(next(false, false), LIFE_START);
	CU_ASSERT_EQUAL(next(false, false), LIFE_WAIT);
	answer(0);
	CU_ASSERT_EQUAL(next(false, false), LIFE_MONITOR);
	answer(0);
	CU_ASSERT_EQUAL(life.status.state, SERVICE_RUNNING);
	CU_ASSERT_EQUAL(next(false, false), LIFE_WAIT);
}

static void stops(void)
{
	up();
	now_ms += 10000;
	CU_ASSERT_EQUAL(next(false, false), LIFE_MONITOR);
	CU_ASSERT_EQUAL(next(true, false), LIFE_ABORT);
	answer(100);
	CU_ASSERT_EQUAL(next(true, false), LIFE_STOP);
	answer(0);
	CU_ASSERT_EQUAL(next(true, false), LIFE_MONITOR);
	answer(0); /* a lie: it is still there */
	CU_ASSERT_EQUAL(life.status.state, SERVICE_STOPPING);
	now_ms += GUARD_LOOK_MS;
	CU_ASSERT_EQUAL(next(true, false), LIFE_MONITOR);
	answer(7);
	CU_ASSERT_EQUAL(life.status.state, SERVICE_STOPPED);
	CU_ASSERT_EQUAL(next(true, false), LIFE_OVER);
}

/* It is killed, and counts as stopped only if the monitor says so. */
static void a_stop_that_fails(void)
{
	up();
	CU_ASSERT_EQUAL(next(true, false), LIFE_STOP);
	answer(1);
	CU_ASSERT_EQUAL(next(true, false), LIFE_KILL);
	answer(0);
	CU_ASSERT_EQUAL(next(true, false), LIFE_MONITOR);
	answer(1);
	CU_ASSERT_EQUAL(life.status.state, SERVICE_STOPPING);
	now_ms += GUARD_AGAIN_MS;
	CU_ASSERT_EQUAL(next(true, false), LIFE_STOP);
	answer(0);
	CU_ASSERT_EQUAL(next(true, false), LIFE_MONITOR);
	answer(7);
	CU_ASSERT_EQUAL(next(true, false), LIFE_OVER);
}

static void fails(void)
{
	up();
	now_ms += 10000;
	CU_ASSERT_EQUAL(next(false, false), LIFE_MONITOR);
	answer(7);
	CU_ASSERT_EQUAL(life.status.state, SERVICE_FAILED);
	CU_ASSERT_EQUAL(next(false, false), LIFE_WAIT);
	now_ms += 100000;
	CU_ASSERT_EQUAL(next(false, false), LIFE_WAIT);
	CU_ASSERT_EQUAL(next(true, false), LIFE_STOP);
}

static void a_start_that_fails(void)
{
	life_begin(&life, &config, false, now_ms);
	next(false, false);
	answer(1);
	CU_ASSERT_EQUAL(next(false, false), LIFE_STOP);
	answer(0);
	next(false, false);
	answer(7);
	CU_ASSERT_EQUAL(life.status.state, SERVICE_STOPPED);
	CU_ASSERT_STRING_EQUAL(life.status.words, "the start action failed: said so");
}

static void the_lease_ends(void)
{
	up();
	CU_ASSERT_EQUAL(next(false, true), LIFE_STOP);
	now_ms += GUARD_HURRY_MS;
	CU_ASSERT_EQUAL(next(false, true), LIFE_ABORT); /* long before stop_ms */
	answer(100);
	CU_ASSERT_EQUAL(next(false, true), LIFE_KILL);
}

static void how_long_it_is_over(void)
{
	struct cl_lease lease = { .proof_ms = 10000, .until_ms = 20000 };
	struct cl_moment now = { .boot_ms = 19999 };
	bool sure;

	CU_ASSERT_EQUAL(guard_over_ms(&lease, &now, &sure), 0);
	now.boot_ms = 25000;
	CU_ASSERT_EQUAL(guard_over_ms(&lease, &now, &sure), 5000);
	CU_ASSERT_TRUE(sure);
	/* BOOTTIME stood still. */
	now.boot_ms = 12000;
	lease.rtc_from_s = 1000;
	lease.rtc_until_s = 1010;
	now.rtc_s = 1030;
	CU_ASSERT_EQUAL(guard_over_ms(&lease, &now, &sure), 20000);
	CU_ASSERT_FALSE(sure);
	lease.tsc_from = 1000000;
	lease.tsc_until = 11000000; /* 1000 a ms */
	now.tsc = 31000000;
	CU_ASSERT_EQUAL(guard_over_ms(&lease, &now, &sure), 20000);
	CU_ASSERT_TRUE(sure);
	now.tsc = 5;
	CU_ASSERT_EQUAL(guard_over_ms(&lease, &now, &sure), UINT64_MAX);
	lease.until_ms = 0;
	CU_ASSERT_EQUAL(guard_over_ms(&lease, &now, &sure), 0);
}

UNIT_MAIN("services/life", { "stops", stops }, { "a stop that fails", a_stop_that_fails }, { "fails", fails },
	  { "a start that fails", a_start_that_fails }, { "the lease ends", the_lease_ends },
	  { "how long it is over", how_long_it_is_over })
