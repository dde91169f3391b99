/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One path of several dies; see path_scsi3pr.h.
 *
 *   hold    csvd suspends the LUN's map: nothing is under way by this node's kernel, nothing more is sent
 *   look    the old path again: if it answers, all goes on as before
 *   fence   scsi3pr_path_fence(): nothing that the target has of the old path is carried out any more
 *   use     csvd puts the new path into the map: what was held is sent by it
 *
 * Each step may be the last (a crash, a time-out): the map stays held then, and whoever comes next begins at the top.
 */
#include "clusterd/volumes/path_scsi3pr.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clusterd/volumes/csvd.h"
#include "clusterd/volumes/lanes.h"
#include "clusterd/system/clock.h"
#include "clusterd/system/path_setup.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "csv/lun/map.h"
#include "scsi3pr/disk.h"

#define PATH_MS	      10000u
#define CSVD_MS	      10000
#define HASTE_SECONDS 5

/* LUNs that share a lock only wait for each other's path failover. */
#define KEYS_LOCKS 251u

static pthread_rwlock_t keys_locks[KEYS_LOCKS] = { [0 ... KEYS_LOCKS - 1] = PTHREAD_RWLOCK_INITIALIZER };

static pthread_rwlock_t *keys_lock(const char *lun)
{
	unsigned hash = 0;

	for (; *lun; lun++)
		hash = (hash * 31 + (unsigned char)*lun) % KEYS_LOCKS;
	return &keys_locks[hash];
}

void cd_path_keys_lock(const char *lun)
{
	pthread_rwlock_rdlock(keys_lock(lun));
}

void cd_path_keys_unlock(const char *lun)
{
	pthread_rwlock_unlock(keys_lock(lun));
}

/* The first `usable` can carry the data, the best one first.  The rest are here to keep their key. */
struct others {
	struct scsi3pr_dev *dev[SCSI3PR_LUN_PATHS];
	unsigned rank[SCSI3PR_LUN_PATHS];
	unsigned n, usable;
};

#define RANK_UNUSABLE UINT_MAX

static void others_close(struct others *others)
{
	while (others->n)
		scsi3pr_close(others->dev[--others->n]);
}

static enum scsi3pr_health health_of(struct scsi3pr_dev *dev, uint64_t key, char *text)
{
	struct scsi3pr_check check = { .health = SCSI3PR_NO_ANSWER };

	/* A loss ends every VM of this node, so it is looked at twice. */
	for (int i = 0; i < 2 && check.health != SCSI3PR_HEALTHY; i++) {
		scsi3pr_check(dev, key, &check);
		if (check.health == SCSI3PR_NO_ANSWER)
			break;
	}
	if (check.health != SCSI3PR_HEALTHY)
		snprintf(text, SCSI3PR_TEXT_MAX, "%s", check.text);
	return check.health;
}

static bool is_healthy(const char *path, uint64_t key, char *text)
{
	struct scsi3pr_dev *dev;
	bool healthy;

	if (scsi3pr_open(path, PATH_MS, &dev, text) < 0)
		return false;
	healthy = health_of(dev, key, text) == SCSI3PR_HEALTHY;
	scsi3pr_close(dev);
	return healthy;
}

static void others_insert(struct others *others, struct scsi3pr_dev *dev, unsigned rank)
{
	unsigned i = others->n++;

	for (; i > 0 && others->rank[i - 1] > rank; i--) {
		others->dev[i] = others->dev[i - 1];
		others->rank[i] = others->rank[i - 1];
	}
	others->dev[i] = dev;
	others->rank[i] = rank;
	others->usable += rank != RANK_UNUSABLE;
}

static enum scsi3pr_health other_add(struct others *others, const char *path, uint64_t key, char *text)
{
	enum scsi3pr_health health = SCSI3PR_NO_ANSWER;
	enum scsi3pr_alua state;
	struct scsi3pr_dev *dev;

	if (scsi3pr_open(path, PATH_MS, &dev, text) < 0)
		return health;
	if (scsi3pr_alua_read(dev, &state) < 0)
		snprintf(text, SCSI3PR_TEXT_MAX, "%s", scsi3pr_error(dev));
	else if (state > SCSI3PR_ALUA_STANDBY)
		snprintf(text, SCSI3PR_TEXT_MAX, "%.64s: the path's ALUA state is %s", path, scsi3pr_alua_name(state));
	else
		health = health_of(dev, key, text);
	if (health == SCSI3PR_HEALTHY && cd_path_setup(dev, CD_RESCAN_IF_STALE, text, SCSI3PR_TEXT_MAX) == 0)
		others_insert(others, dev, state);
	else if (health == SCSI3PR_HEALTHY || state == SCSI3PR_ALUA_STANDBY)
		others_insert(others, dev, RANK_UNUSABLE);
	else
		scsi3pr_close(dev);
	return health;
}

/* Those that answer and are registered.  A path that has just come back is not. */
static int others_open(const char *id, uint64_t key, const char *dead, struct others *others,
		       char *text)
{
	struct scsi3pr_lun lun;
	bool lost = false;
	int rc = scsi3pr_lun_find(id, &lun);

	others->n = others->usable = 0;
	snprintf(text, SCSI3PR_TEXT_MAX, "no other path of LUN %s", id);
	for (unsigned i = 0; rc == 0 && i < lun.n_paths; i++) {
		enum scsi3pr_health health;

		if (strcmp(lun.path[i], dead) == 0)
			continue;
		health = other_add(others, lun.path[i], key, text);
		lost = lost || health == SCSI3PR_LOST_KEY || health == SCSI3PR_LOST_RESERVATION;
	}
	return others->usable ? 0 : lost ? -EBADE : rc < 0 ? rc : -ENODEV;
}

void cd_paths_best(const struct cd_path_data *data, struct scsi3pr_lun *ret_best)
{
	char text[SCSI3PR_TEXT_MAX];
	struct others others;
	unsigned n = 0;

	(void)others_open(data->lun, data->key, "", &others, text);
	for (; n < others.usable && others.rank[n] == others.rank[0]; n++)
		snprintf(ret_best->path[n], sizeof(ret_best->path[n]), "%s", scsi3pr_name(others.dev[n]));
	ret_best->n_paths = n;
	others_close(&others);
}

static bool failover_is_possible(const struct cd_path_data *data, unsigned trial)
{
	CL_CLEANUP_FREE struct scsi3pr_full_status *status = calloc(1, sizeof(*status));
	char text[SCSI3PR_TEXT_MAX];
	struct others others;
	bool possible = others_open(data->lun, data->key, "", &others, text) == 0 && status &&
			scsi3pr_failover_is_possible(scsi3pr_failover_read(others.dev, others.n, data->key, trial, status));

	others_close(&others);
	return possible;
}

/* An empty file, for this incarnation only. */
static void late_failover_file(const struct cd_path_data *data, char ret_file[CD_PATH_MAX])
{
	cd_path(ret_file, CD_PATH_MAX, CD_DIR_RUN, "path-failover-%s-%016llx", data->volume, (unsigned long long)data->key);
}

bool cd_late_failover_is_enabled(const struct cd_path_data *data)
{
	char file[CD_PATH_MAX];

	late_failover_file(data, file);
	return access(file, F_OK) == 0;
}

bool cd_late_failover_enable(const struct cd_path_data *data, unsigned trial)
{
	char file[CD_PATH_MAX];
	int rc;

	if (cd_late_failover_is_enabled(data) || !failover_is_possible(data, trial))
		return false;
	late_failover_file(data, file);
	rc = cd_file_write(file, 0600, "", 0);
	if (rc < 0)
		cl_warning("volume %s: cannot enable path failover: %s: %s", data->volume, file, strerror(-rc));
	return rc == 0;
}

void cd_late_failover_forget(const struct cd_path_data *data)
{
	char file[CD_PATH_MAX];

	late_failover_file(data, file);
	(void)unlink(file);
}

/* device NULL: hold. */
static int csvd_path(const char *volume, const char *device, const char *fenced, char *text)
{
	CL_CLEANUP_FREE char *error = NULL;
	json_t *result = NULL;
	int rc;

	if (cd_csvd_is_dying())
		rc = cd_lanes_order(volume, device, fenced != NULL);
	else
		rc = cd_csvd_call("path",
				  device ? json_pack("{s:s s:s s:s*}", "volume", volume, "device", device, "fenced", fenced) :
					   json_pack("{s:s}", "volume", volume),
				  CSVD_MS, &result, &error);
	json_decref(result);
	if (rc < 0)
		snprintf(text, SCSI3PR_TEXT_MAX, "csvd path: %.180s", error ? error : strerror(-rc));
	return rc;
}

bool cd_path_pause(const char *volume, unsigned pause_ms)
{
	uint64_t until_ms = cd_now_ms() + pause_ms, now_ms;
	char text[SCSI3PR_TEXT_MAX];
	struct csv_pathmap lane;

	/* An early release attached a volume without a map. */
	if (csvd_path(volume, NULL, NULL, text) == -ENXIO)
		return true;
	while ((now_ms = cd_now_ms()) < until_ms)
		poll(NULL, 0, (int)(until_ms - now_ms));
	/* Each lane continues on the path that it has: nothing was fenced. */
	return csv_pathmap_look(volume, 0, &lane) == 0 && csvd_path(volume, lane.path_name, NULL, text) == 0;
}

/* The path to go on by, with proof that the old one is at its end. */
static int fence(const struct others *others, const char *dead, const struct cd_path_data *data, char *ret_path, char *text)
{
	const uint64_t key = data->key;
	CL_CLEANUP_FREE struct scsi3pr_full_status *status = calloc(1, sizeof(*status));
	struct scsi3pr_fence proof;
	struct scsi3pr_check check;
	int path;

	if (!status)
		abort();
	pthread_rwlock_wrlock(keys_lock(data->lun));
	path = scsi3pr_path_failover(others->dev, others->n, scsi3pr_disk_initiator(dead), key, status, &proof);
	cd_path_keys_unlock(data->lun);
	if (path < 0) {
		snprintf(text, SCSI3PR_TEXT_MAX, "%s", proof.text);
		return path;
	}
	if ((unsigned)path >= others->usable) {
		snprintf(text, SCSI3PR_TEXT_MAX, "no active path is left after the fence of %.64s", dead);
		return -ETIMEDOUT;
	}
	/* Nothing that was held may meet a conflict: its VM would take that for a fence. */
	scsi3pr_check(others->dev[path], key, &check);
	if (check.health != SCSI3PR_HEALTHY) {
		snprintf(text, SCSI3PR_TEXT_MAX, "%s", check.text);
		return check.health == SCSI3PR_NO_ANSWER ? -ETIMEDOUT : -EBADE;
	}
	snprintf(ret_path, SCSI3PR_PATH_MAX, "%s", scsi3pr_name(others->dev[path]));
	return 0;
}

int cd_path_change(const struct cd_path_data *data, const char *dead, char *ret_path, char *text,
		   size_t cap_bytes)
{
	char why[SCSI3PR_TEXT_MAX] = "", first[SCSI3PR_TEXT_MAX] = "", path[SCSI3PR_PATH_MAX];
	struct others others;
	int rc = others_open(data->lun, data->key, dead, &others, why), held = rc;
	bool back = false;

	snprintf(path, sizeof(path), "%s", dead);
	if (rc == 0)
		held = rc = csvd_path(data->volume, NULL, NULL, why);
	if (held == 0 || rc == -ENODEV)
		back = is_healthy(dead, data->key, first);
	if (rc == 0 && !back)
		rc = fence(&others, dead, data, path, why);
	others_close(&others);
	/* Without another path, too: it may be held since a change that was begun. */
	if (rc == 0 || back)
		rc = csvd_path(data->volume, path, back ? NULL : dead, why);
	if (rc < 0) {
		snprintf(text, cap_bytes, "%s", why);
		return rc == -EBUSY ? -ENODEV : rc;
	}
	snprintf(ret_path, SCSI3PR_PATH_MAX, "%s", path);
	snprintf(text, cap_bytes,
		 back ? "path %.64s is restored and carries I/O" :
			"path %.64s failed and its commands were aborted: I/O uses %.64s (%.120s)",
		 dead, path, first);
	return 0;
}

/* PREFIX/NAME/CLASS/NAME/ATTRIBUTE, where the disk's own folder lies below PREFIX/NAME. */
static void haste(const char *disk, const char *kind, const char *class, const char *attribute)
{
	const char *name = strstr(disk, kind), *end = name ? strchr(name + 1, '/') : NULL;
	char file[PATH_MAX + 128], now[16] = "";
	FILE *f;

	if (!end)
		return;
	snprintf(file, sizeof(file), "%.*s/%s%.*s/%s", (int)(end - disk), disk, class,
		 (int)(end - name), name, attribute);
	f = fopen(file, "r+e");
	if (!f)
		return;
	if (fgets(now, sizeof(now), f) && (atoi(now) > HASTE_SECONDS || atoi(now) <= 0)) {
		rewind(f);
		fprintf(f, "%d", HASTE_SECONDS);
		cl_notice("%s: was %.*s, now %d", file, (int)strcspn(now, "\n"), now, HASTE_SECONDS);
	}
	fclose(f);
}

void cd_path_hasten(const char *path)
{
	const char *base = strrchr(path, '/');
	char link[128], disk[PATH_MAX];

	snprintf(link, sizeof(link), "/sys/block/%.64s/device", base ? base + 1 : path);
	if (!realpath(link, disk))
		return;
	haste(disk, "/session", "iscsi_session", "recovery_tmo");
	haste(disk, "/rport-", "fc_remote_ports", "fast_io_fail_tmo");
}
