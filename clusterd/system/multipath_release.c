/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * multipathd's map holds the paths exclusively, so csvd cannot use them.  The map is removed only
 * after multipath_keep.c has blacklisted the LUN: otherwise multipathd would create it again, and
 * the cluster setting `multipath` would be ignored.  A map that is in use is never removed.
 */
#include "clusterd/system/multipath_release.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "clusterd/system/check.h"
#include "clusterd/system/exec.h"
#include "clusterd/system/multipath.h"
#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "scsi3pr/disk.h"

#define BLACKLIST_TRIES 30u
#define FLUSH_TRIES	5u /* udev opens a map briefly after each event */
#define POLL_US		500000
#define COMMAND_MS	20000

/* 1, 0 or -errno. */
static int map_find(const struct scsi3pr_lun *lun, struct scsi3pr_holder *ret_map)
{
	for (unsigned i = 0; i < lun->n_paths; i++) {
		int rc = scsi3pr_disk_holder(lun->path[i], 0, ret_map);

		if (rc > 0 && strncmp(ret_map->uuid, "mpath-", 6) == 0)
			return 1;
		if (rc < 0 && rc != -ENOENT) /* the path or its map has just been removed */
			return rc;
	}
	return 0;
}

/* -EBUSY if a file system, swap, md or another map has claimed the device. */
static int claim_check(const char *device)
{
	CL_CLEANUP_CLOSE int fd = open(device, O_RDONLY | O_EXCL | O_NONBLOCK | O_CLOEXEC);

	return fd < 0 && errno != ENOENT && errno != ENXIO ? -errno : 0;
}

/* The maps that kpartx made for partitions ("part1-mpath-...") are removed with their parent. */
static int users_check(const struct scsi3pr_holder *map)
{
	for (unsigned nth = 0;; nth++) {
		struct scsi3pr_holder part;
		int rc = scsi3pr_disk_holder(map->device, nth, &part);

		if (rc == 0 || rc == -ENOENT)
			return nth == 0 ? claim_check(map->device) : 0;
		if (rc > 0)
			rc = strncmp(part.uuid, "part", 4) == 0 ? claim_check(part.device) : -EBUSY;
		if (rc < 0)
			return rc;
	}
}

static int map_check(const struct scsi3pr_lun *lun, struct scsi3pr_holder *ret_map, char *error,
		     size_t cap_bytes)
{
	int found = map_find(lun, ret_map);
	int rc = found > 0 ? users_check(ret_map) : found;

	if (rc == -EBUSY)
		return cd_check_fail(error, cap_bytes, rc,
				     "multipath map %s is in use on this node (see `lsblk %s`)",
				     ret_map->name, ret_map->device);
	if (rc < 0)
		return cd_check_fail(error, cap_bytes, rc,
				     "cannot check for a multipath map of LUN %s: %s", lun->id,
				     strerror(-rc));
	return found;
}

int cd_multipath_map_check(const struct scsi3pr_lun *lun, char *error, size_t cap_bytes)
{
	struct scsi3pr_holder map;

	return map_check(lun, &map, error, cap_bytes);
}

static bool blacklist_wait(const char *id)
{
	for (unsigned i = 0; i < BLACKLIST_TRIES; i++) {
		if (cd_multipath_lists(id))
			return true;
		usleep(POLL_US);
	}
	return false;
}

int cd_multipath_release(const struct scsi3pr_lun *lun, char *error, size_t cap_bytes)
{
	static const char *const reload[] = { "multipathd", "reconfigure", NULL };
	struct scsi3pr_holder map, left;
	const char *const flush[] = { "multipath", "-f", map.name, NULL };
	char output[160] = "";
	int rc = map_check(lun, &map, error, cap_bytes);

	if (rc <= 0)
		return rc;
	if (!blacklist_wait(lun->id))
		return cd_check_fail(error, cap_bytes, -EBUSY,
				     "multipathd maps the LUN as %s; blacklist it and run "
				     "`multipath -f`, or use `cluster set --multipath 1`",
				     map.name);
	(void)cd_exec_run(reload, COMMAND_MS, output, sizeof(output));
	for (unsigned i = 0; i < FLUSH_TRIES && map_find(lun, &left) != 0; i++) {
		if (i > 0)
			usleep(POLL_US);
		(void)cd_exec_run(flush, COMMAND_MS, output, sizeof(output));
	}
	if (map_find(lun, &left) != 0)
		return cd_check_fail(error, cap_bytes, -EBUSY,
				     "`multipath -f %s` did not remove the map (open, or in "
				     "blacklist_exceptions): %.*s",
				     map.name, (int)strcspn(output, "\n"), output);
	cl_notice("LUN %s: taken over from multipathd, map %s was removed", lun->id, map.name);
	return 0;
}
