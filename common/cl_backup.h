/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a vmm sends of a VM that leaves the cluster, and a vmm of level 8 during a backup (docs/formats/vm-transfer.md).
 * The reader does not trust the vmm.  Pure.
 */
#ifndef CL_BACKUP_H
#define CL_BACKUP_H

#include <stdint.h>

#define CL_BACKUP_HEAD_BYTES 22u
#define CL_BACKUP_DATA_MAX   (512u << 10)
#define CL_BACKUP_ERROR_MAX  255u
#define CL_BACKUP_FINISH     'F' /* the one byte that the reader sends, after READY */
/* A move to another cluster (docs/formats/vm-transfer.md) has these instead, after END. */
#define CL_BACKUP_COMMIT     'C'
#define CL_BACKUP_ABORT	     'A'

enum cl_backup_kind {
	CL_BACKUP_DATA = 1, /* len_bytes of the disk follow; they replace what came before for that range */
	CL_BACKUP_ZEROS,    /* the same for a range of zeros; nothing follows */
	CL_BACKUP_READY,    /* little is left: the reader says when to finish */
	CL_BACKUP_END,	    /* what was sent is all disks at one moment */
	CL_BACKUP_ERROR,    /* len_bytes of text follow; there is no backup */
};

struct cl_backup_record {
	uint8_t kind;
	uint8_t disk; /* DATA, ZEROS: its place in the vmm's reply */
	uint32_t len_bytes;
	uint64_t offset_bytes;
	uint64_t left_bytes; /* of all disks, as far as it is known now */
};

void cl_backup_encode(const struct cl_backup_record *record, uint8_t out[CL_BACKUP_HEAD_BYTES]);
/* sizes: of n_disks disks, in bytes.  0, or -EBADMSG: also for a range beyond its disk, or a length above the maximum. */
int cl_backup_decode(const uint8_t head[CL_BACKUP_HEAD_BYTES], const uint64_t *sizes, unsigned n_disks,
		     struct cl_backup_record *ret_record);

#endif
