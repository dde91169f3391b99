/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The time between a fault-tolerant VM's checkpoints, for modelled guests. */
#include <sys/param.h>

#include "tests/unit/unit.h"
#include "vmm/tolerance/pace.h"

#define US	1000ull
#define ENDLESS UINT32_MAX

/* The guest has work_us to compute, and gets share_pct of a CPU from delay_us after the pause. */
static uint64_t run_us(uint64_t pause_us, uint64_t work_us, uint64_t share_pct, uint64_t delay_us)
{
	for (uint64_t us = 0;; us++) {
		const uint64_t given_us = us > delay_us ? (us - delay_us) * share_pct / 100 : 0;

		if (us * US >= vmm_pace_run_ns(pause_us * US, MIN(given_us, work_us) * US))
			return us;
	}
}

static void waiting_guest(void)
{
	CU_ASSERT_EQUAL(run_us(200, 300, 100, 0), 4800);
	CU_ASSERT_EQUAL(run_us(2000, 300, 100, 0), 3000);
	CU_ASSERT_EQUAL(run_us(4000, 300, 100, 0), 4000);
}

static void computing_guest(void)
{
	for (uint64_t pause_us = 100; pause_us <= 20000; pause_us *= 2) {
		CU_ASSERT(run_us(pause_us, ENDLESS, 100, 0) >= 5 * pause_us);
		CU_ASSERT(run_us(pause_us, ENDLESS, 40, 0) >= 5 * pause_us);
		CU_ASSERT(run_us(pause_us, ENDLESS, 100, pause_us / 2) >= 5 * pause_us);
	}
}

static void long_pause(void)
{
	CU_ASSERT_EQUAL(run_us(50000, ENDLESS, 100, 0), 100000);
	CU_ASSERT_EQUAL(run_us(900000, 0, 100, 0), 100000);
}

static void without_output(void)
{
	CU_ASSERT_EQUAL(vmm_pace_idle_ns(3000 * US), 500000 * US);
	CU_ASSERT_EQUAL(vmm_pace_idle_ns(150000 * US), 3000000 * US);
	CU_ASSERT_EQUAL(vmm_pace_idle_ns(60000000 * US), 5000000 * US);
}

UNIT_MAIN("checkpoint pace", { "a waiting guest's reply is not delayed", waiting_guest },
	  { "a computing guest keeps its speed, also on a shared CPU", computing_guest },
	  { "output waits at most 100 ms after a pause", long_pause },
	  { "slow checkpoints are rare while no output waits", without_output })
