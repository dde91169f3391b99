/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See lanes.h, and docs/design/volumes.md#paths. */
#include "csv/lanes.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "csv/lun/lun.h"
#include "csv/rpc/buf.h"

void csv_lanes_remove(const struct csv_vol *v, bool force)
{
	char name[CSV_MAP_NAME_MAX];

	csv_spreadmap_name(v->name, name);
	(void)csv_map_remove(name, force);
	for (unsigned lane = 1; lane < CSV_LANES_MAX; lane++)
		if (!csv_pathmap_name(v->name, lane, name))
			(void)csv_map_remove(name, force);
}

void csv_lanes_create(const struct csv_vol *v, unsigned count)
{
	int rc = 0;

	for (unsigned lane = 1; lane < count && !rc; lane++)
		rc = csv_pathmap_create(v->name, lane, v->device);
	if (!rc)
		rc = csv_spreadmap_load(v->name, count);
	if (!rc)
		return;
	cl_warning(
		"volume %s: I/O uses one path at a time: cannot create the maps for %u paths: %s",
		v->name, count, strerror(-rc));
	csv_lanes_remove(v, false);
}

int csv_lanes_open(struct csv_vol *v)
{
	char name[CSV_MAP_NAME_MAX];
	struct csv_map_info info;
	struct csv_pathmap map;
	int rc;

	v->lanes = 1;
	csv_spreadmap_name(v->name, name);
	rc = csv_map_info(name, &info);
	if (!rc) {
		(void)snprintf(v->spread, sizeof(v->spread), "/dev/dm-%u", minor(info.dev));
		v->backing.device = v->spread;
	}
	while (!rc && v->lanes < CSV_LANES_MAX) {
		rc = csv_pathmap_look(v->name, v->lanes, &map);
		v->lanes += !rc;
	}
	return rc == -ENXIO ? 0 : rc;
}

int csv_lanes_look(const struct csv_vol *v, struct csv_lanes *ret_lanes)
{
	int rc = v->lanes ? 0 : -ENXIO;

	*ret_lanes = (struct csv_lanes){ .all_held = true };
	for (unsigned i = 0; i < v->lanes && !rc; i++) {
		struct csv_pathmap *lane = &ret_lanes->lane[i];

		rc = csv_pathmap_look(v->name, i, lane);
		ret_lanes->failed |= lane->failed;
		ret_lanes->held |= lane->held;
		ret_lanes->all_held &= lane->held;
	}
	return rc;
}

/* After an outage an array may present another LUN under the same number. */
bool csv_path_has_volume(const struct csv_vol *v, const char *device)
{
	const off_t super_off = CSV_LUN_META_OFF + (off_t)CSV_LUN_BLOCK_SUPER * CSV_LUN_BLOCK;
	CL_CLEANUP_CLOSE int fd = open(device, O_RDONLY | O_DIRECT | O_CLOEXEC);
	uint8_t *block = csv_thread_buf(CSV_BUF_DATA);
	struct csv_super super;

	if (fd < 0 ||
	    pread(fd, block, CSV_LUN_BLOCK, v->state.raw ? 0 : super_off) != CSV_LUN_BLOCK)
		return false;
	return v->state.raw || (csv_super_decode(block, &super) == 0 &&
				memcmp(super.volume_uuid, v->uuid, CL_UUID_BYTES) == 0);
}

/* A lane that has drained without a failure has no unanswered command, so no fence is needed. */
static int lane_move(struct csv_vol *v, unsigned lane, const char *device)
{
	struct csv_pathmap drained;
	int rc = csv_path_has_volume(v, device) ? csv_pathmap_hold(v->name, lane) : -ENODEV;

	if (!rc)
		rc = csv_pathmap_look(v->name, lane, &drained);
	if (!rc)
		rc = drained.failed ? -EAGAIN : csv_pathmap_use(v->name, lane, device);
	if (rc)
		(void)csv_pathmap_resume(v->name, lane);
	else
		cl_notice("volume %s: lane %u moved from path %s to %s", v->name, lane,
			  drained.path_name, device);
	return rc;
}

int csv_lanes_spread(struct csv_vol *v, const json_t *devices, char *error)
{
	size_t count = json_array_size(devices);
	struct csv_lanes lanes;
	int rc;

	if (!count)
		return -EINVAL;
	/* A fence needs all lanes held, so none begins until the lock is released. */
	if (pthread_mutex_trylock(&v->map_lock))
		return -EAGAIN;
	pthread_mutex_lock(&v->lock);
	rc = v->holding || v->downed ? -EAGAIN : 0;
	pthread_mutex_unlock(&v->lock);
	if (!rc)
		rc = csv_lanes_look(v, &lanes);
	if (!rc && (lanes.failed || lanes.held || lanes.lane[0].single))
		rc = -EAGAIN;
	for (unsigned i = 0; i < v->lanes && !rc; i++) {
		const char *device = json_string_value(json_array_get(devices, i % count));

		if (!device)
			rc = -EINVAL;
		else if (strcmp(device, lanes.lane[i].path_name) != 0)
			rc = lane_move(v, i, device);
	}
	pthread_mutex_unlock(&v->map_lock);
	if (rc)
		(void)snprintf(error, CSVD_TEXT, "volume %s: cannot spread I/O over the paths: %s",
			       v->name, strerror(-rc));
	return rc;
}
