/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * How a guest's TSC continues on another host.  KVM computes
 *
 *     guest TSC = host TSC * guest frequency / host frequency + offset
 *
 * so the saved offset is usable only if the ratio is 1 on both hosts.  It is preferred there,
 * because it keeps all vCPUs exactly in step.  Otherwise the saved counter is written.  Pure.
 */
#ifndef VMM_TSC_H
#define VMM_TSC_H

#include <stdbool.h>
#include <stdint.h>

/* One vCPU's TSC on the source. */
struct vmm_tsc_saved {
	uint32_t khz; /* the guest's frequency; 0: unknown */
	bool offset_valid;
	uint64_t offset;
	uint64_t host_tsc; /* unscaled, when the guest stopped */
	uint64_t counter;  /* IA32_TSC, read after host_tsc */
};

/* What to set on the destination. */
struct vmm_tsc_plan {
	bool use_offset;
	uint64_t offset;
	uint64_t counter; /* always valid */
};

/* Within the tolerance in which KVM does not scale.  False if either is unknown. */
bool vmm_tsc_khz_same(uint32_t a, uint32_t b);
/* host_khz and host_tsc are the destination's; the guest has been stopped for stopped_ns. */
struct vmm_tsc_plan vmm_tsc_plan(const struct vmm_tsc_saved *saved, uint32_t host_khz,
				 uint64_t host_tsc, uint64_t stopped_ns);

#endif
