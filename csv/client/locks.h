/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The file locks of programs on this node (docs/design/volumes.md#file-locks). Any thread may call.
 */
#ifndef CSV_CLIENT_LOCKS_H
#define CSV_CLIENT_LOCKS_H

#include "csv/client/inode.h"

/* One request of a program. The file stays open until the request is answered. */
struct csv_lock_call {
	struct csv_vol *v;
	struct csv_inode *inode;
	struct csv_lock lock;
	uint64_t handle;		/* the open file description */
	bool (*interrupted)(void *arg); /* polled under vol->lock */
	void *arg;
	bool patient; /* set by each attempt: waits for a lock that is about to end */

	/* From csv_lock_wait_begin() on, under vol->lock. */
	struct csv_lock_call *next;
	pthread_cond_t cond;
	bool woken;
};

/* Both wait for an owner. Errors: -EINTR, -EIO, -ENOLCK. No conflict: ret_conflict->node is 0. */
int csv_lock_test(struct csv_lock_call *call, struct csv_lock *ret_conflict);
/* -EAGAIN: a conflict. */
int csv_lock_try(struct csv_lock_call *call);
/* Needs no owner. */
int csv_lock_drop(struct csv_lock_call *call);

/* A blocking request: begin; after -EAGAIN wait, in any thread; then always end, with the result.
 */
int csv_lock_wait_begin(struct csv_lock_call *call);
int csv_lock_wait(struct csv_lock_call *call);
void csv_lock_wait_end(struct csv_lock_call *call, int rc);
void csv_lock_wake(struct csv_vol *v, struct csv_fh fh, uint64_t holder);

/* A process has closed a descriptor, which ends its fcntl() locks on the file. */
void csv_lock_descriptor_closed(struct csv_vol *v, struct csv_inode *inode, uint64_t handle,
				uint64_t process);
/* The last reference to an open file description is gone, which ends its locks. */
void csv_lock_handle_closed(struct csv_vol *v, struct csv_inode *inode, uint64_t handle);

#endif
