/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Files as this node's FUSE front sees them: their table, open counts and recalls.  data.c reads
 * and writes them.
 *
 * Direct I/O holds inode->io for reading and a recall takes it for writing: when a recall is
 * answered, no direct I/O of this node is in flight (rule B6).  It is never held across an RPC.
 */
#include "csv/client/inode.h"

#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "common/cl_time.h"
#include "csv/client/carry.h"
#include "csv/client/client.h"
#include "csv/client/stream.h"
#include "csv/fairlock.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

static struct csv_inode **bucket_of(struct csv_vol *v, struct csv_fh fh)
{
	return &v->buckets[(fh.ino * 0x9e3779b97f4a7c15ull >> 40) % CSV_VOL_BUCKETS];
}

static struct csv_inode *find_locked(struct csv_vol *v, struct csv_fh fh)
{
	struct csv_inode *n = *bucket_of(v, fh);

	while (n && !csv_fh_equal(n->fh, fh))
		n = n->next;
	return n;
}

static struct csv_inode *id_find_locked(struct csv_vol *v, uint64_t id)
{
	struct csv_inode *n = *bucket_of(v, (struct csv_fh){.ino = id & CSV_ID_INODE_MASK});

	while (n && n->id != id)
		n = n->next;
	return n;
}

struct csv_inode *csv_inode_by_id(struct csv_vol *v, uint64_t id)
{
	struct csv_inode *n;

	if (id & CSV_ID_LOCAL)
		return (struct csv_inode *)(uintptr_t)(id & ~CSV_ID_LOCAL);
	pthread_mutex_lock(&v->lock);
	n = id_find_locked(v, id);
	pthread_mutex_unlock(&v->lock);
	return n;
}

struct csv_inode *csv_inode_get(struct csv_vol *v, struct csv_fh fh, uint64_t lookups)
{
	struct csv_inode *n;

	pthread_mutex_lock(&v->lock);
	n = find_locked(v, fh);
	if (!n) {
		n = calloc(1, sizeof(*n));
		if (n) {
			n->fh = fh;
			n->id = csv_id_of(fh);
			if (fh.ino < 2 || fh.ino > CSV_ID_INODE_MASK || id_find_locked(v, n->id))
				n->id = (uintptr_t)n | CSV_ID_LOCAL;
			pthread_mutex_init(&n->open_lock, NULL);
			pthread_mutex_init(&n->locking, NULL);
			pthread_mutex_init(&n->stamping, NULL);
			csv_fairlock_init(&n->stream.reserving);
			csv_fairlock_init(&n->io);
			n->next = *bucket_of(v, fh);
			*bucket_of(v, fh) = n;
		}
	}
	if (n)
		n->lookups += lookups;
	pthread_mutex_unlock(&v->lock);
	return n;
}

static void inode_free(struct csv_inode *n)
{
	free(n->stream.batch);
	free(n->extents);
	pthread_mutex_destroy(&n->open_lock);
	pthread_mutex_destroy(&n->locking);
	pthread_mutex_destroy(&n->stamping);
	pthread_rwlock_destroy(&n->stream.reserving);
	pthread_rwlock_destroy(&n->io);
	free(n);
}

void csv_inode_forget(struct csv_vol *v, struct csv_inode *n, uint64_t lookups)
{
	struct csv_inode **at;
	bool gone;

	pthread_mutex_lock(&v->lock);
	n->lookups -= lookups < n->lookups ? lookups : n->lookups;
	gone = !n->lookups && !n->opens && n != v->root;
	if (gone) {
		for (at = bucket_of(v, n->fh); *at != n; at = &(*at)->next)
			;
		*at = n->next;
	}
	pthread_mutex_unlock(&v->lock);
	if (gone)
		inode_free(n);
}

void csv_inodes_free(struct csv_vol *v)
{
	for (unsigned i = 0; i < CSV_VOL_BUCKETS; i++) {
		while (v->buckets[i]) {
			struct csv_inode *n = v->buckets[i];

			v->buckets[i] = n->next;
			inode_free(n);
		}
	}
	v->root = NULL;
}

/* ---- opens ---- */

int csv_inode_open(struct csv_vol *v, struct csv_inode *n, bool opened)
{
	CL_CLEANUP_FREE struct csv_rpc_msg *m = calloc(1, sizeof(*m));
	CL_CLEANUP_FREE struct csv_rpc_msg *r = calloc(1, sizeof(*r));
	int rc = 0;

	if (!m || !r)
		return -ENOMEM;
	/*
	 * Counted before the owner hears of it: a reclaim in between then names it too, and opening
	 * twice does no harm.
	 */
	pthread_mutex_lock(&v->lock);
	if (!n->opens && n->recall_link != v->link)
		n->recall_seq = 0; /* of an earlier owner */
	n->opens++;
	v->n_opens++;
	if (v->carried && csv_fh_equal(v->carried->fh, n->fh))
		pthread_cond_broadcast(&v->cond);
	pthread_mutex_unlock(&v->lock);
	pthread_mutex_lock(&n->open_lock);
	if (!opened && !n->opened) {
		m->fh = n->fh;
		m->flags = CSV_OPEN_CACHE;
		rc = csv_call(v, CSV_OP_OPEN, m, r);
		n->cached = !rc && r->attr.mode & CSV_MODE_CACHED;
		n->size_hint = r->attr.size;
	}
	if (!rc)
		n->opened = true;
	pthread_mutex_unlock(&n->open_lock);
	if (rc) {
		pthread_mutex_lock(&v->lock);
		n->opens--;
		v->n_opens--;
		pthread_mutex_unlock(&v->lock);
	}
	return rc;
}

static bool layout_drop(struct csv_vol *v, struct csv_inode *n)
{
	bool wrote = n->wrote;

	if (n->has_layout) {
		n->has_layout = false;
		free(n->extents);
		n->extents = NULL;
		n->n_extents = 0;
		pthread_mutex_lock(&v->lock);
		v->n_layouts--;
		pthread_mutex_unlock(&v->lock);
	}
	n->stream.sealed = true;
	n->wrote = false;
	return wrote;
}

static void inode_close(struct csv_vol *v, struct csv_inode *n, bool may_wait)
{
	CL_CLEANUP_FREE struct csv_rpc_msg *m = calloc(1, sizeof(*m));
	CL_CLEANUP_FREE struct csv_rpc_msg *r = calloc(1, sizeof(*r));
	bool last, wrote;

	pthread_mutex_lock(&n->open_lock);
	pthread_mutex_lock(&v->lock);
	last = n->opens == 1;
	pthread_mutex_unlock(&v->lock);
	if (last && n->opened && m && r) {
		(void)csv_stream_commit(v, n, csv_call);
		pthread_mutex_lock(&n->stamping);
		pthread_rwlock_wrlock(&n->io);
		wrote = layout_drop(v, n);
		n->next_try_ms = 0;
		pthread_rwlock_unlock(&n->io);
		m->fh = n->fh;
		m->flags = wrote ? CSV_IO_WROTE : 0;
		if (wrote || !may_wait || n->lock_lost || n->stream.error || !csv_carry_offer(v, n))
			(void)csv_call(v, CSV_OP_CLOSE, m, r);
		n->opened = false;
		n->stamped_ms = 0;
		n->unstamped = false;
		pthread_mutex_unlock(&n->stamping);
	}
	/* Uncounted after the owner has heard of it: until then a reclaim must name it. */
	pthread_mutex_lock(&v->lock);
	if (!--n->opens) {
		n->lock_lost = false;
		n->stream.error = 0;
		n->stream.next_off = n->stream.credit_bytes = n->stream.backoff_bytes = 0;
	}
	v->n_opens--;
	pthread_mutex_unlock(&v->lock);
	pthread_mutex_unlock(&n->open_lock);
	csv_inode_forget(v, n, 0);
}

void csv_inode_close(struct csv_vol *v, struct csv_inode *n)
{
	inode_close(v, n, false);
}

void csv_inode_release(struct csv_vol *v, struct csv_inode *n)
{
	inode_close(v, n, true);
}

struct reclaim_list {
	struct csv_fh *fh;
	size_t n;
};

static struct reclaim_list open_list(struct csv_vol *v)
{
	struct reclaim_list l = {0};

	pthread_mutex_lock(&v->lock);
	l.fh = calloc(v->n_opens + 1, sizeof(*l.fh));
	for (unsigned i = 0; l.fh && i < CSV_VOL_BUCKETS; i++)
		for (const struct csv_inode *n = v->buckets[i]; n; n = n->next)
			if (n->opens && l.n < v->n_opens)
				l.fh[l.n++] = n->fh;
	pthread_mutex_unlock(&v->lock);
	return l;
}

/* With one more lookup, which keeps it here; or NULL. */
static struct csv_inode *inode_hold(struct csv_vol *v, struct csv_fh fh)
{
	struct csv_inode *n;

	pthread_mutex_lock(&v->lock);
	n = find_locked(v, fh);
	if (n)
		n->lookups++;
	pthread_mutex_unlock(&v->lock);
	return n;
}

static int batch_reclaim(struct csv_vol *v, struct csv_fh fh, csv_caller call)
{
	struct csv_inode *n = inode_hold(v, fh);
	int rc = n ? csv_stream_commit(v, n, call) : 0;

	if (n)
		csv_inode_forget(v, n, 1);
	return rc;
}

int csv_inodes_reclaim(struct csv_vol *v, csv_caller call)
{
	CL_CLEANUP_FREE struct csv_rpc_msg *m = calloc(1, sizeof(*m));
	CL_CLEANUP_FREE struct csv_rpc_msg *r = calloc(1, sizeof(*r));
	struct reclaim_list l = open_list(v);
	int rc = m && r && l.fh ? 0 : -ENOMEM;

	for (size_t i = 0; !rc && i < l.n; i++) {
		m->fh = l.fh[i];
		m->flags = CSV_RECLAIM_OPEN;
		rc = call(v, CSV_OP_RECLAIM, m, r);
		if (rc == -ENOTCONN)
			break;
		if (rc)
			cl_error("volume %s: open inode %llx is lost: %s", v->name,
				 (unsigned long long)l.fh[i].ino, strerror(-rc));
		rc = batch_reclaim(v, l.fh[i], call);
	}
	free(l.fh);
	return rc;
}

/* ---- layouts ---- */

int csv_inode_recall(struct csv_vol *v, struct csv_fh fh, uint64_t seq)
{
	struct csv_inode *n = inode_hold(v, fh);
	bool wrote;
	int rc;

	if (!n)
		return 0;
	pthread_rwlock_wrlock(&n->io);
	wrote = layout_drop(v, n);
	pthread_mutex_lock(&v->lock);
	if (seq > n->recall_seq)
		n->recall_seq = seq;
	n->recall_link = v->link;
	pthread_mutex_unlock(&v->lock);
	n->next_try_ms = cl_now_ms() + CSV_LAYOUT_RETRY_MS;
	pthread_rwlock_unlock(&n->io);
	rc = csv_stream_commit(v, n, csv_link_call);
	csv_inode_forget(v, n, 1);
	return rc ? rc : wrote;
}

void csv_inodes_layouts_drop(struct csv_vol *v, bool renumber)
{
	struct reclaim_list l = open_list(v);

	for (size_t i = 0; i < l.n; i++) {
		struct csv_inode *n = inode_hold(v, l.fh[i]);

		if (!n)
			continue;
		pthread_rwlock_wrlock(&n->io);
		n->wrote = layout_drop(v, n); /* the close will report it */
		if (renumber)
			n->recall_seq = 0;
		n->next_try_ms = 0;
		pthread_rwlock_unlock(&n->io);
		csv_inode_forget(v, n, 1);
	}
	free(l.fh);
}
