/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Operations on names: make, link, rename, unlink, open.  The disk of a VM keeps its one name.  An
 * open file that loses its last name lives on in the hidden folder until it is closed.
 */
#include "csv/owner/owner_priv.h"

#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "common/cl_wire.h"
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

#define TREE_BUF     65536u
#define TREE_MAX     100000u /* files in a folder that is renamed */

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

/*
 * Under ns_lock: -ETXTBSY if a VM has the file open, -EBUSY if it is recorded as the disk of one.
 * Such a file keeps its one name: the VM's configuration has it, and under a second name the file
 * could be given to a second VM.
 */
static int disk_guard(struct csv_op_ctx *c, struct csv_fh fh, const char *what, const char *name)
{
	struct csv_xrecord record = { 0 };
	const struct csv_lfile *l;
	struct csv_ofile *f;
	int rc = csv_owner_writable(c->o, fh, false);
	bool open;

	if (rc) /* a sealed file may get more names, but keeps those that it has */
		return rc != -EPERM ? rc : strcmp(what, "a link") ? -EBUSY : 0;
	pthread_mutex_lock(&c->o->lock);
	l = csv_layout_find(&c->o->layouts, fh);
	open = l && (l->x_node || l->sharers);
	if (open)
		snprintf(record.vm, sizeof(record.vm), "%s", l->x_vm);
	pthread_mutex_unlock(&c->o->lock);
	if (!open) {
		rc = csv_owner_file_get(c->o, fh, &f);
		if (rc)
			return rc;
		rc = csv_fs_record_get(f->file, &record);
		csv_owner_file_put(c->o, f);
		if (rc || !record.generation)
			return rc;
	}
	cl_notice("volume %s: %s of %s by node %u is refused: the file is the disk of %s%s",
		  c->o->config.volume, what, name, c->peer->node, record.vm[0] ? "VM " : "a VM",
		  record.vm);
	return open ? -ETXTBSY : -EBUSY;
}

/* Folders that are still to be looked at. */
struct tree {
	struct csv_fh *dirs;
	size_t n, cap;
	unsigned entries;
};

static int tree_add(struct tree *t, struct csv_fh fh)
{
	struct csv_fh *more;

	if (t->n == t->cap) {
		more = realloc(t->dirs, (t->cap + 64) * sizeof(*more));
		if (!more)
			return -ENOMEM;
		t->dirs = more;
		t->cap += 64;
	}
	t->dirs[t->n++] = fh;
	return 0;
}

static int tree_entry(struct csv_op_ctx *c, struct tree *t, struct csv_fh dir, const char *entry,
		      const char *what, const char *name)
{
	char where[CSV_RPC_NAME_MAX * 2 + 16];
	struct csv_attr a;
	int rc;

	if (!strcmp(entry, ".") || !strcmp(entry, ".."))
		return 0;
	if (++t->entries > TREE_MAX) {
		cl_notice("volume %s: %s of %s by node %u is refused: the directory contains more"
			  " than %u files, too many to check for VM disks",
			  c->o->config.volume, what, name, c->peer->node, TREE_MAX);
		return -E2BIG;
	}
	rc = csv_fs_lookup(c->o->fs, dir, entry, &a);
	if (rc)
		return rc == -ENOENT ? 0 : rc;
	if (S_ISDIR(a.mode))
		return tree_add(t, a.fh);
	if (!S_ISREG(a.mode))
		return 0;
	snprintf(where, sizeof(where), "%s, which contains %s,", name, entry);
	return disk_guard(c, a.fh, what, where);
}

/*
 * The same for every file in a folder, at any depth: a rename of the folder changes the names of
 * all.
 */
static int tree_guard(struct csv_op_ctx *c, struct csv_fh top, const char *what, const char *name)
{
	CL_CLEANUP_FREE char *buf = malloc(TREE_BUF);
	struct tree t = {0};
	int rc = buf ? tree_add(&t, top) : -ENOMEM;

	while (!rc && t.n) {
		struct csv_fh dir = t.dirs[--t.n];
		uint64_t cookie = 0;
		bool eof = false;

		while (!rc && !eof) {
			long len = csv_fs_readdir(c->o->fs, dir, cookie, buf, TREE_BUF, &eof);
			struct cl_reader r;

			rc = len < 0 ? (int)len : 0;
			cl_reader_init(&r, buf, rc ? 0 : (size_t)len);
			while (!rc && r.pos < r.len_bytes) {
				char entry[CSV_RPC_NAME_MAX];

				(void)cl_read_u64(&r);
				cookie = cl_read_u64(&r);
				(void)cl_read_u8(&r);
				cl_read_str(&r, entry, sizeof(entry));
				rc = r.bad ? -EBADMSG : tree_entry(c, &t, dir, entry, what, name);
			}
		}
	}
	free(t.dirs);
	return rc;
}

/* The same for whatever has that name, file or folder.  0: there is nothing, or something else. */
static int name_guard(struct csv_op_ctx *c, struct csv_fh dir, const char *what, const char *name)
{
	struct csv_attr a;
	int rc = csv_fs_lookup(c->o->fs, dir, name, &a);

	if (rc)
		return rc == -ENOENT ? 0 : rc;
	if (S_ISDIR(a.mode))
		return tree_guard(c, a.fh, what, name);
	return S_ISREG(a.mode) ? disk_guard(c, a.fh, what, name) : 0;
}

int csv_owner_op_link(struct csv_op_ctx *c)
{
	const struct csv_lfile *f;
	bool orphan;
	int rc;

	pthread_mutex_lock(&c->o->ns_lock);
	pthread_mutex_lock(&c->o->lock);
	f = csv_layout_find(&c->o->layouts, c->m->fh);
	orphan = f && f->orphan;
	pthread_mutex_unlock(&c->o->lock);
	rc = orphan ? -ENOENT : csv_fs_getattr(c->o->fs, c->m->fh, &c->r->attr);
	if (!rc && S_ISREG(c->r->attr.mode))
		rc = disk_guard(c, c->m->fh, "a link", c->m->name2);
	if (!rc)
		rc = csv_fs_link(c->o->fs, c->m->fh, c->m->fh2, c->m->name2, &c->r->attr);
	pthread_mutex_unlock(&c->o->ns_lock);
	return rc;
}

/*
 * Under ns_lock, before a name is unlinked or replaced: keeps the inode if the file is open (rule
 * C3).
 */
static int victim_keep(struct csv_op_ctx *c, struct csv_fh dir, const char *name,
		       struct csv_fh *ret_kept)
{
	struct csv_attr a;
	bool exclusive;
	int rc;

	ret_kept->ino = 0;
	rc = csv_fs_lookup(c->o->fs, dir, name, &a);
	if (rc)
		return rc == -ENOENT ? 0 : rc;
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
	int rc;

	if (is_ours(c, c->m->fh, c->m->name))
		return -EPERM;
	pthread_mutex_lock(&c->o->ns_lock);
	rc = directory ? 0 : victim_keep(c, c->m->fh, c->m->name, &kept);
	if (!rc) {
		rc = csv_fs_unlink(c->o->fs, c->m->fh, c->m->name, directory);
		victim_kept(c, kept, !rc);
	}
	pthread_mutex_unlock(&c->o->ns_lock);
	return rc;
}

static bool is_same(struct csv_op_ctx *c, const struct csv_rpc_msg *m)
{
	struct csv_attr a, b;

	return !csv_fs_lookup(c->o->fs, m->fh, m->name, &a) &&
	       !csv_fs_lookup(c->o->fs, m->fh2, m->name2, &b) && csv_fh_equal(a.fh, b.fh);
}

int csv_owner_op_rename(struct csv_op_ctx *c)
{
	const struct csv_rpc_msg *m = c->m;
	struct csv_fh kept = { 0 };
	int rc = 0;

	if (m->flags & ~(RENAME_NOREPLACE | RENAME_EXCHANGE))
		return -EINVAL;
	if (is_ours(c, m->fh, m->name) || is_ours(c, m->fh2, m->name2))
		return -EPERM;
	pthread_mutex_lock(&c->o->ns_lock);
	/* Two names of one file: rename does nothing, and neither do we. */
	if (!m->flags && is_same(c, m))
		goto out;
	/* Checks both names, whatever the flags: what moves, and what is replaced or exchanged. */
	rc = name_guard(c, m->fh, "a rename", m->name);
	if (!rc)
		rc = name_guard(c, m->fh2, "a replacement", m->name2);
	if (!rc && !m->flags)
		rc = victim_keep(c, m->fh2, m->name2, &kept);
	if (!rc) {
		rc = csv_fs_rename(c->o->fs, m->fh, m->name, m->fh2, m->name2, m->flags);
		victim_kept(c, kept, !rc);
	}
out:
	pthread_mutex_unlock(&c->o->ns_lock);
	return rc;
}

/* Under ns_lock, so that nobody unlinks the file before it is in the table. */
static int open_locked(struct csv_op_ctx *c, struct csv_fh fh)
{
	int rc = csv_fs_getattr(c->o->fs, fh, &c->r->attr);

	if (rc)
		return rc;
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
