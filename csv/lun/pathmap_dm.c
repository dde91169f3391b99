/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The map of a LUN, with one path or several; see csv/lun/map.h.  dm-multipath with one path in it: the
 * kernel holds back what the path did not answer, and never chooses another by itself.
 */
#include "csv/lun/map_priv.h"

#include "common/cl_cleanup.h"
#include "common/cl_types.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <linux/fs.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#define TEXT_MAX 512u
/* The uuid records whether the path may change, so that a restarted csvd knows. */
#define UUID_FAILOVER "lun-"
#define UUID_SINGLE   "single-"

int csv_pathmap_name(const char *volume, unsigned lane, char *ret_name)
{
	if (!cl_name_valid(volume))
		return -EINVAL;
	snprintf(ret_name, CSV_MAP_NAME_MAX, "hf-%s-lun%.0u", volume, lane);
	return 0;
}

/* One feature, no hardware handler; one group, the first; a selector without arguments, one path without any. */
static int table_load(const char *name, const char *device)
{
	CL_CLEANUP_CLOSE int fd = open(device, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	char params[128];
	uint64_t size_bytes;
	struct stat st;

	if (fd < 0 || fstat(fd, &st) < 0)
		return -errno;
	if (!S_ISBLK(st.st_mode))
		return -ENOTBLK;
	if (ioctl(fd, BLKGETSIZE64, &size_bytes) < 0)
		return -errno;
	snprintf(params, sizeof(params), "1 queue_if_no_path 0 1 1 round-robin 0 1 0 %u:%u",
		 major(st.st_rdev), minor(st.st_rdev));
	return csv_dm_load(name, size_bytes, "multipath", params);
}

static int map_create(const char *volume, unsigned lane, const char *device, const char *uuid_prefix)
{
	char name[CSV_MAP_NAME_MAX], uuid[CSV_MAP_NAME_MAX];
	int ret = csv_pathmap_name(volume, lane, name);

	if (ret < 0)
		return ret;
	snprintf(uuid, sizeof(uuid), "%s%s%s%.0u", uuid_prefix, volume, lane ? "#" : "", lane);
	ret = csv_dm_create(name, uuid, NULL);
	if (ret < 0)
		return ret;
	ret = table_load(name, device);
	if (ret == 0)
		ret = csv_dm_simple(DM_DEV_SUSPEND, name, 0);
	if (ret < 0)
		(void)csv_dm_simple(DM_DEV_REMOVE, name, 0);
	return ret;
}

int csv_pathmap_create(const char *volume, unsigned lane, const char *device)
{
	return map_create(volume, lane, device, UUID_FAILOVER);
}

int csv_pathmap_create_single(const char *volume, const char *device)
{
	return map_create(volume, 0, device, UUID_SINGLE);
}

/* "/dev/sda" of 8:0. */
static void path_name(dev_t dev, char *out, size_t cap_bytes)
{
	char link[64], to[TEXT_MAX];
	const char *base;
	ssize_t n;

	snprintf(out, cap_bytes, "%u:%u", major(dev), minor(dev));
	snprintf(link, sizeof(link), "/sys/dev/block/%u:%u", major(dev), minor(dev));
	n = readlink(link, to, sizeof(to) - 1);
	if (n <= 0)
		return;
	to[n] = '\0';
	base = strrchr(to, '/');
	snprintf(out, cap_bytes, "/dev/%.32s", base ? base + 1 : to);
}

/* The first word of the form 8:0, and the one after it. */
static bool path_find(const char *text, dev_t *ret_path, char *ret_next)
{
	unsigned major_n, minor_n;

	for (const char *word = text; word; word = strchr(word, ' ')) {
		word += *word == ' ';
		*ret_next = '\0';
		if (sscanf(word, "%u:%u %c", &major_n, &minor_n, ret_next) >= 2) {
			*ret_path = makedev(major_n, minor_n);
			return true;
		}
	}
	return false;
}

int csv_pathmap_look(const char *volume, unsigned lane, struct csv_pathmap *ret_map)
{
	char name[CSV_MAP_NAME_MAX], type[DM_MAX_TYPE_NAME], text[TEXT_MAX], state;
	struct csv_map_info info;
	int ret = csv_pathmap_name(volume, lane, name);

	*ret_map = (struct csv_pathmap){ 0 };
	if (ret == 0)
		ret = csv_map_info(name, &info);
	if (ret == 0 && !info.is_path)
		return -ENXIO;
	if (ret == 0)
		ret = csv_dm_text(name, 0, type, text, sizeof(text));
	if (ret < 0)
		return ret;
	if (!path_find(text, &ret_map->path, &state))
		return -EBADMSG;
	ret_map->dev = info.dev;
	ret_map->single = strncmp(info.uuid, UUID_SINGLE, strlen(UUID_SINGLE)) == 0;
	ret_map->held = info.suspended;
	ret_map->failed = state == 'F';
	path_name(ret_map->path, ret_map->path_name, sizeof(ret_map->path_name));
	return 0;
}

int csv_pathmap_hold(const char *volume, unsigned lane)
{
	char name[CSV_MAP_NAME_MAX];
	struct csv_pathmap map;
	int ret = csv_pathmap_look(volume, lane, &map);

	if (ret < 0 || map.held)
		return ret;
	(void)csv_pathmap_name(volume, lane, name);
	/* NOFLUSH: what has failed stays here; what is under way is waited for all the same. */
	return csv_dm_simple(DM_DEV_SUSPEND, name,
			     DM_SUSPEND_FLAG | DM_SKIP_LOCKFS_FLAG | DM_NOFLUSH_FLAG);
}

int csv_pathmap_use(const char *volume, unsigned lane, const char *device)
{
	char name[CSV_MAP_NAME_MAX];
	struct csv_pathmap map;
	int ret = csv_pathmap_look(volume, lane, &map);

	if (ret < 0)
		return ret;
	if (!map.held)
		return -EBUSY;
	(void)csv_pathmap_name(volume, lane, name);
	ret = table_load(name, device);
	return ret < 0 ? ret : csv_dm_simple(DM_DEV_SUSPEND, name, 0);
}

int csv_pathmap_resume(const char *volume, unsigned lane)
{
	char name[CSV_MAP_NAME_MAX];
	int ret = csv_pathmap_name(volume, lane, name);

	return ret < 0 ? ret : csv_map_resume(name);
}

int csv_pathmap_continue(const char *volume, const struct csv_pathmap *lanes, unsigned count,
			 const char *device, bool fenced)
{
	int ret = 0;

	for (unsigned i = 0; i < count; i++)
		if (fenced && !lanes[i].held)
			return -EBUSY;
	for (unsigned i = 0; i < count && ret == 0; i++) {
		if (lanes[i].held && (fenced || strcmp(lanes[i].path_name, device) == 0))
			ret = csv_pathmap_use(volume, i, device);
		else
			ret = csv_pathmap_resume(volume, i);
	}
	return ret;
}

int csv_pathmap_revive(const char *volume, unsigned lane, const char *device)
{
	char name[CSV_MAP_NAME_MAX];
	struct csv_map_info info;
	int ret = csv_pathmap_name(volume, lane, name);

	if (ret == 0)
		ret = csv_map_info(name, &info);
	if (ret == 0 && info.is_down)
		ret = table_load(name, device);
	return ret < 0 ? ret : csv_dm_simple(DM_DEV_SUSPEND, name, 0);
}

int csv_pathmap_resize(const char *volume, unsigned lane)
{
	char name[CSV_MAP_NAME_MAX];
	struct csv_pathmap map;
	int ret = csv_pathmap_look(volume, lane, &map);

	if (ret < 0)
		return ret;
	if (map.failed || map.held)
		return -EAGAIN;
	(void)csv_pathmap_name(volume, lane, name);
	ret = table_load(name, map.path_name);
	if (ret == 0)
		ret = csv_dm_simple(DM_DEV_SUSPEND, name, DM_SUSPEND_FLAG | DM_SKIP_LOCKFS_FLAG | DM_NOFLUSH_FLAG);
	/* Always: it must not stay suspended. */
	return csv_dm_simple(DM_DEV_SUSPEND, name, 0) < 0 && ret == 0 ? -EIO : ret;
}

int csv_pathmap_retry(const char *volume, unsigned lane)
{
	char name[CSV_MAP_NAME_MAX], text[64];
	struct csv_pathmap map;
	int ret = csv_pathmap_look(volume, lane, &map);

	if (ret < 0 || !map.failed)
		return ret;
	(void)csv_pathmap_name(volume, lane, name);
	snprintf(text, sizeof(text), "reinstate_path %u:%u", major(map.path), minor(map.path));
	return csv_dm_message(name, text);
}

int csv_pathmap_remove_deferred(const char *volume, unsigned lane)
{
	char name[CSV_MAP_NAME_MAX];
	struct csv_pathmap map;
	int ret = csv_pathmap_look(volume, lane, &map);

	if (ret < 0)
		return ret;
	(void)csv_pathmap_name(volume, lane, name);
	return csv_dm_simple(DM_DEV_REMOVE, name, DM_DEFERRED_REMOVE);
}
