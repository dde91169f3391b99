/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Effects on volumes that csvd carries out. */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/effects/effect.h"
#include "clusterd/effects/new_file.h"
#include "clusterd/effects/thin.h"
#include "clusterd/system/clock.h"
#include "clusterd/system/node_file.h"
#include "clusterd/volumes/csvd.h"
#include "common/cl_cleanup.h"
#include "common/cl_log.h"

#define CALL_MS	   30000
#define OWN_MS	   120000
#define RELEASE_MS 120000
#define FILE_MS	   3600000
#define AWAY_MS	   60000 /* for a csvd that restarts, until it has its volumes again */
#define AWAY_POLL_MS 500
#define UNMOUNT_MS 2000
#define UNMOUNT_POLL_MS 50
#define CONFIGURE_TRIES	  100
#define CONFIGURE_POLL_MS 200

static uint64_t new_file_bytes(const struct core_disk *disk)
{
	return disk->thin ? cd_thin_first_bytes(disk->size_bytes) : disk->size_bytes;
}

static void disk_full(struct cd_effect *fx, uint64_t needed_bytes, const char *error)
{
	char space[80];

	cd_csvd_space_text(fx->disk_volumes[fx->effect.disk], needed_bytes, space, sizeof(space));
	cd_effect_failed(fx, ENOSPC, "node %s: %.90s%s", fx->self, error ? error : strerror(ENOSPC),
		     space);
}

void cd_csvd_result(struct cd_effect *fx, const char *verb, json_t *args, int timeout_ms, int err_done)
{
	CL_CLEANUP_FREE char *error = NULL;
	json_t *result = NULL;
	int rc = cd_csvd_call(verb, args, timeout_ms, &result, &error);

	json_decref(result);
	if (rc == 0 || (err_done && rc == -err_done))
		cd_effect_done(fx);
	else if (rc == -ENOSPC && fx->effect.kind == CORE_FX_DISK_CREATE)
		disk_full(fx, new_file_bytes(&fx->vm.disks[fx->effect.disk]), error);
	else
		cd_effect_error(fx, -rc, error);
}

int cd_csvd_attach(struct cd_effect *fx, const char *device, unsigned paths, char *error, size_t cap_bytes)
{
	CL_CLEANUP_FREE char *text = NULL;
	char uuid[CD_UUID_TEXT], key[20];
	json_t *result = NULL;
	int rc;

	cd_uuid_text(fx->volume_uuid, uuid);
	snprintf(key, sizeof(key), "%016llx", (unsigned long long)fx->effect.pr_key);
	for (int tries = 0;; tries++) {
		rc = cd_csvd_call("attach",
				  json_pack("{s:s s:s s:s s:s s:s s:b s:i s:I}", "volume", fx->volume,
					    "uuid", uuid, "lun", fx->lun, "device", device, "prkey",
					    key, "paths", paths > 1, "lanes", fx->spreads ? (int)paths : 1, "raw", (json_int_t)fx->raw_bytes),
				  CALL_MS, &result, &text);
		/* Another worker is still configuring a csvd that has just started. */
		if (rc != -EAGAIN || tries == CONFIGURE_TRIES)
			break;
		json_decref(result);
		free(text);
		result = NULL;
		text = NULL;
		poll(NULL, 0, CONFIGURE_POLL_MS);
	}
	fx->result.values[0] = (uint64_t)json_integer_value(json_object_get(result, "instance"));
	json_decref(result);
	if (rc < 0)
		snprintf(error, cap_bytes, "csvd attach: %s", text ? text : strerror(-rc));
	return rc;
}

static json_t *members_json(core_nodes members)
{
	json_t *list = json_array();

	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (members & CORE_NODE_BIT(id))
			json_array_append_new(list, json_integer(id));
	return list;
}

void cd_effect_vol_own(struct cd_effect *fx)
{
	json_t *args = json_pack("{s:b s:s s:I s:o s:b}", "offload", fx->array_offload, "volume", fx->volume, "term",
				 (json_int_t)fx->effect.term, "members",
				 members_json(fx->effect.members), "fresh",
				 (fx->effect.flags & CORE_FLAG_FRESH) != 0);

	/* The grants come with the order to own: the volume is never served without them. */
	if (fx->grants)
		json_object_update(args, fx->grants);
	cd_csvd_result(fx, "own", args, OWN_MS, 0);
}

/* No csvd owns the volume here.  A killed one's XFS may still have writes queued, which must not follow another node's mount. */
static void unmount_confirm(struct cd_effect *fx)
{
	int rc = cd_csvd_mount_look(fx->volume);

	for (int ms = 0; rc > 0 && ms < UNMOUNT_MS; ms += UNMOUNT_POLL_MS) {
		poll(NULL, 0, UNMOUNT_POLL_MS);
		rc = cd_csvd_mount_look(fx->volume);
	}
	if (rc == 0) {
		cd_effect_done(fx);
		return;
	}
	cl_warning("volume %s: cannot confirm the unmount: %s", fx->volume,
		   rc > 0 ? "the file system is still mounted on this node" : strerror(-rc));
	cd_effect_unknown(fx, "node %s: the file system may still be mounted", fx->self);
}

/* A csvd that does not answer may still own the volume. */
void cd_effect_vol_release(struct cd_effect *fx)
{
	CL_CLEANUP_FREE char *error = NULL;
	json_t *result = NULL;
	int rc = cd_csvd_call(
		"release",
		json_pack("{s:s s:I}", "volume", fx->volume, "term", (json_int_t)fx->effect.term),
		RELEASE_MS, &result, &error);

	json_decref(result);
	if (rc == 0)
		cd_effect_done(fx);
	else if (rc == -ENOENT || (rc == -ENOTCONN && cd_csvd_look() == 0))
		unmount_confirm(fx);
	else if (rc == -ENOTCONN)
		cd_effect_unknown(fx, "node %s: %.120s", fx->self, error ? error : strerror(-rc));
	else
		cd_effect_error(fx, -rc, error);
}

void cd_effect_vol_gone(struct cd_effect *fx)
{
	json_t *args = json_pack("{s:i s:s}", "node", fx->effect.peer, "volume", fx->volume);

	if (fx->effect.pr_key)
		json_object_set_new(args, "prkey", json_sprintf("%016llx", (unsigned long long)fx->effect.pr_key));
	cd_csvd_result(fx, "member-gone", args, CALL_MS, 0);
}

/*
 * No csvd was asked, or it does not have the volume yet: nothing was done, and nothing is known of
 * the file.
 */
static bool csvd_away(int rc)
{
	return rc == -ENOTCONN || rc == -ENODEV;
}

/* cd_csvd_result() for a file; waits while csvd restarts. */
static void file_result(struct cd_effect *fx, const char *verb, json_t *args, int timeout_ms, int err_done)
{
	uint64_t end = cd_now_ms() + AWAY_MS;

	do {
		fx->result.text[0] = '\0';
		cd_csvd_result(fx, verb, json_incref(args), timeout_ms, err_done);
		if (fx->result.outcome != CL_FAILED || !csvd_away(-fx->result.code))
			break;
		poll(NULL, 0, AWAY_POLL_MS);
	} while (!atomic_load(&fx->cancelled) && cd_now_ms() < end);
	json_decref(args);
}

/* rc is a result of new_file.h. */
static void created_result(struct cd_effect *fx, int rc)
{
	const char *volume = fx->disk_volumes[fx->effect.disk], *path = fx->vm.disks[fx->effect.disk].path;

	if (rc == 0)
		cd_effect_done(fx);
	else if (rc == -EEXIST || rc == -ENAMETOOLONG || rc == -EINVAL || rc == -EPERM || rc == -EACCES || rc == -ENOSPC)
		cd_effect_failed(fx, -rc, "node %s: %s/%.100s: %s%s", fx->self, volume, path, strerror(-rc),
				 rc == -EEXIST ? "; move the file away, or choose another name" : "");
	else
		cd_effect_unknown(fx, "node %s: %s/%.100s: %s", fx->self, volume, path, strerror(-rc));
}

void cd_effect_disk_create(struct cd_effect *fx)
{
	const struct core_disk *disk = &fx->vm.disks[fx->effect.disk];
	const char *volume = fx->disk_volumes[fx->effect.disk];
	char temp[CD_NEW_FILE_TEMP_MAX];
	int rc = cd_new_file_check(fx, volume, disk->path);

	if (rc != -ENOENT) {
		created_result(fx, rc == -EEXIST && fx->adopts ? 0 : rc);
		return;
	}
	cd_new_file_reset(fx, volume, disk->path, temp);
	file_result(fx, "file-create", json_pack("{s:s s:s s:I s:I}", "volume", volume, "path", temp, "size", (json_int_t)new_file_bytes(disk),
						 "tag", (json_int_t)fx->effect.id),
		    cd_effect_write_ms(new_file_bytes(disk)), 0);
	if (fx->result.outcome == CL_DONE && cd_effect_disk_format(fx, temp))
		created_result(fx, cd_new_file_publish(fx, volume, disk->path));
	else if (fx->result.code == EEXIST) /* an earlier attempt still holds the temporary name */
		fx->result.outcome = CL_UNKNOWN;
	if (fx->result.outcome == CL_FAILED)
		cd_new_file_reset(fx, volume, disk->path, temp);
}

/* False, and the result is set, unless this operation has created the file. */
static bool is_own_file(struct cd_effect *fx, const char *path)
{
	int rc = cd_new_file_check(fx, fx->disk_volumes[fx->effect.disk], path);

	if (rc == -ENOENT || rc == -EEXIST)
		cd_effect_done(fx);
	else if (rc < 0)
		cd_effect_unknown(fx, "node %s: %.100s: %s", fx->self, path, strerror(-rc));
	return rc == 0;
}

void cd_effect_disk_delete(struct cd_effect *fx)
{
	char path[CORE_PATH_MAX], temp[CD_NEW_FILE_TEMP_MAX];

	(void)core_layer_path(fx->vm.disks[fx->effect.disk].path, (uint32_t)fx->effect.term, path, sizeof(path));
	cd_new_file_reset(fx, fx->disk_volumes[fx->effect.disk], path, temp);
	if (fx->effect.flags & CORE_FLAG_KEEP)
		file_result(fx, "file-disown",
			    json_pack("{s:s s:s s:s}", "volume", fx->disk_volumes[fx->effect.disk],
				      "path", path, "vm", fx->vm.name),
			    CALL_MS, ENOENT);
	else if (!(fx->effect.flags & CORE_FLAG_FRESH) || is_own_file(fx, path))
		file_result(fx, "file-delete",
			    json_pack("{s:s s:s}", "volume", fx->disk_volumes[fx->effect.disk],
				      "path", path),
			    FILE_MS, ENOENT);
	if (fx->deleting)
		cd_effect_save_sweep(fx);
	if (fx->deleting || fx->effect.term)
		cd_memory_sweep(fx);
	cd_memory_leave(fx);
	if (!(fx->effect.flags & CORE_FLAG_KEEP))
		cd_effect_copy_clean(fx);
	/* FAILED would mean that the file is not this VM's.  Its vmm may have ended just now, and the owner not know yet. */
	if (fx->result.outcome == CL_FAILED && (csvd_away(-fx->result.code) || fx->result.code == ETXTBSY))
		fx->result.outcome = CL_UNKNOWN;
}

/*
 * What was done of it is taken up again by whoever is asked next.  So FAILED is said only of what no later try can change, and
 * before anything was done.
 */
void cd_effect_file_grow(struct cd_effect *fx, uint64_t size_bytes)
{
	static const int final[] = { EINVAL, EPERM, ENOENT, EFBIG, EISDIR, EOPNOTSUPP };
	const struct core_disk *disk = &fx->vm.disks[fx->effect.disk];
	CL_CLEANUP_FREE char *error = NULL;
	json_t *result = NULL;
	int rc = cd_csvd_call("file-grow",
			      json_pack("{s:s s:s s:s s:I s:I}", "volume", fx->disk_volumes[fx->effect.disk], "path", disk->path, "vm",
					fx->vm.name, "size", (json_int_t)size_bytes, "tag", (json_int_t)fx->effect.id),
			      cd_effect_write_ms(size_bytes), &result, &error);
	uint64_t size = (uint64_t)json_integer_value(json_object_get(result, "size"));

	json_decref(result);
	if (rc == 0 && size < size_bytes) {
		fx->result.values[0] = size;
		cd_effect_failed(fx, ECANCELED, "growth cancelled");
		return;
	}
	if (rc == 0 && size == size_bytes)
		cd_effect_done(fx);
	else if (rc == 0)
		cd_effect_failed(fx, EINVAL, "the disk already has %llu bytes and cannot shrink", (unsigned long long)size);
	else if (rc == -ENOSPC)
		disk_full(fx, size_bytes - disk->size_bytes, error);
	else
		cd_effect_unknown(fx, "node %s: %.120s", fx->self, error ? error : strerror(-rc));
	for (unsigned i = 0; i < CL_ARRAY_LEN(final); i++)
		if (rc == -final[i])
			cd_effect_error(fx, -rc, error);
}
