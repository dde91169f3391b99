/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See fswindow.h. */
#include "csv/owner/fswindow.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fiemap.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "common/cl_cleanup.h"
#include "csv/owner/fs_priv.h"

#define FREE_SHARE 16u /* thin disks must not find the volume full of unused windows */

struct piece {
	uint64_t off, end;
	uint32_t flags;
};

/* The first extent in a range, clipped to it. 1, 0: there is none, or -errno. */
static int piece_next(struct csv_fs_file *file, uint64_t off, uint64_t end, struct piece *ret)
{
	union {
		struct fiemap m;
		char room[sizeof(struct fiemap) + sizeof(struct fiemap_extent)];
	} u = { .m = { .fm_start = off, .fm_length = end - off, .fm_extent_count = 1 } };
	const struct fiemap_extent *e = u.m.fm_extents;

	*ret = (struct piece){ end, end, 0 };
	if (off < end && ioctl(file->direct, FS_IOC_FIEMAP, &u))
		return -errno;
	if (!u.m.fm_mapped_extents)
		return 0;
	*ret = (struct piece){ MAX(e->fe_logical, off), MIN(e->fe_logical + e->fe_length, end),
			       e->fe_flags };
	return 1;
}

/*
 * XFS keeps blocks beyond the end only for a file that has seen fallocate(), and Linux 6.1 only if
 * the file has no delayed allocation. None arises while a client has a window.
 */
static int delayed_check(struct csv_fs_file *file)
{
	struct piece p = { 0 };
	int rc = csv_fs_size(file, &p.end);

	while (rc >= 0 && (rc = piece_next(file, p.end, INT64_MAX, &p)) > 0)
		if (p.flags & FIEMAP_EXTENT_DELALLOC)
			return -EBUSY;
	return rc;
}

int csv_fs_window_reserve(struct csv_fs_file *file, uint64_t off, uint64_t len,
			  struct csv_wire_extent *ret_window, bool *ret_spare)
{
	struct statvfs space;
	uint64_t kept = 0;
	struct piece p;
	int rc = piece_next(file, off, off + len, &p);

	if (rc < 0 || (rc = delayed_check(file)))
		return rc;
	if (fstatvfs(file->direct, &space))
		return -errno;
	*ret_spare = p.off > off;
	len = *ret_spare ? MIN(p.off - off, space.f_bavail / FREE_SHARE * space.f_frsize)
			 : p.end - off;
	len -= len % CSV_FS_BLOCK;
	if (!len)
		return -ENOSPC;
	/* With wsync the allocation and the new time are in the journal when this returns. */
	rc = fallocate(file->direct, FALLOC_FL_KEEP_SIZE, (off_t)off, (off_t)len)
		     ? -errno
		     : csv_fs_extent(file, off, len, ret_window);
	if (rc >= 0 && (rc = csv_fs_fsync(file)) == 0)
		kept = ret_window->len;
	if (*ret_spare)
		(void)csv_fs_window_free(file, off + kept, len - kept);
	return rc;
}

static void extent_advance(struct csv_wire_extent *e, uint64_t len)
{
	e->file_off += len;
	e->dev_off += len;
	e->len -= len;
}

int csv_fs_window_check(struct csv_fs_file *file, struct csv_wire_extent e)
{
	uint64_t size = 0;
	int rc = csv_fs_size(file, &size);
	bool written = e.file_off + e.len <= size;

	while (rc >= 0 && e.len) {
		struct csv_wire_extent found = { 0 };

		rc = csv_fs_extent(file, e.file_off, e.len, &found);
		if (rc == -ENXIO || (rc >= 0 && found.dev_off != e.dev_off))
			return -ESTALE;
		written &= rc > 0;
		extent_advance(&e, found.len);
	}
	return rc < 0 ? rc : written;
}

int csv_fs_window_rewrite(struct csv_fs_file *file, const char *device, struct csv_wire_extent e,
			  void *buf)
{
	CL_CLEANUP_CLOSE int device_fd = open(device, O_RDONLY | O_DIRECT | O_CLOEXEC);

	if (device_fd < 0)
		return -errno;
	while (e.len) {
		const ssize_t len = (ssize_t)MIN(e.len, CSV_RPC_DATA_MAX);
		ssize_t done = pread(device_fd, buf, len, (off_t)e.dev_off);

		if (done == len)
			done = pwrite(file->direct, buf, len, (off_t)e.file_off);
		if (done != len)
			return done < 0 ? -errno : -EIO;
		extent_advance(&e, len);
	}
	return 0;
}

int csv_fs_window_free(struct csv_fs_file *file, uint64_t off, uint64_t len)
{
	struct piece p = { .end = off };
	int rc;

	while ((rc = piece_next(file, p.end, off + len, &p)) > 0)
		if (p.flags & FIEMAP_EXTENT_UNWRITTEN &&
		    fallocate(file->direct, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
			      (off_t)p.off, (off_t)(p.end - p.off)))
			return -errno;
	return rc;
}
