/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The work of `vm cloud-init`: attaches a new seed disk to a stopped VM, then detaches the old
 * ones. For a running or saved VM the replacement is pending. The file name and the instance ID
 * follow from the data, so a repeated task completes a failed one.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "clusterd/core/objects.h"
#include "clusterd/ctl/ctl.h"
#include "clusterd/ctl/seed.h"
#include "clusterd/system/free_name.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"

#define FAT_LABEL_OFFSET 43
#define SEED_LABEL	 "CIDATA     "

struct seed {
	const char *vm, *volume;
	char file[CORE_PATH_MAX];
	uint8_t image[CTL_SEED_BYTES];
};

static int seed_build(const struct ctl *ctl, const json_t *request, struct seed *seed)
{
	const char *user = ctl_text(request, "user_data"),
		   *network = ctl_text(request, "network_config");
	unsigned long long hash =
		cl_hash64(cl_hash64(0, user, strlen(user)), network, strlen(network));
	char meta[2 * CL_NAME_MAX + 64];
	int len = snprintf(meta, sizeof(meta), "instance-id: %s-%016llx\nlocal-hostname: %s\n",
			   seed->vm, hash, seed->vm);
	const struct ctl_seed_file files[] = {
		{ "user-data", user, strlen(user) },
		{ "meta-data", meta, (size_t)len },
		{ "network-config", network, strlen(network) },
	};

	(void)snprintf(seed->file, sizeof(seed->file), "%s-seed-%016llx.img", seed->vm, hash);
	if (ctl_seed_build(seed->image, files, network[0] ? 3 : 2) < 0)
		return ctl_error(ctl, CTL_FAILED, "EFBIG",
				 "the cloud-init data exceeds the limit of 1000 KiB");
	return CTL_OK;
}

/* With `replaces` (the old seed's path, or "") the change may be pending. */
static json_t *seed_request(const struct seed *seed, const char *replaces)
{
	return json_pack("{s:s s:s s:s s:s s:s* s:o*}", "do", replaces ? "vm-seed" : "vm-disk-add",
			 "name", seed->vm, "volume", seed->volume, "path", seed->file, "replaces",
			 replaces, "readonly", replaces ? NULL : json_true());
}

static int seed_attach(struct ctl *ctl, const struct seed *seed, const char *replaces)
{
	CL_CLEANUP_CLOSE int volume = cd_volume_open(seed->volume);
	char path[CD_PATH_MAX];
	bool existed;
	int rc = volume;

	cd_path(path, sizeof(path), CD_DIR_STORAGE, "%s/%s", seed->volume, seed->file);
	existed = access(path, F_OK) == 0; /* the VM's own seed of the same data */
	if (rc >= 0 && !existed)
		rc = cd_file_write(path, 0600, seed->image, sizeof(seed->image));
	if (rc < 0)
		return ctl_error(ctl, CTL_FAILED, "EIO", "cannot write %s: %s", path,
				 strerror(-rc));
	rc = ctl_change(ctl, seed_request(seed, replaces));
	if (rc == CTL_FAILED && !existed)
		(void)unlink(path);
	return rc;
}

static bool has_seed_name(const struct seed *seed, const char *file)
{
	size_t len = strlen(seed->vm);

	return strncmp(file, seed->vm, len) == 0 && strncmp(file + len, "-seed", 5) == 0;
}

/* Only the VM's node and the volume's owner may read a running VM's disks; elsewhere name and size
 * decide. */
static int seed_detect(struct ctl *ctl, const struct seed *seed, const json_t *disk, bool *ret_seed)
{
	char path[CD_PATH_MAX], label[sizeof(SEED_LABEL)] = "";
	CL_CLEANUP_CLOSE int fd = -1;

	*ret_seed = false;
	if (!json_is_true(json_object_get(disk, "readonly")) ||
	    json_is_true(json_object_get(disk, "cdrom")) || !ctl_text(disk, "volume")[0])
		return CTL_OK;
	cd_path(path, sizeof(path), CD_DIR_STORAGE, "%s/%s", ctl_text(disk, "volume"),
		ctl_text(disk, "path"));
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd >= 0 && pread(fd, label, sizeof(label) - 1, FAT_LABEL_OFFSET) >= 0) {
		*ret_seed = strcmp(label, SEED_LABEL) == 0;
		return CTL_OK;
	}
	if (errno != EACCES)
		return ctl_error(ctl, CTL_FAILED, "EIO",
				 "cannot check whether disk %s is an old seed: %s", path,
				 strerror(errno));
	*ret_seed = has_seed_name(seed, ctl_text(disk, "path")) &&
		    lseek(fd, 0, SEEK_END) == CTL_SEED_BYTES;
	if (!*ret_seed)
		return ctl_error(ctl, CTL_FAILED, "EREMOTE",
				 "cannot check on this node whether disk %s is an old seed; stop "
				 "VM %s, or run the command on the VM's node",
				 path, seed->vm);
	return CTL_OK;
}

/* Deletes the file VOLUME/PATH only if Holdfast named it. */
static void old_file_delete(const struct seed *seed, const char *name)
{
	const char *slash = strchr(name, '/'), *file = slash ? slash + 1 : "";
	char path[CD_PATH_MAX];

	cd_path(path, sizeof(path), CD_DIR_STORAGE, "%s", name);
	if (strcmp(file, seed->file) != 0 && has_seed_name(seed, file))
		(void)unlink(path);
}

static bool is_new_seed(const struct seed *seed, const json_t *disk)
{
	return strcmp(ctl_text(disk, "path"), seed->file) == 0;
}

static int old_seed_detach(struct ctl *ctl, const struct seed *seed, const json_t *disk)
{
	char name[CL_NAME_MAX + CORE_PATH_MAX];
	bool is_seed;
	int rc = seed_detect(ctl, seed, disk, &is_seed);

	if (!is_seed || is_new_seed(seed, disk))
		return rc;
	(void)snprintf(name, sizeof(name), "%s/%s", ctl_text(disk, "volume"),
		       ctl_text(disk, "path"));
	rc = ctl_change(ctl, json_pack("{s:s s:s s:s}", "do", "vm-disk-remove", "name", seed->vm,
				       "disk", name));
	if (rc == CTL_OK)
		old_file_delete(seed, name);
	return rc;
}

static int replace_now(struct ctl *ctl, const struct seed *seed, const json_t *disks)
{
	bool attached = false;
	int rc;

	for (size_t i = 0; i < json_array_size(disks); i++)
		attached |= is_new_seed(seed, json_array_get(disks, i));
	rc = attached ? CTL_OK : seed_attach(ctl, seed, NULL);
	for (size_t i = 0; rc == CTL_OK && i < json_array_size(disks); i++)
		rc = old_seed_detach(ctl, seed, json_array_get(disks, i));
	return rc;
}

static int replace_at_start(struct ctl *ctl, const struct seed *seed, const json_t *disks)
{
	for (size_t i = 0; i < json_array_size(disks); i++) {
		const json_t *disk = json_array_get(disks, i);
		bool is_seed;
		int rc = seed_detect(ctl, seed, disk, &is_seed);

		if (rc != CTL_OK)
			return rc;
		if (is_seed)
			return seed_attach(ctl, seed, ctl_text(disk, "path"));
	}
	return seed_attach(ctl, seed, "");
}

/* The VM's attached or pending seed of the same data is used again; any other file is left alone.
 */
static void name_choose(struct seed *seed, const json_t *disks, const char *pending)
{
	const size_t stem_len = strlen(seed->file) - strlen(".img");
	const char *slash = strchr(pending, '/'), *own = slash ? slash + 1 : "";

	for (size_t i = 0; i < json_array_size(disks); i++) {
		const char *path = ctl_text(json_array_get(disks, i), "path");

		if (strncmp(path, seed->file, stem_len) == 0)
			own = path;
	}
	if (strncmp(own, seed->file, stem_len) == 0)
		(void)snprintf(seed->file, sizeof(seed->file), "%s", own);
	else
		cd_free_name_choose(seed->volume, NULL, seed->file);
}

static int disks_change(struct ctl *ctl, struct seed *seed, const json_t *vm)
{
	const char *pending = ctl_text(json_object_get(vm, "pending"), "seed");
	const json_t *disks = json_object_get(vm, "disks");
	int rc;

	seed->volume = ctl_text(json_array_get(disks, 0), "volume");
	if (!seed->volume[0])
		return ctl_error(ctl, CTL_FAILED, "EINVAL",
				 "VM %s: cloud-init needs the first disk on a volume", seed->vm);
	name_choose(seed, disks, pending);
	if (strcmp(ctl_text(vm, "state"), "stopped") == 0 &&
	    !json_is_true(json_object_get(vm, "saved")) && !pending[0])
		return replace_now(ctl, seed, disks);
	rc = replace_at_start(ctl, seed, disks);
	if (rc == CTL_OK)
		old_file_delete(seed, pending);
	return rc;
}

int ctl_task_seed_replace(struct ctl *ctl, const json_t *request)
{
	static struct seed seed;
	json_t *status, *vm;
	int rc;

	seed.vm = ctl_text(request, "name");
	rc = seed_build(ctl, request, &seed);
	if (rc == CTL_OK)
		rc = ctl_vm_get(ctl, seed.vm, &status, &vm);
	if (rc != CTL_OK)
		return rc;
	rc = disks_change(ctl, &seed, vm);
	json_decref(status);
	if (rc == CTL_OK)
		printf("VM %s: cloud-init data set for the next cold start\n", seed.vm);
	return rc;
}
