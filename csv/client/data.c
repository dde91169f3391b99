/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads and writes of a file.  Data goes straight to the data partition where a layout or a window
 * (stream.h) allows it, and through the owner otherwise.  inode.c explains the lock inode->io.
 */
#include "csv/client/inode.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/cl_time.h"
#include "csv/client/client.h"
#include "csv/client/halves.h"
#include "csv/client/stamp.h"
#include "csv/client/stream.h"
#include "csv/rpc/batch.h"
#include "csv/rpc/buf.h"

#define BLOCK		CSV_BATCH_BLOCK
#define LAYOUT_SIZE_MIN (64u << 10) /* smaller files go through the owner */

static void layout_try(struct csv_vol *v, struct csv_inode *n, bool rw)
{
	struct csv_rpc_msg m = { .fh = n->fh, .flags = rw ? CSV_LAYOUT_RW : 0 }, r = { 0 };
	struct csv_wire_extent *e = NULL;
	uint64_t link;
	long count;

	pthread_mutex_lock(&v->lock);
	link = v->link;
	pthread_mutex_unlock(&v->lock);
	if (csv_call(v, CSV_OP_LAYOUTGET, &m, &r) || r.len < LAYOUT_SIZE_MIN)
		goto refused;
	e = calloc(r.data_bytes / CSV_RPC_EXTENT_BYTES + 1, sizeof(*e));
	count = e ? csv_extents_decode(r.data, r.data_bytes, BLOCK, e,
				       r.data_bytes / CSV_RPC_EXTENT_BYTES + 1)
		  : -ENOMEM;
	if (count < 0)
		goto refused;
	for (long i = 0; i < count; i++)
		if (e[i].dev_off + e[i].len > v->backing.size_bytes)
			goto refused;
	pthread_rwlock_wrlock(&n->io);
	pthread_mutex_lock(&v->lock);
	/* A reply that a recall or a change of owner has overtaken is thrown away (B5). */
	if (r.seq > n->recall_seq && link == v->link && csv_state_direct(&v->state)) {
		if (!n->has_layout)
			v->n_layouts++;
		free(n->extents);
		n->extents = e;
		n->n_extents = (size_t)count;
		n->has_layout = true;
		n->rw = rw;
		n->seq = r.seq;
		e = NULL;
	}
	pthread_mutex_unlock(&v->lock);
	n->next_try_ms = cl_now_ms() + CSV_LAYOUT_RETRY_MS;
	pthread_rwlock_unlock(&n->io);
	free(e);
	return;
refused:
	free(e);
	pthread_rwlock_wrlock(&n->io);
	n->next_try_ms = cl_now_ms() + CSV_LAYOUT_RETRY_MS;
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

		snprintf(reason, sizeof(reason), "I/O error on the LUN from this node: %s",
			 strerror(-rc));
		csv_vol_input(v, CSV_IN_PATH, 0, 0, reason);
	}
	csv_inodes_layouts_drop(v, false);
}

static ssize_t owner_read(struct csv_vol *v, struct csv_inode *n, uint64_t off, size_t len,
			  const void **ret_data)
{
	struct csv_rpc_msg m = { .fh = n->fh, .off = off, .len = len }, r = { 0 };
	int rc = csv_call(v, CSV_OP_READ, &m, &r);

	if (rc)
		return rc;
	*ret_data = r.data;
	return r.data_bytes;
}

ssize_t csv_inode_read(struct csv_vol *v, struct csv_inode *n, uint64_t off, size_t len,
		       const void **ret_data)
{
	uint64_t start = off / BLOCK * BLOCK;
	size_t span = (size_t)((off + len + BLOCK - 1) / BLOCK * BLOCK - start);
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
	return owner_read(v, n, off, len, ret_data);
}

static ssize_t owner_write(struct csv_vol *v, struct csv_inode *n, const struct csv_write *w)
{
	struct csv_rpc_msg m = { .fh = n->fh, .off = w->off, .data = w->data }, r = { 0 };
	int rc;

	m.data_bytes = (uint32_t)w->len;
	if (w->by) {
		m.generation = w->by->generation;
		snprintf(m.vm, sizeof(m.vm), "%s", w->by->vm);
	} else {
		m.flags = w->append ? CSV_WRITE_APPEND : 0;
	}
	rc = csv_call(v, w->by ? CSV_OP_XWRITE : CSV_OP_WRITE, &m, &r);
	v->counts.redirected_bytes += rc ? 0 : w->len;
	return rc ? rc : (ssize_t)r.len;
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
	return (uintptr_t)w->data % BLOCK ? memcpy(csv_thread_buf(CSV_BUF_DATA), w->data, w->len)
					  : (void *)w->data;
}

/* Bytes, 0: no layout covers the write, or the LUN's -errno.  ask: may request a layout. */
static ssize_t overwrite(struct csv_vol *v, struct csv_inode *n, const struct csv_write *w,
			 bool ask)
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
	/*
	 * -EBUSY: the kernel allows no write to a device that this node has mounted, and has sent
	 * nothing. cut: a fence has ended the failed write.
	 */
	if (done < 0 && done != -EBUSY && !v->state.cut) {
		direct_failed(v, (int)done);
		/*
		 * Not redirected: the target may still carry out the write that failed here, after
		 * a redirected one.  The caller is told; later writes are redirected.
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

static int owner_fsync(struct csv_vol *v, struct csv_inode *n)
{
	struct csv_rpc_msg m = { .fh = n->fh }, r = { 0 };

	return csv_call(v, CSV_OP_FSYNC, &m, &r);
}

int csv_inode_fsync(struct csv_vol *v, struct csv_inode *n)
{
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
	return owner_fsync(v, n);
}
