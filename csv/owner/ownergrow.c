/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Extends and truncates the file of a VM's disk, while the VM keeps its layout. */
#include <errno.h>
#include <string.h>

#include "csv/owner/owner_priv.h"

#define GROW_STEP (16ull << 20) /* an open from another node waits for one step at most */

static void map_changed(struct csv_owner *o, struct csv_fh fh)
{
	pthread_mutex_lock(&o->lock);
	csv_layout_map_changed(&o->layouts, fh);
	pthread_mutex_unlock(&o->lock);
}

static int growth_step(struct csv_owner *o, struct csv_fs_file *file, uint64_t size,
		       uint64_t *ret_size)
{
	int64_t done = csv_fs_size(file, ret_size);

	if (!done && *ret_size < size)
		done = csv_offload_zero(o->offload, file, *ret_size, size - *ret_size);
	return done < 0 ? (int)done : csv_fs_grow(file, size, done ? 0 : GROW_STEP, ret_size);
}

/*
 * A VM's disk becomes larger, a step at a time, whether the VM runs or not.  The file stays that
 * VM's, with its generation.
 */
int csv_owner_op_grow(struct csv_op_ctx *c)
{
	const struct csv_rpc_msg *m = c->m;
	struct csv_xrecord record;
	struct csv_ofile *f;
	int rc;

	if (!m->len || m->len % CSV_FS_BLOCK || m->len > INT64_MAX || m->flags & ~CSV_GROW_RESERVE)
		return -EINVAL;
	rc = csv_owner_file_get(c->o, m->fh, &f);
	if (rc)
		return rc;
	rc = csv_fs_record_get(f->file, &record);
	if (!rc && record.vm[0] && strcmp(record.vm, m->vm))
		rc = -EPERM;
	if (!rc)
		rc = csv_owner_grow_begin(c, m->fh);
	if (!rc) {
		pthread_rwlock_wrlock(&f->io);
		if (m->flags & CSV_GROW_RESERVE)
			rc = csv_fs_reserve(f->file, m->len);
		if (!rc)
			rc = growth_step(c->o, f->file, m->len, &c->r->len);
		map_changed(c->o, m->fh);
		pthread_rwlock_unlock(&f->io);
		csv_owner_change_end(c->o, m->fh, false);
	}
	csv_owner_file_put(c->o, f);
	return rc;
}

int csv_owner_op_shrink(struct csv_op_ctx *c)
{
	const struct csv_rpc_msg *m = c->m;
	const struct csv_user by = { c->peer->node, m->generation, m->vm };
	struct csv_ofile *f;
	uint64_t size;
	int rc;

	if (!m->seq) {
		pthread_mutex_lock(&c->o->lock);
		c->r->seq = csv_layout_shrink_ticket(&c->o->layouts, m->fh, &by);
		pthread_mutex_unlock(&c->o->lock);
		return c->r->seq ? 0 : -ESTALE;
	}
	rc = m->len && m->len % CSV_FS_BLOCK == 0 ? csv_owner_file_get(c->o, m->fh, &f) : -EINVAL;
	if (rc)
		return rc;
	rc = csv_owner_grow_begin(c, m->fh);
	if (!rc) {
		pthread_rwlock_wrlock(&f->io);
		pthread_mutex_lock(&c->o->lock);
		rc = csv_layout_shrink_allowed(&c->o->layouts, m->fh, &by, m->seq) ? 0 : -ESTALE;
		pthread_mutex_unlock(&c->o->lock);
		if (!rc)
			rc = csv_fs_size(f->file, &size);
		if (!rc)
			rc = m->len <= size ? csv_fs_truncate(f->file, m->len) : -EINVAL;
		map_changed(c->o, m->fh);
		pthread_rwlock_unlock(&f->io);
		csv_owner_change_end(c->o, m->fh, false);
	}
	csv_owner_file_put(c->o, f);
	return rc;
}
