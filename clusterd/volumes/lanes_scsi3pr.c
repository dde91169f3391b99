/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See lanes.h. */
#include "clusterd/volumes/lanes.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "clusterd/volumes/csvd.h"
#include "common/cl_cleanup.h"
#include "csv/lun/map.h"

#define CSVD_MS 30000

/* The number of lanes, or -errno. */
static int lanes_read(const char *volume, struct csv_pathmap lanes[CSV_LANES_MAX])
{
	int count = 0, rc = 0;

	while (!rc && count < (int)CSV_LANES_MAX) {
		rc = csv_pathmap_look(volume, (unsigned)count, &lanes[count]);
		count += !rc;
	}
	return rc && rc != -ENXIO ? rc : count;
}

static int lanes_on(const struct csv_pathmap *lanes, int count, const char *path)
{
	int found = 0;

	for (int i = 0; i < count; i++)
		found += strcmp(lanes[i].path_name, path) == 0;
	return found;
}

bool cd_lanes_suspect(const char *volume, char *ret_path, size_t cap_bytes)
{
	struct csv_pathmap lanes[CSV_LANES_MAX];
	int lane = lanes_read(volume, lanes) - 1;

	while (lane > 0 && !lanes[lane].failed)
		lane--;
	if (lane >= 0)
		(void)snprintf(ret_path, cap_bytes, "%s", lanes[lane].path_name);
	return lane >= 0;
}

bool cd_lanes_use(const char *volume, const char *path)
{
	struct csv_pathmap lanes[CSV_LANES_MAX];
	int count = lanes_read(volume, lanes);

	return count < 0 || lanes_on(lanes, count, path);
}

bool cd_lanes_held(const char *volume)
{
	struct csv_pathmap lanes[CSV_LANES_MAX];
	int count = lanes_read(volume, lanes);
	bool held = false;

	for (int i = 0; i < count; i++)
		held |= lanes[i].held;
	return held;
}

int cd_lanes_order(const char *volume, const char *device, bool fenced)
{
	struct csv_pathmap lanes[CSV_LANES_MAX];
	int count = lanes_read(volume, lanes), rc = 0;

	if (count <= 0)
		return count ? count : -ENXIO;
	if (device)
		return csv_pathmap_continue(volume, lanes, (unsigned)count, device, fenced);
	for (int i = 0; i < count && !rc; i++)
		rc = csv_pathmap_hold(volume, (unsigned)i);
	return rc;
}

void cd_lanes_reinstate(const char *volume, const char *path)
{
	struct csv_pathmap lanes[CSV_LANES_MAX];
	int count = lanes_read(volume, lanes);
	struct stat st;

	if (stat(path, &st) < 0)
		return;
	for (int i = 0; i < count; i++)
		if (!lanes[i].held && lanes[i].path == st.st_rdev)
			(void)csv_pathmap_retry(volume, (unsigned)i);
}

/* The best paths, beginning with the first lane's. NULL: the lanes are spread over them already. */
static json_t *spread_plan(const struct csv_pathmap *lanes, int count,
			   const struct scsi3pr_lun *best)
{
	int paths = (int)best->n_paths, placed = 0, used = 0, first = 0;
	json_t *list;

	for (int i = 0; i < paths; i++) {
		int here = lanes_on(lanes, count, best->path[i]);

		placed += here;
		used += here > 0;
		if (lanes_on(lanes, 1, best->path[i]))
			first = i;
	}
	if (!paths || (placed == count && (used == count || used == paths)))
		return NULL;
	list = json_array();
	for (int i = 0; i < paths && i < count; i++)
		json_array_append_new(list, json_string(best->path[(first + i) % paths]));
	return list;
}

bool cd_lanes_spread(const char *volume, const struct scsi3pr_lun *best, char *text,
		     size_t cap_bytes)
{
	struct csv_pathmap lanes[CSV_LANES_MAX];
	CL_CLEANUP_FREE char *error = NULL;
	int count = lanes_read(volume, lanes), rc;
	json_t *list, *result = NULL;
	size_t at;

	if (count <= 0 || lanes[0].single)
		return false;
	list = spread_plan(lanes, count, best);
	if (!list)
		return false;
	at = (size_t)snprintf(text, cap_bytes, "I/O uses");
	for (size_t i = 0; i < json_array_size(list) && at < cap_bytes; i++)
		at += (size_t)snprintf(text + at, cap_bytes - at, "%s %s", i ? "," : "",
				       json_string_value(json_array_get(list, i)));
	rc = cd_csvd_call("path", json_pack("{s:s s:o}", "volume", volume, "spread", list), CSVD_MS,
			  &result, &error);
	json_decref(result);
	return rc == 0;
}
