/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which blocks of a change map are worth keeping hot. A write to a cold block waits for a write to
 * the map, and a hot block is read again after a crash. Any answer is safe. Pure.
 */
#ifndef VMM_TRACK_HEAT_H
#define VMM_TRACK_HEAT_H

#include "common/track/layout.h"

enum vmm_heat_mode {
	VMM_HEAT_NORMAL,
	VMM_HEAT_WIDE,	 /* the guest writes to so many new places that cooling would slow it */
	VMM_HEAT_NARROW, /* the VM migrates, and the next vmm will read the hot blocks again */
};

/* Of one page; a word for each region. */
struct vmm_heat {
	uint64_t touched[CL_TRACK_REGIONS]; /* since the last sweep */
	uint64_t known[CL_TRACK_REGIONS];   /* before it, and expected again */
	uint8_t idle_sweeps[CL_TRACK_REGIONS];
	uint8_t misses; /* since the page last cooled */
};

/* The guest is about to write to a cold block of that region. */
void vmm_heat_raise(struct vmm_heat *h, enum vmm_heat_mode mode, unsigned region,
		    uint64_t hot[CL_TRACK_REGIONS]);
/* The writes to the map that the page's touches cost if only known blocks are hot. */
unsigned vmm_heat_misses(const struct vmm_heat *h);
/* From the misses of all pages, and the blocks written since the last sweep. */
enum vmm_heat_mode vmm_heat_mode(uint64_t misses, uint64_t blocks);
/* Selects the hot blocks that are to cool. False: none. */
bool vmm_heat_sweep(struct vmm_heat *h, enum vmm_heat_mode mode,
		    const uint64_t hot[CL_TRACK_REGIONS], uint64_t ret_cooling[CL_TRACK_REGIONS]);

#endif
