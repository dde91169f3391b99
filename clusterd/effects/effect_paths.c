/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The paths of one LUN, and the keys there; see effect_paths.h. */
#include "clusterd/effects/effect_paths.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "clusterd/system/path_setup.h"
#include "common/cl_log.h"
#include "scsi3pr/disk.h"

void cd_paths_close(struct cd_paths *paths)
{
	for (unsigned i = 0; i < paths->n; i++)
		scsi3pr_close(paths->dev[i]);
	paths->n = 0;
}

int cd_paths_open(const char *id, bool any, struct cd_paths *paths, char *error, size_t cap_bytes)
{
	char text[SCSI3PR_TEXT_MAX];
	int rc = scsi3pr_lun_find(id, &paths->lun);

	paths->n = 0;
	if (rc < 0 && rc != -ENODEV) {
		snprintf(error, cap_bytes, "LUN %.64s: cannot list this node's disks: %s", id,
			 strerror(-rc));
		return rc;
	}
	if (rc < 0 || !paths->lun.n_paths) {
		snprintf(error, cap_bytes, "LUN %s is not visible on this node", id);
		return -ENODEV;
	}
	if (paths->lun.n_more)
		cl_warning("LUN %s has %u paths on this node: %u of them are neither registered nor used",
			   id, paths->lun.n_paths + paths->lun.n_more, paths->lun.n_more);
	for (unsigned i = 0; i < paths->lun.n_paths; i++) {
		/* path[i] is always that of dev[i]. */
		memmove(paths->lun.path[paths->n], paths->lun.path[i], sizeof(paths->lun.path[i]));
		rc = scsi3pr_open(paths->lun.path[paths->n], 0, &paths->dev[paths->n], text);
		if (rc < 0) {
			snprintf(error, cap_bytes, "LUN %.64s: %.110s", id, text);
			if (any)
				continue;
			cd_paths_close(paths);
			return rc;
		}
		paths->n++;
	}
	return paths->n ? 0 : rc;
}

int cd_path_say(char *error, size_t cap_bytes, int rc, struct scsi3pr_dev *dev, const char *what)
{
	snprintf(error, cap_bytes, "%s: %s: %.120s", scsi3pr_name(dev), what, scsi3pr_error(dev));
	return rc;
}

int cd_path_size(struct scsi3pr_dev *dev, const char *path, uint64_t *ret_bytes, char *error, size_t cap_bytes)
{
	struct scsi3pr_disk disk = { 0 };
	int rc = cd_path_setup(dev, CD_RESCAN_IF_STALE, error, cap_bytes);

	/* A path without the key carries no data, and is rescanned when it is registered. */
	if (rc < 0 && rc != -EBADE)
		return rc;
	rc = scsi3pr_disk_read(path, &disk);
	if (rc < 0)
		snprintf(error, cap_bytes, "%.64s: cannot read the size: %s", path, strerror(-rc));
	*ret_bytes = disk.size_bytes;
	return rc;
}

int cd_path_identity(struct scsi3pr_dev *dev, const char *id, char *error, size_t cap_bytes)
{
	struct scsi3pr_lun lun;
	int rc = scsi3pr_identify(dev, &lun);

	if (rc < 0)
		return cd_path_say(error, cap_bytes, rc, dev, "identify the LUN");
	if (strcasecmp(lun.id, id) == 0)
		return 0;
	snprintf(error, cap_bytes, "%.32s is another LUN now, %.64s: the array's mapping has changed", scsi3pr_name(dev), lun.id);
	return -ENXIO;
}

void cd_path_drop(struct cd_paths *paths, unsigned i)
{
	scsi3pr_close(paths->dev[i]);
	paths->n--;
	memmove(&paths->dev[i], &paths->dev[i + 1], (paths->n - i) * sizeof(paths->dev[0]));
	memmove(&paths->lun.path[i], &paths->lun.path[i + 1],
		(paths->n - i) * sizeof(paths->lun.path[0]));
}

int cd_paths_key_remove(struct cd_paths *paths, uint64_t key, uint64_t old, bool reset, char *error, size_t cap_bytes)
{
	struct scsi3pr_fence fence;

	(void)scsi3pr_fence_any(paths->dev, paths->n, key, old, &fence);
	if (fence.proof == SCSI3PR_KEY_ABSENT && reset)
		(void)scsi3pr_drain_any(paths->dev, paths->n, key, old, &fence);
	if (fence.proof == SCSI3PR_FENCED || fence.proof == (reset ? SCSI3PR_DRAINED : SCSI3PR_KEY_ABSENT))
		return 0;
	snprintf(error, cap_bytes, "%.180s", fence.text);
	return fence.error ? fence.error : -ETIMEDOUT;
}

int cd_paths_keys_read(struct cd_paths *paths, struct scsi3pr_keys *ret_keys, char *error, size_t cap_bytes)
{
	int rc = -ENODEV;

	for (unsigned i = 0; i < paths->n && scsi3pr_is_path_error(rc); i++) {
		rc = scsi3pr_keys_read(paths->dev[i], ret_keys);
		if (rc < 0)
			cd_path_say(error, cap_bytes, rc, paths->dev[i], "read the keys");
	}
	return rc;
}

int cd_paths_keys_remove(struct cd_paths *paths, uint64_t key, uint64_t stays, enum cd_keys_of of, char *error,
			 size_t cap_bytes)
{
	struct scsi3pr_keys keys = { 0 };
	int rc = cd_paths_keys_read(paths, &keys, error, cap_bytes);

	for (unsigned i = 0; i < keys.n && rc >= 0; i++)
		if (keys.key[i] != stays && keys.key[i] != scsi3pr_second_key(stays) &&
		    keys.key[i] >> of == stays >> of)
			rc = cd_paths_key_remove(paths, key, keys.key[i], false, error, cap_bytes);
	return rc;
}

int cd_paths_probe(const char *id, char *error, size_t cap_bytes)
{
	struct scsi3pr_keys keys;
	struct cd_paths paths;
	int rc = cd_paths_open(id, true, &paths, error, cap_bytes);

	if (rc == 0)
		rc = cd_paths_keys_read(&paths, &keys, error, cap_bytes);
	cd_paths_close(&paths);
	return rc;
}
