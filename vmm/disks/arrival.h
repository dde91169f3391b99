/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The disks of a guest that another vmm has just paused (docs/design/migration.md#disks):
 *
 *   pin        while the guest still runs there, opens the backing files read-only
 *   confirm    during the log's round, asks whether the owners would admit the new generation
 *   defer      postpones the backing files that are not open
 *   hold       after the commit and a confirmation: the guest may run, and its requests stay queued
 *   release    after vmm_disks_open(), starts those requests
 *   complete   opens the postponed backing files. Requests that need them have waited
 *
 * Nothing reads an active file before vmm_disks_open() has cut off the source. A quick migration
 * has no pins, because its source exits first. Calls block and take dev_lock.
 */
#ifndef VMM_DISKS_ARRIVAL_H
#define VMM_DISKS_ARRIVAL_H

#include "vmm/disks/disk.h"

struct vmm;

/* After vmm_disks_prepare(), once the source has ended any merge. */
void vmm_arrival_pin(struct vmm *vm);
bool vmm_arrival_confirm(struct vmm *vm);
void vmm_arrival_defer(struct vmm *vm);
void vmm_arrival_hold(struct vmm *vm);
/* Does nothing without a hold. */
void vmm_arrival_release(struct vmm *vm);
bool vmm_arrival_is_due(const struct vmm *vm);
/* Tries until the files are open or the vmm ends, since giving up would lose the guest's memory. */
void vmm_arrival_complete(struct vmm *vm);

/* The same for one disk, and with one attempt. */
void vmm_arrival_disk_defer(struct vmm_disk *disk);
int vmm_arrival_disk_complete(struct vmm_disk *disk, char **ret_error);

/* Every other watch has a callback. dev_lock held. */
static inline bool vmm_arrival_is_held(const struct vmm_disk *disk)
{
	return disk->watch && !disk->watch->changed;
}

#endif
