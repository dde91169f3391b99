/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A guest on the vmm's real write capture, over disks with a volatile cache that reorder requests.
 */
#ifndef SIM_PROTECT_PRIMARY_H
#define SIM_PROTECT_PRIMARY_H

#include "tests/sim/protect/volume.h"
#include "vmm/track/capture.h"

#define DISKS	2u
#define SECTORS 1200u /* more than a page of the map covers */
#define ANY	UINT32_MAX

/* The stamp of each sector. */
struct picture {
	uint32_t at[DISKS][SECTORS];
};

extern unsigned hot_spot; /* the sector near which the guest writes */
extern bool slow_reads;	  /* the guest's writes overtake the reads of a copy */
extern struct vmm_capture capture;
extern struct vmm_disk *disks[CL_TRACK_DISKS];

void primary_reset(void);
void primary_guest_write(void);
void primary_step(void);
void primary_quiesce(void);
/* edited: somebody writes to a disk meanwhile, so the map is deleted. */
void primary_power_cut(bool edited);
void primary_grow(void);
void primary_feed_open(bool new_map);
void primary_feed_close(void);
/* Unless exact, sectors that are being written or were discarded are ANY. */
void primary_picture(struct picture *ret, bool exact);

#endif
