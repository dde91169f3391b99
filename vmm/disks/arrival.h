/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The disks of a guest that another vmm has just paused. The pause opens only each active file:
 *
 *   pin        while the guest still runs there, opens the backing files read-only
 *   defer      postpones the backing files that are not open; vmm_disks_open() follows
 *   complete   after the guest has resumed, opens those. Requests that need them have waited
 *
 * A quick migration has no pins, because its source exits first. All calls block.
 */
#ifndef VMM_DISKS_ARRIVAL_H
#define VMM_DISKS_ARRIVAL_H

#include "vmm/disks/disk.h"

struct vmm;

/* After vmm_disks_prepare(), once the source has ended any merge. */
void vmm_arrival_pin(struct vmm *vm);
void vmm_arrival_defer(struct vmm *vm);
bool vmm_arrival_is_due(const struct vmm *vm);
/* Tries until the files are open or the vmm ends, since giving up would lose the guest's memory. */
void vmm_arrival_complete(struct vmm *vm);

/* The same for one disk, and with one attempt. */
void vmm_arrival_disk_defer(struct vmm_disk *disk);
int vmm_arrival_disk_complete(struct vmm_disk *disk, char **ret_error);

#endif
