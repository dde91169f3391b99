/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The owner's ioctls on XFS: growth, discard of free space, lookup by inode number, and the reserve pool. */
#include "csv/owner/fs_priv.h"

#include "common/cl_cleanup.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <pthread.h>
#include <sys/ioctl.h>
#include <sys/xattr.h>
#include <xfs/xfs.h>

#define LOAN_BLOCKS 256u /* far more than the removal of an attribute reserves */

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

int csv_fs_find(struct csv_fs *fs, uint64_t ino, struct csv_attr *ret_attr)
{
	struct xfs_bstat found = {0};
	__u64 wanted = ino;
	struct xfs_fsop_bulkreq request = {.lastip = &wanted, .icount = 1, .ubuffer = &found};

	if (ioctl(fs->root, XFS_IOC_FSBULKSTAT_SINGLE, &request))
		return errno == EINVAL || errno == ENOENT ? -ESTALE : -errno;
	return csv_fs_getattr(fs, (struct csv_fh){.ino = ino, .gen = found.bs_gen}, ret_attr);
}

/*
 * XFS reserves blocks to remove an attribute, and takes them from its reserve pool only for root's
 * namespaces.  So on a full volume the pool lends some.  If another writer takes them meanwhile,
 * the next blocks that are freed refill the pool, and half of the pool is never lent.
 */
int csv_fs_attribute_remove(int fd, const char *name)
{
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
	struct xfs_fsop_resblks pool, smaller = { 0 };
	int rc = fremovexattr(fd, name) ? -errno : 0;

	if (rc != -ENOSPC)
		return rc;
	pthread_mutex_lock(&lock);
	if (!ioctl(fd, XFS_IOC_GET_RESBLKS, &pool) && pool.resblks_avail > pool.resblks / 2 + LOAN_BLOCKS) {
		smaller.resblks = pool.resblks_avail - LOAN_BLOCKS;
		if (!ioctl(fd, XFS_IOC_SET_RESBLKS, &smaller)) {
			rc = fremovexattr(fd, name) ? -errno : 0;
			(void)ioctl(fd, XFS_IOC_SET_RESBLKS, &pool); /* ENOSPC: set, but not yet refilled */
		}
	}
	pthread_mutex_unlock(&lock);
	return rc;
}
