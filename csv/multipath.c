/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * How this node reaches a volume's LUN, by one path or several.  All I/O goes through lanes
 * (lanes.h) with one path each.  When a path does not answer, the kernel holds back what
 * failed.  clusterd decides which path comes next, and when: it has the proof that no command sent
 * by the old path can still be carried out.
 *
 * A path that answers again may send its own commands again without such a proof: either it is the
 * same session, or the target ended the tasks of the old one when the new one began.  The kernel
 * does the same for a LUN without a map.
 */
#include "csv/multipath.h"

#include "common/cl_log.h"
#include "common/cl_time.h"
#include "csv/lanes.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#define HOLD_MS	     1000u
#define HOLD_POLL_MS 20u

static void map_name(const struct csv_vol *v, char *ret_name)
{
	(void)csv_pathmap_name(v->name, 0, ret_name);
}

/*
 * 1: there is such a device; 0: there is none (one that was put down is removed); -errno: not
 * known.
 */
static int left_over(const char *name)
{
	struct csv_map_info info;
	int rc = csv_map_info(name, &info);

	if (!rc && info.is_down)
		rc = csv_map_remove(name, false);
	else if (!rc)
		return 1;
	return rc == -ENXIO ? 0 : rc;
}

/*
 * A map that was left behind, over another device, may be of an earlier volume of the same name.  It is removed
 * unless a VM or a mount still uses it.
 */
static void stale_map_remove(const struct csv_vol *v, const char *data, const char *lun)
{
	struct csv_pathmap map;
	struct stat st;

	if (csv_pathmap_look(v->name, 0, &map) || !map.single || stat(v->device, &st) < 0 || st.st_rdev == map.path)
		return;
	(void)csv_map_remove(data, false);
	(void)csv_map_remove(lun, false);
}

/* A csvd that exits while it is redirected leaves its data device on a map that was put down. */
static int cut_data_remove(const char *data, const char *lun)
{
	struct csv_map_info info;
	int rc = csv_map_info(lun, &info);

	if (!rc && info.is_down)
		rc = csv_map_remove(data, false);
	return rc == -ENXIO ? 0 : rc;
}

/* An earlier csvd may have made the data device without a map: then it stays as it is. */
static int map_make(struct csv_vol *v, bool several, unsigned lanes)
{
	char data[CSV_MAP_NAME_MAX], lun[CSV_MAP_NAME_MAX];
	struct csv_pathmap map;
	int rc;

	snprintf(data, sizeof(data), "hf-%s-data", v->name);
	map_name(v, lun);
	stale_map_remove(v, data, lun);
	rc = cut_data_remove(data, lun);
	if (!rc)
		rc = left_over(data);
	if (!rc && csv_pathmap_look(v->name, 0, &map) == -ENXIO)
		csv_lanes_remove(v, false);
	if (!rc)
		rc = left_over(lun);
	if (rc)
		return rc > 0 ? 0 : rc;
	rc = several ? csv_pathmap_create(v->name, 0, v->device) : csv_pathmap_create_single(v->name, v->device);
	if (rc)
		cl_warning("volume %s: no multipath map over %s, so there is no path failover and a storage "
			   "outage shuts the file system down: %s",
			   v->name, v->device, strerror(-rc));
	else if (several && lanes > 1)
		csv_lanes_create(v, lanes < CSV_LANES_MAX ? lanes : CSV_LANES_MAX);
	return 0;
}

int csv_paths_open(struct csv_vol *v, bool several, unsigned lanes, char *error)
{
	struct csv_pathmap map;
	int rc = map_make(v, several, lanes);

	snprintf(v->via, sizeof(v->via), "%s", v->device);
	if (!rc)
		rc = csv_pathmap_look(v->name, 0, &map);
	if (rc == -ENXIO)
		return 0;
	if (!rc)
		rc = csv_lanes_open(v);
	if (rc) {
		snprintf(error, CSVD_TEXT, "device-mapper device hf-%s-lun over %s: %s", v->name, v->device,
			 strerror(-rc));
		return rc;
	}
	snprintf(v->via, sizeof(v->via), "/dev/dm-%u", minor(map.dev));
	v->paths = true;
	return 0;
}

static bool *thread_flag(struct csv_vol *v, bool hold)
{
	return hold ? &v->holding : &v->retrying;
}

/* At most one thread of each kind per volume. */
static void thread_begin(struct csv_vol *v, bool hold, void *(*run)(void *arg))
{
	bool *flag = thread_flag(v, hold);
	pthread_t t;

	pthread_mutex_lock(&v->lock);
	if (!*flag && !pthread_create(&t, NULL, run, v)) {
		pthread_detach(t);
		*flag = true;
	}
	pthread_mutex_unlock(&v->lock);
}

static void thread_end(struct csv_vol *v, bool hold)
{
	pthread_mutex_lock(&v->lock);
	*thread_flag(v, hold) = false;
	pthread_mutex_unlock(&v->lock);
}

static bool hold_begun(struct csv_vol *v)
{
	bool begun;

	pthread_mutex_lock(&v->lock);
	begun = v->holding;
	pthread_mutex_unlock(&v->lock);
	return begun;
}

static void *hold_main(void *arg)
{
	struct csv_vol *v = arg;
	int rc = 0;

	for (unsigned lane = 0; lane < v->lanes && !rc; lane++)
		rc = csv_pathmap_hold(v->name, lane);
	if (rc)
		cl_warning("volume %s: cannot suspend I/O: %s", v->name, strerror(-rc));
	thread_end(v, true);
	return NULL;
}

int csv_paths_hold(struct csv_vol *v, char *error)
{
	struct csv_lanes lanes;
	int rc;

	pthread_mutex_lock(&v->map_lock);
	rc = csv_lanes_look(v, &lanes);
	if (!rc && !lanes.all_held)
		thread_begin(v, true, hold_main);
	for (unsigned ms = 0; !rc && !lanes.all_held && ms < HOLD_MS; ms += HOLD_POLL_MS) {
		usleep(HOLD_POLL_MS * 1000);
		rc = csv_lanes_look(v, &lanes);
	}
	pthread_mutex_unlock(&v->map_lock);
	if (!rc && !lanes.all_held)
		rc = -EAGAIN;
	if (rc)
		snprintf(error, CSVD_TEXT, "volume %s: %s", v->name,
			 rc == -ENXIO  ? "the LUN has only one path" :
			 rc == -EAGAIN ? "I/O is still in flight on the unresponsive path" :
					 strerror(-rc));
	return rc;
}

/* Under map_lock.  A hold that has begun must end first, or it would take effect afterwards. */
static int hold_end_wait(struct csv_vol *v, struct csv_lanes *ret_lanes)
{
	for (unsigned ms = 0; hold_begun(v); ms += HOLD_POLL_MS) {
		if (ms >= HOLD_MS)
			return -EBUSY;
		usleep(HOLD_POLL_MS * 1000);
	}
	return csv_lanes_look(v, ret_lanes);
}

int csv_paths_use(struct csv_vol *v, const char *device, const char *fenced, char *error)
{
	struct csv_lanes before;
	int rc;

	pthread_mutex_lock(&v->map_lock);
	rc = hold_end_wait(v, &before);
	/* An older clusterd does not name the path that it has fenced. */
	if (!rc && !fenced && v->lanes == 1 && strcmp(before.lane[0].path_name, device))
		fenced = before.lane[0].path_name;
	if (!rc)
		rc = csv_pathmap_continue(v->name, before.lane, v->lanes, device, fenced != NULL);
	pthread_mutex_unlock(&v->map_lock);
	if (rc) {
		snprintf(error, CSVD_TEXT, "volume %s: path %.64s: %s", v->name, device,
			 rc == -EBUSY ? "I/O is not suspended" : strerror(-rc));
		return rc;
	}
	if (fenced) {
		pthread_mutex_lock(&v->lock);
		snprintf(v->path_before, sizeof(v->path_before), "%s", fenced);
		v->path_ms = cl_now_ms();
		pthread_mutex_unlock(&v->lock);
	}
	if (before.held)
		cl_notice("volume %s: continues on path %s", v->name, device);
	return 0;
}

int csv_paths_revive(struct csv_vol *v, const char *device)
{
	struct csv_lanes lanes;
	int rc;

	if (!csv_path_has_volume(v, device))
		return -ENODEV;
	pthread_mutex_lock(&v->map_lock);
	rc = hold_end_wait(v, &lanes) == -EBUSY ? -EBUSY : 0;
	for (unsigned lane = 0; lane < v->lanes && !rc; lane++)
		rc = csv_pathmap_revive(v->name, lane, device);
	pthread_mutex_unlock(&v->map_lock);
	return rc;
}

int csv_paths_resize(struct csv_vol *v, char *error)
{
	int rc;

	if (!v->paths)
		return 0;
	pthread_mutex_lock(&v->map_lock);
	rc = hold_begun(v) ? -EAGAIN : 0;
	for (unsigned lane = 0; lane < v->lanes && !rc; lane++)
		rc = csv_pathmap_resize(v->name, lane);
	pthread_mutex_unlock(&v->map_lock);
	/* Without the lock: this waits for requests that may need a path failover. */
	if (!rc && v->spread[0])
		rc = csv_spreadmap_load(v->name, v->lanes);
	if (rc)
		snprintf(error, CSVD_TEXT, "volume %s: cannot resize the multipath map: %s", v->name,
			 rc == -EAGAIN ? "the active path does not respond" : strerror(-rc));
	return rc;
}

int csv_paths_down(struct csv_vol *v)
{
	char name[CSV_MAP_NAME_MAX];
	int failure = 0;

	if (v->spread[0])
		(void)csv_spreadmap_close(v->name, v->lanes);
	for (unsigned lane = 0; lane < v->lanes; lane++) {
		int rc = csv_pathmap_name(v->name, lane, name);

		rc = rc ? rc : csv_map_down(name);
		failure = rc && rc != -ENXIO ? rc : failure;
	}
	return failure;
}

void csv_paths_remove(struct csv_vol *v, bool force)
{
	char name[CSV_MAP_NAME_MAX];

	csv_lanes_remove(v, force);
	map_name(v, name);
	/* sanlock's device may still be on top; the map must not keep the LUN open after that. */
	if (csv_map_remove(name, force) == -EBUSY)
		(void)csv_pathmap_remove_deferred(v->name, 0);
}

static void *retry_main(void *arg)
{
	struct csv_vol *v = arg;
	struct csv_pathmap map;

	for (unsigned lane = 0; lane < v->lanes; lane++)
		if (!csv_pathmap_look(v->name, lane, &map) && map.failed && csv_path_has_volume(v, map.path_name) &&
		    !csv_pathmap_retry(v->name, lane))
			cl_notice("volume %s: path %s responds again", v->name, map.path_name);
	thread_end(v, false);
	return NULL;
}

bool csv_paths_tick(struct csv_vol *v)
{
	struct csv_lanes lanes;

	if (csv_lanes_look(v, &lanes))
		return false;
	if (lanes.failed && !lanes.held)
		thread_begin(v, false, retry_main);
	return !lanes.failed && !lanes.held;
}

void csv_paths_status(struct csv_vol *v, json_t *status)
{
	bool begun = hold_begun(v);
	struct csv_lanes lanes;
	json_t *j, *in_use;

	json_object_set_new(status, "can_redirect", json_boolean(v->paths && !v->state.raw));
	json_object_set_new(status, "paths", json_null());
	json_object_set_new(status, "path_map", json_null());
	if (csv_lanes_look(v, &lanes))
		return;
	in_use = json_array();
	for (unsigned i = 0; i < v->lanes; i++) {
		unsigned first = 0;

		while (lanes.lane[first].path != lanes.lane[i].path)
			first++;
		if (first == i)
			json_array_append_new(in_use, json_string(lanes.lane[i].path_name));
	}
	pthread_mutex_lock(&v->lock);
	j = json_pack("{s:s,s:o,s:b,s:b,s:s,s:I}", "device", lanes.lane[0].path_name, "in_use", in_use, "failed", lanes.failed, "held",
		      lanes.held || begun, "before", v->path_before, "since_ms",
		      v->path_before[0] ? (json_int_t)(cl_now_ms() - v->path_ms) : 0);
	pthread_mutex_unlock(&v->lock);
	json_object_set_new(status, "path_map", j);
	if (lanes.lane[0].single)
		json_object_set_new(status, "device", json_string(lanes.lane[0].path_name));
	else
		json_object_set(status, "paths", j);
}
