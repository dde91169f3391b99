/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See mountmap.h. */
#include "csv/lun/mountmap.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <linux/fs.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "csv/lun/map_priv.h"

/* The number of targets that were added. */
static size_t linear_add(struct csv_dm_target *t, dev_t below, uint64_t from, uint64_t to)
{
	*t = (struct csv_dm_target){ from, to - from, "linear", "" };
	(void)snprintf(t->params, sizeof(t->params), "%u:%u %llu", major(below), minor(below),
		       (unsigned long long)from / 512);
	return from < to;
}

int csv_mountmap_load(const struct csv_mountmap *map, const struct csv_extent *dropped, size_t n)
{
	struct csv_dm_target targets[2 * CSV_MOUNTMAP_EXTENTS + 1];
	uint64_t size_bytes = 0, at = 0;
	size_t count = 0;
	struct stat st;
	int rc;

	if (fstat(map->data_fd, &st) < 0 || ioctl(map->data_fd, BLKGETSIZE64, &size_bytes) < 0)
		return -errno;
	for (size_t i = 0; i < n; i++) {
		const struct csv_extent *e = &dropped[i];

		if (i == CSV_MOUNTMAP_EXTENTS || e->dev_off < at)
			return -EINVAL;
		count += linear_add(targets + count, st.st_rdev, at, e->dev_off);
		targets[count++] = (struct csv_dm_target){ e->dev_off, e->len, "zero", "" };
		at = e->dev_off + e->len;
	}
	count += linear_add(targets + count, st.st_rdev, at, size_bytes);
	rc = csv_dm_load_all(map->name, targets, count);
	return rc < 0 ? rc : csv_dm_simple(DM_DEV_SUSPEND, map->name, DM_SKIP_LOCKFS_FLAG);
}

int csv_mountmap_open(const char *volume, const char *data_device, struct csv_mountmap *ret)
{
	char uuid[CSV_MAP_NAME_MAX];
	dev_t dev = 0;
	int rc;

	(void)snprintf(ret->name, sizeof(ret->name), "hf-%s-mount", volume);
	(void)snprintf(uuid, sizeof(uuid), "mount-%s", volume);
	(void)csv_map_remove(ret->name, false); /* of a csvd that was killed in here */
	ret->fd = -1;
	ret->data_fd = open(data_device, O_RDWR | O_DIRECT | O_CLOEXEC);
	if (ret->data_fd < 0)
		return -errno;
	rc = csv_dm_create(ret->name, uuid, &dev);
	if (rc == 0) /* never activated: fails if the kernel lacks this target */
		rc = csv_dm_load(ret->name, 4096, "zero", "");
	if (rc == 0)
		rc = csv_mountmap_load(ret, NULL, 0);
	if (rc == 0)
		rc = ret->fd = csv_map_open(ret->name, O_RDONLY);
	if (rc >= 0)
		rc = csv_dm_simple(DM_DEV_REMOVE, ret->name, DM_DEFERRED_REMOVE);
	if (rc < 0)
		csv_mountmap_close(ret);
	(void)snprintf(ret->device, sizeof(ret->device), "/dev/dm-%u", minor(dev));
	return rc;
}

void csv_mountmap_close(struct csv_mountmap *map)
{
	if (map->fd >= 0)
		close(map->fd);
	close(map->data_fd);
	(void)csv_map_remove(map->name, false);
}
