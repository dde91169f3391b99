/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The disk writes of a fault-tolerant VM (docs/design/tolerance.md#disks).  A write or flush is
 * copied and completed at once, and reaches the disk when the standby has its checkpoint.
 *
 * Entries are numbered from 1, and each position below covers all entries up to its number:
 *
 *   trimmed <= stable <= done <= released <= last
 *
 * Three rules make the disks usable after any failure:
 *   1. Only released entries are written, so a disk never has data that the standby lacks.
 *   2. A write follows every flush that the guest had seen complete, on any disk.
 *   3. A range is overwritten only after the standby has dropped its older data.  Otherwise a
 *      takeover would write the older data again, and a second failure could leave it there.
 *
 * No I/O of its own.  The caller holds dev_lock.
 */
#ifndef VMM_TOLERANCE_JOURNAL_H
#define VMM_TOLERANCE_JOURNAL_H

#include <stddef.h>
#include <sys/queue.h>

#include "vmm/dev.h"
#include "vmm/layout.h"

#define VMM_JOURNAL_PIECE_BYTES (1u << 20)   /* data of one entry */
#define VMM_JOURNAL_FULL_BYTES	(32u << 20)  /* further requests wait in the guest's queues */
#define VMM_JOURNAL_MAX_BYTES	(160u << 20) /* a request that would exceed this fails */

struct vmm_journal_entry {
	struct vmm_disk_req req; /* first; a copy of `change` that the disk may alter */
	struct vmm_journal_change {
		unsigned disk;
		enum vmm_disk_op op;
		bool durable;
		uint64_t offset_bytes, len_bytes;
	} change;
	uint8_t *data; /* of a write */
	struct iovec iov;
	struct vmm_journal *journal;
	TAILQ_ENTRY(vmm_journal_entry) list;
	uint64_t number;
	uint64_t after;		    /* rule 2: must be done first */
	uint64_t overwrites;	    /* rule 3: the last earlier entry in the same range, or 0 */
	struct vmm_disk_req *guest; /* to complete; or NULL */
	unsigned readers;	    /* reads in flight that need this entry and the later ones */
	bool written;
};

struct vmm_journal {
	const struct vmm_host *host;
	struct vmm_disk *const *disks;
	unsigned n_disks;
	TAILQ_HEAD(vmm_journal_entries, vmm_journal_entry) entries;
	/* The first entry that has not reached each step, or NULL. */
	struct vmm_journal_entry *unanswered, *unsent, *unstarted, *undone, *unstable;
	uint64_t last, released, done, stable, trimmed;
	uint64_t barrier; /* the last flush or durable write that the guest has seen complete */
	uint64_t flushed[VMM_DISKS_MAX];
	struct vmm_journal_entry flush; /* the journal's own; number 0: none is in flight */
	size_t bytes;
	unsigned in_flight;
	unsigned serial; /* entries that are not done, and that others must wait for or that wait */
	bool alone;	 /* no standby can take over: all entries are released */
	int error;	 /* of a write that the guest has seen succeed; the VM must stop */
};

void vmm_journal_init(struct vmm_journal *j, const struct vmm_host *host,
		      struct vmm_disk *const *disks, unsigned n_disks);
/* Nothing is in flight. */
void vmm_journal_fini(struct vmm_journal *j);

/* As vmm_disk_ops.submit.  A read sees the journal. */
int vmm_journal_submit(struct vmm_journal *j, struct vmm_disk *disk, struct vmm_disk_req *req);
/* Completes the guest's requests, and starts what may be written.  On the I/O thread. */
void vmm_journal_run(struct vmm_journal *j);

bool vmm_journal_is_full(const struct vmm_journal *j);
/* The guest's writes wait for the standby, and not for the disks. */
bool vmm_journal_waits_for_link(const struct vmm_journal *j);
bool vmm_journal_is_empty(const struct vmm_journal *j);
bool vmm_journal_needs_checkpoint(const struct vmm_journal *j);
/* The standby should learn `stable` now. */
bool vmm_journal_needs_trim(const struct vmm_journal *j);
/* A released entry waits under rule 2 or 3. */
bool vmm_journal_is_waiting(const struct vmm_journal *j);

/* For the standby, whose input is untrusted. */
bool vmm_journal_accepts(const struct vmm_journal *j, const struct vmm_journal_change *change);
size_t vmm_journal_cost(const struct vmm_journal_change *change);
void vmm_journal_append(struct vmm_journal *j, const struct vmm_journal_change *change,
			const void *data);
/* The primary has made the entries up to this one stable. */
void vmm_journal_forget(struct vmm_journal *j, uint64_t stable);

#endif
