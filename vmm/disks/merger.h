/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Merges one layer of a disk into the one below while the guest runs (docs/design/disks.md#checkpoints).
 *
 * The files read the same together at every moment, so the VM may end or move whenever.  A layer that the guest writes to is
 * left empty before the guest goes on below it: the cluster's log may name it for some time yet.
 *
 * For one thread that may block, without dev_lock.
 */
#ifndef VMM_DISK_MERGER_H
#define VMM_DISK_MERGER_H

#include <stdatomic.h>
#include <stdbool.h>

struct vmm;
struct vmm_disk;
struct vmm_merger;

/* The layer of a VM's disk that lies in the file of that name; or NULL.  dev_lock held. */
struct vmm_disk *vmm_layer_find(const struct vmm *vm, unsigned disk, const char *path);

/* These return 0, or -errno and a malloc'ed ret_error.  *ret_merger is to be freed in both cases. */
int vmm_merger_new(struct vmm *vm, unsigned disk, const char *path, const atomic_bool *cancel, struct vmm_merger **ret_merger,
		   char **ret_error);
/* Until little is left.  The guest's I/O to this disk may be held from then on. */
int vmm_merger_copy(struct vmm_merger *m, char **ret_error);
/* The machine is paused.  On failure the disk is as it was, or the VM was stopped. */
int vmm_merger_finish(struct vmm_merger *m, char **ret_error);
void vmm_merger_free(struct vmm_merger *m);

#endif
