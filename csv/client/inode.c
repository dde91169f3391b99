/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Files as this node's FUSE front sees them: open counts, layouts and data.  Data goes straight to
 * the data partition where a layout allows it, and through the owner otherwise.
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
#include "csv/client/halves.h"
#include "csv/client/stamp.h"
#include "csv/client/stream.h"
#include "csv/fairlock.h"
#include "csv/rpc/buf.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

#define BLOCK	       4096u
#define LAYOUT_SIZE_MIN (64u << 10) /* smaller files go through the owner */
#define TRY_AGAIN_MS   1000u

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
			n->stream.reserving = (pthread_rwlock_t)PTHREAD_RWLOCK_WRITER_NONRECURSIVE_INITIALIZER_NP;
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
	n->next_try_ms = cl_now_ms() + TRY_AGAIN_MS;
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

static void layout_try(struct csv_vol *v, struct csv_inode *n, bool rw)
{
	CL_CLEANUP_FREE struct csv_rpc_msg *m = calloc(1, sizeof(*m));
	CL_CLEANUP_FREE struct csv_rpc_msg *r = calloc(1, sizeof(*r));
	struct csv_wire_extent *e = NULL;
	uint64_t link;
	long count;

	if (!m || !r)
		return;
	pthread_mutex_lock(&v->lock);
	link = v->link;
	pthread_mutex_unlock(&v->lock);
	m->fh = n->fh;
	m->flags = rw ? CSV_LAYOUT_RW : 0;
	if (csv_call(v, CSV_OP_LAYOUTGET, m, r) || r->len < LAYOUT_SIZE_MIN)
		goto refused;
	e = calloc(r->data_bytes / CSV_RPC_EXTENT_BYTES + 1, sizeof(*e));
	count = e ? csv_extents_decode(r->data, r->data_bytes, BLOCK, e,
				       r->data_bytes / CSV_RPC_EXTENT_BYTES + 1)
		  : -ENOMEM;
	if (count < 0)
		goto refused;
	for (long i = 0; i < count; i++)
		if (e[i].dev_off + e[i].len > v->backing.size_bytes)
			goto refused;
	pthread_rwlock_wrlock(&n->io);
	pthread_mutex_lock(&v->lock);
	/* A reply that a recall or a change of owner has overtaken is thrown away (B5). */
	if (r->seq > n->recall_seq && link == v->link && csv_state_direct(&v->state)) {
		if (!n->has_layout)
			v->n_layouts++;
		free(n->extents);
		n->extents = e;
		n->n_extents = (size_t)count;
		n->has_layout = true;
		n->rw = rw;
		n->seq = r->seq;
		e = NULL;
	}
	pthread_mutex_unlock(&v->lock);
	n->next_try_ms = cl_now_ms() + TRY_AGAIN_MS;
	pthread_rwlock_unlock(&n->io);
	free(e);
	return;
refused:
	free(e);
	pthread_rwlock_wrlock(&n->io);
	n->next_try_ms = cl_now_ms() + TRY_AGAIN_MS;
	pthread_rwlock_unlock(&n->io);
}

/* Bytes from off that lie in one extent, and where on the data partition. 0: not laid out. */
static size_t extent_at(const struct csv_inode *n, uint64_t off, size_t len, uint64_t *ret_dev)
{
	size_t lo = 0, hi = n->n_extents;

	while (lo < hi) {
		size_t mid = (lo + hi) / 2;
		const struct csv_wire_extent *e = &n->extents[mid];

		if (off < e->file_off) {
			hi = mid;
		} else if (off >= e->file_off + e->len) {
			lo = mid + 1;
		} else {
			uint64_t left = e->file_off + e->len - off;

			*ret_dev = e->dev_off + (off - e->file_off);
			return left < len ? (size_t)left : len;
		}
	}
	return 0;
}

/* Under n->io. */
static bool laid_out(const struct csv_inode *n, bool write, uint64_t off, size_t len)
{
	uint64_t dev;
	size_t part;

	if (!n->has_layout || (write && !n->rw))
		return false;
	while (len && (part = extent_at(n, off, len, &dev))) {
		off += part;
		len -= part;
	}
	return !len;
}

/* Whole range by direct I/O: 0 done, 1 not laid out (nothing done), or -errno. */
static int direct_io(struct csv_vol *v, struct csv_inode *n, bool write, uint64_t off, void *buf,
		     size_t len)
{
	uint64_t dev = 0;
	size_t part;
	int rc = 1;

	pthread_rwlock_rdlock(&n->io);
	if (!laid_out(n, write, off, len))
		goto out;
	if (write)
		n->wrote = true;
	for (rc = 0; len && !rc;) {
		ssize_t done;

		part = extent_at(n, off, len, &dev);
		done = write ? csv_halves_pwrite(v->data_fd, buf, part, (off_t)dev)
			     : pread(v->data_fd, buf, part, (off_t)dev);
		if (done < 0 && errno == EINTR)
			continue;
		if (done <= 0) {
			rc = done < 0 ? -errno : -EIO;
			break;
		}
		off += (uint64_t)done;
		buf = (char *)buf + done;
		len -= (size_t)done;
	}
out:
	pthread_rwlock_unlock(&n->io);
	return rc;
}

static bool direct_wanted(struct csv_vol *v, struct csv_inode *n, bool rw)
{
	bool try;

	pthread_mutex_lock(&v->lock);
	try = csv_state_direct(&v->state) && n->opens;
	pthread_mutex_unlock(&v->lock);
	if (!try)
		return false;
	pthread_rwlock_rdlock(&n->io);
	try = cl_now_ms() >= n->next_try_ms;
	pthread_rwlock_unlock(&n->io);
	if (try)
		layout_try(v, n, rw);
	return try;
}

/*
 * The LUN failed from this node: I/O is redirected until the path is back, or the volume goes down
 * because the node was fenced.  All layouts are dropped, or every write would meet the same error.
 */
static void direct_failed(struct csv_vol *v, int rc)
{
	if (rc == -EBADE) {
		csv_vol_input(v, CSV_IN_DOWN, 0, 0, "reservation conflict: this node was fenced");
		v->ops->fenced(v, "reservation conflict: this node was fenced");
	} else {
		char reason[CSV_REASON_MAX];

		snprintf(reason, sizeof(reason), "I/O error on the LUN from this node: %s", strerror(-rc));
		csv_vol_input(v, CSV_IN_PATH, 0, 0, reason);
	}
	csv_inodes_layouts_drop(v, false);
}

/* ---- data ---- */

ssize_t csv_inode_read(struct csv_vol *v, struct csv_inode *n, uint64_t off, size_t len,
		       const void **ret_data)
{
	uint64_t start = off / BLOCK * BLOCK;
	size_t span = (size_t)((off + len + BLOCK - 1) / BLOCK * BLOCK - start);
	CL_CLEANUP_FREE struct csv_rpc_msg *m = NULL;
	struct csv_rpc_msg *r;
	int rc;

	if (len > CSV_RPC_DATA_MAX || off + len < off)
		return -EINVAL;
	if (n->lock_lost)
		return -EIO;
	rc = csv_stream_flush(v, n, off, len);
	if (rc)
		return rc;
	rc = direct_io(v, n, false, start, csv_thread_buf(CSV_BUF_DATA), span);
	if (rc == 1 && direct_wanted(v, n, false))
		rc = direct_io(v, n, false, start, csv_thread_buf(CSV_BUF_DATA), span);
	if (!rc) {
		*ret_data = (char *)csv_thread_buf(CSV_BUF_DATA) + (off - start);
		return (ssize_t)len;
	}
	if (rc < 0) {
		direct_failed(v, rc);
		if (rc == -EBADE)
			return -EIO;
	}
	m = calloc(2, sizeof(*m));
	if (!m)
		return -ENOMEM;
	r = m + 1;
	m->fh = n->fh;
	m->off = off;
	m->len = len;
	rc = csv_call(v, CSV_OP_READ, m, r);
	if (rc)
		return rc;
	*ret_data = r->data;
	return r->data_bytes;
}

static ssize_t owner_write(struct csv_vol *v, struct csv_inode *n, const struct csv_write *w)
{
	CL_CLEANUP_FREE struct csv_rpc_msg *m = calloc(2, sizeof(*m));
	struct csv_rpc_msg *r = m + 1;
	int rc;

	if (!m)
		return -ENOMEM;
	m->fh = n->fh;
	m->off = w->off;
	m->data = w->data;
	m->data_bytes = (uint32_t)w->len;
	if (w->by) {
		m->generation = w->by->generation;
		snprintf(m->vm, sizeof(m->vm), "%s", w->by->vm);
	} else {
		m->flags = w->append ? CSV_WRITE_APPEND : 0;
	}
	rc = csv_call(v, w->by ? CSV_OP_XWRITE : CSV_OP_WRITE, m, r);
	v->counts.redirected_bytes += rc ? 0 : w->len;
	return rc ? rc : (ssize_t)r->len;
}

static ssize_t disk_write(struct csv_vol *v, struct csv_inode *n, const struct csv_write *w)
{
	ssize_t done = owner_write(v, n, w);

	if (done == -ESTALE)
		v->ops->displaced(v, n, w->by->vm, w->by->generation);
	return done;
}

static void *aligned(const struct csv_write *w)
{
	return (uintptr_t)w->data % BLOCK ? memcpy(csv_thread_buf(CSV_BUF_DATA), w->data, w->len) : (void *)w->data;
}

/* Bytes, 0: no layout covers the write, or the LUN's -errno.  ask: may request a layout. */
static ssize_t overwrite(struct csv_vol *v, struct csv_inode *n, const struct csv_write *w, bool ask)
{
	bool covered;
	int rc;

	if (w->append || (w->off | w->len) % BLOCK)
		return 0;
	for (;; ask = false) {
		pthread_rwlock_rdlock(&n->io);
		covered = laid_out(n, true, w->off, w->len);
		pthread_rwlock_unlock(&n->io);
		if (covered || !ask || !direct_wanted(v, n, true))
			break;
	}
	if (!covered || csv_stamp_write(v, n))
		return 0;
	rc = direct_io(v, n, true, w->off, aligned(w), w->len);
	if (!rc && w->sync && fdatasync(v->data_fd))
		rc = -errno;
	if (rc)
		return rc < 0 ? rc : 0;
	v->counts.direct_bytes += w->len;
	return (ssize_t)w->len;
}

/* Returns as overwrite(), and may shorten w to the part that the owner has to write. */
static ssize_t outside_window_write(struct csv_vol *v, struct csv_inode *n, struct csv_write *w)
{
	const size_t head = (BLOCK - w->off % BLOCK) % BLOCK;
	ssize_t done = overwrite(v, n, w, w->off + w->len <= n->size_hint);

	if (done)
		return done;
	if (!csv_stream_wanted(v, n, w))
		return overwrite(v, n, w, true);
	if (head) {
		w->len = head < w->len ? head : w->len;
		return 0;
	}
	csv_stream_reserve(v, n, w->off);
	return csv_stream_write(v, n, w);
}

/* Writes the start of w by the fastest way.  Bytes or -errno. */
static ssize_t part_write(struct csv_vol *v, struct csv_inode *n, struct csv_write w)
{
	ssize_t done = csv_stream_write(v, n, &w);

	if (!done) {
		csv_stream_missed(v, n, w.off);
		done = csv_stream_flush(v, n, w.off, w.len);
		if (done)
			return done;
		done = outside_window_write(v, n, &w);
	}
	if (done > 0)
		return done;
	/* -EBUSY: the kernel allows no write to a device that this node has mounted, and has sent nothing. */
	if (done < 0 && done != -EBUSY && !v->state.cut) { /* cut: a fence has ended the failed write */
		direct_failed(v, (int)done);
		/*
		 * Not redirected: the target may still carry out the write that failed here, after
		 * a redirected one (reference P).  The caller is told; later writes are redirected.
		 */
		return -EIO;
	}
	csv_stream_bypass_begin(v, n, w.off);
	done = owner_write(v, n, &w);
	csv_stream_bypass_end(n);
	return done;
}

ssize_t csv_inode_write(struct csv_vol *v, struct csv_inode *n, const struct csv_write *w)
{
	struct csv_write rest = *w;

	if (w->len > CSV_RPC_DATA_MAX || w->off + w->len < w->off)
		return -EINVAL;
	if (w->by)
		return disk_write(v, n, w);
	if (n->lock_lost)
		return -EIO;
	while (rest.len) {
		ssize_t done = part_write(v, n, rest);

		if (done <= 0 || (size_t)done > rest.len)
			return done < 0 ? done : -EIO;
		rest.off += (uint64_t)done;
		rest.data = (const char *)rest.data + done;
		rest.len -= (size_t)done;
	}
	return (ssize_t)w->len;
}

int csv_inode_fsync(struct csv_vol *v, struct csv_inode *n)
{
	CL_CLEANUP_FREE struct csv_rpc_msg *m = NULL;
	int rc = csv_stream_flush(v, n, 0, UINT64_MAX);
	bool direct;

	if (rc)
		return rc;
	pthread_rwlock_rdlock(&n->io);
	direct = n->has_layout && n->wrote;
	pthread_rwlock_unlock(&n->io);
	/* What went through the owner was durable when it was answered; metadata too (wsync). */
	if (direct && !fdatasync(v->data_fd))
		return 0;
	if (direct && !v->state.cut)
		return -errno;
	m = calloc(2, sizeof(*m));
	if (!m)
		return -ENOMEM;
	m->fh = n->fh;
	return csv_call(v, CSV_OP_FSYNC, m, m + 1);
}
