/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Extends and truncates the file of a VM's disk, while the VM keeps its layout. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "common/cl_growth.h"
#include "csv/lun/writesame.h"
#include "csv/owner/owner_priv.h"

#define GROW_STEP      (16ull << 20) /* an open from another node waits for one step at most */
#define EXTENTS_MAX    1000000u	     /* what a disk's segments hold (disk/diskmap_dm.c) */
#define EXTENTS_MAX_R3 16000u	     /* an older csvd takes only one page of extents */
#define WARN_PERCENT   80u

static void map_report(struct csv_op_ctx *c,
		       void (*report)(struct csv_layouts *t, struct csv_fh fh))
{
	pthread_mutex_lock(&c->o->lock);
	report(&c->o->layouts, c->m->fh);
	pthread_mutex_unlock(&c->o->lock);
}

/* Once at 80, 90 and 100 % of the limit. */
static void extents_warn(struct csv_op_ctx *c, struct csv_ofile *f, uint32_t count, uint32_t limit)
{
	const uint32_t percent = count >= limit ? 100 : count * 10 / limit * 10;
	char text[CSV_OWNER_TEXT];

	if (percent < WARN_PERCENT || percent == f->warned_percent)
		return;
	f->warned_percent = percent;
	(void)snprintf(
		text, sizeof(text),
		"a disk of VM %s (inode %llu) needs %u extents, and cannot grow beyond %u; %s",
		c->m->vm, (unsigned long long)f->fh.ino, count, limit,
		limit < EXTENTS_MAX ? "raise the functional level"
				    : "move it with `clusterctl vm move-disk`");
	c->o->config.warn(c->o->config.arg, "fragmented", text);
}

/* -EFBIG: the disk would have too many extents to be opened again, and nothing is reserved. */
static int blocks_reserve(struct csv_op_ctx *c, struct csv_ofile *f, uint64_t size)
{
	const uint32_t limit = csv_owner_at_r4(c->o) ? EXTENTS_MAX : EXTENTS_MAX_R3;
	uint32_t count = 0;
	int rc = csv_fs_reserve(f->file, c->m->len);

	if (rc || size >= c->m->len)
		return rc;
	rc = csv_fs_extent_count(f->file, &count);
	extents_warn(c, f, count, limit);
	if (!rc && count > limit)
		rc = -EFBIG;
	if (rc)
		(void)csv_fs_truncate(f->file, size);
	return rc;
}

/* The guest of a migration is paused during that open. */
static bool open_waits(void *arg)
{
	const struct csv_op_ctx *c = arg;
	bool waits;

	pthread_mutex_lock(&c->o->lock);
	waits = csv_layout_find(&c->o->layouts, c->m->fh)->entering;
	pthread_mutex_unlock(&c->o->lock);
	return waits;
}

static int growth_step(struct csv_op_ctx *c, struct csv_ofile *f)
{
	const struct csv_cancel cancel = { open_waits, c };
	uint64_t *size = &c->r->len;
	int64_t done = csv_fs_size(f->file, size);

	if (!done && c->m->flags & CSV_GROW_RESERVE)
		done = blocks_reserve(c, f, *size);
	if (done)
		return (int)done;
	if (*size < c->m->len)
		done = csv_offload_zero_unless(c->o->offload, f->file, *size, c->m->len - *size,
					       &cancel);
	if (done == -ECANCELED)
		return 0; /* the client asks for the next step */
	map_report(c, csv_layout_map_grown);
	return done < 0 ? (int)done : csv_fs_grow(f->file, c->m->len, done ? 0 : GROW_STEP, size);
}

/*
 * A truncation frees the reserved blocks, too.  Other files would take them, and each burst of
 * writes would cost an extent, so the rest of the allocation unit is reserved again at once.
 */
static int end_truncate(struct csv_fs_file *file, uint64_t size)
{
	const uint64_t rest = cl_growth_allocation(size) - size;
	int rc = csv_fs_truncate(file, size);

	if (!rc && rest >= cl_growth_step(size))
		(void)csv_fs_reserve(file, size + rest);
	return rc;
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
	if (!rc && record.vm[0] && strcmp(record.vm, m->vm) != 0)
		rc = -EPERM;
	if (!rc)
		rc = csv_owner_grow_begin(c, m->fh);
	if (!rc) {
		pthread_rwlock_wrlock(&f->io);
		rc = growth_step(c, f);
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
			rc = m->len <= size ? end_truncate(f->file, m->len) : -EINVAL;
		map_report(c, csv_layout_map_changed);
		pthread_rwlock_unlock(&f->io);
		csv_owner_change_end(c->o, m->fh, false);
	}
	csv_owner_file_put(c->o, f);
	return rc;
}
