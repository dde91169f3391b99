/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Shared by the files that answer FUSE requests. */
#ifndef CSV_CLIENT_REQUEST_FUSE_H
#define CSV_CLIENT_REQUEST_FUSE_H

#include <errno.h>

#include "csv/client/client.h"
#include "csv/client/front_fuse.h"
#include "csv/client/inode.h"

/* An open file description. fuse_file_info.fh points to it, and identifies it, until the release.
 */
struct csv_handle {
	struct csv_opener by; /* tid 0: not the redirected disk of a VM */
};

static inline bool interrupted(void *arg)
{
	return fuse_req_interrupted(arg);
}

static inline struct csv_vol *vol_of(fuse_req_t req)
{
	csv_call_interrupt_set(interrupted, req);
	return fuse_req_userdata(req);
}

static inline struct csv_inode *inode_of(struct csv_vol *v, fuse_ino_t ino)
{
	return ino == FUSE_ROOT_ID ? v->root : csv_inode_by_id(v, ino);
}

/* A redirected disk of a VM, or NULL. */
static inline struct csv_opener *by_of(const struct fuse_file_info *fi)
{
	struct csv_handle *handle = fi ? (struct csv_handle *)(uintptr_t)fi->fh : NULL;

	return handle && handle->by.tid ? &handle->by : NULL;
}

/* Whether a descriptor may be used for more than reads and writes: 0 or -errno. */
static inline int handle_check(const struct csv_inode *inode, const struct fuse_file_info *fi)
{
	return by_of(fi) ? -ETXTBSY : inode->lock_lost ? -EIO : 0;
}

/* rc: the result of csv_call(). */
static inline void reply_status(fuse_req_t req, int rc)
{
	fuse_reply_err(req, rc > 0 ? EIO : -rc);
}

/* locks_fuse.c */
void csv_front_getlk(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, struct flock *lock);
void csv_front_setlk(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, struct flock *lock,
		     int sleep);
void csv_front_flock(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, int op);
/* For an open of a cached file. -EBUSY: an open on another node conflicts. */
int csv_front_cache_lock(fuse_req_t req, struct csv_inode *inode, const struct fuse_file_info *fi);

/* xattr_fuse.c */
void csv_front_getxattr(fuse_req_t req, fuse_ino_t ino, const char *name, size_t size);
void csv_front_listxattr(fuse_req_t req, fuse_ino_t ino, size_t size);
void csv_front_setxattr(fuse_req_t req, fuse_ino_t ino, const char *name, const char *value,
			size_t size, int flags);
void csv_front_removexattr(fuse_req_t req, fuse_ino_t ino, const char *name);

/* range_fuse.c */
void csv_front_lseek(fuse_req_t req, fuse_ino_t ino, off_t off, int whence,
		     struct fuse_file_info *fi);
void csv_front_copy(fuse_req_t req, fuse_ino_t from, off_t from_off, struct fuse_file_info *from_fi,
		    fuse_ino_t to, off_t to_off, struct fuse_file_info *to_fi, size_t len,
		    int flags);

#endif
