/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A disk as its guest has it, by virtio-blk or by virtio-scsi: one queue of requests; read, write, flush, discard.
 * Writes are acknowledged when the disk has taken them, flushes when it says they
 * are stable; with a virtio-blk driver that did not negotiate FLUSH each write is stable.
 * A disk without a configured serial number reports "gen-N" on virtio-blk, N the VM's
 * generation, and its device name on virtio-scsi.
 * Pure; the caller holds vmm.dev_lock and provides the disk.
 */
#ifndef VMM_DEVICES_BLK_H
#define VMM_DEVICES_BLK_H

#include "common/cl_reservation.h"
#include "vmm/devices/virtio.h"
#include "vmm/disks/disk.h"
#include "vmm/layout.h"

#define VMM_BLK_QUEUE_SIZE 128u
#define VMM_BLK_BLOCK_MAX  4096u
/* With a smaller granularity, Windows' weekly retrim takes hours or fails. */
#define VMM_BLK_DISCARD_BYTES (64u << 10)

struct vmm_blk_protocol;

struct vmm_blk_req {
	struct vmm_disk_req disk; /* first */
	struct vmm_blk *blk;
	bool busy;
	bool reservation; /* the cluster answers it, not the disk */
	struct vmm_chain chain;
	struct iovec iov[VMM_CHAIN_SEGS_MAX + 2];
	uint32_t pad_bytes; /* of disk.len_bytes, which the guest has not asked for */
};

/* Of a disk that other VMs write, too.  The cluster decides all of it. */
struct vmm_blk_share {
	struct vmm_disk *writer; /* takes the writes; `disk` is read-only */
	enum cl_pr_access access;
	bool hold;     /* no request is taken */
	bool informed; /* `reported` is valid */
	uint8_t attention, attentions, reported; /* a unit attention is pending while the counts differ */
	struct vmm_blk_req *commands; /* PERSISTENT RESERVE, oldest first, linked by disk.priv[0] */
	uint8_t command[CL_PR_COMMAND_BYTES]; /* the oldest */
	uint64_t number;
	void (*asked)(struct vmm_blk_share *share); /* `command` is new */
};

struct vmm_blk {
	union {
		struct vmm_virtio virtio; /* "blk0"... */
		struct {		  /* of any model */
			struct vmm_dev dev;
			struct vmm_pci_func pci;
		};
	};
	struct vmm_disk *disk;	  /* borrowed */
	struct vmm_blk_share *share; /* SCSI; borrowed; NULL: the disk is private */
	const struct vmm_blk_protocol *protocol;
	unsigned queue;		    /* of requests */
	const uint64_t *generation; /* borrowed; of a virtio-blk */
	char serial[VMM_DISK_SERIAL_MAX + 1]; /* padded with NULs; empty: none is configured */
	uint64_t size_told;	    /* in bytes */
	uint64_t size_promised;	 /* that a restored guest was told; the disk may not be smaller */
	uint32_t block_promised; /* likewise; the disk may not need larger blocks; 0: a fresh
				    guest */
	uint32_t block_bytes;	 /* that the guest is told */
	unsigned n_busy;
	bool wants_idle; /* a reset waits: the queue is run again when no request is left */
	uint16_t before_reset; /* SCSI, while wants_idle: queued requests that still run before the reset is answered */
	bool resized;	 /* SCSI: the guest is still to be told */
	bool counts;	 /* SCSI: see vmm_blk_scsi_counts_set() */
	bool cdrom;	 /* SCSI: it is a CD drive */
	bool geometry, emulates_512; /* see vmm_blk_geometry_set() */
	uint8_t pad[VMM_BLK_BLOCK_MAX / 2]; /* ... for the half of a disk's block that is not asked for */
	struct vmm_blk_req reqs[VMM_BLK_QUEUE_SIZE];
};

/* disk has its size and alignment; it may be closed until the VM runs. */
void vmm_blk_init(struct vmm_blk *blk, const struct vmm_host *host, const char *name,
		  struct vmm_disk *disk, const uint64_t *generation);
void vmm_blk_scsi_init(struct vmm_blk *blk, const struct vmm_host *host, const char *name, struct vmm_disk *disk);
/* Reports limits that suit vioscsi, which reads max_target and max_lun as counts and ignores seg_max. */
void vmm_blk_scsi_counts_set(struct vmm_blk *blk);
/*
 * From machine version 5, on every bus: the disk reports its discard granularity and its physical sectors, and answers SCSI's VERIFY.
 * emulates_512 must come from the configuration and not from the storage, so that a guest sees no change when the disk moves.
 * Call before the guest sees the disk.
 */
void vmm_blk_geometry_set(struct vmm_blk *blk, bool emulates_512);

/* The logical blocks in a physical sector, as a power of two. */
static inline uint8_t vmm_blk_physical_shift(const struct vmm_blk *blk)
{
	return blk->emulates_512 && blk->block_bytes < VMM_BLK_BLOCK_MAX ? 3 : 0;
}

/* Ends share->command.  result: as in cl_reservation.h. */
void vmm_blk_scsi_answer(struct vmm_blk *blk, uint32_t result, const uint8_t *data, size_t len_bytes);
/* The same controller with a CD drive; disk is read-only, and may have its size later. */
void vmm_blk_cdrom_init(struct vmm_blk *blk, const struct vmm_host *host, const char *name, struct vmm_disk *disk);

/* Call while the guest cannot see the disk.  serial has at most VMM_DISK_SERIAL_MAX characters. */
void vmm_blk_serial_set(struct vmm_blk *blk, const char *serial);

/* Has its queue of requests run. */
static inline void vmm_blk_kick(struct vmm_blk *blk)
{
	blk->virtio.dev.host->kick(blk->virtio.dev.host->arg, &blk->virtio.dev, blk->queue);
}

/* Its disk is another one now, as after vmm_blk_init(): no guest has it, and nothing is in flight. */
void vmm_blk_disk_changed(struct vmm_blk *blk);
/*
 * The disk's size is known now, or another one: a driver that has seen the one before is told.  False: it needs a larger block
 * than a restored guest was told (block_promised).
 */
bool vmm_blk_size_set(struct vmm_blk *blk, uint64_t size_bytes, unsigned align_bytes);

#endif
