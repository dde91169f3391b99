/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Effects of moves by save and restore: the VM goes into a file on its volume and comes back from it, here or on another
 * node.  None of them decides, as in effect_migrate.c.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "clusterd/effects/effect.h"
#include "clusterd/effects/effect_vm.h"
#include "clusterd/effects/feeder.h"
#include "clusterd/system/clock.h"
#include "clusterd/system/paths.h"
#include "clusterd/volumes/csvd.h"
#include "common/cl_cleanup.h"
#include "common/cl_file.h"
#include "common/cl_log.h"

#define CALL_MS	       15000
#define SAVE_MS	       600000
#define VOLUME_MS      60000
#define VOLUME_POLL_MS 200

/* .holdfast/save, in which each VM has a folder.  Waits for a csvd that is being restarted: otherwise a saved VM would count as lost. */
static int save_root_open(const struct cd_effect *fx)
{
	uint64_t end = cd_now_ms() + VOLUME_MS;
	int fd;

	if (!fx->save_volume[0])
		return -ENODEV;
	while ((fd = cd_effect_own_folder(fx->save_volume, "save")) == -ENOTCONN && cd_now_ms() < end &&
	       !atomic_load(&fx->cancelled))
		poll(NULL, 0, VOLUME_POLL_MS);
	return fd;
}

/* The size of a save is not known beforehand; the VM's memory is the most. */
static void save_full(struct cd_effect *fx)
{
	char space[80];

	cd_csvd_space_text(fx->save_volume, (uint64_t)(fx->grant_mib ? fx->grant_mib : fx->vm.memory_mib) << 20, space,
			   sizeof(space));
	cd_effect_failed(fx, ENOSPC, "node %s: %s: No space left on device%s", fx->self,
		     fx->save_volume, space);
}

static const char *folder_error(int rc)
{
	return rc == -ENOTCONN ? "the volume is not attached on this node" : strerror(-rc);
}

/* The VM's folder in it, root's: one of a release in which it was the VM's user's becomes root's.
 */
static int save_dir_open(int root, const char *vm)
{
	CL_CLEANUP_CLOSE int fd = -1;

	if (mkdirat(root, vm, 0700) < 0 && errno != EEXIST)
		return -errno;
	fd = openat(root, vm, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0 || fchown(fd, 0, 0) < 0 || fchmod(fd, 0700) < 0)
		return -errno;
	return cl_steal_fd(&fd);
}

static int name_remove(int dir, const char *name)
{
	return unlinkat(dir, name, 0) < 0 && errno != ENOENT ? -errno : 0;
}

/*
 * The vmm has written and synced it: it gets its name.  Asked again after our restart: it may have
 * it.
 */
static int save_settle(int dir)
{
	if (cl_file_rename(dir, CD_SAVE_PART, CD_SAVE_NAME, 0) < 0 &&
	    (errno != ENOENT || faccessat(dir, CD_SAVE_NAME, F_OK, AT_SYMLINK_NOFOLLOW) < 0))
		return -errno;
	return fsync(dir) < 0 ? -errno : 0;
}

/*
 * A restore takes the image away before the VM runs from it: image -> image.GENERATION.  So no other restore can
 * find it, whatever becomes of this clusterd, of its answer and of the VM.
 */
static void taken_name(const struct cd_effect *fx, char out[48])
{
	snprintf(out, 48, CD_SAVE_NAME ".%llu", (unsigned long long)fx->effect.generation);
}

int cd_effect_name_there(int dir, const char *name)
{
	if (faccessat(dir, name, F_OK, AT_SYMLINK_NOFOLLOW) == 0)
		return 1;
	return errno == ENOENT ? 0 : -errno;
}

/* Asked again after our restart: it may be taken already. */
static int image_take(int dir, const char *taken)
{
	if (cl_file_rename(dir, CD_SAVE_NAME, taken, 0) < 0 &&
	    (errno != ENOENT || cd_effect_name_there(dir, taken) != 1))
		return errno ? -errno : -EIO;
	return fsync(dir) < 0 ? -errno : 0;
}

/* What restores of before have taken and left. */
static void taken_remove(int dir)
{
	int fd = openat(dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *list = fd < 0 ? NULL : fdopendir(fd);
	const struct dirent *entry;

	if (!list && fd >= 0)
		close(fd);
	while (list && (entry = readdir(list)))
		if (strncmp(entry->d_name, CD_SAVE_NAME ".", sizeof(CD_SAVE_NAME)) == 0 &&
		    strspn(entry->d_name + sizeof(CD_SAVE_NAME), "0123456789") ==
			    strlen(entry->d_name + sizeof(CD_SAVE_NAME)))
			(void)name_remove(dir, entry->d_name);
	if (list)
		closedir(list);
}

/* Has the vmm write a new file. An old file is a failed save's, or from the VM's past. */
static int save_write(struct cd_effect *fx, int dir, char **ret_error)
{
	CL_CLEANUP_CLOSE int fd = -1;
	json_t *result = NULL;
	int rc = name_remove(dir, CD_SAVE_PART);

	taken_remove(dir);
	rc = rc ? rc : name_remove(dir, CD_SAVE_NAME);
	if (rc < 0)
		return rc;
	fd = openat(dir, CD_SAVE_PART, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (fd < 0)
		return -errno;
	rc = cd_vmproc_call_fd(fx->vm.name,
			       &(struct cl_ctl_call){ .verb = "save", .args = json_pack("{s:b}", "outline", fx->outlines), .fd = fd, .timeout_ms = SAVE_MS },
			       &result, ret_error);
	if (rc == 0) {
		fx->result.values[0] =
			(uint64_t)json_integer_value(json_object_get(result, "bytes"));
		fx->result.values[1] =
			(uint64_t)json_integer_value(json_object_get(result, "total_ms"));
		cl_notice("VM %s: saved %llu bytes in %llu ms, the last %lld of them paused",
			  fx->vm.name, (unsigned long long)fx->result.values[0],
			  (unsigned long long)fx->result.values[1],
			  (long long)json_integer_value(json_object_get(result, "paused_ms")));
	} else if (rc != -ETIMEDOUT && rc != -EPIPE) {
		/* It was refused, or failed and the VM runs on. */
		(void)name_remove(dir, CD_SAVE_PART);
	}
	json_decref(result);
	return rc;
}

/* csvd ended while a file of the volume was in use: opens both folders again, from the next csvd. */
static bool folders_again(const struct cd_effect *fx, int rc, int *root, int *dir)
{
	if (rc != -ENOTCONN && rc != -ECONNABORTED)
		return false;
	close(*dir);
	close(*root);
	*root = save_root_open(fx);
	*dir = *root < 0 ? -1 : save_dir_open(*root, fx->vm.name);
	return *dir >= 0;
}

static void image_path(const struct cd_effect *fx, const char *name, char out[CD_PATH_MAX])
{
	cd_path(out, CD_PATH_MAX, CD_DIR_STORAGE, "%s/" CD_SAVE_DIR "/%s/%s", fx->save_volume, fx->vm.name, name);
}

/* The image that this generation was restored from is no longer read. */
static bool taken_read(struct cd_effect *fx)
{
	char path[CD_PATH_MAX], taken[48];

	taken_name(fx, taken);
	image_path(fx, taken, path);
	return cd_feeder_follow(fx, path);
}

void cd_effect_vm_save(struct cd_effect *fx)
{
	static const char *const settled[] = { "running", "paused", "saved", NULL };
	CL_CLEANUP_CLOSE int root = save_root_open(fx), dir = -1;
	CL_CLEANUP_FREE char *error = NULL;
	CL_CLEANUP_FREE char *text = NULL;
	struct cd_vm_status status;
	int rc;

	if (root == -ENODEV) {
		cd_effect_failed(fx, ENODEV, "VM %s cannot be saved: no disk is on a volume",
			     fx->vm.name);
		return;
	}
	dir = root < 0 ? root : save_dir_open(root, fx->vm.name);
	if (dir < 0) {
		cd_effect_failed(fx, -dir, "volume %s, .holdfast/save/%s: %s", fx->save_volume,
			     fx->vm.name, folder_error(dir));
		return;
	}
	/* Asked again after our restart: it may be under way or over. */
	rc = cd_vmproc_status(fx->vm.name, CALL_MS, &status);
	if (rc == 0 && strcmp(status.state, "saving") == 0)
		rc = cd_effect_vmm_wait(fx, settled, SAVE_MS, &status);
	if (rc == 0 && status.unread && !taken_read(fx))
		rc = -ETIMEDOUT;
	/* Only of a VM that is seen to run: of one that is not, the file may be all that there is.
	 */
	if (rc == 0 &&
	    (strcmp(status.state, "running") == 0 || strcmp(status.state, "paused") == 0)) {
		rc = save_write(fx, dir, &error);
		/* The VM runs on. */
		if (folders_again(fx, rc, &root, &dir)) {
			free(error);
			error = NULL;
			rc = save_write(fx, dir, &error);
		}
	} else if (rc == 0 && strcmp(status.state, "saved") != 0) {
		rc = -EBUSY;
		if (asprintf(&error, "the VM is %s; allowed: running or paused", status.state) < 0)
			error = NULL;
	}
	if (rc == 0) {
		rc = save_settle(dir);
		if (folders_again(fx, rc, &root, &dir))
			rc = save_settle(dir);
		/* Nobody knows on which name it is when a volume's answer is lost: asked again, it
		 * is looked for. */
		if (rc < 0) {
			cd_effect_unknown(fx, "VM %s is saved, volume %s: %s", fx->vm.name,
				      fx->save_volume, strerror(-rc));
			return;
		}
		cd_effect_done(fx);
		return;
	}
	if (rc == -ENOSPC) {
		save_full(fx);
		return;
	}
	if (asprintf(&text, "save on volume %s: %s", fx->save_volume,
		     error ? error : strerror(-rc)) < 0)
		text = NULL;
	cd_effect_error(fx, -rc, text);
}

/* A file can be deleted while its VM is saved, and the vmm opens it only after the saved state was consumed. */
static bool disk_missing(struct cd_effect *fx, uint8_t i)
{
	const struct core_disk *disk = &fx->vm.disks[i];
	CL_CLEANUP_CLOSE int volume = fx->disk_volumes[i][0] && !fx->disk_raw[i] ? cd_volume_open(fx->disk_volumes[i]) : -1;
	const uint8_t layers = core_disk_layered(disk) ? fx->layer_count : 0;
	char path[CD_PATH_MAX];

	for (uint8_t k = 0; volume >= 0 && (!k || k < layers); k++)
		if (core_layer_path(disk->path, layers ? fx->layers[k] : 0, path, sizeof(path)) && cd_effect_name_there(volume, path) == 0) {
			cd_effect_failed(fx, ENOENT, "the file %s/%.300s is missing", fx->disk_volumes[i], path);
			return true;
		}
	return false;
}

/* No process is here: a new one that has read the image and waits.  False: the result is set. */
static bool restore_begin(struct cd_effect *fx, int dir, const char *taken, const char *path)
{
	int rc = cd_effect_name_there(dir, taken);

	if (rc < 0) {
		cd_effect_unknown(fx, "VM %s: cannot determine whether the saved state was used: volume %s: %s",
			      fx->vm.name, fx->save_volume, strerror(-rc));
		return false;
	}
	if (rc) {
		cd_effect_unknown(fx, "VM %s: the saved state on volume %s was already used, and no vmm is running",
			      fx->vm.name, fx->save_volume);
		return false;
	}
	/* It was saved, or nobody would ask; whether it got its name may not have been heard. */
	(void)save_settle(dir);
	if (faccessat(dir, CD_SAVE_NAME, R_OK, AT_SYMLINK_NOFOLLOW) < 0) {
		cd_effect_failed(fx, errno, "%s: %s", path, strerror(errno));
		return false;
	}
	for (uint8_t i = 0; i < fx->vm.disk_count; i++)
		if (disk_missing(fx, i))
			return false;
	if (!cd_effect_vmm_check(fx) || !cd_effect_vmm_lease(fx, false))
		return false;
	rc = cd_effect_vmm_spawn(fx, "--restore", path);
	if (rc < 0)
		cd_effect_failed(fx, -rc, "%s: %s", cd_effect_vmm_path(), strerror(-rc));
	return rc == 0;
}

void cd_effect_vm_restore(struct cd_effect *fx)
{
	static const char *const up[] = { "paused", "ready", "running", NULL };
	CL_CLEANUP_CLOSE int root = save_root_open(fx), dir = -1;
	struct cd_vm_status status;
	char path[CD_PATH_MAX], taken_path[CD_PATH_MAX], taken[48];
	CD_CLEANUP_FEEDER struct cd_feeder feeder = { 0 };
	int rc, here;

	if (root == -ENODEV) {
		cd_effect_failed(fx, ENODEV, "VM %s has no disk on a volume", fx->vm.name);
		return;
	}
	dir = root < 0 ? root : save_dir_open(root, fx->vm.name);
	if (dir < 0) {
		cd_effect_unknown(fx, "volume %s, .holdfast/save/%s: %s", fx->save_volume, fx->vm.name,
			      folder_error(dir));
		return;
	}
	taken_name(fx, taken);
	image_path(fx, CD_SAVE_NAME, path);
	image_path(fx, taken, taken_path);
	/* Asked again: it may be running already. */
	here = cd_effect_vmm_here(fx);
	if (here < 0 || (!here && !restore_begin(fx, dir, taken, path)))
		return;
	cd_feeder_start(&feeder, fx, taken_path, path);
	rc = cd_effect_vmm_wait(fx, up, SAVE_MS, &status);
	if (rc < 0) {
		cd_effect_vmm_fail(fx, -rc);
		/* One that was there before may have run. */
		if (here && fx->result.outcome == CL_FAILED)
			fx->result.outcome = CL_UNKNOWN;
		return;
	}
	rc = strcmp(status.state, "running") == 0 ? 0 : image_take(dir, taken);
	if (folders_again(fx, rc, &root, &dir))
		rc = image_take(dir, taken);
	if (rc < 0) {
		if (cd_effect_vmm_clear(fx))
			cd_effect_failed(fx, -rc, "volume %s: cannot claim the saved state of VM %s: %s",
				     fx->save_volume, fx->vm.name, strerror(-rc));
		return;
	}
	cd_effect_vm_resume(fx);
	/* From here on it may have run: that is no failure any more. */
	if (fx->result.outcome == CL_FAILED)
		fx->result.outcome = CL_UNKNOWN;
	if (fx->result.outcome == CL_DONE && cd_feeder_filled(fx)) {
		cd_feeder_stop(&feeder); /* which keeps opening the file */
		(void)folders_again(fx, cd_effect_name_there(dir, taken), &root, &dir);
		taken_remove(dir);
		(void)unlinkat(root, fx->vm.name, AT_REMOVEDIR);
	}
}

static int save_remove(const struct cd_effect *fx)
{
	CL_CLEANUP_CLOSE int root = save_root_open(fx), dir = root < 0 ? root : save_dir_open(root, fx->vm.name);
	int rc = dir < 0 ? dir : name_remove(dir, CD_SAVE_PART);

	rc = rc ? rc : name_remove(dir, CD_SAVE_NAME);
	if (rc == 0) {
		taken_remove(dir);
		(void)unlinkat(root, fx->vm.name, AT_REMOVEDIR);
	}
	return rc;
}

void cd_effect_save_sweep(const struct cd_effect *fx)
{
	char path[CD_PATH_MAX];

	image_path(fx, "", path);
	if (fx->save_volume[0] && access(path, F_OK) == 0)
		(void)save_remove(fx);
}

void cd_effect_vm_discard(struct cd_effect *fx)
{
	const int rc = save_remove(fx);

	if (rc == -ENOTCONN || rc == -ECONNABORTED) {
		cd_effect_unknown(fx, "volume %s: %s", fx->save_volume, folder_error(rc));
	} else if (rc < 0) {
		cd_effect_failed(fx, -rc, "saved state discarded, but %s/.holdfast/save/%s could not be deleted: %s", fx->save_volume,
				 fx->vm.name, strerror(-rc));
	} else {
		cd_effect_done(fx);
	}
}
