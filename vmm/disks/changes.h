/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Changed-block tracking: where the guest has written to a disk since its last backup.  It is a part of the device's state, so it
 * moves with the VM and ends with it.  The map has a fixed size: a bit stands for 64 KiB of a disk up to 16 GiB, and for more of a
 * larger one.  Pure; the caller holds vmm.dev_lock.
 */
#ifndef VMM_DISK_CHANGES_H
#define VMM_DISK_CHANGES_H

#include <stdbool.h>
#include <stdint.h>

#include "common/cl_wire.h"

#define VMM_CHANGES_BITS (1u << 18)

struct vmm_changes {
	uint64_t since;	     /* the id of that backup; 0: nothing is tracked */
	uint64_t size_bytes; /* of the disk then */
	uint8_t bits[VMM_CHANGES_BITS / 8];
};

/* Nothing has changed since that backup (not 0). */
void vmm_changes_begin(struct vmm_changes *c, uint64_t backup, uint64_t size_bytes);
void vmm_changes_mark(struct vmm_changes *c, uint64_t offset_bytes, uint64_t len_bytes);
/* All changes since that backup are known, of a disk that has this size now. */
bool vmm_changes_known(const struct vmm_changes *c, uint64_t backup, uint64_t size_bytes);
/* The next changed range from bit *at on, which begins at 0; the last one may reach beyond the disk.  False: there is none. */
bool vmm_changes_next(const struct vmm_changes *c, uint32_t *at, uint64_t *ret_offset_bytes, uint64_t *ret_len_bytes);

void vmm_changes_save(const struct vmm_changes *c, struct cl_writer *w);
/* Any bytes are harmless; the reader says whether they were all there. */
void vmm_changes_restore(struct vmm_changes *c, struct cl_reader *r);

#endif
