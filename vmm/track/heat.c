/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See heat.h. */
#include "vmm/track/heat.h"

#include "common/track/record.h"

#define PAGE_MISSES	3u    /* the third one heats the whole page */
#define WIDE_MISSES	3000u /* in a sweep: 100 a second */
#define BLOCKS_PER_MISS 32u
#define IDLE_SWEEPS_MAX 20u

void vmm_heat_raise(struct vmm_heat *h, enum vmm_heat_mode mode, unsigned region,
		    uint64_t hot[CL_TRACK_REGIONS])
{
	if (mode == VMM_HEAT_WIDE || (mode == VMM_HEAT_NORMAL && ++h->misses >= PAGE_MISSES))
		memset(hot, 0xff, CL_TRACK_REGIONS * sizeof(*hot));
	hot[region] = UINT64_MAX;
}

unsigned vmm_heat_misses(const struct vmm_heat *h)
{
	unsigned misses = 0;

	for (unsigned r = 0; r < CL_TRACK_REGIONS && misses < PAGE_MISSES; r++)
		misses += (h->touched[r] & ~h->known[r]) != 0;
	return misses;
}

enum vmm_heat_mode vmm_heat_mode(uint64_t misses, uint64_t blocks)
{
	return misses > WIDE_MISSES && misses > blocks / BLOCKS_PER_MISS ? VMM_HEAT_WIDE
									 : VMM_HEAT_NORMAL;
}

/* A few blocks cost little after a crash, so they are remembered for longer than a full region. */
static void region_age(struct vmm_heat *h, unsigned r)
{
	h->known[r] |= h->touched[r];
	h->idle_sweeps[r] = h->touched[r] || !h->known[r] ? 0 : h->idle_sweeps[r] + 1;
	h->touched[r] = 0;
	if (h->idle_sweeps[r] && (h->idle_sweeps[r] >= IDLE_SWEEPS_MAX ||
				  h->idle_sweeps[r] * (unsigned)__builtin_popcountll(h->known[r]) >=
					  CL_TRACK_REGION_BLOCKS))
		h->known[r] = 0;
}

bool vmm_heat_sweep(struct vmm_heat *h, enum vmm_heat_mode mode,
		    const uint64_t hot[CL_TRACK_REGIONS], uint64_t ret_cooling[CL_TRACK_REGIONS])
{
	const bool whole = vmm_heat_misses(h) >= PAGE_MISSES ||
			   (mode == VMM_HEAT_WIDE && !(cl_is_zero(h->known, sizeof(h->known)) &&
						       cl_is_zero(h->touched, sizeof(h->touched))));
	bool cools = false;

	for (unsigned r = 0; r < CL_TRACK_REGIONS; r++) {
		const uint64_t touched = h->touched[r];
		const bool spreads = whole || touched & ~h->known[r];

		region_age(h, r);
		ret_cooling[r] = hot[r] & ~(mode == VMM_HEAT_NARROW ? touched
					    : spreads		    ? UINT64_MAX
								    : h->known[r]);
		cools |= ret_cooling[r] != 0;
	}
	if (cools)
		h->misses = 0;
	return cools;
}
