/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Operations on a file's data, size and blocks.  What changes any of these first recalls the
 * layouts that are in its way (csv_owner_change_begin()).
 */
#include "csv/owner/owner_priv.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#define FALLOC_MODES                                                                               \
	(FALLOC_FL_KEEP_SIZE | FALLOC_FL_PUNCH_HOLE | FALLOC_FL_ZERO_RANGE |                       \
	 FALLOC_FL_COLLAPSE_RANGE | FALLOC_FL_INSERT_RANGE)
#define ZEROFILL_MAX (256ull << 20)

static void map_changed(struct csv_owner *o, struct csv_fh fh)
{
	pthread_mutex_lock(&o->lock);
	csv_layout_map_changed(&o->layouts, fh);
	pthread_mutex_unlock(&o->lock);
}

/* truncate() is the only change of a file's contents that needs no open. */
static bool cached_elsewhere(struct csv_op_ctx *c)
{
	const struct csv_lock writer = {.node = (uint8_t)c->peer->node, .space = CSV_LOCK_CACHE, .write = true};
	bool cached;

	pthread_mutex_lock(&c->o->lock);
	cached = csv_locks_conflict(&c->o->locks, c->m->fh, &writer);
	pthread_mutex_unlock(&c->o->lock);
	return cached;
}

static bool open_elsewhere(struct csv_op_ctx *c)
{
	const struct csv_lfile *f;
	bool open;

	pthread_mutex_lock(&c->o->lock);
	f = csv_layout_find(&c->o->layouts, c->m->fh);
	open = f && f->opens & ~csv_node_bit(c->peer->node);
	pthread_mutex_unlock(&c->o->lock);
	return open;
}

static int size_set(struct csv_op_ctx *c, uint64_t size)
{
	struct csv_ofile *f;
	int rc;

	rc = csv_owner_file_get(c->o, c->m->fh, &f);
	if (rc)
		return rc;
	rc = csv_owner_change_begin(c, c->m->fh, NULL);
	if (!rc) {
		pthread_rwlock_wrlock(&f->io);
		rc = cached_elsewhere(c) ? -EBUSY : csv_fs_truncate(f->file, size);
		map_changed(c->o, c->m->fh);
		pthread_rwlock_unlock(&f->io);
		csv_owner_change_end(c->o, c->m->fh, false);
	}
	csv_owner_file_put(c->o, f);
	return rc;
}

int csv_owner_op_setattr(struct csv_op_ctx *c)
{
	uint32_t valid = c->m->flags;
	int rc = 0;

	if (valid & CSV_SET_SIZE)
		rc = size_set(c, c->m->attr.size);
	if (!rc && (valid & ~CSV_SET_SIZE))
		rc = csv_fs_setattr(c->o->fs, c->m->fh, &c->m->attr, valid);
	return rc ? rc : csv_owner_op_getattr(c);
}

void csv_owner_close(struct csv_op_ctx *c, struct csv_fh fh)
{
	bool gone, orphan;

	pthread_mutex_lock(&c->o->lock);
	gone = csv_layout_close(&c->o->layouts, fh, c->peer->node, &orphan);
	pthread_cond_broadcast(&c->o->cond);
	pthread_mutex_unlock(&c->o->lock);
	if (gone)
		csv_owner_file_gone(c->o, fh, orphan);
}

int csv_owner_op_close(struct csv_op_ctx *c)
{
	if (c->m->flags & CSV_IO_WROTE) {
		struct csv_ofile *f;

		if (!csv_owner_file_get(c->o, c->m->fh, &f)) {
			(void)csv_fs_touch(f->file);
			csv_owner_file_put(c->o, f);
		}
	}
	csv_owner_close(c, c->m->fh);
	return 0;
}

int csv_owner_op_read(struct csv_op_ctx *c)
{
	const struct csv_rpc_msg *m = c->m;
	struct csv_ofile *f;
	const void *data;
	size_t len;
	int rc;

	if (m->len > CSV_RPC_DATA_MAX)
		return -EINVAL;
	rc = csv_owner_file_get(c->o, m->fh, &f);
	if (rc)
		return rc;
	pthread_rwlock_rdlock(&f->io);
	rc = csv_fs_read(f->file, m->off, (size_t)m->len, c->buf, &data, &len);
	pthread_rwlock_unlock(&f->io);
	csv_owner_file_put(c->o, f);
	if (rc)
		return rc;
	c->r->data = data;
	c->r->data_bytes = (uint32_t)len;
	return 0;
}

/* An older csvd sends a VM's writes as WRITE: they look like those of any program on its node. */
int csv_owner_op_write(struct csv_op_ctx *c, bool x)
{
	const struct csv_rpc_msg *m = c->m;
	const struct csv_user by = {.node = c->peer->node,
				      .generation = x ? m->generation :
					      c->peer->xwrite ? 0 : CSV_GENERATION_UNSAID,
				      .vm = x ? m->vm : ""};
	uint64_t off = m->off, size;
	struct csv_ofile *f;
	bool changed = false, whole;
	int rc;

	if (x && (!m->generation || m->generation == CSV_GENERATION_UNSAID))
		return -EINVAL;
	rc = csv_owner_file_get(c->o, m->fh, &f);
	if (rc)
		return rc;
	rc = csv_owner_change_begin(c, m->fh, &by);
	if (rc)
		goto out;
	whole = !(m->flags & CSV_WRITE_APPEND) && !((off | m->data_bytes) % CSV_FS_BLOCK);
	if (whole) {
		pthread_rwlock_rdlock(&f->io);
		rc = csv_fs_size(f->file, &size);
		if (rc || off + m->data_bytes > size) {
			pthread_rwlock_unlock(&f->io);
			whole = false;
		}
	}
	if (!whole) {
		pthread_rwlock_wrlock(&f->io);
		rc = csv_fs_size(f->file, &size);
		if (m->flags & CSV_WRITE_APPEND)
			off = size;
	}
	if (!rc)
		rc = csv_fs_write(f->file, off, m->data, m->data_bytes, &changed);
	if (changed)
		map_changed(c->o, m->fh);
	pthread_rwlock_unlock(&f->io);
	c->r->off = off;
	c->r->len = m->data_bytes;
	/* A sole user must get its layout, or each write through the owner would cause the next. */
	csv_owner_change_end(c->o, m->fh, open_elsewhere(c));
out:
	csv_owner_file_put(c->o, f);
	return rc;
}

int csv_owner_op_fsync(struct csv_op_ctx *c)
{
	struct csv_ofile *f;
	int rc = csv_owner_file_get(c->o, c->m->fh, &f);

	if (rc == -EISDIR)
		return csv_fs_sync(c->o->fs);
	if (rc)
		return rc;
	rc = csv_fs_fsync(f->file);
	csv_owner_file_put(c->o, f);
	return rc;
}

static int zeros_write(struct csv_owner *o, struct csv_fs_file *file, uint64_t off, uint64_t len)
{
	int64_t done = csv_offload_zero(o->offload, file, off, len);

	return done < 0 ? (int)done : csv_fs_zero(file, off + (uint64_t)done, len - (uint64_t)done);
}

int csv_owner_op_fallocate(struct csv_op_ctx *c, bool zero)
{
	const struct csv_rpc_msg *m = c->m;
	struct csv_ofile *f;
	int rc;

	if (zero ? m->len > ZEROFILL_MAX : m->flags & ~(unsigned)FALLOC_MODES)
		return -EOPNOTSUPP;
	rc = csv_owner_file_get(c->o, m->fh, &f);
	if (rc)
		return rc;
	rc = csv_owner_change_begin(c, m->fh, NULL);
	if (!rc) {
		pthread_rwlock_wrlock(&f->io);
		rc = zero ? zeros_write(c->o, f->file, m->off, m->len)
			  : csv_fs_fallocate(f->file, (int)m->flags, m->off, m->len);
		map_changed(c->o, m->fh);
		pthread_rwlock_unlock(&f->io);
		csv_owner_change_end(c->o, m->fh, false);
	}
	csv_owner_file_put(c->o, f);
	return rc;
}
