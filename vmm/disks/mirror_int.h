/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One object over several files: mirror.c mirror_pieces.c mirror_requests.c.
 * A completion only notes its result; vmm_mirror_run() then advances whatever can advance.
 */
#ifndef VMM_DISKS_MIRROR_INT_H
#define VMM_DISKS_MIRROR_INT_H

#include "common/track/mutant.h"
#include "vmm/disks/mirror.h"

/* A piece costs its length, but at least this, which limits the queue depth. */
#define VMM_MIRROR_COST_MIN (64u << 10)

/* A request of the guest. */
struct vmm_mirror_request {
	struct vmm_mirror_io source, target; /* first */
	TAILQ_ENTRY(vmm_mirror_request) link;
	struct vmm_disk_req *guest; /* NULL: answered, while its copy continues */
	enum { REQUEST_WAITS, REQUEST_SENT, REQUEST_COPIES, REQUEST_FLUSHES } state;
	enum vmm_disk_op op;
	bool direct;		    /* a part was sent to the target only */
	uint64_t begin, end;	    /* of the part that changes the source */
	uint64_t copy_at, copy_end; /* what has no piece yet */
	uint64_t backlog_bytes, begin_ns;
	unsigned pieces;
	int res;
	struct iovec iov[]; /* for both parts */
};

/* The copy of one range. */
struct vmm_mirror_piece {
	LIST_ENTRY(vmm_mirror_piece) link;
	struct vmm_mirror_request *request; /* NULL: of the pass */
	enum { PIECE_READS, PIECE_DISCARDS, PIECE_CHECKS, PIECE_WRITES } state;
	struct vmm_mirror_io io;
	struct iovec buffer;
	uint64_t offset, begin_ns;
	bool has_data;
};

/* mirror.c. A refused submission is a result like any other. */
void vmm_mirror_send(struct vmm_mirror *m, struct vmm_mirror_io *io, struct vmm_disk *disk,
		     struct vmm_disk_req req);
/* False: not now. */
bool vmm_mirror_map(struct vmm_mirror *m, struct vmm_disk *disk, uint64_t offset, uint64_t end,
		    struct vmm_mirror_extent *ret_extent);

/* mirror_pieces.c. Begins to copy a range; returns how much of it is taken care of. 0: not now. */
uint64_t vmm_mirror_copy(struct vmm_mirror *m, struct vmm_mirror_request *request, uint64_t offset,
			 uint64_t end);
void vmm_mirror_pieces_run(struct vmm_mirror *m);

/* mirror_requests.c */
int vmm_mirror_submit(struct vmm_disk *disk, struct vmm_disk_req *req);
void vmm_mirror_requests_run(struct vmm_mirror *m);
/* The requests in flight on the source complete without the mirror. */
void vmm_mirror_requests_orphan(struct vmm_mirror *m);
/* A request that changes the source before that offset is in flight, or is being copied. */
bool vmm_mirror_writes_before(const struct vmm_mirror *m, uint64_t offset);

#endif
