/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See pace.h. */
#include "vmm/tolerance/pace.h"

#include <sys/param.h>

#define MS	       1000000ull
#define RUN_PER_PAUSE  5u /* leaves a computing guest 0.83 of the time */
#define RUN_PER_BUSY   3u /* a vCPU that gets a third of a shared CPU still counts as computing */
#define RUN_MAX_MS     100u
#define IDLE_PER_CYCLE 20u
#define IDLE_MAX_MS    5000u

uint64_t vmm_pace_run_ns(uint64_t pause_ns, uint64_t busy_ns)
{
	const uint64_t longest_ns = MIN(RUN_PER_PAUSE * pause_ns, RUN_MAX_MS * MS);
	/* At least the pause: vCPUs that have not been scheduled yet look idle. */
	const uint64_t wanted_ns = MAX(RUN_PER_BUSY * busy_ns, pause_ns);
	const uint64_t period_ns = pause_ns + MIN(wanted_ns, longest_ns);

	return MAX(period_ns, VMM_PACE_MIN_MS * MS) - pause_ns;
}

uint64_t vmm_pace_idle_ns(uint64_t cycle_ns)
{
	const uint64_t wanted_ns = MAX(IDLE_PER_CYCLE * cycle_ns, VMM_PACE_IDLE_MS * MS);

	return MIN(wanted_ns, IDLE_MAX_MS * MS);
}
