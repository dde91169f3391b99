/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See tsc.h. */
#include "vmm/cpu/tsc.h"

#define TOLERANCE_PPM 250u
#define READ_GAP_MS   1000u

bool vmm_tsc_khz_same(uint32_t a, uint32_t b)
{
	uint64_t diff = a > b ? a - b : b - a;

	return a && b && diff * 1000000 <= (uint64_t)a * TOLERANCE_PPM;
}

/* Older releases mark the offset as valid on a scaling host too; the counter then contradicts it.
 */
static bool source_unscaled(const struct vmm_tsc_saved *saved)
{
	uint64_t gap = saved->counter - (saved->host_tsc + saved->offset);

	return saved->offset_valid && gap <= (uint64_t)saved->khz * READ_GAP_MS;
}

struct vmm_tsc_plan vmm_tsc_plan(const struct vmm_tsc_saved *saved, uint32_t host_khz,
				 uint64_t host_tsc, uint64_t stopped_ns)
{
	uint64_t ticks =
		stopped_ns / 1000000 * saved->khz + stopped_ns % 1000000 * saved->khz / 1000000;

	return (struct vmm_tsc_plan){
		.use_offset = source_unscaled(saved) && vmm_tsc_khz_same(saved->khz, host_khz),
		.offset = saved->offset + saved->host_tsc + ticks - host_tsc,
		.counter = saved->counter + ticks,
	};
}
