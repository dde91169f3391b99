/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * How this node reaches a volume's LUN, by one path or several.  All I/O goes through one map
 * (csv/lun/map.h) with one path in it.  When that path does not answer, the kernel holds back what
 * failed.  clusterd decides which path comes next, and when: it has the proof that no command sent
 * by the old path can still be carried out.
 *
 * A path that answers again may send its own commands again without such a proof: either it is the
 * same session, or the target ended the tasks of the old one when the new one began.  The kernel
 * does the same for a LUN without a map.
 */
#include "csv/multipath.h"

#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "common/cl_time.h"
#include "csv/lun/lun.h"
#include "csv/rpc/buf.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#define HOLD_MS	     1000u
#define HOLD_POLL_MS 20u

static void map_name(const struct csv_vol *v, char *ret_name)
{
	snprintf(ret_name, CSV_MAP_NAME_MAX, "hf-%s-lun", v->name);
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

	if (csv_pathmap_look(v->name, &map) || !map.single || stat(v->device, &st) < 0 || st.st_rdev == map.path)
		return;
	(void)csv_map_remove(data, false);
	(void)csv_map_remove(lun, false);
}

/* An earlier csvd may have made the data device without a map: then it stays as it is. */
static int map_make(struct csv_vol *v, bool several)
{
	char data[CSV_MAP_NAME_MAX], lun[CSV_MAP_NAME_MAX];
	int rc;

	snprintf(data, sizeof(data), "hf-%s-data", v->name);
	map_name(v, lun);
	stale_map_remove(v, data, lun);
	rc = left_over(data);
	if (!rc)
		rc = left_over(lun);
	if (rc)
		return rc > 0 ? 0 : rc;
	rc = several ? csv_pathmap_create(v->name, v->device) : csv_pathmap_create_single(v->name, v->device);
	if (rc)
		cl_warning("volume %s: no multipath map over %s, so there is no path failover and a storage "
			   "outage shuts the file system down: %s",
			   v->name, v->device, strerror(-rc));
	return 0;
}

int csv_paths_open(struct csv_vol *v, bool several, char *error)
{
	struct csv_pathmap map;
	int rc = map_make(v, several);

	snprintf(v->via, sizeof(v->via), "%s", v->device);
	if (!rc)
		rc = csv_pathmap_look(v->name, &map);
	if (rc == -ENXIO)
		return 0;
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
	int rc = csv_pathmap_hold(v->name);

	if (rc)
		cl_warning("volume %s: cannot suspend I/O: %s", v->name, strerror(-rc));
	thread_end(v, true);
	return NULL;
}

int csv_paths_hold(struct csv_vol *v, char *error)
{
	struct csv_pathmap map;
	int rc;

	pthread_mutex_lock(&v->map_lock);
	rc = csv_pathmap_look(v->name, &map);
	if (!rc && !map.held)
		thread_begin(v, true, hold_main);
	for (unsigned ms = 0; !rc && !map.held && ms < HOLD_MS; ms += HOLD_POLL_MS) {
		usleep(HOLD_POLL_MS * 1000);
		rc = csv_pathmap_look(v->name, &map);
	}
	pthread_mutex_unlock(&v->map_lock);
	if (!rc && !map.held)
		rc = -EAGAIN;
	if (rc)
		snprintf(error, CSVD_TEXT, "volume %s: %s", v->name,
			 rc == -ENXIO  ? "the LUN has only one path" :
			 rc == -EAGAIN ? "I/O is still in flight on the unresponsive path" :
					 strerror(-rc));
	return rc;
}

int csv_paths_use(struct csv_vol *v, const char *device, char *error)
{
	struct csv_pathmap before;
	bool begun, same;
	int rc;

	pthread_mutex_lock(&v->map_lock);
	/* A hold that has begun must end first, or it would take effect after this. */
	for (unsigned ms = 0;; ms += HOLD_POLL_MS) {
		begun = hold_begun(v); /* asked first: if it has ended, the look sees its result */
		rc = csv_pathmap_look(v->name, &before);
		if (rc || before.held || !begun || ms >= HOLD_MS)
			break;
		usleep(HOLD_POLL_MS * 1000);
	}
	same = !rc && !before.held && !begun && !strcmp(before.path_name, device);
	if (!rc && !same)
		rc = csv_pathmap_use(v->name, device);
	pthread_mutex_unlock(&v->map_lock);
	if (same)
		return 0;
	if (rc) {
		snprintf(error, CSVD_TEXT, "volume %s: path %.64s: %s", v->name, device,
			 rc == -EBUSY ? "I/O is not suspended" : strerror(-rc));
		return rc;
	}
	if (strcmp(before.path_name, device)) {
		pthread_mutex_lock(&v->lock);
		memcpy(v->path_before, before.path_name, sizeof(v->path_before));
		v->path_ms = cl_now_ms();
		pthread_mutex_unlock(&v->lock);
	}
	cl_notice("volume %s: continues on path %s", v->name, device);
	return 0;
}

int csv_paths_resize(struct csv_vol *v, char *error)
{
	int rc;

	if (!v->paths)
		return 0;
	pthread_mutex_lock(&v->map_lock);
	rc = hold_begun(v) ? -EAGAIN : csv_pathmap_resize(v->name);
	pthread_mutex_unlock(&v->map_lock);
	if (rc)
		snprintf(error, CSVD_TEXT, "volume %s: cannot resize the multipath map: %s", v->name,
			 rc == -EAGAIN ? "the active path does not respond" : strerror(-rc));
	return rc;
}

int csv_paths_down(struct csv_vol *v)
{
	char name[CSV_MAP_NAME_MAX];
	int rc;

	if (!v->paths)
		return 0;
	map_name(v, name);
	rc = csv_map_down(name);
	return rc == -ENXIO ? 0 : rc;
}

void csv_paths_remove(struct csv_vol *v, bool force)
{
	char name[CSV_MAP_NAME_MAX];

	map_name(v, name);
	/* sanlock's device may still be on top; the map must not keep the LUN open after that. */
	if (csv_map_remove(name, force) == -EBUSY)
		(void)csv_pathmap_remove_deferred(v->name);
}

/* After an outage an array may present another LUN under the same number: held writes must not go there. */
static bool path_has_volume(const struct csv_vol *v, int fd)
{
	uint8_t *block = csv_thread_buf(CSV_BUF_DATA);
	struct csv_super super;

	if (v->state.raw)
		return pread(fd, block, CSV_LUN_BLOCK, 0) == CSV_LUN_BLOCK;
	return pread(fd, block, CSV_LUN_BLOCK, CSV_LUN_META_OFF + CSV_LUN_BLOCK_SUPER * CSV_LUN_BLOCK) == CSV_LUN_BLOCK &&
	       csv_super_decode(block, &super) == 0 && memcmp(super.volume_uuid, v->uuid, CL_UUID_BYTES) == 0;
}

static void *retry_main(void *arg)
{
	struct csv_vol *v = arg;
	struct csv_pathmap map;
	int rc = csv_pathmap_look(v->name, &map);

	if (!rc) {
		CL_CLEANUP_CLOSE int fd = open(map.path_name, O_RDONLY | O_DIRECT | O_CLOEXEC);

		if (fd >= 0 && path_has_volume(v, fd) && !csv_pathmap_retry(v->name))
			cl_notice("volume %s: path %s responds again", v->name, map.path_name);
	}
	thread_end(v, false);
	return NULL;
}

bool csv_paths_tick(struct csv_vol *v)
{
	struct csv_pathmap map;

	if (!v->paths || csv_pathmap_look(v->name, &map))
		return false;
	if (map.failed && !map.held)
		thread_begin(v, false, retry_main);
	return !map.failed && !map.held;
}

void csv_paths_status(struct csv_vol *v, json_t *status)
{
	bool begun = hold_begun(v);
	struct csv_pathmap map;
	json_t *j;

	json_object_set_new(status, "paths", json_null());
	json_object_set_new(status, "path_map", json_null());
	if (!v->paths || csv_pathmap_look(v->name, &map))
		return;
	pthread_mutex_lock(&v->lock);
	j = json_pack("{s:s,s:b,s:b,s:s,s:I}", "device", map.path_name, "failed", map.failed, "held",
		      map.held || begun, "before", v->path_before, "since_ms",
		      v->path_before[0] ? (json_int_t)(cl_now_ms() - v->path_ms) : 0);
	pthread_mutex_unlock(&v->lock);
	json_object_set_new(status, "path_map", j);
	if (map.single)
		json_object_set_new(status, "device", json_string(map.path_name));
	else
		json_object_set(status, "paths", j);
}
