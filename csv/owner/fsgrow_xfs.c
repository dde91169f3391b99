/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The owner's XFS takes the room that its device has gained, and discards its free space. */
#include "csv/owner/fs_priv.h"

#include "common/cl_cleanup.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <xfs/xfs.h>

int csv_fs_expand(struct csv_fs *fs)
{
	CL_CLEANUP_CLOSE int device = open(fs->device, O_RDONLY | O_CLOEXEC);
	struct xfs_fsop_geom now;
	struct xfs_growfs_data want;
	uint64_t bytes;

	if (device < 0 || ioctl(device, BLKGETSIZE64, &bytes) || ioctl(fs->root, XFS_IOC_FSGEOMETRY, &now))
		return -errno;
	want.newblocks = bytes / now.blocksize;
	want.imaxpct = now.imaxpct;
	if (want.newblocks <= now.datablocks)
		return 0;
	return ioctl(fs->root, XFS_IOC_FSGROWFSDATA, &want) ? -errno : 0;
}

int csv_fs_trim(struct csv_fs *fs, unsigned part)
{
	struct fstrim_range range = {.minlen = 1u << 20};
	struct xfs_fsop_geom now;

	if (ioctl(fs->root, XFS_IOC_FSGEOMETRY, &now))
		return -errno;
	if (part >= now.agcount)
		return -ERANGE;
	/* Linux 6.1 discards every free extent that a range touches, so smaller parts would repeat work. */
	range.len = (uint64_t)now.agblocks * now.blocksize;
	range.start = part * range.len;
	return ioctl(fs->root, FITRIM, &range) ? -errno : 0;
}
