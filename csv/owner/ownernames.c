/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Operations on names: make, link, rename, unlink, open.  The disk of a VM keeps its one name.  An
 * open file that loses its last name lives on in the hidden folder until it is closed.
 */
#include "csv/owner/owner_priv.h"

#include "csv/rpc/xattr.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#ifndef RENAME_NOREPLACE
#define RENAME_NOREPLACE (1u << 0)
#define RENAME_EXCHANGE	 (1u << 1)
#endif

static bool is_open(struct csv_owner *o, struct csv_fh fh, bool *ret_exclusive)
{
	const struct csv_lfile *f;

	pthread_mutex_lock(&o->lock);
	f = csv_layout_find(&o->layouts, fh);
	*ret_exclusive = f && (f->x_node || f->sharers);
	pthread_mutex_unlock(&o->lock);
	return f != NULL;
}

/* Users do not see an orphan's link in the hidden folder. */
static void orphan_adjust(struct csv_owner *o, struct csv_attr *a)
{
	const struct csv_lfile *f;

	pthread_mutex_lock(&o->lock);
	f = csv_layout_find(&o->layouts, a->fh);
	if (f && f->orphan && a->nlink)
		a->nlink--;
	pthread_mutex_unlock(&o->lock);
}

int csv_owner_op_getattr(struct csv_op_ctx *c)
{
	int rc;

	rc = csv_fs_getattr(c->o->fs, c->m->fh, &c->r->attr);
	if (!rc)
		orphan_adjust(c->o, &c->r->attr);
	return rc;
}

/* What the caller makes is his. */
static struct csv_attr new_attr(const struct csv_rpc_msg *m)
{
	return (struct csv_attr){.mode = m->mode, .uid = m->uid, .gid = m->gid, .rdev = m->rdev};
}

/* Under ns_lock. */
static int entry_make(struct csv_op_ctx *c, const struct csv_attr *a)
{
	int rc = csv_fs_make(c->o->fs, c->m->fh, c->m->name, a, &c->r->attr);

	if (!rc && (S_ISREG(a->mode) || S_ISDIR(a->mode)))
		rc = csv_fs_cached(c->o->fs, c->m->fh);
	c->made_uncached = !rc;
	return rc > 0 ? csv_fs_xattr_set(c->o->fs, c->r->attr.fh, CSV_XATTR_CACHED, "", 0, 0) : rc;
}

int csv_owner_op_make(struct csv_op_ctx *c, bool directory)
{
	const struct csv_rpc_msg *m = c->m;
	struct csv_attr a = new_attr(m);
	int rc;

	if (directory)
		a.mode = (a.mode & 07777) | S_IFDIR;
	else if (S_ISDIR(a.mode))
		return -EINVAL;
	pthread_mutex_lock(&c->o->ns_lock);
	rc = entry_make(c, &a);
	pthread_mutex_unlock(&c->o->ns_lock);
	return rc;
}

int csv_owner_op_symlink(struct csv_op_ctx *c)
{
	const struct csv_rpc_msg *m = c->m;
	const struct csv_attr a = new_attr(m);
	int rc;

	pthread_mutex_lock(&c->o->ns_lock);
	rc = csv_fs_symlink(c->o->fs, m->fh, m->name, m->text, &a, &c->r->attr);
	pthread_mutex_unlock(&c->o->ns_lock);
	return rc;
}

int csv_owner_op_link(struct csv_op_ctx *c)
{
	const struct csv_lfile *f;
	bool orphan, sealed = false;
	int rc;

	pthread_mutex_lock(&c->o->ns_lock);
	pthread_mutex_lock(&c->o->lock);
	f = csv_layout_find(&c->o->layouts, c->m->fh);
	orphan = f && f->orphan;
	pthread_mutex_unlock(&c->o->lock);
	rc = orphan ? -ENOENT : csv_fs_getattr(c->o->fs, c->m->fh, &c->r->attr);
	if (!rc && S_ISREG(c->r->attr.mode)) {
		/* A sealed file may get more names, but keeps those that it has. */
		sealed = csv_owner_writable(c->o, c->m->fh, false) == -EPERM;
		rc = sealed ? 0 : csv_owner_disk_guard(c, c->m->fh, "a link", c->m->name2);
	}
	if (!rc)
		rc = csv_fs_link(c->o->fs, c->m->fh, c->m->fh2, c->m->name2, &c->r->attr);
	if (!rc && sealed)
		csv_owner_disk_claimed(c->o, c->m->fh);
	pthread_mutex_unlock(&c->o->ns_lock);
	return rc;
}

/* Under ns_lock: only now is it certain which inode has the name. */
static int named_break(struct csv_op_ctx *c, struct csv_fh dir, const char *name, struct csv_attr *ret_attr)
{
	int rc = csv_fs_lookup(c->o->fs, dir, name, ret_attr);

	if (rc != -ENOENT)
		return rc ? rc : csv_owner_lease_break(c, ret_attr->fh);
	*ret_attr = (struct csv_attr){ 0 };
	return 0;
}

/*
 * Under ns_lock, before a name is unlinked or replaced: keeps the inode if the file is open (rule
 * C3).
 */
static int victim_keep(struct csv_op_ctx *c, struct csv_attr a, struct csv_fh *ret_kept)
{
	bool exclusive;
	int rc;

	ret_kept->ino = 0;
	if (!S_ISREG(a.mode) || a.nlink > 1 || !is_open(c->o, a.fh, &exclusive))
		return 0;
	if (exclusive)
		return -ETXTBSY;
	rc = csv_fs_orphan_add(c->o->fs, a.fh);
	if (!rc)
		*ret_kept = a.fh;
	return rc;
}

/* Under ns_lock, afterwards.  done: the name is gone. */
static void victim_kept(struct csv_op_ctx *c, struct csv_fh fh, bool done)
{
	struct csv_lfile *f;

	if (!fh.ino)
		return;
	pthread_mutex_lock(&c->o->lock);
	f = csv_layout_find(&c->o->layouts, fh);
	if (f && done)
		f->orphan = true;
	pthread_mutex_unlock(&c->o->lock);
	/* The file was closed meanwhile, or still has its name: the spare link goes. */
	if (!f || !done)
		(void)csv_fs_orphan_delete(c->o->fs, fh);
}

static bool is_ours(const struct csv_op_ctx *c, struct csv_fh dir, const char *name)
{
	struct csv_attr root;

	return !strcmp(name, ".holdfast") && !csv_fs_root(c->o->fs, &root) &&
	       (!dir.ino || csv_fh_equal(root.fh, dir));
}

int csv_owner_op_unlink(struct csv_op_ctx *c, bool directory)
{
	struct csv_fh kept = { 0 };
	struct csv_attr victim;
	int rc;

	if (is_ours(c, c->m->fh, c->m->name))
		return -EPERM;
	pthread_mutex_lock(&c->o->ns_lock);
	rc = named_break(c, c->m->fh, c->m->name, &victim);
	if (!rc && !directory)
		rc = victim_keep(c, victim, &kept);
	if (!rc) {
		rc = csv_fs_unlink(c->o->fs, c->m->fh, c->m->name, directory);
		victim_kept(c, kept, !rc);
	}
	pthread_mutex_unlock(&c->o->ns_lock);
	return rc;
}

int csv_owner_op_rename(struct csv_op_ctx *c)
{
	const struct csv_rpc_msg *m = c->m;
	struct csv_fh kept = { 0 };
	struct csv_attr source, victim;
	bool same;
	int rc;

	if (m->flags & ~(RENAME_NOREPLACE | RENAME_EXCHANGE))
		return -EINVAL;
	if (is_ours(c, m->fh, m->name) || is_ours(c, m->fh2, m->name2))
		return -EPERM;
	pthread_mutex_lock(&c->o->ns_lock);
	rc = csv_owner_rename_guard(c, &same);
	if (!rc && same)
		goto out;
	if (!rc)
		rc = named_break(c, m->fh, m->name, &source);
	if (!rc)
		rc = named_break(c, m->fh2, m->name2, &victim);
	if (!rc && !m->flags)
		rc = victim_keep(c, victim, &kept);
	if (!rc) {
		rc = csv_fs_rename(c->o->fs, m->fh, m->name, m->fh2, m->name2, m->flags);
		victim_kept(c, kept, !rc);
	}
out:
	pthread_mutex_unlock(&c->o->ns_lock);
	return rc;
}

/* Under ns_lock, so that nobody unlinks the file before it is in the table.  The reply has its attributes. */
static int open_locked(struct csv_op_ctx *c, struct csv_fh fh)
{
	int rc;

	if (!S_ISREG(c->r->attr.mode))
		return S_ISDIR(c->r->attr.mode) ? -EISDIR : -EINVAL;
	pthread_mutex_lock(&c->o->lock);
	csv_owner_files_reserve(c->o);
	rc = csv_layout_open(&c->o->layouts, fh, c->peer->node);
	pthread_mutex_unlock(&c->o->lock);
	return rc;
}

int csv_owner_op_open(struct csv_op_ctx *c)
{
	int rc;

	pthread_mutex_lock(&c->o->ns_lock);
	rc = csv_fs_getattr(c->o->fs, c->m->fh, &c->r->attr);
	if (!rc)
		rc = open_locked(c, c->m->fh);
	pthread_mutex_unlock(&c->o->ns_lock);
	if (!rc)
		orphan_adjust(c->o, &c->r->attr);
	return rc;
}

int csv_owner_op_create(struct csv_op_ctx *c)
{
	const struct csv_rpc_msg *m = c->m;
	const struct csv_attr a = new_attr(m);
	int rc;

	if (!S_ISREG(m->mode))
		return -EINVAL;
	pthread_mutex_lock(&c->o->ns_lock);
	rc = entry_make(c, &a);
	if (rc == -EEXIST && (!(m->flags & O_EXCL) || c->retry)) {
		rc = csv_fs_lookup(c->o->fs, m->fh, m->name, &c->r->attr);
		/* The file that an unanswered exclusive create has made is still empty. */
		if (!rc && m->flags & O_EXCL && c->r->attr.size)
			rc = -EEXIST;
		/*
		 * Another node was first. The client's kernel takes the file for new, so it neither
		 * checks permissions nor truncates; after -ESTALE it looks the name up again.
		 */
		else if (!rc && ((m->flags & O_TRUNC && c->r->attr.size) || (m->uid && m->uid != c->r->attr.uid)))
			rc = -ESTALE;
	}
	if (!rc)
		rc = open_locked(c, c->r->attr.fh);
	pthread_mutex_unlock(&c->o->ns_lock);
	return rc;
}
