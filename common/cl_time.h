/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Clocks as one number, and the end of a wait.
 *
 *   CLOCK_MONOTONIC  how long something took, and time-outs
 *   CLOCK_BOOTTIME   the same with suspended time: leases
 *   CLOCK_REALTIME   what people read; it jumps
 */
#ifndef CL_TIME_H
#define CL_TIME_H

#include <stdint.h>
#include <time.h>

/* 0 for the CPU clock of a thread that has ended. */
static inline uint64_t cl_clock_ns(clockid_t clock)
{
	struct timespec ts = { 0 };

	clock_gettime(clock, &ts);
	return (uint64_t)ts.tv_sec * 1000000000u + (uint64_t)ts.tv_nsec;
}

static inline uint64_t cl_clock_ms(clockid_t clock)
{
	return cl_clock_ns(clock) / 1000000u;
}

/* CLOCK_MONOTONIC. */
static inline uint64_t cl_now_ns(void)
{
	return cl_clock_ns(CLOCK_MONOTONIC);
}

static inline uint64_t cl_now_ms(void)
{
	return cl_clock_ms(CLOCK_MONOTONIC);
}

/* The time in wait_ns from now, as pthread_cond_timedwait() wants it. */
static inline struct timespec cl_clock_after(clockid_t clock, uint64_t wait_ns)
{
	uint64_t ns = cl_clock_ns(clock) + wait_ns;

	return (struct timespec){ .tv_sec = (time_t)(ns / 1000000000u),
				  .tv_nsec = (long)(ns % 1000000000u) };
}

static inline struct timespec cl_now_after_ms(uint32_t wait_ms)
{
	return cl_clock_after(CLOCK_MONOTONIC, wait_ms * 1000000ull);
}

#endif
