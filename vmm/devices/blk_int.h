/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What blk.c, which runs a disk's queue, shares with the two ways of speaking to the guest: blk_virtio.c and blk_scsi.c. */
#ifndef VMM_DEVICES_BLK_INT_H
#define VMM_DEVICES_BLK_INT_H

#include "vmm/devices/blk.h"

#define VMM_BLK_SECTOR	512u
#define VMM_BLK_SEG_MAX (VMM_BLK_QUEUE_SIZE - 2)

struct vmm_blk_protocol {
	struct vmm_virtio_ops virtio;
	unsigned queue;			  /* of requests */
	uint32_t out_bytes, in_bytes;	  /* a request that has less breaks the device */
	/* True: req->disk says what the disk has to do.  False: it was answered. */
	bool (*start)(struct vmm_blk_req *req);
	/* The disk has done it (0), or has not (-errno). */
	void (*finish)(struct vmm_blk_req *req, int res);
	/* Features follow a disk that no guest has seen yet.  NULL: they are always the same. */
	void (*offer)(struct vmm_blk *blk);
	/* The guest can read size_told and block_bytes.  resized: a driver may have seen another size. */
	void (*describe)(struct vmm_blk *blk, bool resized);
};

void vmm_blk_setup(struct vmm_blk *blk, const struct vmm_host *host, const char *name, const struct vmm_blk_protocol *protocol,
		   struct vmm_disk *disk);
/* The request's data: len_bytes of the chain's in or out part, after skip_bytes.  They are there. */
void vmm_blk_data(struct vmm_blk_req *req, bool in, uint64_t skip_bytes, uint64_t len_bytes);

/* Tells a copier that a request other than a read has ended. */
void vmm_blk_written(struct vmm_blk *blk, const struct vmm_disk_req *disk_req);

/* For struct vmm_virtio_ops. */
void vmm_blk_queue(struct vmm_virtio *vd, unsigned i);
unsigned vmm_blk_in_flight(const struct vmm_virtio *vd);
void vmm_blk_save(struct vmm_virtio *vd, struct cl_writer *w);
int vmm_blk_restore(struct vmm_virtio *vd, struct cl_reader *r);

#endif
