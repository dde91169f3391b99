/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reports this node's locks on each new connection to an owner. */
#include "csv/client/held_locks.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/cl_log.h"
#include "csv/client/locks.h"

static void append(void *arg, struct csv_fh fh, const struct csv_lock *lock)
{
	struct csv_held_locks *all = arg;

	all->at[all->count++] = (struct csv_held_lock){ fh, *lock };
}

struct csv_held_locks csv_held_locks_copy(struct csv_vol *v)
{
	struct csv_held_locks all = { 0 };
	size_t waiting = 0;

	pthread_mutex_lock(&v->lock);
	for (const struct csv_lock_call *call = v->lock_calls; call; call = call->next)
		waiting++;
	all.at = calloc(v->locks.count + waiting + 1, sizeof(*all.at));
	if (all.at) {
		csv_locks_each(&v->locks, append, &all);
		all.granted = all.count;
		for (const struct csv_lock_call *call = v->lock_calls; call; call = call->next)
			append(&all, call->inode->fh, &call->lock);
	}
	all.link = v->link;
	all.posix = v->posix;
	pthread_mutex_unlock(&v->lock);
	return all;
}

/* The program still relies on its lock, so it must not reach the file. */
static int lock_lose(struct csv_vol *v, const struct csv_held_lock *held, int cause)
{
	const struct csv_lock_request drop = { .verb = CSV_LOCK_DROP,
					       .fh = held->fh,
					       .lock = held->lock };
	struct csv_inode *inode = csv_inode_get(v, held->fh, 1);
	struct csv_lock_answer answer;

	if (!inode)
		return -ENOMEM;
	pthread_mutex_lock(&v->lock);
	if (csv_locks_serve(&v->locks, &drop, &answer) || answer.released)
		inode->lock_lost = true;
	pthread_mutex_unlock(&v->lock);
	csv_inode_forget(v, inode, 1);
	cl_error("volume %s: process %u has lost its lock on inode %llu: %s; I/O on the file fails "
		 "on this node until the file is closed",
		 v->name, held->lock.pid, (unsigned long long)held->fh.ino,
		 cause == -EAGAIN ? "another node holds a conflicting lock" : strerror(-cause));
	return 0;
}

int csv_held_locks_reclaim(struct csv_vol *v, csv_caller call)
{
	struct csv_held_locks all = csv_held_locks_copy(v);
	struct csv_rpc_msg m = { .flags = CSV_LOCK_RECLAIM, .seq = all.link }, r;
	int rc = 0;

	if (!all.at)
		return -ENOMEM;
	for (size_t i = 0; all.posix && !rc && i < all.granted; i++) {
		m.fh = all.at[i].fh;
		m.lock = all.at[i].lock;
		rc = call(v, CSV_OP_LOCK_RECLAIM, &m, &r);
		if (rc && rc != -ENOTCONN)
			rc = lock_lose(v, &all.at[i], rc);
	}
	free(all.at);
	m.flags = CSV_LOCK_RECLAIM_END;
	m.lock = (struct csv_lock){ .node = v->d->node };
	return rc || !all.posix ? rc : call(v, CSV_OP_LOCK_RECLAIM, &m, &r);
}
