/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * fcntl() and flock() locks from FUSE. A request that must wait gets a thread of its own:
 * waiters that occupied all FUSE threads would keep the holder from unlocking.
 */
#include <stdlib.h>
#include <sys/file.h>

#include "csv/client/locks.h"
#include "csv/client/request_fuse.h"

#define WAITER_STACK_BYTES (512u << 10)

/* A lock of the open file description on the whole file. */
static struct csv_lock_call call_of(fuse_req_t req, fuse_ino_t ino, const struct fuse_file_info *fi,
				    enum csv_lock_space space, bool write)
{
	struct csv_vol *v = fuse_req_userdata(req);

	return (struct csv_lock_call){
		.v = v,
		.inode = inode_of(v, ino),
		.lock = { .holder = fi->fh,
			  .last = CSV_LOCK_END,
			  .pid = fuse_req_ctx(req)->pid,
			  .node = v->d->node,
			  .space = space,
			  .write = write },
		.handle = fi->fh,
		.interrupted = interrupted,
		.arg = req,
	};
}

static struct csv_lock_call posix_call_of(fuse_req_t req, fuse_ino_t ino,
					  const struct fuse_file_info *fi, const struct flock *lock)
{
	struct csv_lock_call call = call_of(req, ino, fi, CSV_LOCK_POSIX, lock->l_type == F_WRLCK);

	call.lock.holder = fi->lock_owner;
	call.lock.pid = lock->l_pid;
	call.lock.first = lock->l_start;
	if (lock->l_len)
		call.lock.last = call.lock.first + lock->l_len - 1;
	return call;
}

static void on_interrupt(fuse_req_t req, void *arg)
{
	const struct csv_lock_call *call = arg;

	csv_lock_wake(call->v, call->inode->fh, call->lock.holder);
}

static void wait_finish(struct csv_lock_call *call, int rc)
{
	csv_lock_wait_end(call, rc);
	reply_status(call->arg, rc);
	free(call);
}

static void *waiter_main(void *arg)
{
	struct csv_lock_call *call = arg;
	struct csv_vol *v = call->v;
	int rc;

	fuse_req_interrupt_func(call->arg, on_interrupt, call);
	rc = csv_lock_wait(call);
	fuse_req_interrupt_func(call->arg, NULL, NULL);
	wait_finish(call, rc);
	v->lock_threads--;
	return NULL;
}

static bool waiter_start(struct csv_lock_call *call)
{
	pthread_attr_t attr;
	pthread_t thread;
	int rc;

	pthread_attr_init(&attr);
	pthread_attr_setstacksize(&attr, WAITER_STACK_BYTES);
	pthread_attr_setdetachstate(&attr, PTHREAD_CREATE_DETACHED);
	call->v->lock_threads++;
	rc = pthread_create(&thread, &attr, waiter_main, call);
	if (rc)
		call->v->lock_threads--;
	pthread_attr_destroy(&attr);
	return !rc;
}

static void wait_begin(const struct csv_lock_call *request)
{
	struct csv_lock_call *call = malloc(sizeof(*call));
	int rc;

	if (!call) {
		reply_status(request->arg, -ENOLCK);
		return;
	}
	*call = *request;
	rc = csv_lock_wait_begin(call);
	if (rc != -EAGAIN)
		wait_finish(call, rc);
	else if (!waiter_start(call))
		wait_finish(call, -ENOLCK);
}

static void serve(struct csv_lock_call *call, const struct fuse_file_info *fi, bool unlock,
		  bool wait)
{
	if (by_of(fi)) /* a vmm must not fill the volume's lock table */
		reply_status(call->arg, -ENOLCK);
	else if (unlock)
		reply_status(call->arg, csv_lock_drop(call));
	else if (wait)
		wait_begin(call);
	else
		reply_status(call->arg, csv_lock_try(call));
}

void csv_front_setlk(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, struct flock *lock,
		     int sleep)
{
	struct csv_lock_call call = posix_call_of(req, ino, fi, lock);

	serve(&call, fi, lock->l_type == F_UNLCK, sleep);
}

void csv_front_flock(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, int op)
{
	struct csv_lock_call call = call_of(req, ino, fi, CSV_LOCK_FLOCK, op & LOCK_EX);

	serve(&call, fi, op & LOCK_UN, !(op & LOCK_NB));
}

void csv_front_getlk(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, struct flock *lock)
{
	struct csv_lock_call call = posix_call_of(req, ino, fi, lock);
	struct csv_lock found;
	int rc = csv_lock_test(&call, &found);

	if (rc) {
		reply_status(req, rc);
		return;
	}
	lock->l_type = !found.node ? F_UNLCK : found.write ? F_WRLCK : F_RDLCK;
	lock->l_start = found.first;
	lock->l_len = found.last == CSV_LOCK_END ? 0 : found.last - found.first + 1;
	lock->l_pid = found.node == call.lock.node ? found.pid : 0;
	fuse_reply_lock(req, lock);
}

int csv_front_cache_lock(fuse_req_t req, struct csv_inode *inode, const struct fuse_file_info *fi)
{
	struct csv_lock_call call =
		call_of(req, inode->id, fi, CSV_LOCK_CACHE, (fi->flags & O_ACCMODE) != O_RDONLY);
	int rc = csv_lock_try(&call);

	return rc == -EAGAIN ? -EBUSY : rc;
}
