/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Asks csvd to extend the file of a dynamic image, and repeats the request until the file is large
 * enough or the request is withdrawn.  All calls need dev_lock.
 */
#ifndef VMM_DISKS_EXTEND_H
#define VMM_DISKS_EXTEND_H

#include "vmm/disks/disk.h"

struct csv_disk;

struct vmm_extender {
	uint64_t wanted_bytes;		/* 0: idle */
	struct vmm_disk_waiter *waiter; /* borrowed; NULL once it has been notified */
	uint64_t ahead_bytes;		/* wanted without a waiter; 0: none */
	uint64_t asked_bytes;		/* of the request in flight to csvd; 0: none */
	bool shrinking;			/* that request */
	uint64_t asked_ms, retry_ms;
	unsigned doublings; /* of the step ahead */
	int refusal;	    /* of the last request, as -errno; 0: it was not refused */
};

static inline bool vmm_extender_busy(const struct vmm_extender *e)
{
	return e->wanted_bytes || e->ahead_bytes || e->asked_bytes;
}

/* Implements vmm_disk_ops.extend.  handle is NULL while the disk is not open. */
int vmm_extender_set(struct vmm_extender *e, const struct vmm_disk *disk,
		     const struct csv_disk *handle, uint64_t size_bytes,
		     struct vmm_disk_waiter *waiter);
/* Implements vmm_disk_ops.extend_ahead.  True: there is work for vmm_extender_poll(). */
bool vmm_extender_ahead(struct vmm_extender *e, const struct vmm_disk *disk,
			const struct csv_disk *handle, uint64_t size_bytes);
/* Implements vmm_disk_ops.shrink. */
void vmm_extender_shrink(struct vmm_extender *e, struct vmm_disk *disk, struct csv_disk *handle,
			 uint64_t size_bytes);
/* Sends the request or takes its result.  On the I/O thread, while no worker is inside libcsv. */
void vmm_extender_poll(struct vmm_extender *e, struct vmm_disk *disk, struct csv_disk *handle);

#endif
