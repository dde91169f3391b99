/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Leases around one operation: recalls them before a change, and grants them with the reply.
 * The requester gets no recall; its reply names the inodes that have changed. See leases.h.
 */
#include <assert.h>

#include "csv/owner/owner_priv.h"

/* Clients call the root inode 0. */
static struct csv_fh key_of(const struct csv_owner *o, struct csv_fh fh)
{
	return fh.ino == o->root.ino ? (struct csv_fh){ 0 } : fh;
}

/* Under owner->lock: the reply will reach the node's present cache. */
static bool is_caching(const struct csv_op_ctx *c)
{
	return c->session && c->session == c->o->sessions[c->peer->node - 1].number;
}

static bool grant(struct csv_op_ctx *c, struct csv_lease *lease)
{
	const struct csv_fh fh = lease->fh;
	struct csv_owner *o = c->o;
	const struct csv_lfile *f;
	bool granted;

	pthread_mutex_lock(&o->lock);
	f = csv_layout_find(&o->layouts, fh);
	/* These change too often, or outside of any operation. */
	granted = !(f && (f->writer || f->x_node || f->orphan)) &&
		  !(fh.ino && fh.ino == o->orphans.ino) && is_caching(c);
	if (granted && lease->flags & CSV_LEASE_CHANGED)
		granted = csv_leases_regrant(&o->leases, lease, c->peer->node, cl_now_ms());
	else if (granted)
		granted = csv_leases_grant(&o->leases, fh, c->peer->node, cl_now_ms(),
					   &lease->version);
	pthread_mutex_unlock(&o->lock);
	return granted;
}

static int change_add(struct csv_op_ctx *c, struct csv_fh fh, bool tell_requester)
{
	fh = key_of(c->o, fh);
	for (unsigned i = 0; i < c->n_changes; i++)
		if (csv_fh_equal(c->changes[i].fh, fh))
			return 0;
	assert(c->n_changes < CSV_LEASES_MAX);
	return csv_owner_lease_recall(c->o, fh, c->peer->node, tell_requester ? 0 : c->session,
				      &c->changes[c->n_changes++]);
}

int csv_owner_lease_break(struct csv_op_ctx *c, struct csv_fh fh)
{
	return change_add(c, fh, false);
}

int csv_owner_leases_before(struct csv_op_ctx *c, enum csv_rpc_op op)
{
	const struct csv_rpc_msg *m = c->m;
	int rc;

	switch (op) {
	case CSV_OP_LOOKUP:
	case CSV_OP_READDIR:
		c->directory.fh = key_of(c->o, m->fh);
		c->listed = c->session && grant(c, &c->directory);
		return 0;
	case CSV_OP_HELLO:
	case CSV_OP_PING:
	case CSV_OP_GETATTR:
	case CSV_OP_READLINK:
	case CSV_OP_STATFS:
	case CSV_OP_OPEN:
	case CSV_OP_READ:
	case CSV_OP_FSYNC:
	case CSV_OP_RESOLVE:
	case CSV_OP_PREPARE:
	case CSV_OP_RECLAIM_DONE:
	case CSV_OP_XWHOSE:
	case CSV_OP_LOCK:
	case CSV_OP_LOCK_RECLAIM:
	case CSV_OP_GETXATTR:
	case CSV_OP_LISTXATTR:
	case CSV_OP_SEEK:
	case CSV_OP_FIND:
	case CSV_OP_MAP:
	case CSV_OP_PIN:
	case CSV_OP_XCHECK:
	case CSV_OP_LAYOUTRETURN: /* see csv_owner_returned() */
		return 0;
	case CSV_OP_RECLAIM:
		return m->flags & CSV_RECLAIM_X && c->o->mode == OWNER_ACTIVE
			       ? change_add(c, m->fh, false)
			       : 0;
	case CSV_OP_CLOSE:
		return m->flags & CSV_IO_WROTE ? change_add(c, m->fh, false) : 0;
	case CSV_OP_LAYOUTGET:
		return m->flags & CSV_LAYOUT_RW ? change_add(c, m->fh, false) : 0;
	case CSV_OP_COPY:
		return change_add(c, m->fh2, false);
	case CSV_OP_LINK:
	case CSV_OP_RENAME:
		rc = change_add(c, m->fh, false);
		return rc ? rc : change_add(c, m->fh2, false);
	default:
		return change_add(c, m->fh, op == CSV_OP_XOPEN);
	}
}

/* The attributes are read after the grant, so that no change comes between them unrecalled. */
static void attributes_add(struct csv_op_ctx *c, struct csv_lease *lease)
{
	if (csv_fs_getattr(c->o->fs, lease->fh, &lease->attr) == 0 && lease->attr.nlink)
		lease->flags |= CSV_LEASE_GRANTED;
}

static void report_add(struct csv_op_ctx *c, struct csv_lease lease, bool wanted)
{
	struct csv_lease_report *report = &c->r->leases;

	if (wanted && grant(c, &lease))
		attributes_add(c, &lease);
	if (lease.flags)
		report->at[report->count++] = lease;
}

static void report_fill(struct csv_op_ctx *c, enum csv_rpc_op op, int32_t status)
{
	const bool names = op >= CSV_OP_MKNOD && op <= CSV_OP_CREATE;
	const bool removes = op == CSV_OP_UNLINK || op == CSV_OP_RMDIR;

	if (c->listed) {
		attributes_add(c, &c->directory);
		report_add(c, c->directory, false);
	}
	for (unsigned i = 0; i < c->n_changes; i++)
		report_add(c,
			   (struct csv_lease){ .fh = c->changes[i].fh,
					       .version = c->changes[i].version,
					       .flags = CSV_LEASE_CHANGED },
			   (names && !(removes && i)) || op == CSV_OP_SETATTR);
	if (!status && (op == CSV_OP_LOOKUP || op == CSV_OP_GETATTR))
		report_add(c, (struct csv_lease){ .fh = key_of(c->o, c->r->attr.fh) }, true);
}

void csv_owner_leases_after(struct csv_op_ctx *c, enum csv_rpc_op op, int32_t status)
{
	struct csv_lease_report *report = &c->r->leases;
	bool granted = false;

	/* A lookup may have found the new inode before it got its user and its attributes. */
	if (!status && (op == CSV_OP_CREATE || (op >= CSV_OP_MKNOD && op <= CSV_OP_SYMLINK)))
		(void)change_add(c, c->r->attr.fh, false);
	for (unsigned i = 0; i < c->n_changes; i++)
		csv_owner_lease_end(c->o, &c->changes[i]);
	if (!c->session || status == CSV_OWNER_NO_REPLY)
		return;
	report_fill(c, op, status);
	for (unsigned i = 0; i < report->count; i++)
		granted |= report->at[i].flags & CSV_LEASE_GRANTED;
	report->epoch = c->epoch;
	pthread_mutex_lock(&c->o->lock);
	report->renewed = granted && c->o->mode == OWNER_ACTIVE &&
			  csv_leases_renew(&c->o->leases, c->peer->node, c->epoch, cl_now_ms());
	pthread_mutex_unlock(&c->o->lock);
}
