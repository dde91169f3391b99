/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A disk's image is copied for a new VM (clusterd/core/vm/clone.c), or because it moves (disk_move.c), at the owner of the volume
 * where the copy goes.
 *
 * Every block is written, zeros too: a disk's blocks must be there before its VM runs, as in an image that csvd has made.  It grows
 * under a name of its own, with the VM's id in it, and gets the right one when it is whole: so what an interrupted try has left is
 * known for what it is, and a file that was there before is never written to.  Whether one with the right name is a whole copy of an
 * earlier try its bytes say.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/falloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "clusterd/effects/effect.h"
#include "clusterd/core/vm/disk_format.h"
#include "clusterd/effects/new_file.h"
#include "clusterd/system/field.h"
#include "clusterd/system/paths.h"
#include "clusterd/volumes/csvd.h"
#include "common/cl_cleanup.h"
#include "common/cl_file.h"
#include "common/cl_log.h"
#include "common/track/layout.h"

#define STEP_BYTES (4u << 20)

/* The volume is away for a moment, or csvd is: nothing is known to be wrong with the disks. */
static bool away(int rc)
{
	return rc == -ENOTCONN || rc == -ECONNABORTED || rc == -EPIPE || rc == -ETIMEDOUT || rc == -EAGAIN || rc == -ESTALE;
}

int cd_effect_copy_fill(const struct cd_effect *fx, int from, int to, uint64_t size)
{
	CL_CLEANUP_FREE char *data = aligned_alloc(4096, STEP_BYTES); /* FUSE splits a write at the buffer's pages */
	uint64_t at = 0;

	if (!data)
		return -ENOMEM;
	memset(data, 0, STEP_BYTES);
	/* All of it at once, so that a full volume is found at the beginning. */
	if (fallocate(to, FALLOC_FL_KEEP_SIZE, 0, (off_t)size) < 0 && errno != EOPNOTSUPP)
		return -errno;
	/* Within a volume, its owner or the array copies.  The loop below reports any error. */
	while (from >= 0 && at < size && strcmp(fx->copy_volume, fx->volume) == 0 && !atomic_load(&((struct cd_effect *)fx)->cancelled)) {
		ssize_t n = copy_file_range(from, &(off_t){ (off_t)at }, to, &(off_t){ (off_t)at }, size - at < 4 * STEP_BYTES ? size - at : 4 * STEP_BYTES, 0);

		if (n <= 0)
			break;
		at += (uint64_t)n;
	}
	while (at < size) {
		size_t want = size - at < STEP_BYTES ? (size_t)(size - at) : STEP_BYTES;
		ssize_t len = from < 0 ? (ssize_t)want : pread(from, data, want, (off_t)at);

		if (len <= 0)
			return len < 0 ? -errno : -EIO; /* it became shorter */
		if (cl_write_at(to, data, (size_t)len, at) < 0)
			return -errno;
		at += (uint64_t)len;
		if (atomic_load(&((struct cd_effect *)fx)->cancelled))
			return -ECANCELED;
	}
	return fsync(to) < 0 ? -errno : 0;
}

/* 1: both have the same bytes, and where a is -1 b has zeros; 0: they have not; or -errno. */
static int same(int a, int b, uint64_t size)
{
	CL_CLEANUP_FREE char *data = calloc(2, STEP_BYTES);
	struct stat st;

	if (!data || fstat(b, &st) < 0)
		return data ? -errno : -ENOMEM;
	if ((uint64_t)st.st_size != size)
		return 0;
	for (uint64_t at = 0; at < size;) {
		size_t want = size - at < STEP_BYTES ? (size_t)(size - at) : STEP_BYTES;
		ssize_t len = a < 0 ? (ssize_t)want : pread(a, data, want, (off_t)at);
		ssize_t other = len > 0 ? pread(b, data + STEP_BYTES, (size_t)len, (off_t)at) : len;

		if (len <= 0 || other < 0)
			return len < 0 || other < 0 ? -errno : -EIO;
		if (other != len || memcmp(data, data + STEP_BYTES, (size_t)len) != 0)
			return 0;
		at += (uint64_t)len;
	}
	return 1;
}

/* 0 if the source still equals its copy, which then is of one instant; -EAGAIN if the guest has written meanwhile. */
static int unchanged(int from, int to, uint64_t size)
{
	int rc = posix_fadvise(from, 0, 0, POSIX_FADV_DONTNEED);

	rc = rc ? -rc : same(from, to, size);
	return rc > 0 ? 0 : rc < 0 ? rc : -EAGAIN;
}

/* A file of that name is there: 0 if an earlier try has made it. */
static int there(const struct cd_effect *fx, int from, int folder, const char *name, uint64_t size)
{
	CL_CLEANUP_CLOSE int fd = -1;
	int rc = 0;

	if (fx->effect.flags & CORE_FLAG_AGAIN) {
		fd = openat(folder, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
		rc = fd < 0 ? -errno : same(from, fd, size);
	}
	return rc > 0 ? 0 : rc < 0 ? rc : -EEXIST;
}

/* What earlier tries have left goes. */
static int undo(const struct cd_effect *fx, int from, int folder, const char *name, const char *part, uint64_t size)
{
	int rc;

	if (unlinkat(folder, part, 0) < 0 && errno != ENOENT)
		return -errno;
	rc = there(fx, from, folder, name, size);
	if (rc == 0 && unlinkat(folder, name, 0) < 0)
		rc = -errno;
	return rc == 0 || rc == -EEXIST || rc == -ENOENT ? -ECANCELED : rc;
}

/* The folder of path below top, made if it is missing: fd or -errno.  *ret_name: the rest. */
static int folder_open(int top, const char *path, const char **ret_name)
{
	const char *slash = strrchr(path, '/');
	char folder[CORE_PATH_MAX];
	int fd;

	*ret_name = slash ? slash + 1 : path;
	snprintf(folder, sizeof(folder), "%.*s", slash ? (int)(slash - path) : 1, slash ? path : ".");
	for (char *p = folder; slash && *p; p++) {
		if (*p != '/')
			continue;
		*p = '\0';
		if (mkdirat(top, folder, 0755) < 0 && errno != EEXIST)
			return -errno;
		*p = '/';
	}
	if (slash && mkdirat(top, folder, 0755) < 0 && errno != EEXIST)
		return -errno;
	fd = openat(top, folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	return fd < 0 ? -errno : fd;
}

static void part_name(const struct cd_effect *fx, const char *name, char out[CORE_PATH_MAX + 16])
{
	const uint8_t *id = fx->vm.uuid;

	snprintf(out, CORE_PATH_MAX + 16, "%s.%02x%02x%02x%02x~", name, id[0], id[1], id[2], id[3]);
}

static void part_path(const struct cd_effect *fx, const char *part, char out[CD_PATH_MAX])
{
	const char *disk = fx->vm.disks[fx->effect.disk].path, *slash = strrchr(disk, '/');

	cd_path(out, CD_PATH_MAX, CD_DIR_STORAGE, "%s/%.*s%s", fx->volume, slash ? (int)(slash - disk) + 1 : 0, disk, part);
}

void cd_effect_copy_clean(const struct cd_effect *fx)
{
	CL_CLEANUP_CLOSE int top = cd_volume_open(fx->volume);
	char path[CORE_PATH_MAX], part[CORE_PATH_MAX + 16];

	(void)core_layer_path(fx->vm.disks[fx->effect.disk].path, (uint32_t)fx->effect.term, path, sizeof(path));
	part_name(fx, path, part);
	if (top >= 0)
		(void)unlinkat(top, part, 0);
}

/* What was written since each of the other VM's checkpoints, from the first on: the copy is one file. */
static int layers_add(const struct cd_effect *fx, const char *part)
{
	char chain[2][CD_PATH_MAX], *layer = chain[0], error[256];
	int rc = 0;

	part_path(fx, part, chain[1]);
	for (uint8_t i = fx->layer_count; i && rc == 0; i--) {
		cd_layer_path(fx->copy_volume, fx->copy_path, fx->layers[i - 1], layer);
		rc = fx->layers[i - 1] ? cd_layer_merge(fx, chain, 2, fx->copy_path, error, sizeof(error)) : 0;
		if (rc < 0)
			cl_warning("copy of %s: %s", layer, error);
	}
	return rc;
}

/* 0 and the size, or -errno; *ret_path: what it is about. */
static int copy(const struct cd_effect *fx, const char *source, const char *target, uint64_t *ret_size, const char **ret_path)
{
	CL_CLEANUP_CLOSE int source_top = cd_volume_open(fx->copy_volume), from = -1;
	CL_CLEANUP_CLOSE int top = cd_volume_open(fx->volume), folder = -1, to = -1;
	bool fresh = fx->effect.flags & CORE_FLAG_FRESH;
	char part[CORE_PATH_MAX + 16];
	const char *name;
	struct stat st;
	int rc;

	*ret_path = source;
	/* A VM has it open, and nobody else may: only its size is wanted. */
	if (!fresh)
		from = source_top < 0 ? -1 : openat(source_top, source, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
	if (source_top < 0 || (fresh ? fstatat(source_top, source, &st, AT_SYMLINK_NOFOLLOW) : from < 0 ? -1 : fstat(from, &st)) < 0)
		return source_top < 0 ? source_top : -errno;
	if (!S_ISREG(st.st_mode) || !st.st_size)
		return -EINVAL;
	*ret_size = (uint64_t)st.st_size;
	*ret_path = target;
	folder = top < 0 ? top : folder_open(top, target, &name);
	if (folder < 0)
		return folder;
	part_name(fx, name, part);
	if (fx->effect.flags & CORE_FLAG_FORCE)
		return undo(fx, from, folder, name, part, *ret_size);
	if (fstatat(folder, name, &st, AT_SYMLINK_NOFOLLOW) == 0) {
		/* Of a disk with checkpoints the copy has all layers in one file: its bytes are those of none. */
		if (fx->layer_count || fx->effect.flags & CORE_FLAG_EVERY)
			return cd_new_file_check(fx, fx->volume, target);
		return there(fx, from, folder, name, *ret_size);
	}
	to = openat(folder, part, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
	rc = to < 0 ? -errno : cd_effect_copy_fill(fx, from, to, *ret_size);
	if (rc == 0 && fx->copy_is_written)
		rc = unchanged(from, to, *ret_size);
	if (rc == 0)
		rc = layers_add(fx, part);
	if (rc == 0 && !fresh && fx->effect.flags & CORE_FLAG_EVERY && fx->effect.term & CORE_LAYER_QCOW2) {
		char path[CD_PATH_MAX];

		part_path(fx, part, path);
		cd_overlay_copy_rename(fx, path);
	}
	if (rc == 0 && fstat(to, &st) == 0)
		*ret_size = (uint64_t)st.st_size; /* an overlay may be larger than its base */
	if (rc == 0)
		rc = cd_new_file_stamp(fx, target, folder, part);
	if (rc == 0 && !fresh && !fx->layer_count && fgetxattr(from, CL_TRACK_UNEDITED, NULL, 0) >= 0)
		(void)fsetxattr(to, CL_TRACK_UNEDITED, "", 0, 0); /* the change map holds for the copy */
	if (rc == 0)
		rc = cl_file_rename(folder, part, name, CL_FILE_NO_REPLACE | CL_FILE_SYNC);
	if (rc < 0 && to >= 0 && !away(rc))
		(void)unlinkat(folder, part, 0);
	return rc;
}

/* A raw disk has the sectors of its volume, and its partition table is useless with others.  False: the result is set. */
static bool sectors_kept(struct cd_effect *fx)
{
	const struct core_disk *disk = &fx->vm.disks[fx->effect.disk];
	CL_CLEANUP_FREE char *error = NULL;
	json_auto_t *status = NULL;
	int from = 0, to = 0, rc;
	const json_t *v;
	size_t i;

	if (!strcmp(fx->copy_volume, fx->volume) || disk->role || disk->readonly || disk->sectors_512 || core_disk_format(disk->path) != CORE_DISK_FORMAT_RAW)
		return true;
	rc = cd_csvd_call("status", json_pack("{s:b}", "brief", 1), 10000, &status, &error);
	json_array_foreach(json_object_get(status, "volumes"), i, v) {
		const int bytes = (int)json_integer_value(json_object_get(v, "block_bytes"));

		from = strcmp(cd_field_text(v, "name"), fx->copy_volume) ? from : bytes;
		to = strcmp(cd_field_text(v, "name"), fx->volume) ? to : bytes;
	}
	if (rc < 0 || !from != !to) /* an older csvd reports neither */
		cd_effect_unknown(fx, "node %s: the sector size of a volume is unknown", fx->self);
	else if (from != to)
		cd_effect_failed(fx, EINVAL, "the disk has sectors of %d bytes, and the target volume of %d; stop the VM and use `vm disk convert` with a .vhdx file", from, to);
	return rc >= 0 && from == to;
}

void cd_effect_disk_copy(struct cd_effect *fx)
{
	uint32_t file = fx->effect.flags & CORE_FLAG_EVERY ? (uint32_t)fx->effect.term : 0;
	char source[CORE_PATH_MAX], target[CORE_PATH_MAX];
	const char *path = "";
	uint64_t size = 0;
	int rc;

	if (fx->copy_path[0] && !(fx->effect.flags & CORE_FLAG_FORCE) && (!cd_effect_layers_known(fx, fx->copy_volume, fx->copy_path) || !sectors_kept(fx)))
		return;
	(void)core_layer_path(fx->copy_path, file, source, sizeof(source));
	(void)core_layer_path(fx->vm.disks[fx->effect.disk].path, file, target, sizeof(target));
	rc = fx->copy_path[0] ? copy(fx, source, target, &size, &path) : -ESRCH;
	fx->result.values[0] = size;
	if (rc == 0)
		cd_effect_done(fx);
	else
		cd_effect_copy_error(fx, rc, path);
}

void cd_effect_copy_error(struct cd_effect *fx, int rc, const char *path)
{
	if (away(rc))
		cd_effect_unknown(fx, "node %s: %.120s: %s", fx->self, path, strerror(-rc));
	else if (rc == -ECANCELED)
		cd_effect_failed(fx, ECANCELED, "cancelled");
	else
		cd_effect_failed(fx, -rc, "node %s: %.120s: %s", fx->self, path,
				 rc == -EEXIST ? "the file already exists" : strerror(-rc));
}
