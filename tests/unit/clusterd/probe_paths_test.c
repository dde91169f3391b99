/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A probe over several paths: directed cases, and seeds with writes that hang and land twice. */
#include "clusterd/pulse/probe_paths.h"
#include "tests/unit/unit.h"

#include <string.h>

enum { PATHS = 3, SEEDS = 300, STEPS = 400 };

static struct pulse pulse;
static struct pulse_paths paths;
static struct pulse_probe probes[PATHS];
static uint64_t now_ms;

static void start(void)
{
	memset(&pulse, 0, sizeof(pulse));
	memset(&paths, 0, sizeof(paths));
	now_ms = 100000;
}

static void begin(unsigned n)
{
	now_ms += PULSE_MS;
	pulse_paths_begin(&paths, &(struct pulse_probe){ .begun_ms = now_ms }, n);
}

static bool write_begin(unsigned path)
{
	if (!pulse_paths_claim(&paths, now_ms, path))
		return false;
	pulse_paths_take(&paths, path, &probes[path]);
	return true;
}

/* True if that ends the probe. */
static bool finish(unsigned path, bool success)
{
	pulse_paths_written(&paths, path);
	probes[path].written = probes[path].registered = success;
	if (!pulse_paths_end(&paths, now_ms, path, &probes[path]))
		return false;
	pulse_probe_end(&pulse, now_ms, &probes[path]);
	return true;
}

static void test_hanging_path(void)
{
	uint64_t hung_ms;

	start();
	begin(2);
	hung_ms = now_ms;
	CU_ASSERT(write_begin(0));
	for (unsigned i = 0; i < 50; i++) {
		CU_ASSERT(!write_begin(0) && write_begin(1) && finish(1, true));
		begin(2);
	}
	/* The counter has moved promptly all the time, but the lease waits for the open write. */
	CU_ASSERT(pulse.luns[0].trouble_ms == 0 && pulse.luns[0].proof_ms == hung_ms);
	CU_ASSERT_FALSE(finish(0, false));
	CU_ASSERT(write_begin(1) && finish(1, true) && pulse.luns[0].proof_ms == now_ms);
}

static void test_failing_path(void)
{
	unsigned tries = 0;

	start();
	for (unsigned i = 0; i < 50; i++) {
		begin(2);
		/* It fails before the other path's thread has woken. */
		for (; write_begin(0); tries++)
			CU_ASSERT_FALSE(finish(0, false));
		CU_ASSERT(write_begin(1) && finish(1, true));
	}
	CU_ASSERT(tries == 3 && pulse.luns[0].trouble_ms == 0);
	begin(2);
	CU_ASSERT(write_begin(1) && finish(1, false) && pulse.luns[0].trouble_ms == now_ms);

	/* Without a working path the resting one is tried sooner. */
	now_ms += 2 * (uint64_t)PULSE_IDLE_MS;
	begin(2);
	CU_ASSERT(write_begin(0) && finish(0, true));
}

static unsigned dice(uint64_t *state, unsigned n)
{
	*state = *state * 6364136223846793005ull + 1442695040888963407ull;
	return (unsigned)(*state >> 33) % n;
}

/*
 * A peer may have read the count in the block when it first landed, and takes that moment as the
 * last renewal.  False if the lease was renewed later.  planted: open writes are ignored.
 */
static bool seed_holds(uint64_t state, bool planted)
{
	static uint64_t first_landed_ms[STEPS + 1];
	unsigned count_of[PATHS] = { 0 }, count = 0, block = 0;
	bool landed[PATHS] = { false };

	start();
	memset(first_landed_ms, 0, sizeof(first_landed_ms));
	for (unsigned step = 0; step < STEPS; step++) {
		unsigned path = dice(&state, PATHS);

		now_ms += 10;
		if (!paths.open) {
			begin(PATHS);
			count++;
		} else if (write_begin(path)) {
			count_of[path] = count;
			landed[path] = false;
			probes[path].pending_ms *= !planted;
		} else if (paths.path[path].writing && (!landed[path] || dice(&state, 2))) {
			block = count_of[path];
			landed[path] = true;
			if (!first_landed_ms[block])
				first_landed_ms[block] = now_ms;
		} else if (paths.path[path].writing) {
			pulse_paths_written(&paths, path);
		} else if (paths.path[path].busy) {
			(void)finish(path, dice(&state, 8) != 0);
		}
		if (pulse.luns[0].proof_ms > first_landed_ms[block])
			return false;
	}
	return pulse.luns[0].proof_ms != 0;
}

static void test_repeated_writes(void)
{
	unsigned violations = 0, caught = 0;

	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		violations += !seed_holds(seed, false);
		caught += !seed_holds(seed, true);
	}
	CU_ASSERT_EQUAL(violations, 0);
	CU_ASSERT(caught > 0);
}

UNIT_MAIN("probe_paths", { "a path hangs", test_hanging_path },
	  { "a path keeps failing", test_failing_path },
	  { "the kernel repeats a write", test_repeated_writes })
