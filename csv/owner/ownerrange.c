/* SPDX-License-Identifier: GPL-2.0-or-later */
/* SEEK_DATA, SEEK_HOLE and copy_file_range(). A copy obeys every rule of reads and writes. */
#include <errno.h>
#include <unistd.h>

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
	struct csv_op_ctx c = { copy->o, copy->peer, &m, &r, copy->buf, false };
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

int csv_owner_op_copy(struct csv_op_ctx *c)
{
	uint64_t until_ms = cl_now_ms() + COPY_MS, done = 0;
	long piece;

	if ((c->m->off | c->m->off2 | c->m->len) > INT64_MAX)
		return -EINVAL;
	while ((piece = piece_copy(c, done)) > 0) {
		done += (uint64_t)piece;
		if (done == c->m->len || done >= COPY_BYTES_MAX || cl_now_ms() >= until_ms)
			break;
	}
	c->r->len = done;
	return done ? 0 : (int)piece;
}
