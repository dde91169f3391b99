/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The path of a tracked guest's writes. A write waits until its blocks are hot in the map. While a
 * feed follows the guest, the disk is written from a private copy, which the guest cannot change,
 * and overlapping writes take turns. dev_lock is held.
 */
#ifndef VMM_TRACK_CAPTURE_H
#define VMM_TRACK_CAPTURE_H

#include <sys/queue.h>

#include "vmm/track/feed.h"

#define VMM_FEEDS 6u

struct vmm_capture_write;

struct vmm_capture {
	struct vmm_map map;
	struct vmm_feed feeds[VMM_FEEDS];
	TAILQ_HEAD(vmm_capture_writes, vmm_capture_write) waiting, flying;
	size_t copy_bytes;
	unsigned uncopied; /* in flight from before a feed followed */
	/* Set by the owner: */
	uint64_t now_ms;
	bool migrating;
	bool draining; /* only what the guest's requests need may begin */
};

void vmm_capture_init(struct vmm_capture *c, struct vmm_disk **disks);
/* As vmm_disk_ops.submit, for a request that changes the disk. */
int vmm_capture_submit(struct vmm_capture *c, unsigned disk, struct vmm_disk_req *req);
/* After each round of events, unless the VM is frozen. */
void vmm_capture_run(struct vmm_capture *c);

#endif
