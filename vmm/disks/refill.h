/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Fills the absent blocks of a VM's disks with what the worker of an instant restore sends. No
 * lock, thread or clock: tests/sim/refill runs this code, and instant_images.c connects it to a VM.
 *
 *     absent --- a store, or a discard of the guest ---> present, for good
 *
 * Three rules keep a late copy from overwriting the guest's changes:
 *
 *   1. A read or write of the guest reaches the disk only when all its blocks are present.
 *   2. A store begins only on blocks that are absent at that moment, and one store runs at a time.
 *   3. A store never runs beside a discard, which is the only request that changes absent blocks.
 *
 * The disk's own table is the only record of the progress. A flush of the guest therefore also
 * covers the stores below its writes, and a block that a crash makes absent again had no flushed
 * write. Without a worker, requests wait for ever.
 */
#ifndef VMM_DISKS_REFILL_H
#define VMM_DISKS_REFILL_H

#include <sys/queue.h>

#include "common/cl_refill.h"
#include "vmm/disks/disk.h"

#define VMM_REFILL_WANTS 16u /* that the worker has not answered */

struct vmm_refill;

struct vmm_refill_host {
	/* An incomplete disk of the worker's backup; otherwise NULL, or 0. */
	struct vmm_disk *(*disk_of)(struct vmm_refill *r, uint32_t key);
	uint32_t (*key_of)(struct vmm_refill *r, const struct vmm_disk *disk);
	/* 1, 0 or -errno. -EINPROGRESS: a table is being read. */
	int (*is_absent)(struct vmm_refill *r, struct vmm_disk *disk, uint64_t offset_bytes);
	/* A discard or zeroing is in flight. */
	bool (*is_dropping)(const struct vmm_disk *disk);
	int (*submit)(struct vmm_disk *disk, struct vmm_disk_req *req);
	/* Completes a request of the guest that never reached the disk. */
	void (*fail)(struct vmm_disk *disk, struct vmm_disk_req *req, int res);
	/* The number of bytes, 0 for "not now", or -errno. */
	long (*receive)(struct vmm_refill *r, void *data, size_t cap_bytes);
	long (*send)(struct vmm_refill *r, const void *data, size_t len_bytes);
};

enum vmm_refill_mode {
	VMM_REFILL_FROZEN, /* the node has no lease: no I/O begins */
	VMM_REFILL_QUIET,  /* the disks may pass to another vmm: I/O only while a request waits */
	VMM_REFILL_RUNNING,
};

struct vmm_refill {
	struct vmm_disk_req store; /* first */
	const struct vmm_refill_host *host;
	uint32_t block_bytes;
	uint8_t *block; /* the host sets this buffer before the first connection */

	TAILQ_HEAD(, vmm_refill_waiter) waiters;
	uint64_t progress; /* the number of requests that have stopped waiting */

	struct vmm_disk *storing; /* the disk of `store`, while that is in flight */
	struct iovec store_iov;

	/* Of the connection. */
	bool connected;
	uint8_t head[CL_REFILL_HEAD];
	struct cl_refill message;
	size_t received_bytes; /* of the head and the block */
	uint64_t done_bytes;   /* of the message's range */
	struct cl_refill wants[VMM_REFILL_WANTS];
	unsigned n_wants;
	uint8_t output[VMM_REFILL_WANTS * CL_REFILL_HEAD];
	size_t output_bytes;
};

void vmm_refill_init(struct vmm_refill *r, const struct vmm_refill_host *host,
		     uint32_t block_bytes);
/* Forgets the waiting requests without completing them. */
void vmm_refill_free(struct vmm_refill *r);
/* Drops what the previous connection has left, except for a store in flight. */
void vmm_refill_connect(struct vmm_refill *r, bool connected);
/* The submit() of an incomplete disk. 1: the request waits for vmm_refill_run(). */
int vmm_refill_submit(struct vmm_refill *r, struct vmm_disk *disk, struct vmm_disk_req *req);
/* Continues all work; the host calls this after every event. -errno: the connection is unusable. */
int vmm_refill_run(struct vmm_refill *r, enum vmm_refill_mode mode);
/* Whether vmm_refill_run() would take more input. */
bool vmm_refill_receives(const struct vmm_refill *r);

#endif
