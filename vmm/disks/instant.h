/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The vmm's part of an instant restore: connects refill.h to the VM's images and to the worker's
 * socket. An image states that it is incomplete, so the configuration has nothing about a restore.
 * Except for new and free, dev_lock is held.
 */
#ifndef VMM_DISKS_INSTANT_H
#define VMM_DISKS_INSTANT_H

#include "vmm/disks/disk.h"

struct vmm;
struct vmm_instant;

/* After tracking, which submits requests after each round, and before the ring. */
int vmm_instant_new(struct vmm *vm, char **ret_error);
void vmm_instant_free(struct vmm_instant *in);
/* Replaces the connection; takes over fd on success. backup: as in cl_refill_id_make(). */
int vmm_instant_connect(struct vmm_instant *in, int fd, uint64_t backup);
/* The submit() of every image. */
int vmm_instant_submit(struct vmm_disk *disk, struct vmm_disk_req *req);
/* The disk is open, and still depends on a backup. */
bool vmm_instant_is_incomplete(const struct vmm_disk *disk);
/* The same for any of the VM's disks. */
bool vmm_instant_is_active(const struct vmm *vm);
/* Requests wait for the worker. *ret_progress changes whenever one of them continues. */
bool vmm_instant_waits(const struct vmm_instant *in, uint64_t *ret_progress);

#endif
