/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * dm-multipath over a LUN's lanes; see map.h. A lane queues every request that its path fails, so
 * this map sees no path error and never repeats a request on another path.
 */
#include <errno.h>
#include <linux/dm-ioctl.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/sysmacros.h>

#include "csv/lun/map_priv.h"

void csv_spreadmap_name(const char *volume, char *ret_name)
{
	(void)snprintf(ret_name, CSV_MAP_NAME_MAX, "hf-%s-spread", volume);
}

static int lane_info(const char *volume, unsigned lane, struct csv_map_info *ret_info)
{
	char name[CSV_MAP_NAME_MAX];
	int rc = csv_pathmap_name(volume, lane, name);

	return rc ? rc : csv_map_info(name, ret_info);
}

static int table_load(const char *name, const char *volume, unsigned lanes)
{
	char params[64 + 24 * CSV_LANES_MAX];
	uint64_t size_bytes = UINT64_MAX;
	int at = snprintf(params, sizeof(params), "2 queue_mode bio 0 1 1 round-robin 0 %u 0",
			  lanes);

	for (unsigned lane = 0; lane < lanes; lane++) {
		struct csv_map_info info;
		int rc = lane_info(volume, lane, &info);

		if (rc)
			return rc;
		if (info.size_bytes < size_bytes)
			size_bytes = info.size_bytes;
		at += snprintf(params + at, sizeof(params) - (size_t)at, " %u:%u", major(info.dev),
			       minor(info.dev));
	}
	return csv_dm_load(name, size_bytes, "multipath", params);
}

int csv_spreadmap_load(const char *volume, unsigned lanes)
{
	char name[CSV_MAP_NAME_MAX], uuid[CSV_MAP_NAME_MAX];
	struct csv_map_info info;
	bool created = false;
	int rc;

	csv_spreadmap_name(volume, name);
	(void)snprintf(uuid, sizeof(uuid), CSV_SPREAD_UUID "%s", volume);
	rc = csv_map_info(name, &info);
	if (rc == -ENXIO) {
		rc = csv_dm_create(name, uuid, NULL);
		created = rc == 0;
	}
	if (!rc)
		rc = table_load(name, volume, lanes);
	if (!rc)
		rc = csv_dm_simple(DM_DEV_SUSPEND, name, DM_SKIP_LOCKFS_FLAG);
	if (rc && created)
		(void)csv_dm_simple(DM_DEV_REMOVE, name, 0);
	return rc;
}

int csv_spreadmap_close(const char *volume, unsigned lanes)
{
	char name[CSV_MAP_NAME_MAX], text[64];
	struct csv_map_info info;
	int rc = 0;

	csv_spreadmap_name(volume, name);
	for (unsigned lane = 0; lane < lanes && !rc; lane++) {
		rc = lane_info(volume, lane, &info);
		if (rc)
			break;
		(void)snprintf(text, sizeof(text), "fail_path %u:%u", major(info.dev),
			       minor(info.dev));
		rc = csv_dm_message(name, text);
	}
	return rc;
}
