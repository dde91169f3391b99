/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The operations that give a client the right to do I/O straight on the LUN: layouts, exclusive
 * opens, reclaims.  Order of a grant (rules B4, B7): others are recalled, the grant is recorded,
 * the file is synced and mapped, and then the client is answered.
 */
#include "csv/owner/owner_priv.h"

#include "common/cl_cleanup.h"
#include "common/cl_log.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* An exclusive open may be part of a pause.  A client with more extents has segments, and asks only for the rest. */
#define XOPEN_EXTENTS 1024u

/* Puts the file's extents from an offset on, its size and the map's version into the reply. */
static int map_page_reply(struct csv_op_ctx *c, uint64_t from, size_t cap)
{
	CL_CLEANUP_FREE struct csv_wire_extent *e = malloc(cap * sizeof(*e));
	struct csv_ofile *f;
	size_t n = 0;
	long len;
	int rc;

	if (!e)
		return -ENOMEM;
	rc = csv_owner_file_get(c->o, c->m->fh, &f);
	if (rc)
		return rc;
	pthread_rwlock_rdlock(&f->io);
	pthread_mutex_lock(&c->o->lock);
	c->r->version = csv_layout_map_given(&c->o->layouts, c->m->fh);
	if (from && c->m->version && !csv_layout_map_extends(&c->o->layouts, c->m->fh, c->m->version))
		rc = -ESTALE;
	pthread_mutex_unlock(&c->o->lock);
	if (!rc) /* the file may have shrunk since the open */
		rc = csv_fs_map(f->file, from, e, cap, &n, &c->r->attr.size, &c->r->flags);
	pthread_rwlock_unlock(&f->io);
	csv_owner_file_put(c->o, f);
	if (rc)
		return rc;
	len = csv_extents_encode(e, n, c->buf, CSV_RPC_DATA_MAX);
	if (len < 0)
		return (int)len;
	c->r->data = c->buf;
	c->r->data_bytes = (uint32_t)len;
	return 0;
}

static int map_reply(struct csv_op_ctx *c, uint64_t from)
{
	return map_page_reply(c, from, CSV_RPC_EXTENTS_MAX);
}

int csv_owner_layout_grant(struct csv_op_ctx *c, bool rw, uint64_t *ret_ticket)
{
	const struct csv_rpc_msg *m = c->m;
	bool conflict = false;
	enum csv_grant g;
	uint64_t seq = 0;
	int rc;

again:
	pthread_mutex_lock(&c->o->lock);
	g = ret_ticket ? csv_layout_reserve(&c->o->layouts, m->fh, c->peer->node, cl_now_ms(), &seq, ret_ticket)
		       : csv_layout_grant(&c->o->layouts, m->fh, c->peer->node, rw, cl_now_ms(), &seq);
	if (!g && conflict) {
		/*
		 * The node that has just lost it goes through the owner for a while: no ping-pong.
		 */
		struct csv_lfile *f = csv_layout_find(&c->o->layouts, m->fh);

		f->quiet_until_ms = cl_now_ms() + CSV_LAYOUT_QUIET_MS;
	}
	pthread_mutex_unlock(&c->o->lock);
	if (g == CSV_GRANT_CONFLICT && !conflict) {
		rc = csv_owner_recall(c->o, m->fh, rw ? CSV_RECALL_ALL : CSV_RECALL_WRITERS,
				      c->peer->node, 0);
		if (rc)
			return rc;
		conflict = true;
		goto again;
	}
	if (g)
		return g == CSV_GRANT_EXCLUSIVE || g == CSV_GRANT_NOT_OPEN ? -EPERM
									   : CSV_STATUS_RECALL;
	c->r->seq = seq;
	return 0;
}

/* After a failure the grant stays until its recall: the node may use an earlier layout, or a window. */
int csv_owner_op_layoutget(struct csv_op_ctx *c)
{
	bool rw = c->m->flags & CSV_LAYOUT_RW;
	int rc = csv_owner_layout_grant(c, rw, NULL);

	if (!rc && rw)
		rc = csv_owner_writable(c->o, c->m->fh, true);
	if (!rc)
		rc = map_reply(c, 0);
	c->r->len = rc ? 0 : c->r->attr.size;
	return rc;
}

int csv_owner_op_layoutreturn(struct csv_op_ctx *c)
{
	int rc = csv_owner_returned(c->o, c->peer->node, c->m->fh, c->m->seq, c->m->flags & CSV_IO_WROTE);

	return c->m->seq ? 0 : rc; /* number 0 only asks for the new time */
}

int csv_owner_op_prepare(struct csv_op_ctx *c)
{
	int rc = csv_owner_op_open(c);

	return rc ? rc : map_reply(c, 0);
}

int csv_owner_op_map(struct csv_op_ctx *c)
{
	int rc = c->m->off % CSV_FS_BLOCK ? -EINVAL : csv_owner_op_getattr(c);

	return rc ? rc : map_reply(c, c->m->off);
}

int csv_owner_op_pin(struct csv_op_ctx *c)
{
	const struct csv_user by = {c->peer->node, c->m->generation, c->m->vm};
	bool pinned;

	pthread_mutex_lock(&c->o->lock);
	pinned = csv_layout_pin(&c->o->layouts, c->m->fh, &by);
	pthread_mutex_unlock(&c->o->lock);
	return pinned ? 0 : -EPERM;
}

/* This is the only exclusive open of the file until x_leave(). */
static int x_enter(struct csv_op_ctx *c, const struct timespec *until)
{
	enum csv_xopen x;
	int rc = 0;

	pthread_mutex_lock(&c->o->lock);
	while (!rc) {
		x = csv_layout_xopen_begin(&c->o->layouts, c->m->fh);
		if (x == CSV_XOPEN_OK)
			break;
		rc = x == CSV_XOPEN_RECALLING ? csv_owner_wait(c->o, until) : -ENFILE;
	}
	pthread_mutex_unlock(&c->o->lock);
	return rc;
}

static void x_leave(struct csv_op_ctx *c)
{
	bool orphan;

	pthread_mutex_lock(&c->o->lock);
	orphan = csv_layout_xopen_end(&c->o->layouts, c->m->fh);
	pthread_cond_broadcast(&c->o->cond);
	pthread_mutex_unlock(&c->o->lock);
	if (orphan)
		csv_owner_file_gone(c->o, c->m->fh, true);
}

/*
 * Admits the VM when everything that is under way in the file has ended: recalls, and changes of
 * any node, a fenced one included.  -ETIMEDOUT: it did not end, and nothing was admitted.
 */
static int x_admit(struct csv_op_ctx *c, const struct csv_xrecord *record,
		   const struct timespec *until)
{
	const struct csv_rpc_msg *m = c->m;
	const struct csv_user by = {c->peer->node, m->generation, m->vm};
	enum csv_xopen x;
	int rc = 0;

	while (!rc) {
		pthread_mutex_lock(&c->o->lock);
		x = csv_layout_xopen(&c->o->layouts, m->fh, &by, record, &c->r->seq);
		if (x == CSV_XOPEN_RECALLING)
			rc = csv_owner_wait(c->o, until);
		pthread_mutex_unlock(&c->o->lock);
		if (x == CSV_XOPEN_OK)
			return 0;
		if (x == CSV_XOPEN_STALE)
			rc = -ESTALE;
		else if (x == CSV_XOPEN_OTHER)
			rc = -ETXTBSY;
		else if (x == CSV_XOPEN_FULL)
			rc = -ENFILE;
		else if (x != CSV_XOPEN_RECALLING)
			rc = csv_owner_recall(c->o, m->fh, CSV_RECALL_ALL, 0,
					      x == CSV_XOPEN_DISPLACE ? CSV_RECALL_DISPLACED : 0);
	}
	return rc;
}

/* Records VM and generation in the file itself, which outlives every owner's table. */
static int x_record(struct csv_op_ctx *c, struct csv_ofile *file, const struct csv_xrecord *old)
{
	struct csv_xrecord record = { .generation = c->m->generation };
	bool orphan;
	int rc;

	snprintf(record.vm, sizeof(record.vm), "%s", c->m->vm);
	if (record.generation == old->generation && !strcmp(record.vm, old->vm))
		return 0;
	rc = csv_fs_record_set(file->file, &record);
	if (!rc)
		return 0;
	pthread_mutex_lock(&c->o->lock);
	(void)csv_layout_xclose(&c->o->layouts, c->m->fh, c->peer->node, c->m->generation, &orphan);
	pthread_mutex_unlock(&c->o->lock);
	return rc;
}

/*
 * True if the map that the client prepared is still the file's.  No change is under way while this
 * looks.
 */
static bool map_same(struct csv_op_ctx *c, struct csv_ofile *file)
{
	uint64_t version;

	pthread_rwlock_rdlock(&file->io);
	pthread_mutex_lock(&c->o->lock);
	version = csv_layout_map_given(&c->o->layouts, c->m->fh);
	pthread_mutex_unlock(&c->o->lock);
	pthread_rwlock_unlock(&file->io);
	if (!c->m->version || c->m->version != version)
		return false;
	c->r->version = version;
	c->r->flags = CSV_LAYOUT_SAME;
	return true;
}

static int xopen_entered(struct csv_op_ctx *c, struct csv_ofile *file, const struct timespec *until)
{
	uint64_t began_ms = cl_now_ms(), free_ms, kept_ms;
	const struct csv_rpc_msg *m = c->m;
	struct csv_xrecord record;
	int rc;

	rc = csv_fs_writable(file->file);
	if (!rc)
		rc = csv_fs_record_get(file->file, &record);
	if (!rc)
		rc = x_admit(c, &record, until);
	free_ms = cl_now_ms();
	if (!rc)
		rc = x_record(c, file, &record);
	kept_ms = cl_now_ms();
	if (rc)
		return rc;
	cl_info("volume %s: inode %llx goes to node %u, generation %llu: recall %llu ms, "
		"record %llu ms",
		c->o->config.volume, (unsigned long long)m->fh.ino, c->peer->node,
		(unsigned long long)m->generation, (unsigned long long)(free_ms - began_ms),
		(unsigned long long)(kept_ms - free_ms));
	if (map_same(c, file))
		return 0;
	rc = map_page_reply(c, 0, csv_owner_at_r4(c->o) ? XOPEN_EXTENTS : CSV_RPC_EXTENTS_MAX);
	if (!c->r->flags)
		csv_owner_returned(c->o, c->peer->node, m->fh, c->r->seq, 0);
	return rc;
}

/* After x_enter(): ends all writing, as csv_layout_share() needs it. */
static int writers_end(struct csv_op_ctx *c, uint32_t sharer, const struct timespec *until)
{
	enum csv_xopen x;
	int rc = 0;

	do {
		pthread_mutex_lock(&c->o->lock);
		x = csv_layout_share(&c->o->layouts, c->m->fh, sharer);
		if (x == CSV_XOPEN_RECALLING)
			rc = csv_owner_wait(c->o, until);
		pthread_mutex_unlock(&c->o->lock);
		if (x == CSV_XOPEN_RECALL)
			rc = csv_owner_recall(c->o, c->m->fh, CSV_RECALL_WRITERS, 0, 0);
		if (x == CSV_XOPEN_OTHER)
			rc = -ETXTBSY;
	} while (!rc && x != CSV_XOPEN_OK);
	return rc;
}

/* A VM that has opened the file exclusively, below level 9 or to move it, keeps it that way. */
static bool is_shared(struct csv_op_ctx *c)
{
	bool shared;

	pthread_mutex_lock(&c->o->lock);
	shared = csv_grants_shared(c->o->grants, c->m->fh) && !csv_layout_find(&c->o->layouts, c->m->fh)->x_node;
	pthread_mutex_unlock(&c->o->lock);
	return shared;
}

static int share_entered(struct csv_op_ctx *c, const struct timespec *until)
{
	int rc = writers_end(c, c->peer->node, until);

	if (!rc)
		rc = map_reply(c, 0);
	c->r->flags |= CSV_LAYOUT_SHARED;
	return rc;
}

int csv_owner_op_xopen(struct csv_op_ctx *c)
{
	struct timespec until = cl_now_after_ms(c->o->config.recall_ms);
	struct csv_ofile *file;
	int rc;

	rc = csv_owner_op_open(c);
	if (!rc)
		rc = csv_owner_file_get(c->o, c->m->fh, &file);
	if (rc)
		return rc;
	rc = x_enter(c, &until);
	if (!rc) {
		rc = is_shared(c) ? share_entered(c, &until) : xopen_entered(c, file, &until);
		csv_owner_disk_claimed(c->o, c->m->fh); /* a failure may have left a record, too */
		x_leave(c);
	}
	csv_owner_file_put(c->o, file);
	return rc;
}

static int record_get(struct csv_op_ctx *c, struct csv_xrecord *ret_record)
{
	struct csv_ofile *file;
	int rc = csv_owner_file_get(c->o, c->m->fh, &file);

	if (rc)
		return rc;
	rc = csv_fs_record_get(file->file, ret_record);
	csv_owner_file_put(c->o, file);
	return rc;
}

/* Part of a migration's pause, so it waits for no recall and for no change of the file. */
int csv_owner_op_xcheck(struct csv_op_ctx *c)
{
	const struct csv_user by = {c->peer->node, c->m->generation, c->m->vm};
	struct csv_xrecord record;
	int rc = record_get(c, &record);

	if (rc)
		return rc;
	pthread_mutex_lock(&c->o->lock);
	if (!csv_grants_shared(c->o->grants, c->m->fh) && !csv_layout_xcheck(&c->o->layouts, c->m->fh, &by, &record))
		rc = -ESTALE;
	pthread_mutex_unlock(&c->o->lock);
	return rc;
}

int csv_owner_op_xclose(struct csv_op_ctx *c)
{
	struct csv_ofile *f;
	bool gone, orphan;

	if (c->m->flags & CSV_IO_WROTE && !csv_owner_file_get(c->o, c->m->fh, &f)) {
		(void)csv_fs_touch(f->file);
		csv_owner_file_put(c->o, f);
	}
	pthread_mutex_lock(&c->o->lock);
	gone = csv_layout_xclose(&c->o->layouts, c->m->fh, c->peer->node, c->m->generation,
				 &orphan);
	pthread_cond_broadcast(&c->o->cond);
	pthread_mutex_unlock(&c->o->lock);
	if (gone)
		csv_owner_file_gone(c->o, c->m->fh, orphan);
	return 0;
}

/*
 * Answers why an XOPEN was refused: whose disk it is, and the highest generation, so that the VM
 * can be started with a higher one.
 */
int csv_owner_op_xwhose(struct csv_op_ctx *c)
{
	struct csv_xrecord record;
	const struct csv_lfile *l;
	int rc = record_get(c, &record);

	if (rc)
		return rc;
	pthread_mutex_lock(&c->o->lock);
	l = csv_layout_find(&c->o->layouts, c->m->fh);
	if (l && l->x_highest > record.generation)
		record.generation = l->x_highest;
	if (l && l->x_node)
		snprintf(record.vm, sizeof(record.vm), "%s", l->x_vm);
	pthread_mutex_unlock(&c->o->lock);
	snprintf(c->r->vm, sizeof(c->r->vm), "%s", record.vm);
	c->r->generation = record.generation;
	return 0;
}

/*
 * The file is no longer a VM's disk.  The caller must name that VM, and no VM may have the file
 * open.
 */
int csv_owner_op_xdisown(struct csv_op_ctx *c, bool seal)
{
	struct timespec until = cl_now_after_ms(c->o->config.recall_ms);
	struct csv_xrecord record;
	struct csv_ofile *file;
	struct csv_lfile *l;
	int rc;

	rc = csv_owner_file_get(c->o, c->m->fh, &file);
	if (rc)
		return rc;
	rc = x_enter(c, &until);
	if (rc)
		goto out;
	rc = csv_fs_record_get(file->file, &record);
	pthread_mutex_lock(&c->o->lock);
	l = csv_layout_find(&c->o->layouts, c->m->fh);
	if (!rc && l->x_node)
		rc = -ETXTBSY;
	if (!rc && record.vm[0] && strcmp(record.vm, c->m->vm))
		rc = -EPERM;
	pthread_mutex_unlock(&c->o->lock);
	/* No exclusive open begins before x_leave(). */
	if (!rc && seal)
		rc = writers_end(c, 0, &until);
	if (!rc)
		rc = seal ? csv_fs_seal(file->file) : csv_fs_record_set(file->file, NULL);
	if (!rc && seal)
		csv_owner_disk_claimed(c->o, c->m->fh);
	if (!rc) {
		pthread_mutex_lock(&c->o->lock);
		csv_layout_find(&c->o->layouts, c->m->fh)->x_highest = 0;
		pthread_mutex_unlock(&c->o->lock);
	}
	x_leave(c);
out:
	csv_owner_file_put(c->o, file);
	return rc;
}

int csv_owner_op_reclaim(struct csv_op_ctx *c)
{
	const struct csv_rpc_msg *m = c->m;
	const struct csv_user by = {c->peer->node, m->generation, m->vm};
	struct csv_xrecord record = { 0 };
	const struct csv_lfile *f;
	struct csv_ofile *file;
	int rc = 0;

	if (m->flags & CSV_RECLAIM_OPEN)
		rc = csv_owner_op_open(c);
	if (!rc && m->flags & CSV_RECLAIM_X) {
		rc = csv_owner_file_get(c->o, m->fh, &file);
		if (rc)
			return rc;
		rc = csv_fs_record_get(file->file, &record);
		csv_owner_file_put(c->o, file);
	}
	pthread_mutex_lock(&c->o->lock);
	if (!rc && m->flags & CSV_RECLAIM_X)
		rc = csv_layout_xreclaim(&c->o->layouts, m->fh, &by, &record,
					 m->flags & CSV_RECLAIM_HELD, &c->r->seq);
	if (!rc && m->flags & CSV_RECLAIM_SHARED && csv_layout_share(&c->o->layouts, m->fh, by.node) != CSV_XOPEN_OK)
		rc = -ESTALE;
	f = csv_layout_find(&c->o->layouts, m->fh);
	c->r->version = f ? f->version : 0;
	pthread_mutex_unlock(&c->o->lock);
	return rc;
}
