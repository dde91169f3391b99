/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A csvd that was started and answers only after clusterd had given it up, as on a node that boots: it knows nothing, and must be
 * told of the nodes like any other that was started.  The watch is the shipped one.
 */
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

#include "clusterd/daemon.h"
#include "clusterd/host/host.h"
#include "clusterd/system/loop_calls.h"
#include "clusterd/volumes/csvd.h"
#include "tests/unit/unit.h"

#define LIMIT_MS 20000

static int first;
static unsigned asked, started;

/* First what the case says; then one is there, and stays. */
int cd_csvd_ensure(char *error, size_t cap_bytes)
{
	unsigned n = __atomic_fetch_add(&asked, 1, __ATOMIC_SEQ_CST);

	snprintf(error, cap_bytes, "no answer");
	if (n > 2)
		pause();
	return n == 0 ? first : 0;
}

const struct core_state *cd_state(const struct cd *cd)
{
	static struct core_state st;

	return &st;
}

void cd_host_event(struct cd *cd, const char *type, const char *object, const char *old, const char *new, const char *reason)
{
}

void cd_host_command(struct cd *cd, const struct core_command *cmd, unsigned timeout_ms,
		     void (*answer)(struct cd *cd, void *arg, int err, const struct core_answer *answer), void *arg)
{
}

void cd_host_csvd_lost(struct cd *cd)
{
}

static void on_started(struct cd *cd)
{
	started++;
}

static void watch(int outcome)
{
	static struct cd all[3]; /* their threads stay */
	static unsigned used;
	struct cd *cd = &all[used++];

	first = outcome;
	asked = started = 0;
	setenv("HOLDFAST_RUN_DIR", "/nonexistent", 1);
	CU_ASSERT_EQUAL_FATAL(cd_loop_calls_new(&cd->calls), 0);
	cd->volumes = cd_volumes_new();
	cd_csvd_keep(cd, on_started);
	for (int waited = 0; waited < LIMIT_MS && __atomic_load_n(&asked, __ATOMIC_SEQ_CST) < 4; waited += 10) {
		struct pollfd pfd = { .fd = cd_loop_calls_fd(cd->calls), .events = POLLIN };

		poll(&pfd, 1, 10);
		cd_loop_calls_run(cd->calls);
	}
	CU_ASSERT_EQUAL(asked, 4);
	cd_loop_calls_run(cd->calls);
}

static void test_late(void)
{
	watch(-ETIMEDOUT);
	CU_ASSERT_EQUAL(started, 1);
	watch(-EIO);
	CU_ASSERT_EQUAL(started, 1);
}

static void test_there(void)
{
	watch(-EACCES);
	CU_ASSERT_EQUAL(started, 0);
}

UNIT_MAIN("csvd late", { "one that came late is told", test_late }, { "one that was there is not", test_there })
