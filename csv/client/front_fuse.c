/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What the kernel asks of a volume's FUSE mount.  The kernel caches nothing (attribute and entry
 * timeouts 0, direct_io), so that every node sees what the others did, and checks permissions
 * (default_permissions).  The front decides nothing: it translates to csv_call() and csv_inode_*().
 *
 * Only a file that is marked as cached uses the page cache, under a lock that excludes other nodes.
 */
#include "csv/client/front_fuse.h"

#include "common/cl_cleanup.h"
#include "common/cl_wire.h"
#include "csv/client/client.h"
#include "csv/client/locks.h"
#include "csv/client/lookup.h"
#include "csv/client/request_fuse.h"
#include "csv/client/stamp.h"
#include "csv/client/stream.h"

#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define FOPEN_DIRECT_IO		     (1u << 0)
#define FOPEN_PARALLEL_DIRECT_WRITES (1u << 6)

struct msgs {
	struct csv_rpc_msg m, r;
};

static void stat_of(const struct csv_attr *a, struct stat *st)
{
	memset(st, 0, sizeof(*st));
	st->st_ino = a->fh.ino;
	st->st_mode = a->mode & ~CSV_MODE_CACHED;
	st->st_nlink = a->nlink;
	st->st_uid = a->uid;
	st->st_gid = a->gid;
	st->st_rdev = a->rdev;
	st->st_size = (off_t)a->size;
	st->st_blksize = 1u << 20;
	st->st_blocks = (blkcnt_t)a->blocks;
	st->st_atim = csv_timespec(a->atime_ns);
	st->st_mtim = csv_timespec(a->mtime_ns);
	st->st_ctim = csv_timespec(a->ctime_ns);
}

/* The request and the reply of one operation.  NULL: no memory, and the kernel has its answer. */
static struct msgs *msgs_new(fuse_req_t req)
{
	struct msgs *p = calloc(1, sizeof(*p));

	if (!p)
		fuse_reply_err(req, ENOMEM);
	return p;
}

static bool name_set(fuse_req_t req, struct msgs *p, char *to, const char *name)
{
	if (strlen(name) >= CSV_RPC_NAME_MAX) {
		fuse_reply_err(req, ENAMETOOLONG);
		free(p);
		return false;
	}
	strcpy(to, name);
	return true;
}

static void done(fuse_req_t req, struct msgs *p, int rc)
{
	reply_status(req, rc);
	free(p);
}

static void reply_found(fuse_req_t req, struct csv_vol *v, const struct csv_attr *attr, int rc)
{
	struct fuse_entry_param e = {0};
	struct csv_inode *n = rc ? NULL : csv_inode_get(v, attr->fh, 1);

	if (!n) {
		reply_status(req, rc ? rc : -ENOMEM);
		return;
	}
	e.ino = n->id;
	e.generation = attr->fh.gen;
	stat_of(attr, &e.attr);
	if (fuse_reply_entry(req, &e) == -ENOENT)
		csv_inode_forget(v, n, 1);
}

static void reply_entry(fuse_req_t req, struct csv_vol *v, struct msgs *p, int rc)
{
	reply_found(req, v, &p->r.attr, rc);
	free(p);
}

/* For an NFS server.  The id of "." comes from a client's file handle, and may be anything. */
static void handle_lookup(fuse_req_t req, struct csv_vol *v, struct msgs *p, fuse_ino_t id, bool parent)
{
	struct fuse_entry_param root = {.ino = FUSE_ROOT_ID};
	int rc;

	p->m.flags = parent ? CSV_FIND_PARENT : 0;
	p->m.fh = parent ? inode_of(v, id)->fh : (struct csv_fh){.ino = id & CSV_ID_INODE_MASK};
	rc = csv_call(v, CSV_OP_FIND, &p->m, &p->r);
	if (!rc && !parent && (csv_id_of(p->r.attr.fh) != id || p->r.flags & CSV_FIND_ROOT))
		rc = -ESTALE;
	if (rc || !(p->r.flags & CSV_FIND_ROOT)) {
		reply_entry(req, v, p, rc);
		return;
	}
	stat_of(&p->r.attr, &root.attr);
	fuse_reply_entry(req, &root);
	free(p);
}

static void front_lookup(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	struct csv_vol *v = vol_of(req);
	struct csv_attr attr;
	char checked[CSV_RPC_NAME_MAX];
	struct msgs *p;

	if (!name_set(req, NULL, checked, name))
		return;
	if (strcmp(name, ".") != 0 && strcmp(name, "..") != 0)
		reply_found(req, v, &attr, csv_lookup(v, inode_of(v, parent)->fh, checked, &attr));
	else if ((p = msgs_new(req)))
		handle_lookup(req, v, p, parent, name[1]);
}

static void front_forget(fuse_req_t req, fuse_ino_t ino, uint64_t n)
{
	struct csv_vol *v = fuse_req_userdata(req);

	if (ino != FUSE_ROOT_ID)
		csv_inode_forget(v, inode_of(v, ino), n);
	fuse_reply_none(req);
}

static void front_forget_multi(fuse_req_t req, size_t count, struct fuse_forget_data *f)
{
	struct csv_vol *v = fuse_req_userdata(req);

	for (size_t i = 0; i < count; i++)
		if (f[i].ino != FUSE_ROOT_ID)
			csv_inode_forget(v, inode_of(v, f[i].ino), f[i].nlookup);
	fuse_reply_none(req);
}

static void reply_attr(fuse_req_t req, struct msgs *p, int rc)
{
	struct stat st;

	if (rc) {
		done(req, p, rc);
		return;
	}
	stat_of(&p->r.attr, &st);
	fuse_reply_attr(req, &st, 0);
	free(p);
}

static void front_getattr(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	struct csv_vol *v = vol_of(req);
	struct csv_attr attr;
	struct stat st;
	int rc = csv_lookup(v, inode_of(v, ino)->fh, NULL, &attr);

	if (rc) {
		reply_status(req, rc);
		return;
	}
	stat_of(&attr, &st);
	fuse_reply_attr(req, &st, 0);
}

static void front_setattr(fuse_req_t req, fuse_ino_t ino, struct stat *st, int to_set,
			  struct fuse_file_info *fi)
{
	static const struct {
		int fuse;
		uint32_t csv;
	} map[] = {
		{FUSE_SET_ATTR_MODE, CSV_SET_MODE},	  {FUSE_SET_ATTR_UID, CSV_SET_UID},
		{FUSE_SET_ATTR_GID, CSV_SET_GID},	  {FUSE_SET_ATTR_SIZE, CSV_SET_SIZE},
		{FUSE_SET_ATTR_ATIME, CSV_SET_ATIME},	  {FUSE_SET_ATTR_MTIME, CSV_SET_MTIME},
		{FUSE_SET_ATTR_ATIME_NOW, CSV_SET_ATIME_NOW},
		{FUSE_SET_ATTR_MTIME_NOW, CSV_SET_MTIME_NOW},
	};
	struct csv_vol *v = vol_of(req);
	int rc = handle_check(inode_of(v, ino), fi);
	struct msgs *p;

	/* A VM's disk keeps its size, and a VM that was displaced must not change the file. */
	if (rc && to_set & FUSE_SET_ATTR_SIZE) {
		reply_status(req, rc);
		return;
	}
	p = msgs_new(req);
	if (!p)
		return;
	p->m.fh = inode_of(v, ino)->fh;
	for (size_t i = 0; i < CL_ARRAY_LEN(map); i++)
		if (to_set & map[i].fuse)
			p->m.flags |= map[i].csv;
	p->m.attr.mode = st->st_mode;
	p->m.attr.uid = st->st_uid;
	p->m.attr.gid = st->st_gid;
	p->m.attr.size = (uint64_t)st->st_size;
	p->m.attr.atime_ns = st->st_atim.tv_sec * 1000000000ll + st->st_atim.tv_nsec;
	p->m.attr.mtime_ns = st->st_mtim.tv_sec * 1000000000ll + st->st_mtim.tv_nsec;
	reply_attr(req, p, csv_stamp_setattr(v, inode_of(v, ino), &p->m, &p->r));
}

static void front_readlink(fuse_req_t req, fuse_ino_t ino)
{
	struct csv_vol *v = vol_of(req);
	struct msgs *p = msgs_new(req);
	int rc;

	if (!p)
		return;
	p->m.fh = inode_of(v, ino)->fh;
	rc = csv_call(v, CSV_OP_READLINK, &p->m, &p->r);
	if (rc) {
		done(req, p, rc);
		return;
	}
	fuse_reply_readlink(req, p->r.text);
	free(p);
}

static void who_set(fuse_req_t req, struct msgs *p, mode_t mode, dev_t rdev)
{
	const struct fuse_ctx *c = fuse_req_ctx(req);

	p->m.mode = mode;
	p->m.uid = c->uid;
	p->m.gid = c->gid;
	p->m.rdev = rdev;
}

static void front_mknod(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode, dev_t rdev)
{
	struct csv_vol *v = vol_of(req);
	struct msgs *p = msgs_new(req);

	if (!p || !name_set(req, p, p->m.name, name))
		return;
	p->m.fh = inode_of(v, parent)->fh;
	who_set(req, p, mode, rdev);
	reply_entry(req, v, p, csv_call(v, CSV_OP_MKNOD, &p->m, &p->r));
}

static void front_mkdir(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode)
{
	struct csv_vol *v = vol_of(req);
	struct msgs *p = msgs_new(req);

	if (!p || !name_set(req, p, p->m.name, name))
		return;
	p->m.fh = inode_of(v, parent)->fh;
	who_set(req, p, mode, 0);
	reply_entry(req, v, p, csv_call(v, CSV_OP_MKDIR, &p->m, &p->r));
}

static void front_symlink(fuse_req_t req, const char *target, fuse_ino_t parent, const char *name)
{
	struct csv_vol *v = vol_of(req);
	struct msgs *p = msgs_new(req);

	if (!p || !name_set(req, p, p->m.name, name))
		return;
	if (strlen(target) >= sizeof(p->m.text)) {
		done(req, p, -ENAMETOOLONG);
		return;
	}
	strcpy(p->m.text, target);
	p->m.fh = inode_of(v, parent)->fh;
	who_set(req, p, 0777, 0);
	reply_entry(req, v, p, csv_call(v, CSV_OP_SYMLINK, &p->m, &p->r));
}

static void front_link(fuse_req_t req, fuse_ino_t ino, fuse_ino_t parent, const char *name)
{
	struct csv_vol *v = vol_of(req);
	struct msgs *p = msgs_new(req);

	if (!p || !name_set(req, p, p->m.name2, name))
		return;
	p->m.fh = inode_of(v, ino)->fh;
	p->m.fh2 = inode_of(v, parent)->fh;
	reply_entry(req, v, p, csv_call(v, CSV_OP_LINK, &p->m, &p->r));
}

static void front_unlink(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	struct csv_vol *v = vol_of(req);
	struct msgs *p = msgs_new(req);

	if (!p || !name_set(req, p, p->m.name, name))
		return;
	p->m.fh = inode_of(v, parent)->fh;
	done(req, p, csv_call(v, CSV_OP_UNLINK, &p->m, &p->r));
}

static void front_rmdir(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	struct csv_vol *v = vol_of(req);
	struct msgs *p = msgs_new(req);

	if (!p || !name_set(req, p, p->m.name, name))
		return;
	p->m.fh = inode_of(v, parent)->fh;
	done(req, p, csv_call(v, CSV_OP_RMDIR, &p->m, &p->r));
}

static void front_rename(fuse_req_t req, fuse_ino_t parent, const char *name, fuse_ino_t parent2,
			 const char *name2, unsigned flags)
{
	struct csv_vol *v = vol_of(req);
	struct msgs *p = msgs_new(req);

	if (!p || !name_set(req, p, p->m.name, name) || !name_set(req, p, p->m.name2, name2))
		return;
	p->m.fh = inode_of(v, parent)->fh;
	p->m.fh2 = inode_of(v, parent2)->fh;
	p->m.flags = flags;
	done(req, p, csv_call(v, CSV_OP_RENAME, &p->m, &p->r));
}

/*
 * Direct I/O with parallel writes: nothing here relies on the kernel to serialise them.  Kernels
 * have the flag since 6.2 (Debian 12 in its 6.1), libfuse only since 3.15: with an older one
 * reply_open() builds the answer itself.
 */
static void file_info_set(struct fuse_file_info *fi, bool direct)
{
	fi->direct_io = direct;
#ifdef HAVE_STRUCT_FUSE_FILE_INFO_PARALLEL_DIRECT_WRITES
	fi->parallel_direct_writes = direct;
#endif
}

static int reply_open(fuse_req_t req, struct fuse_file_info *fi)
{
#ifdef HAVE_STRUCT_FUSE_FILE_INFO_PARALLEL_DIRECT_WRITES
	return fuse_reply_open(req, fi);
#else
	/*
	 * struct fuse_open_out of linux/fuse.h. An older kernel ignores flags that it does not
	 * know.
	 */
	struct {
		uint64_t fh;
		uint32_t open_flags;
		uint32_t padding;
	} out = {.fh = fi->fh, .open_flags = fi->direct_io ? FOPEN_DIRECT_IO | FOPEN_PARALLEL_DIRECT_WRITES : 0};
	struct iovec v = {&out, sizeof(out)};

	return fuse_reply_iov(req, &v, 1);
#endif
}

static void handle_close(struct csv_vol *v, struct csv_inode *n, const struct fuse_file_info *fi)
{
	/* No process waits for a release, so nothing can interrupt it. */
	csv_call_interrupt_set(NULL, NULL);
	csv_lock_handle_closed(v, n, fi->fh);
	csv_inode_release(v, n);
	free((struct csv_handle *)(uintptr_t)fi->fh);
}

static int handle_open(fuse_req_t req, struct csv_inode *n, struct fuse_file_info *fi, bool created)
{
	struct csv_handle *handle = calloc(1, sizeof(*handle));
	struct csv_vol *v = vol_of(req);
	int rc = handle ? csv_inode_open(v, n, created) : -ENOMEM;

	if (rc) {
		free(handle);
		return rc;
	}
	/* csvd itself opens a VM's redirected disk (csvd_disk_redirected_open()). */
	pthread_mutex_lock(&v->lock);
	for (const struct csv_opener *by = v->opening; by; by = by->next)
		if (by->tid == fuse_req_ctx(req)->pid)
			handle->by = *by;
	pthread_mutex_unlock(&v->lock);
	fi->fh = (uint64_t)(uintptr_t)handle;
	file_info_set(fi, !n->cached || by_of(fi));
	if (!fi->direct_io && (rc = csv_front_cache_lock(req, n, fi)))
		handle_close(v, n, fi);
	return rc;
}

static void front_open(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	struct csv_vol *v = vol_of(req);
	struct csv_inode *n = inode_of(v, ino);
	int rc = handle_open(req, n, fi, false);

	if (rc)
		reply_status(req, rc);
	else if (reply_open(req, fi) == -ENOENT)
		handle_close(v, n, fi);
}

static void front_create(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode,
			 struct fuse_file_info *fi)
{
	struct csv_vol *v = vol_of(req);
	struct msgs *p = msgs_new(req);
	struct fuse_entry_param e = {0};
	struct csv_inode *n;
	int rc;

	if (!p || !name_set(req, p, p->m.name, name))
		return;
	p->m.fh = inode_of(v, parent)->fh;
	who_set(req, p, S_IFREG | (mode & 07777), 0);
	p->m.flags = ((uint32_t)fi->flags & (O_EXCL | O_TRUNC)) | CSV_OPEN_CACHE;
	rc = csv_call(v, CSV_OP_CREATE, &p->m, &p->r);
	n = rc ? NULL : csv_inode_get(v, p->r.attr.fh, 1);
	if (n)
		n->cached = p->r.attr.mode & CSV_MODE_CACHED;
	if (!rc)
		rc = n ? handle_open(req, n, fi, true) : -ENOMEM;
	if (rc) {
		if (n)
			csv_inode_forget(v, n, 1);
		done(req, p, rc);
		return;
	}
	e.ino = n->id;
	e.generation = p->r.attr.fh.gen;
	stat_of(&p->r.attr, &e.attr);
	if (fuse_reply_create(req, &e, fi) == -ENOENT) {
		handle_close(v, n, fi);
		csv_inode_forget(v, n, 1);
	}
	free(p);
}

static void front_release(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	struct csv_vol *v = fuse_req_userdata(req);

	handle_close(v, inode_of(v, ino), fi);
	fuse_reply_err(req, 0);
}

static void front_read(fuse_req_t req, fuse_ino_t ino, size_t size, off_t off,
		       struct fuse_file_info *fi)
{
	struct csv_vol *v = vol_of(req);
	const void *data;
	ssize_t n = csv_inode_read(v, inode_of(v, ino), (uint64_t)off, size, &data);

	if (n < 0)
		fuse_reply_err(req, (int)-n);
	else
		fuse_reply_buf(req, data, (size_t)n);
}

static void front_write(fuse_req_t req, fuse_ino_t ino, const char *buf, size_t size, off_t off,
			struct fuse_file_info *fi)
{
	struct csv_vol *v = vol_of(req);
	const struct csv_write w = {.off = (uint64_t)off,
				    .data = buf,
				    .len = size,
				    .append = fi->flags & O_APPEND,
				    .sync = fi->flags & (O_SYNC | O_DSYNC),
				    .by = by_of(fi)};
	ssize_t n = csv_inode_write(v, inode_of(v, ino), &w);

	if (n < 0)
		fuse_reply_err(req, (int)-n);
	else
		fuse_reply_write(req, (size_t)n);
}

static void front_fsync(fuse_req_t req, fuse_ino_t ino, int datasync, struct fuse_file_info *fi)
{
	struct csv_vol *v = vol_of(req);
	int rc = csv_inode_fsync(v, inode_of(v, ino));

	fuse_reply_err(req, rc < 0 ? -rc : 0);
}

/* Every change of metadata is on the LUN before it is answered. */
static void front_fsyncdir(fuse_req_t req, fuse_ino_t ino, int datasync, struct fuse_file_info *fi)
{
	fuse_reply_err(req, 0);
}

static void front_flush(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	struct csv_vol *v = vol_of(req);
	struct csv_inode *n = inode_of(v, ino);
	int rc = csv_stream_flush(v, n, 0, UINT64_MAX);

	csv_lock_descriptor_closed(v, n, fi->fh, fi->lock_owner);
	reply_status(req, rc);
}

static void front_readdir(fuse_req_t req, fuse_ino_t ino, size_t size, off_t off,
			  struct fuse_file_info *fi)
{
	struct csv_vol *v = vol_of(req);
	CL_CLEANUP_FREE char *out = malloc(size);
	struct msgs *p = msgs_new(req);
	struct cl_reader rd;
	size_t used = 0;
	int rc;

	if (!p)
		return;
	p->m.fh = inode_of(v, ino)->fh;
	p->m.off = (uint64_t)off;
	p->m.len = size;
	rc = out ? csv_call(v, CSV_OP_READDIR, &p->m, &p->r) : -ENOMEM;
	if (rc) {
		done(req, p, rc);
		return;
	}
	cl_reader_init(&rd, p->r.data, p->r.data_bytes);
	while (cl_reader_left(&rd)) {
		char name[CSV_RPC_NAME_MAX];
		struct stat st = {0};
		off_t next;
		size_t n;

		st.st_ino = cl_read_u64(&rd);
		next = (off_t)cl_read_u64(&rd);
		st.st_mode = (mode_t)cl_read_u8(&rd) << 12;
		cl_read_str(&rd, name, sizeof(name));
		if (rd.bad)
			break;
		n = fuse_add_direntry(req, out + used, size - used, name, &st, next);
		if (n > size - used)
			break;
		used += n;
	}
	fuse_reply_buf(req, out, used);
	free(p);
}

static void front_statfs(fuse_req_t req, fuse_ino_t ino)
{
	struct csv_vol *v = vol_of(req);
	struct msgs *p = msgs_new(req);
	struct statvfs s = {.f_namemax = 255};
	int rc;

	if (!p)
		return;
	rc = csv_call(v, CSV_OP_STATFS, &p->m, &p->r);
	if (rc) {
		done(req, p, rc);
		return;
	}
	s.f_bsize = s.f_frsize = p->r.statfs.bsize;
	s.f_blocks = p->r.statfs.blocks;
	s.f_bfree = p->r.statfs.bfree;
	s.f_bavail = p->r.statfs.bavail;
	s.f_files = p->r.statfs.files;
	s.f_ffree = s.f_favail = p->r.statfs.ffree;
	fuse_reply_statfs(req, &s);
	free(p);
}

static void front_fallocate(fuse_req_t req, fuse_ino_t ino, int mode, off_t off, off_t len,
			    struct fuse_file_info *fi)
{
	struct csv_vol *v = vol_of(req);
	int rc = handle_check(inode_of(v, ino), fi);
	struct msgs *p;

	if (rc) {
		reply_status(req, rc);
		return;
	}
	p = msgs_new(req);
	if (!p)
		return;
	p->m.fh = inode_of(v, ino)->fh;
	p->m.flags = (uint32_t)mode;
	p->m.off = (uint64_t)off;
	p->m.len = (uint64_t)len;
	done(req, p, csv_call(v, CSV_OP_FALLOCATE, &p->m, &p->r));
}

static void front_init(void *userdata, struct fuse_conn_info *conn)
{
	/*
	 * Truncation comes as a setattr, which recalls layouts.  The kernel caches nothing that
	 * other nodes may change.
	 */
	conn->want &= ~(unsigned)(FUSE_CAP_ATOMIC_O_TRUNC | FUSE_CAP_WRITEBACK_CACHE |
				  FUSE_CAP_AUTO_INVAL_DATA | FUSE_CAP_READDIRPLUS |
				  FUSE_CAP_READDIRPLUS_AUTO);
	conn->want |= conn->capable & FUSE_CAP_EXPORT_SUPPORT;
	conn->max_write = CSV_RPC_DATA_MAX;
	conn->max_read = 0;
}

const struct fuse_lowlevel_ops csv_front_ops = {
	.init = front_init,
	.lookup = front_lookup,
	.forget = front_forget,
	.forget_multi = front_forget_multi,
	.getattr = front_getattr,
	.setattr = front_setattr,
	.readlink = front_readlink,
	.mknod = front_mknod,
	.mkdir = front_mkdir,
	.symlink = front_symlink,
	.link = front_link,
	.unlink = front_unlink,
	.rmdir = front_rmdir,
	.rename = front_rename,
	.open = front_open,
	.create = front_create,
	.release = front_release,
	.read = front_read,
	.write = front_write,
	.fsync = front_fsync,
	.fsyncdir = front_fsyncdir,
	.flush = front_flush,
	.readdir = front_readdir,
	.statfs = front_statfs,
	.fallocate = front_fallocate,
	.getlk = csv_front_getlk,
	.setlk = csv_front_setlk,
	.flock = csv_front_flock,
	.getxattr = csv_front_getxattr,
	.listxattr = csv_front_listxattr,
	.setxattr = csv_front_setxattr,
	.removexattr = csv_front_removexattr,
	.lseek = csv_front_lseek,
	.copy_file_range = csv_front_copy,
};
