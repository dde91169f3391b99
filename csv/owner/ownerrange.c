/* SPDX-License-Identifier: GPL-2.0-or-later */
/* SEEK_DATA, SEEK_HOLE and copy_file_range(). A copy obeys every rule of reads and writes. */
#include <errno.h>
#include <sys/param.h>
#include <unistd.h>

#include "csv/owner/fswindow.h"
#include "csv/owner/owner_priv.h"

/* An owner change and a fence wait for the operation. */
#define COPY_BYTES_MAX (16u << 20)
#define COPY_MS	       500u

int csv_owner_op_seek(struct csv_op_ctx *c)
{
	struct csv_ofile *f;
	int rc = csv_owner_file_get(c->o, c->m->fh, &f);

	if (rc)
		return rc;
	pthread_rwlock_rdlock(&f->io);
	rc = csv_fs_seek(f->file, c->m->off, c->m->flags & CSV_SEEK_HOLE ? SEEK_HOLE : SEEK_DATA,
			 &c->r->off);
	pthread_rwlock_unlock(&f->io);
	csv_owner_file_put(c->o, f);
	return rc;
}

/* Bytes, 0 at the end of the source, or -errno. */
static long piece_copy(const struct csv_op_ctx *copy, uint64_t done)
{
	struct csv_rpc_msg m = { .fh = copy->m->fh, .off = copy->m->off + done }, r = { 0 };
	struct csv_op_ctx c = {
		.o = copy->o, .peer = copy->peer, .m = &m, .r = &r, .buf = copy->buf
	};
	uint64_t left = copy->m->len - done;
	int rc;

	m.len = left < CSV_RPC_DATA_MAX ? left : CSV_RPC_DATA_MAX;
	rc = csv_owner_op_read(&c);
	if (rc || !r.data_bytes)
		return rc;
	m.fh = copy->m->fh2;
	m.off = copy->m->off2 + done;
	m.data = r.data;
	m.data_bytes = r.data_bytes;
	rc = csv_owner_op_write(&c, false);
	return rc ? rc : (long)m.data_bytes;
}

/* Whole blocks, by the array or with one journal commit. Bytes, which may be 0, or -errno. */
static int64_t blocks_copy(const struct csv_op_ctx *c, struct csv_wire_extent e,
			   struct csv_fs_file *to)
{
	int64_t rc = 0;

	e.file_off = c->m->off2;
	if (csv_offload_copies(c->o->offload))
		rc = csv_offload_copy(c->o->offload, e.dev_off, to, e.file_off, e.len);
	if (rc || e.len < CSV_RPC_DATA_MAX)
		return rc;
	e.len = MIN(e.len - e.len % CSV_FS_BLOCK, COPY_BYTES_MAX);
	rc = csv_fs_window_rewrite(to, c->o->config.data_device, e, c->buf);
	rc = rc ? rc : csv_fs_fsync(to);
	return rc ? rc : (int64_t)e.len;
}

/* The source is only tried for its lock: an opposite copy may hold it. */
static int64_t extent_copy(const struct csv_op_ctx *c, struct csv_ofile *from, struct csv_ofile *to)
{
	const struct csv_rpc_msg *m = c->m;
	struct csv_wire_extent e;
	int64_t done = 0;
	uint64_t size;

	pthread_rwlock_wrlock(&to->io);
	if (pthread_rwlock_tryrdlock(&from->io) == 0) {
		if (csv_fs_size(from->file, &size) == 0 && m->off < size &&
		    csv_fs_extent(from->file, m->off,
				  size - m->off < m->len ? size - m->off : m->len, &e) == 1)
			done = blocks_copy(c, e, to->file);
		pthread_rwlock_unlock(&from->io);
	}
	pthread_mutex_lock(&c->o->lock);
	csv_layout_map_changed(&c->o->layouts, m->fh2);
	pthread_mutex_unlock(&c->o->lock);
	pthread_rwlock_unlock(&to->io);
	return done;
}

/* Bytes, 0 if the range must be copied in pieces, or -errno. */
static int64_t large_copy(struct csv_op_ctx *c)
{
	struct csv_ofile *from, *to;
	int64_t done = 0;

	if (c->m->len < CSV_RPC_DATA_MAX || (c->m->off | c->m->off2) % CSV_FS_BLOCK ||
	    csv_owner_file_get(c->o, c->m->fh, &from))
		return 0;
	if (csv_owner_file_get(c->o, c->m->fh2, &to) == 0) {
		if (csv_owner_change_begin(c, c->m->fh2, NULL) == 0) {
			done = extent_copy(c, from, to);
			csv_owner_change_end(c->o, c->m->fh2, false);
		}
		csv_owner_file_put(c->o, to);
	}
	csv_owner_file_put(c->o, from);
	return done;
}

int csv_owner_op_copy(struct csv_op_ctx *c)
{
	uint64_t until_ms = cl_now_ms() + COPY_MS, done = 0;
	long piece;

	if ((c->m->off | c->m->off2 | c->m->len) > INT64_MAX)
		return -EINVAL;
	piece = large_copy(c);
	c->r->len = piece > 0 ? (uint64_t)piece : 0;
	if (piece)
		return piece < 0 ? (int)piece : 0;
	while ((piece = piece_copy(c, done)) > 0) {
		done += (uint64_t)piece;
		if (done == c->m->len || done >= COPY_BYTES_MAX || cl_now_ms() >= until_ms)
			break;
	}
	c->r->len = done;
	return done ? 0 : (int)piece;
}
