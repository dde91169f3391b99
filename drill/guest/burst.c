/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A byte N on the serial port starts a burst of N seconds, in which the guest rests after each
 * stamp only for as long as the write took.  So a fault finds a write in flight half of the time,
 * however fast the storage is.  Two cycles of the TSC count as a nanosecond.
 */
#include "drill/guest/tiny.h"

#define LINE_STATUS  (COM1 + 5)
#define DATA_READY   1u
#define PAUSE_MIN_NS 1000000u

static uint64_t left_ns, tick_ns;

uint64_t rough_ns(void)
{
	return __builtin_ia32_rdtsc() / 2;
}

void burst_listen(void)
{
	if (in8(LINE_STATUS) & DATA_READY)
		left_ns = in8(COM1) * 1000000000ull;
}

unsigned burst_pause_ns(uint64_t write_ns, unsigned interval_ns)
{
	const uint64_t pause_ns = !left_ns || write_ns > interval_ns ? interval_ns
				  : write_ns < PAUSE_MIN_NS	     ? PAUSE_MIN_NS
								     : write_ns;
	const uint64_t spent_ns = write_ns + pause_ns;

	left_ns -= spent_ns < left_ns ? spent_ns : left_ns;
	tick_ns = tick_ns + spent_ns < interval_ns ? tick_ns + spent_ns : 0;
	return (unsigned)pause_ns;
}

bool burst_is_between_ticks(void)
{
	return tick_ns;
}
