/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A file lock, as the RPC and the lock table see it. */
#ifndef CSV_LOCKS_LOCK_H
#define CSV_LOCKS_LOCK_H

#include <stdbool.h>
#include <stdint.h>

#define CSV_LOCK_END ((uint64_t)INT64_MAX)

/* Locks of different spaces never conflict. */
enum csv_lock_space {
	CSV_LOCK_POSIX, /* fcntl(): locks of processes and of open file descriptions */
	CSV_LOCK_FLOCK,
	CSV_LOCK_CACHE, /* an open of a cached file; conflicts only with other nodes */
	CSV_LOCK_SPACES,
};

struct csv_lock {
	uint64_t holder;      /* unique within the node and the space */
	uint64_t first, last; /* bytes, inclusive */
	uint32_t pid;
	uint8_t node; /* 0: no lock */
	uint8_t space;
	bool write;
};

/* No verb both acquires and releases: a client records the two at different times. */
enum csv_lock_verb {
	CSV_LOCK_TEST,	      /* find a conflicting lock */
	CSV_LOCK_TRY,	      /* acquire; a read lock leaves the holder's write locks in place */
	CSV_LOCK_WAIT,	      /* acquire, or join the queue */
	CSV_LOCK_CANCEL,      /* leave the queue */
	CSV_LOCK_DROP_WRITE,  /* release the write locks in the range */
	CSV_LOCK_DROP,	      /* release all locks in the range */
	CSV_LOCK_CLOSING,     /* a descriptor of the holder was closed; a DROP may follow */
	CSV_LOCK_RECLAIM,     /* the node held this lock in its previous session */
	CSV_LOCK_RECLAIM_END, /* release what the node has not reclaimed */
	CSV_LOCK_VERBS,
};

#define CSV_LOCK_PATIENT (1u << 8) /* beside the verb, in the flags of the RPC */

static inline bool csv_lock_same_holder(const struct csv_lock *a, const struct csv_lock *b)
{
	return a->node == b->node && a->space == b->space && a->holder == b->holder;
}

#endif
