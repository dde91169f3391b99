/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Windows: reserved blocks that a client fills directly (docs/design/volumes.md#new-files). XFS
 * shows zeros there until the commit, whose order is: flush the LUN, mark the ranges as written,
 * write the tail, free the rest, sync. A commit can be repeated after a crash at any point.
 */
#include <errno.h>

#include "csv/owner/fswindow.h"
#include "csv/owner/owner_priv.h"
#include "csv/rpc/batch.h"

#define MARK_BYTES (4u << 20) /* less is rewritten faster than the mount's map changes twice */

static uint64_t ticket_of(struct csv_owner *o, struct csv_fh fh)
{
	uint64_t ticket;

	pthread_mutex_lock(&o->lock);
	ticket = csv_layout_ticket(&o->layouts, fh);
	pthread_mutex_unlock(&o->lock);
	return ticket;
}

/* Under f->io. A recall may have ended the grant before its reply. */
static int window_make(struct csv_op_ctx *c, struct csv_ofile *f, struct csv_batch *b)
{
	int rc;

	if (ticket_of(c->o, f->fh) != b->ticket)
		return CSV_STATUS_RECALL;
	rc = csv_fs_window_reserve(f->file, c->m->off, c->m->len, &b->window, &b->spare);
	if (rc)
		return rc;
	f->spare = b->window;
	f->spare_ticket = b->spare ? b->ticket : 0;
	c->r->data = c->buf;
	c->r->data_bytes = csv_batch_encode(b, c->buf);
	return 0;
}

int csv_owner_op_reserve(struct csv_op_ctx *c)
{
	const struct csv_rpc_msg *m = c->m;
	struct csv_batch b = { 0 };
	struct csv_ofile *f;
	int rc;

	if (!m->len || m->len > CSV_BATCH_WINDOW_MAX || m->off > INT64_MAX - m->len ||
	    (m->off | m->len) % CSV_FS_BLOCK)
		return -EINVAL;
	rc = csv_owner_file_get(c->o, m->fh, &f);
	if (rc)
		return rc;
	/* After a failure the grant stays until its recall: the node may use an earlier layout. */
	rc = csv_owner_layout_grant(c, true, &b.ticket);
	if (!rc)
		rc = csv_owner_writable(c->o, m->fh, true);
	if (!rc) {
		csv_owner_spare_free(c->o, m->fh);
		pthread_rwlock_wrlock(&f->io);
		rc = window_make(c, f, &b);
		pthread_rwlock_unlock(&f->io);
	}
	csv_owner_file_put(c->o, f);
	return rc;
}

static struct csv_wire_extent extent_of(const struct csv_batch *b, struct csv_span range)
{
	return (struct csv_wire_extent){ range.off, csv_batch_place(b, range.off), range.len };
}

static int ranges_mark(struct csv_op_ctx *c, struct csv_ofile *f, const struct csv_batch *b)
{
	struct csv_span ranges[CSV_BATCH_RANGES];
	size_t count = 0;
	int rc = 0;

	for (const struct csv_batch_range *r = b->ranges; r < b->ranges + b->count; r++) {
		int written;

		ranges[count] = (struct csv_span){ r->off, r->end - r->off };
		written = csv_fs_window_check(f->file, extent_of(b, ranges[count]));
		if (written < 0)
			return written;
		count += !written;
	}
	if (!count)
		return csv_fs_touch(f->file);
	if (c->o->offload && csv_batch_bytes(b) >= MARK_BYTES)
		return csv_offload_mark(c->o->offload, f->file, ranges, count);
	for (size_t i = 0; !rc && i < count; i++)
		rc = csv_fs_window_rewrite(f->file, c->o->config.data_device,
					   extent_of(b, ranges[i]), c->buf);
	return rc;
}

/* Under f->io. */
static int batch_commit(struct csv_op_ctx *c, struct csv_ofile *f, const struct csv_batch *b)
{
	struct csv_owner *o = c->o;
	const uint32_t node = c->peer->node;
	bool changed;
	int rc;

	pthread_mutex_lock(&o->lock);
	rc = csv_layout_commit_check(&o->layouts, f->fh, node, b->ticket, o->awaited);
	pthread_mutex_unlock(&o->lock);
	if (rc <= 0)
		return rc;
	rc = csv_fs_writable(f->file);
	if (!rc)
		rc = ranges_mark(c, f, b);
	if (!rc && b->tail_bytes)
		rc = csv_fs_write(f->file, b->tail_off, b->tail, b->tail_bytes, &changed);
	if (!rc && b->spare)
		(void)csv_fs_window_free(f->file, b->window.file_off, b->window.len);
	if (!rc)
		rc = csv_fs_fsync(f->file);
	pthread_mutex_lock(&o->lock);
	csv_layout_map_changed(&o->layouts, f->fh);
	o->commits++;
	if (!rc) {
		csv_layout_committed(&o->layouts, f->fh, b->ticket);
		f->spare_ticket = 0;
	}
	pthread_mutex_unlock(&o->lock);
	return rc;
}

int csv_owner_op_commit(struct csv_op_ctx *c)
{
	struct csv_ofile *f;
	struct csv_batch b;
	int rc = csv_batch_decode(c->m->data, c->m->data_bytes, &b);

	if (rc || (rc = csv_owner_file_get(c->o, c->m->fh, &f)))
		return rc;
	pthread_rwlock_wrlock(&f->io);
	rc = batch_commit(c, f, &b);
	pthread_rwlock_unlock(&f->io);
	csv_owner_file_put(c->o, f);
	return rc == -EBADE ? CSV_STATUS_MOVED : rc; /* fenced: the next owner takes the batch */
}

/* A window that was not returned in time keeps no further reader waiting, and its slot occupied. */
static int settle(struct csv_owner *o, struct csv_fh fh)
{
	struct csv_lfile *f;
	uint64_t ticket;
	int rc = 0;

	pthread_mutex_lock(&o->lock);
	ticket = csv_layout_ticket(&o->layouts, fh);
	if (ticket && csv_layout_find(&o->layouts, fh)->overdue == ticket) {
		rc = -ETIMEDOUT;
	} else if (ticket) {
		pthread_mutex_unlock(&o->lock);
		rc = csv_owner_recall(o, fh, CSV_RECALL_WRITERS, 0, 0);
		pthread_mutex_lock(&o->lock);
		if (rc == -ETIMEDOUT && (f = csv_layout_find(&o->layouts, fh)))
			f->overdue = ticket;
	}
	pthread_mutex_unlock(&o->lock);
	csv_owner_spare_free(o, fh);
	return rc;
}

int csv_owner_windows_before(struct csv_op_ctx *c, enum csv_rpc_op op)
{
	c->commits = c->o->commits;
	switch (op) {
	case CSV_OP_GETATTR:
	case CSV_OP_SETATTR:
	case CSV_OP_LINK:
	case CSV_OP_READ:
	case CSV_OP_FSYNC:
	case CSV_OP_SEEK:
	case CSV_OP_COPY:
	case CSV_OP_PREPARE:
	case CSV_OP_XOPEN:
		return settle(c->o, c->m->fh);
	default: /* a change or a layout recalls the window itself */
		return 0;
	}
}

int csv_owner_windows_after(struct csv_op_ctx *c, enum csv_rpc_op op)
{
	int rc;

	if (op != CSV_OP_LOOKUP && op != CSV_OP_RESOLVE && op != CSV_OP_FIND)
		return 0;
	rc = settle(c->o, c->r->attr.fh);
	if (rc || c->commits == c->o->commits)
		return rc;
	rc = csv_fs_getattr(c->o->fs, c->r->attr.fh, &c->r->attr);
	return rc == -ESTALE ? 0 : rc; /* deleted or replaced since the lookup */
}
