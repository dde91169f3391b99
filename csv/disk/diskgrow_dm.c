/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A disk in use takes the size of its file, which has grown (csv_file_grow()).
 *
 * Only blocks behind the old end come to the map, so the device may go on meanwhile: it gets a longer table.  The VM's I/O waits
 * in the device while the kernel swaps the two, and none of it fails.  If the new table cannot be had, the old one stays.
 *
 * Never resumes a device that somebody else has stopped: a recall, or a change to the way through the owner.
 */
#include "csv/disk/disk_priv.h"

#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "csv/client/client.h"
#include "csv/client/inode.h"
#include "csv/disk/diskjournal.h"
#include "csv/lib/libcsv.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define REFRESH_TRIES 100u

/* Under disk->dm: it has its file, and nobody is taking it away.  *ret_held: it does I/O on the LUN itself. */
static bool in_use(const struct csvd_disk *disk, bool *ret_held)
{
	struct csv_vol *v = disk->v;
	bool ok;

	pthread_mutex_lock(&v->lock);
	ok = disk->active && disk->recall_seq <= disk->seq && !v->downed && !v->state.down;
	*ret_held = disk->held;
	pthread_mutex_unlock(&v->lock);
	return ok;
}

/* Under disk->dm. */
static int table_grow(struct csvd_disk *disk, const struct csvd_extents *x)
{
	struct csv_map_info info;
	int rc = csv_map_info(disk->map, &info);

	if (rc)
		return rc;
	if (info.suspended || info.is_down)
		return -EAGAIN;
	rc = csvd_disk_table_load(disk, x, NULL);
	/* It may be suspended now: with the table that it had it goes on. */
	if (rc && csv_map_resume(disk->map))
		cl_error("volume %s: device %s of VM %s remains suspended: neither the new table "
			 "nor the old one can be activated",
			 disk->v->name, disk->map, disk->vm);
	return rc;
}

int csvd_disk_table_shorten(struct csvd_disk *disk, struct csvd_extents *x, uint64_t size_bytes)
{
	bool held;
	int rc;

	if (!x->whole || x->size < size_bytes)
		return -EBADMSG;
	while (x->e[x->n - 1].file_off >= size_bytes)
		x->n--;
	x->size = size_bytes;
	x->e[x->n - 1].len = size_bytes - x->e[x->n - 1].file_off;
	pthread_mutex_lock(&disk->dm);
	rc = in_use(disk, &held) && held ? table_grow(disk, x) : -EAGAIN;
	/* Also after a failure, which leaves either table: the next extension loads a new one. */
	if (rc)
		csvd_segments_drop(disk, x->kept);
	disk->size = size_bytes;
	disk->version = 0;
	(void)csv_diskjournal_write(disk);
	pthread_mutex_unlock(&disk->dm);
	return rc;
}

/* Under disk->dm. */
static int size_take(struct csvd_disk *disk, const struct csvd_extents *x)
{
	uint64_t size = x->size, old = disk->size;
	bool held;
	int rc = 0;

	if (!in_use(disk, &held))
		return -EAGAIN;
	if (held && !x->whole)
		return -EAGAIN;
	if (size < disk->size)
		return -EBADMSG; /* a file shrinks only after its device */
	if (size == disk->size)
		return 0;
	if (held)
		rc = table_grow(disk, x);
	if (rc)
		return rc;
	cl_notice("volume %s: %s of VM %s has grown from %llu to %llu bytes", disk->v->name, disk->path, disk->vm,
		  (unsigned long long)old, (unsigned long long)size);
	disk->size = size;
	/* The next csvd learns the size of a direct disk from its device; of another it is told here. */
	(void)csv_diskjournal_write(disk);
	return 0;
}

/*
 * A redirected disk is the FUSE file, and newer kernels end an asynchronous read at the size that they have cached.  They discard
 * a refresh that overlaps a write, so the cached size is read back.
 */
static int cached_size_refresh(const struct csvd_disk *disk, uint64_t size)
{
	char path[CSVD_PATH + CL_NAME_MAX + CSV_RPC_TEXT_MAX + 1];
	struct statx st;

	snprintf(path, sizeof(path), "%s/%s", disk->v->path, disk->path);
	for (unsigned i = 0; i < REFRESH_TRIES; i++) {
		if (statx(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW | AT_STATX_FORCE_SYNC, STATX_SIZE, &st) ||
		    statx(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW | AT_STATX_DONT_SYNC, STATX_SIZE, &st))
			return errno == ENOENT ? 0 : -errno;
		if (st.stx_size >= size)
			return 0;
	}
	return -EAGAIN;
}

int csvd_disk_grow(struct csvd_disk *disk, int timeout_ms)
{
	CSVD_CLEANUP_EXTENTS struct csvd_extents x = {0};
	int rc = csvd_extents_fetch(disk, UINT64_MAX, timeout_ms, &x);

	if (!rc && disk->mode == CSV_DISK_REDIRECTED && x.size > disk->size)
		rc = cached_size_refresh(disk, x.size);
	if (rc)
		return rc;
	pthread_mutex_lock(&disk->dm);
	rc = size_take(disk, &x);
	pthread_mutex_unlock(&disk->dm);
	return rc;
}
