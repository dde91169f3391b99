/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Extended attributes on the owner's XFS. Decides nothing about who may use which. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/xattr.h>

#include "common/cl_cleanup.h"
#include "csv/owner/fs_priv.h"
#include "csv/rpc/xattr.h"

#define PROC_PATH 32u

/* The xattr calls refuse an O_PATH descriptor, but its link in /proc is the inode itself. */
static int inode_path(struct csv_fs *fs, struct csv_fh fh, char ret_path[PROC_PATH])
{
	int fd = csv_fs_fd(fs, fh, O_PATH | O_NOFOLLOW);

	snprintf(ret_path, PROC_PATH, "/proc/self/fd/%d", fd);
	return fd;
}

long csv_fs_xattr_get(struct csv_fs *fs, struct csv_fh fh, const char *name, void *buf)
{
	char path[PROC_PATH];
	CL_CLEANUP_CLOSE int fd = inode_path(fs, fh, path);
	size_t cap_bytes = buf ? XATTR_SIZE_MAX : 0;
	ssize_t len;

	if (fd < 0)
		return fd;
	len = name ? getxattr(path, name, buf, cap_bytes) : listxattr(path, buf, cap_bytes);
	return len < 0 ? -errno : len;
}

int csv_fs_xattr_set(struct csv_fs *fs, struct csv_fh fh, const char *name, const void *value,
		     size_t len_bytes, int flags)
{
	char path[PROC_PATH];
	CL_CLEANUP_CLOSE int fd = inode_path(fs, fh, path);

	if (fd < 0)
		return fd;
	if (value ? setxattr(path, name, value, len_bytes, flags) : removexattr(path, name))
		return -errno;
	return 0;
}

/* Opening a regular file or a directory costs less than the way through /proc. */
int csv_fs_cached(struct csv_fs *fs, struct csv_fh fh)
{
	CL_CLEANUP_CLOSE int fd = csv_fs_fd(fs, fh, O_RDONLY | O_NONBLOCK);

	if (fd < 0)
		return fd;
	return fgetxattr(fd, CSV_XATTR_CACHED, NULL, 0) >= 0 ? 1 : errno == ENODATA ? 0 : -errno;
}
