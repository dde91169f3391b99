/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The commands of a SCSI disk (SPC-4, SBC-3): what firmware, Linux and Windows ask of one.  Says what a command means; moves no
 * block itself.  Reservations are in blk_scsi.c.  Pure, without state; every byte of a command is the guest's.
 */
#ifndef VMM_DEVICES_SCSI_DISK_H
#define VMM_DEVICES_SCSI_DISK_H

#include "vmm/disks/disk.h"

#define VMM_SCSI_CDB_BYTES	 32u
#define VMM_SCSI_PARAMETER_BYTES 24u /* an UNMAP with one range */
#define VMM_SCSI_SENSE_BYTES	 18u
#define VMM_SCSI_DATA_MAX	 64u

/* Sense key, additional sense code and its qualifier, a byte each. */
#define VMM_SCSI_READ_ERROR	  0x031100u
#define VMM_SCSI_WRITE_ERROR	  0x030c00u
#define VMM_SCSI_BAD_OPCODE	  0x052000u
#define VMM_SCSI_OUT_OF_RANGE	  0x052100u
#define VMM_SCSI_BAD_FIELD	  0x052400u
#define VMM_SCSI_BAD_PARAMETER	  0x052600u
#define VMM_SCSI_WRITE_PROTECTED  0x072700u

struct vmm_scsi_disk {
	const char *serial; /* 20 letters at most */
	uint64_t size_bytes;
	uint32_t block_bytes;
	bool readonly, may_discard;
	bool naa; /* failover clustering wants a binary identifier */
	uint32_t discard_bytes; /* granularity; 0: a disk of machine version 4 or older, which also lacks page B1h and VERIFY */
	uint8_t physical_shift; /* logical blocks in a physical one, as a power of two */
};

struct vmm_scsi_command {
	uint8_t cdb[VMM_SCSI_CDB_BYTES];
	uint8_t parameters[VMM_SCSI_PARAMETER_BYTES]; /* the first bytes that come with it, then zeros */
};

struct vmm_scsi_answer {
	uint32_t sense; /* not 0: it is refused, and the rest means nothing */
	bool io;	/* the disk has to do op, within its size; else data is the whole answer */
	enum vmm_disk_op op;
	bool durable;
	bool verify; /* needs no I/O, but a reservation treats it as a read */
	uint64_t offset_bytes;
	uint64_t len_bytes; /* of op, or of data */
	uint8_t data[VMM_SCSI_DATA_MAX];
};

void vmm_scsi_disk_answer(const struct vmm_scsi_disk *disk, const struct vmm_scsi_command *command, struct vmm_scsi_answer *ret_answer);
/* In the fixed format (SPC-4 4.5.3). */
void vmm_scsi_sense(uint32_t sense, uint8_t out[VMM_SCSI_SENSE_BYTES]);

#endif
