/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Disk back end: a file on a cluster shared volume, through libcsv.  The fd that I/O goes to
 * changes as layouts come and go; requests that failed across a change are issued again.
 */
#ifndef VMM_DISK_CSV_H
#define VMM_DISK_CSV_H

#include "vmm/disks/disk_uring.h"

struct vmm;
struct vmm_csv;

/*
 * Connects to csvd (as root); one connection serves all disks of the VM.  on_fenced as in
 * vmm_udisk; its arg is vm.
 */
int vmm_csv_new(struct vmm *vm, void (*on_fenced)(struct vmm_udisk *d), struct vmm_csv **ret_csv,
		char **ret_error);
/* Call it when all disks exist: csvd then refuses this VM any other disk or generation (csv_client_seal()). */
int vmm_csv_seal(struct vmm_csv *csv, uint64_t generation, char **ret_error);
/* The disks are freed, the I/O thread has stopped. */
void vmm_csv_free(struct vmm_csv *csv);
/*
 * On a migration's destination, once the source has stopped changing its backing files: makes as many of them readable as it can
 * (state VMM_DISK_OPEN).  Their open() then costs nothing, and vmm_csv_backing_claim() must follow it.  Both block.
 */
void vmm_csv_backing_pin(struct vmm *vm);
/* Takes any disk.  dev_lock held. */
bool vmm_disk_csv_pinned(const struct vmm_disk *disk);
/* Asks whether the owner would admit the VM's generation to this file.  Takes any disk.  Blocks. */
bool vmm_disk_csv_confirm(const struct vmm_disk *file);
/* Opens the pinned files exclusively while the guest runs. */
void vmm_csv_backing_claim(struct vmm *vm);
/* Why writes to this file find no space, for the administrator.  Takes any disk.  dev_lock held. */
const char *vmm_disk_no_space_cause(const struct vmm_disk *file);
/* The next open gives up early, because events of the VM's other disks wait meanwhile. */
void vmm_disk_csv_hurry(struct vmm_disk *disk);
/* Without a volume it is empty.  Once the I/O thread runs: with dev_lock held. */
int vmm_disk_csv_new(struct vmm_csv *csv, struct vmm_uring *ring, const struct vmm_config_disk *c,
		     struct vmm_disk **ret_disk, char **ret_error);
/*
 * One more file on a volume, opened while the VM runs; csvd was told to allow it.  0, or -errno and a line; *ret_disk is to be closed in
 * both cases, if it is not NULL.  Blocking.
 */
int vmm_disk_csv_also(struct vmm *vm, const char *volume, const char *path, struct vmm_disk **ret_disk, char **ret_error);
/* It is the file of that name on a volume.  dev_lock held. */
bool vmm_disk_csv_is(const struct vmm_disk *disk, const char *path);
const char *vmm_disk_csv_path(const struct vmm_disk *disk);
/* Frees a disk that nobody uses, while the VM runs.  Blocking. */
void vmm_disk_csv_close(struct vmm_disk *disk);

#endif
