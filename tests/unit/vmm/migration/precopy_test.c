/* SPDX-License-Identifier: GPL-2.0-or-later */
/* When pre-copy stops: guests that write slower and faster than a link of 100 MB/s. */
#include "vmm/migration/precopy.h"
#include "tests/unit/unit.h"

#define MB 1000000ull

/* A guest with ram bytes that writes rate bytes a second while it may run. */
static enum vmm_precopy_verdict run(struct vmm_precopy *p, uint64_t ram, uint64_t rate)
{
	enum vmm_precopy_verdict v;
	uint64_t send = ram;

	do {
		uint64_t us = send / 100 + 1; /* 100 MB/s */
		uint64_t dirty = us * rate / 1000000 * (100 - p->throttle_pct) / 100;

		v = vmm_precopy_round(p, send, us, dirty < ram ? dirty : ram);
		send = dirty < ram ? dirty : ram;
	} while (v == VMM_PRECOPY_AGAIN);
	return v;
}

static void slow_writer(void)
{
	struct vmm_precopy p = { .downtime_us = 300000, .state_us = 5000, .fixed_us = 5000,
				 .rounds_max = 40 };

	CU_ASSERT_EQUAL(run(&p, 1000 * MB, 20 * MB), VMM_PRECOPY_SWITCH);
	/* The third pass would meet the target; two more bring the pause down to what no pass can shorten. */
	CU_ASSERT_EQUAL(p.round, 5);
	CU_ASSERT_EQUAL(p.throttle_pct, 0);
	CU_ASSERT(p.est_downtime_us <= 15000);
}

static void idle_guest(void)
{
	struct vmm_precopy p = { .downtime_us = 300000, .state_us = 5000, .fixed_us = 5000,
				 .rounds_max = 40 };

	CU_ASSERT_EQUAL(run(&p, 256 * MB, 0), VMM_PRECOPY_SWITCH);
	CU_ASSERT_EQUAL(p.round, 1);
	CU_ASSERT_EQUAL(p.est_downtime_us, 10000);
}

static void fast_writer_is_throttled(void)
{
	struct vmm_precopy p = { .downtime_us = 300000, .state_us = 5000, .fixed_us = 5000,
				 .rounds_max = 40 };

	CU_ASSERT_EQUAL(run(&p, 1000 * MB, 400 * MB), VMM_PRECOPY_SWITCH);
	CU_ASSERT(p.throttle_pct > 0);
	CU_ASSERT(p.est_downtime_us <= 300000);
}

static void fast_writer_is_left_alone(void)
{
	struct vmm_precopy p = { .downtime_us = 300000, .state_us = 5000, .fixed_us = 5000,
				 .rounds_max = 40, .no_throttle = true };

	CU_ASSERT_EQUAL(run(&p, 1000 * MB, 400 * MB), VMM_PRECOPY_GIVE_UP);
	CU_ASSERT_EQUAL(p.throttle_pct, 0);
	CU_ASSERT_EQUAL(p.round, 1);
	/* One that converges by itself does not need it. */
	p = (struct vmm_precopy){ .downtime_us = 300000, .rounds_max = 40, .no_throttle = true };
	CU_ASSERT_EQUAL(run(&p, 1000 * MB, 50 * MB), VMM_PRECOPY_SWITCH);
}

static void hopeless(void)
{
	/* Even the most that throttling gives writes 100 MB/s: never below 10 ms. */
	struct vmm_precopy p = { .downtime_us = 10000, .rounds_max = 30 };

	CU_ASSERT_EQUAL(run(&p, 1000 * MB, 4000 * MB), VMM_PRECOPY_GIVE_UP);
	CU_ASSERT_EQUAL(p.round, 4 + 1 + VMM_PRECOPY_STALLS_PLAIN);
	CU_ASSERT_EQUAL(p.throttle_pct, VMM_PRECOPY_THROTTLE_MAX);
	p = (struct vmm_precopy){ .downtime_us = 10000, .rounds_max = 30, .switch_anyway = true };
	CU_ASSERT_EQUAL(run(&p, 1000 * MB, 4000 * MB), VMM_PRECOPY_SWITCH);
	CU_ASSERT_EQUAL(p.round, 30);
}

static void escalates_in_one_stream(void)
{
	const struct vmm_precopy drain = { .downtime_us = 300000, .downtime_max_us = 10000000, .rounds_max = 40 };
	struct vmm_precopy p = drain;

	/* Throttling suffices, so the longer pause is not used. */
	CU_ASSERT_EQUAL(run(&p, 25600 * MB, 95 * MB), VMM_PRECOPY_SWITCH);
	CU_ASSERT(p.throttle_pct >= 45 && p.throttle_pct <= 52 && p.est_downtime_us <= 300000);
	p = drain;
	CU_ASSERT_EQUAL(run(&p, 500 * MB, 4000 * MB), VMM_PRECOPY_SWITCH);
	CU_ASSERT(p.throttle_pct == VMM_PRECOPY_THROTTLE_MAX && p.est_downtime_us > 4900000 && p.round <= 8);
	p = drain;
	CU_ASSERT_EQUAL(run(&p, 2000 * MB, 4000 * MB), VMM_PRECOPY_GIVE_UP);
	CU_ASSERT(p.exhausted);
}

static void sample_and_estimate(void)
{
	struct vmm_precopy p = { .downtime_us = 300000, .rounds_max = 40, .no_throttle = true };

	CU_ASSERT_EQUAL(vmm_precopy_eta_us(&p, 0, 1000 * MB), 0);
	/* 7 s of this pass, then 2 + 0.4 + ... */
	CU_ASSERT_EQUAL(vmm_precopy_sample(&p, 300 * MB, 3000000, 60 * MB), VMM_PRECOPY_AGAIN);
	CU_ASSERT_EQUAL(vmm_precopy_eta_us(&p, 300 * MB, 700 * MB) / 100000, 95);
	CU_ASSERT_EQUAL(vmm_precopy_sample(&p, 300 * MB, 3000000, 310 * MB), VMM_PRECOPY_GIVE_UP);
	CU_ASSERT_EQUAL(vmm_precopy_eta_us(&p, 300 * MB, 700 * MB), 0);
	p.no_throttle = false;
	CU_ASSERT_EQUAL(vmm_precopy_sample(&p, 300 * MB, 3000000, 310 * MB), VMM_PRECOPY_AGAIN);
	CU_ASSERT_EQUAL(vmm_precopy_eta_us(&p, 300 * MB, 700 * MB) / 1000000, 17);
}

static void state_takes_too_long(void)
{
	/* More passes do not help: it switches and says what to expect. */
	struct vmm_precopy p = { .downtime_us = 300000, .state_us = 400000, .rounds_max = 40 };

	CU_ASSERT_EQUAL(run(&p, 100 * MB, MB), VMM_PRECOPY_SWITCH);
	CU_ASSERT_EQUAL(p.round, VMM_PRECOPY_STATE_PASSES);
	CU_ASSERT(p.est_downtime_us >= 400000);
	CU_ASSERT_EQUAL(p.throttle_pct, 0);
}

/* The link carries 100 MB/s, and each pass leaves 25 MB: 250 ms, and 100 ms more for the commit. */
static void the_commit_counts(void)
{
	struct vmm_precopy p = { .downtime_us = 300000, .commit_us = 100000, .rounds_max = 9 }, plain = p, slow = p;

	CU_ASSERT_EQUAL(vmm_precopy_round(&p, 25 * MB, 250000, 25 * MB), VMM_PRECOPY_AGAIN);
	CU_ASSERT(p.est_downtime_us > 340000 && p.est_downtime_us < 360000);
	p.throttle_pct = 0;
	CU_ASSERT_EQUAL(vmm_precopy_round(&p, 25 * MB, 250000, 15 * MB), VMM_PRECOPY_SWITCH);
	/* Nothing would shorten the pause in these two. */
	plain.no_throttle = true;
	CU_ASSERT_EQUAL(vmm_precopy_round(&plain, 25 * MB, 250000, 25 * MB), VMM_PRECOPY_SWITCH);
	slow.commit_us = 2000000;
	CU_ASSERT_EQUAL(vmm_precopy_round(&slow, 25 * MB, 250000, 25 * MB), VMM_PRECOPY_SWITCH);
}

/* Each pass leaves 55 %, so the target is met by a pause that is only just short enough. */
static void throttling_shortens_the_pause(void)
{
	const struct vmm_precopy fresh = { .downtime_us = 300000, .rounds_max = 40 };
	struct vmm_precopy p = fresh;

	p.throttle_pct = 50;
	CU_ASSERT_EQUAL(run(&p, 1000 * MB, 110 * MB), VMM_PRECOPY_SWITCH);
	CU_ASSERT(p.est_downtime_us <= 5000 && p.throttle_pct < 80);
	/* A guest that meets the target at full speed is not throttled. */
	p = fresh;
	CU_ASSERT_EQUAL(run(&p, 1000 * MB, 55 * MB), VMM_PRECOPY_SWITCH);
	CU_ASSERT(p.est_downtime_us > 150000 && p.throttle_pct == 0);
	/* Pages that are dirty at any speed cost two more passes. */
	p = fresh;
	p.throttle_pct = 50;
	while (vmm_precopy_round(&p, 20 * MB, 200000, 20 * MB) == VMM_PRECOPY_AGAIN)
		;
	CU_ASSERT(p.round == 3 && !p.exhausted);
}

static void tiny_passes_do_not_measure(void)
{
	struct vmm_precopy p = { .downtime_us = 1, .rounds_max = 9 };

	CU_ASSERT_EQUAL(vmm_precopy_round(&p, 100 * MB, 1000000, 4096), VMM_PRECOPY_AGAIN);
	CU_ASSERT_EQUAL(p.bandwidth_bps, 100 * MB);
	CU_ASSERT_EQUAL(vmm_precopy_round(&p, 4096, 20000, 4096), VMM_PRECOPY_AGAIN);
	CU_ASSERT_EQUAL(p.bandwidth_bps, 100 * MB);
	/* No bandwidth known and something pending: never below the target. */
	p = (struct vmm_precopy){ .downtime_us = 300000, .rounds_max = 9 };
	CU_ASSERT_EQUAL(vmm_precopy_round(&p, 0, 0, 100 * MB), VMM_PRECOPY_AGAIN);
}

/* A small VM on a fast link: its memory is sent before a clock notices. */
static void a_pass_too_short_to_time(void)
{
	struct vmm_precopy p = { .downtime_us = 300000, .rounds_max = 9 };

	CU_ASSERT_EQUAL(vmm_precopy_round(&p, MB, 600, MB), VMM_PRECOPY_SWITCH);
	CU_ASSERT_EQUAL(p.bandwidth_bps, 1000 * MB);
	/* It never counts against what longer passes measured. */
	p = (struct vmm_precopy){ .downtime_us = 1, .rounds_max = 9 };
	CU_ASSERT_EQUAL(vmm_precopy_round(&p, 5000 * MB, 1000000, MB), VMM_PRECOPY_AGAIN);
	CU_ASSERT_EQUAL(vmm_precopy_round(&p, MB, 600, MB), VMM_PRECOPY_AGAIN);
	CU_ASSERT_EQUAL(p.bandwidth_bps, 5000 * MB);
}

UNIT_MAIN("migration precopy", { "slow writer", slow_writer }, { "idle guest", idle_guest },
	  { "fast writer is throttled", fast_writer_is_throttled }, 
	  { "fast writer is left alone", fast_writer_is_left_alone }, { "hopeless", hopeless },
	  { "escalates in one stream", escalates_in_one_stream }, { "sample and estimate", sample_and_estimate },
	  { "state takes too long", state_takes_too_long }, { "the commit counts", the_commit_counts },
	  { "throttling shortens the pause", throttling_shortens_the_pause },
	  { "tiny passes do not measure", tiny_passes_do_not_measure },
	  { "a pass too short to time", a_pass_too_short_to_time })
