/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The file locks of one volume, and the queue of those who wait
 * (docs/design/volumes.md#file-locks). The owner's table has the locks of all nodes; each client
 * keeps a table of its own locks.
 *
 * No I/O and no clock; the caller serializes. A zeroed table is empty. No lock ends by time.
 */
#ifndef CSV_LOCKS_TABLE_H
#define CSV_LOCKS_TABLE_H

#include "csv/locks/ranges.h"
#include "csv/rpc/proto.h"

#define CSV_LOCKS_MAX	     (1u << 20)
#define CSV_LOCK_WAITERS_MAX 4096u
#define CSV_LOCK_BUCKETS     1024u
#define CSV_LOCK_WAKES	     32u
#define CSV_LOCK_TURN_MS     1000u /* a woken waiter goes before later waiters for this long */
#define CSV_LOCK_CLOSING_MS  500u  /* from close() until the kernel reports the last one */

struct csv_locks {
	struct csv_locked_file *buckets[CSV_LOCK_BUCKETS];
	struct csv_lock_waiter *queue; /* oldest first */
	size_t count, waiting;
	uint64_t sessions[CL_NODES_MAX];
};

struct csv_lock_request {
	enum csv_lock_verb verb;
	struct csv_fh fh;
	struct csv_lock lock; /* with a valid node and range */
	uint64_t session;     /* rises with each connection of the node */
	uint64_t now_ms;
	bool patient; /* TEST, TRY: -EINPROGRESS is an acceptable answer */
};

struct csv_lock_answer {
	struct csv_lock conflict; /* TEST */
	bool released;		  /* DROP, DROP_WRITE: the holder had such a lock */
	/* Waiters on the same file that should ask again; valid after an error too. */
	struct csv_lock wake[CSV_LOCK_WAKES];
	unsigned wakes;
};

/*
 * -EAGAIN: a conflict. -EINPROGRESS: the conflicting lock may be about to end; ask again.
 * -EDEADLK, -ENOLCK. -ENOTCONN: the request is not from the node's current session.
 */
int csv_locks_serve(struct csv_locks *t, const struct csv_lock_request *request,
		    struct csv_lock_answer *ret_answer);
/* Records a lock that another table has granted. 0 or -ENOLCK. */
int csv_locks_record(struct csv_locks *t, struct csv_fh fh, const struct csv_lock *lock);
/* The node was fenced or its csvd has exited, and none of its operations is in progress. */
void csv_locks_node_gone(struct csv_locks *t, uint32_t node);
void csv_locks_free(struct csv_locks *t);

/* A granted lock that conflicts with this one, or NULL. */
const struct csv_range *csv_locks_conflict(const struct csv_locks *t, struct csv_fh fh,
					   const struct csv_lock *lock);
/* Calls fn for each granted lock. */
void csv_locks_each(const struct csv_locks *t,
		    void (*fn)(void *arg, struct csv_fh fh, const struct csv_lock *lock),
		    void *arg);
/* Bit n-1: node n holds a lock. */
uint32_t csv_locks_nodes(const struct csv_locks *t);

#endif
