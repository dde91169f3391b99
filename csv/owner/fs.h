/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The owner's XFS: mounted where nobody but this process can reach it (a detached mount, in no
 * mount namespace at all), and used by inode handle, never by path.
 *
 * Name space operations take the caller's credentials as data: csvd runs as root, and the FUSE
 * front checks permissions.  Mounted with wsync, so that what was answered survives the owner.
 * Every call blocks, and any thread may call.  The caller serialises writes of one file that are
 * not block-aligned, and changes of its size.
 *
 * 0 or -errno; -ESTALE: there is no such inode (any more).
 */
#ifndef CSV_FS_H
#define CSV_FS_H

#include "csv/owner/layout.h"
#include "csv/rpc/proto.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define CSV_FS_BLOCK 4096u
#define CSV_FS_TEXT  256u

struct csv_fs;
struct csv_fs_file; /* an open regular file of the owner */

/* device is a block device with XFS. error gets one line for people (CSV_FS_TEXT bytes). */
int csv_fs_mount(const char *device, struct csv_fs **ret_fs, char *error);
/*
 * Syncs, unmounts and waits until the kernel has released the device (it can be opened
 * exclusively): only then is the volume unmounted.  -EBUSY: it was not released within timeout_ms;
 * fs is gone in any case.
 */
int csv_fs_umount(struct csv_fs *fs, int timeout_ms);
bool csv_fs_is_shut_down(struct csv_fs *fs);
/* Unmounts and mounts again; no file is open.  After a failure, all calls fail until it succeeds. */
int csv_fs_remount(struct csv_fs *fs, char *error);
int csv_fs_sync(struct csv_fs *fs);
/* As large as its device can hold, while it is used (fsgrow_xfs.c). */
int csv_fs_expand(struct csv_fs *fs);
/* Discards the free space of one allocation group.  -ERANGE: there is no such group. */
int csv_fs_trim(struct csv_fs *fs, unsigned part);

struct csv_fh csv_fs_root_fh(const struct csv_fs *fs);
int csv_fs_root(struct csv_fs *fs, struct csv_attr *ret_attr);
int csv_fs_lookup(struct csv_fs *fs, struct csv_fh dir, const char *name, struct csv_attr *ret_attr);
/* Walks a relative path without links and without leaving the volume. */
int csv_fs_resolve(struct csv_fs *fs, const char *path, struct csv_attr *ret_attr);
int csv_fs_find(struct csv_fs *fs, uint64_t ino, struct csv_attr *ret_attr);
int csv_fs_getattr(struct csv_fs *fs, struct csv_fh fh, struct csv_attr *ret_attr);
/* All but CSV_SET_SIZE. */
int csv_fs_setattr(struct csv_fs *fs, struct csv_fh fh, const struct csv_attr *attr, uint32_t valid);
int csv_fs_readlink(struct csv_fs *fs, struct csv_fh fh, char *ret_text, size_t cap_bytes);
/*
 * Entries from cookie on as {u64 ino, u64 next cookie, u8 d_type, str name}, little-endian.  Bytes or
 * -errno; *ret_eof: there are no more.
 */
long csv_fs_readdir(struct csv_fs *fs, struct csv_fh fh, uint64_t cookie, void *buf,
		    size_t cap_bytes, bool *ret_eof);
int csv_fs_statfs(struct csv_fs *fs, struct csv_statfs *ret_statfs);
/*
 * As attr has mode (with its type: regular, fifo, socket, device, or directory), uid, gid and rdev; a
 * symbolic link has uid and gid.
 */
int csv_fs_make(struct csv_fs *fs, struct csv_fh dir, const char *name, const struct csv_attr *attr,
		struct csv_attr *ret_attr);
int csv_fs_symlink(struct csv_fs *fs, struct csv_fh dir, const char *name, const char *target,
		   const struct csv_attr *attr, struct csv_attr *ret_attr);
int csv_fs_link(struct csv_fs *fs, struct csv_fh fh, struct csv_fh dir, const char *name,
		struct csv_attr *ret_attr);
int csv_fs_unlink(struct csv_fs *fs, struct csv_fh dir, const char *name, bool directory);
int csv_fs_rename(struct csv_fs *fs, struct csv_fh from, const char *name, struct csv_fh to,
		  const char *name2, unsigned flags);

/*
 * The hidden folder .holdfast/orphan, made when it is needed.  A link there keeps an unlinked
 * file's inode.
 */
int csv_fs_orphan_add(struct csv_fs *fs, struct csv_fh fh);
int csv_fs_orphan_delete(struct csv_fs *fs, struct csv_fh fh);
/* Calls fn for each; fn may delete it. */
int csv_fs_orphan_each(struct csv_fs *fs, void (*fn)(void *arg, struct csv_fh fh), void *arg);

/* ---- extended attributes (fsxattr.c) ---- */
/* The value, or without a name the list of names; buf has 64 KiB. Bytes or -errno. */
long csv_fs_xattr_get(struct csv_fs *fs, struct csv_fh fh, const char *name, void *buf);
/* value NULL removes the attribute. */
int csv_fs_xattr_set(struct csv_fs *fs, struct csv_fh fh, const char *name, const void *value,
		     size_t len_bytes, int flags);
/* 1 if the inode has CSV_XATTR_CACHED, 0 or -errno. */
int csv_fs_cached(struct csv_fs *fs, struct csv_fh fh);

/* ---- data (fsdata.c) ---- */
int csv_fs_file_open(struct csv_fs *fs, struct csv_fh fh, struct csv_fs_file **ret_file);
void csv_fs_file_close(struct csv_fs_file *file);
/* off and len any; buf aligned to CSV_FS_BLOCK with CSV_FS_BLOCK * 2 to spare. *ret_data points into it. */
int csv_fs_read(struct csv_fs_file *file, uint64_t off, size_t len, void *buf, const void **ret_data,
		size_t *ret_len);
/* Durable when it returns. *ret_map_changed: blocks may have been allocated. */
int csv_fs_write(struct csv_fs_file *file, uint64_t off, const void *data, size_t len,
		 bool *ret_map_changed);
int csv_fs_truncate(struct csv_fs_file *file, uint64_t size);
int csv_fs_fallocate(struct csv_fs_file *file, int mode, uint64_t off, uint64_t len);
int csv_fs_zero(struct csv_fs_file *file, uint64_t off, uint64_t len);
/*
 * Reserves the blocks from the file's end up to size, which stays as it is.  -ENOSPC: they are not there, and nothing is reserved.
 */
int csv_fs_reserve(struct csv_fs_file *file, uint64_t size);
/* As XFS counts them: at most 8 GiB each, reserved ones included. */
int csv_fs_extent_count(struct csv_fs_file *file, uint32_t *ret_count);
/*
 * Adds blocks behind the file's end, written with zeros, up to size, and step_bytes at most.  Never makes it smaller.  *ret_size:
 * what it is now, which is durable once it is size.
 */
int csv_fs_grow(struct csv_fs_file *file, uint64_t size, uint64_t step_bytes, uint64_t *ret_size);
/* whence: SEEK_DATA or SEEK_HOLE. */
int csv_fs_seek(struct csv_fs_file *file, uint64_t off, int whence, uint64_t *ret_off);
int csv_fs_fsync(struct csv_fs_file *file);
int csv_fs_touch(struct csv_fs_file *file);
int csv_fs_size(struct csv_fs_file *file, uint64_t *ret_size);
/* The record in the file itself; all zero if it has none. -EBADMSG: what it has is no record. */
int csv_fs_record_get(struct csv_fs_file *file, struct csv_xrecord *ret_record);
/* NULL: removes it. */
int csv_fs_record_set(struct csv_fs_file *file, const struct csv_xrecord *record);
/* Makes the contents permanent, and the file no single VM's. */
int csv_fs_seal(struct csv_fs_file *file);
/* 0, -EPERM: the file is sealed, or another -errno. */
int csv_fs_writable(struct csv_fs_file *file);
/* Removes CL_TRACK_UNEDITED, which csv_fs_record_set() sets. */
int csv_fs_edited(struct csv_fs_file *file);
/*
 * The extents that may be used directly: fsync, drop of cached pages, FIEMAP twice with the same
 * answer (rules B7, B8, B9).  Only extents that are written, unshared, aligned and below the last
 * whole block of the file.  At most cap of them, from an aligned offset on.  *ret_cover is
 * CSV_LAYOUT_WHOLE, CSV_LAYOUT_MORE, or 0 if they leave a hole.
 */
int csv_fs_map(struct csv_fs_file *file, uint64_t from, struct csv_wire_extent *ret_extents, size_t cap,
	       size_t *ret_n, uint64_t *ret_size, uint32_t *ret_cover);
/* Where the start of a range lies.  1: written; 0: reserved; -ENXIO: neither. */
int csv_fs_extent(struct csv_fs_file *file, uint64_t off, uint64_t len, struct csv_wire_extent *ret);

#endif
