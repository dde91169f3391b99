/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `vm import`: a VM of another hypervisor becomes one of the cluster.  vm-describe says what it is, qemu-img copies its disks to
 * the volume, and then it is made as by `vm create`.  An image is hostile: one that would have qemu-img read other files of this
 * node is refused before it is copied.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "clusterd/ctl/ctl.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"

#define MEMORY_DEFAULT 1024

struct import_disk {
	char source[2 * PATH_MAX], format[8]; /* as qemu-img takes it */
	char name[CL_NAME_MAX + 80];	      /* VOLUME/FILE */
	char target[PATH_MAX];
	uint64_t size_bytes;
	bool within; /* another file: source says it all */
	bool made;
};

struct import {
	struct ctl *ctl;
	json_t *vm; /* as vm-describe has it */
	struct import_disk disks[CTL_DISKS_MAX];
	unsigned n;
	char name[CL_NAME_MAX], memory[24], cpus[12];
};

/* A disk within an OVA is a range of that file. */
static void source_set(struct import_disk *d, const json_t *disk)
{
	json_int_t bytes = ctl_number(disk, "bytes");
	json_t *range;
	char *text;

	snprintf(d->format, sizeof(d->format), "%s", ctl_text(disk, "format"));
	snprintf(d->source, sizeof(d->source), "%s", ctl_text(disk, "path"));
	d->within = bytes;
	if (!d->within)
		return;
	range = json_pack("{s:s s:{s:s s:I s:I s:{s:s s:s}}}", "driver", d->format, "file", "driver", "raw", "offset",
			  ctl_number(disk, "offset"), "size", bytes, "file", "driver", "file", "filename", d->source);
	text = json_dumps(range, JSON_COMPACT);
	snprintf(d->source, sizeof(d->source), "json:%s", text ? text : "");
	free(text);
	json_decref(range);
}

/* Whether the image is all of the disk; else what else it would have read. */
static const char *elsewhere(const struct import_disk *d, const json_t *info)
{
	const json_t *data = json_object_get(json_object_get(info, "format-specific"), "data"), *extent;
	const char *slash = strrchr(d->source, '/');
	size_t folder = slash ? (size_t)(slash - d->source) : 0, i;

	if (json_object_get(info, "backing-filename"))
		return ctl_text(info, "backing-filename");
	if (json_object_get(data, "data-file"))
		return ctl_text(data, "data-file");
	json_array_foreach(json_object_get(data, "extents"), i, extent) {
		const char *file = ctl_text(extent, "filename"), *last = strrchr(file, '/');

		if (strcmp(file, d->source) == 0 || strncmp(file, "json:", 5) == 0)
			continue;
		if (!last || (size_t)(last - file) != folder || strncmp(file, d->source, folder) != 0)
			return file;
	}
	return NULL;
}

/* A backup stands on those before it: qcow2 files of the same folder, named without a path. */
static bool stands_on_neighbour(const struct import_disk *d, const json_t *info)
{
	const char *name = ctl_text(info, "backing-filename");

	return !d->within && name[0] && !strpbrk(name, "/:") && strcmp(ctl_text(info, "backing-filename-format"), "qcow2") == 0 &&
	       !json_object_get(json_object_get(json_object_get(info, "format-specific"), "data"), "data-file");
}

/* Takes info over; that of the lowest file which may be followed, or NULL with a line in why. */
static json_t *chain_follow(const struct import_disk *d, json_t *info, char *why, size_t cap_bytes)
{
	for (unsigned n = 1; info && n < CTL_CHAIN_MAX && stands_on_neighbour(d, info); n++) {
		char path[2 * PATH_MAX];
		struct stat st;

		snprintf(path, sizeof(path), "%.*s/%.255s", (int)(strrchr(d->source, '/') - d->source), d->source,
			 ctl_text(info, "backing-filename"));
		if (lstat(path, &st) < 0 || !S_ISREG(st.st_mode))
			break;
		json_decref(info);
		info = ctl_image_info(path, "qcow2", why, cap_bytes);
	}
	return info;
}

static int disk_look(const struct import *im, struct import_disk *d)
{
	char why[1024];
	json_t *info = ctl_image_info(d->source, d->within ? NULL : d->format, why, sizeof(why));
	const char *other;
	int rc = CTL_OK;

	d->size_bytes = (uint64_t)ctl_number(info, "virtual-size");
	info = chain_follow(d, info, why, sizeof(why));
	if (!info)
		return ctl_error(im->ctl, CTL_FAILED, "EINVAL", "disk %.300s: %s", d->source, why);
	other = elsewhere(d, info);
	if (other)
		rc = ctl_error(im->ctl, CTL_FAILED, "EINVAL",
			       "disk %.300s: it needs another file, %.300s; allowed is an image that holds all of its disk, or stands on "
			       "qcow2 files beside it: "
			       "merge its snapshots first (qemu-img convert)",
			       d->source, other);
	else if (!d->size_bytes)
		rc = ctl_error(im->ctl, CTL_FAILED, "EINVAL", "disk %.300s: it is empty", d->source);
	json_decref(info);
	return rc;
}

static int disks_look(struct import *im)
{
	const struct ctl *ctl = im->ctl;
	const json_t *disk;
	struct statvfs fs;
	uint64_t sum = 0;
	char top[CD_PATH_MAX];
	size_t i;
	int rc = CTL_OK;

	cd_path(top, sizeof(top), CD_DIR_STORAGE, "%s", ctl->volume);
	if (!cl_name_valid(ctl->volume) || statvfs(top, &fs) < 0)
		return ctl_error(ctl, CTL_FAILED, "ENOENT", "volume %.64s: it is not on this node", ctl->volume);
	json_array_foreach(json_object_get(im->vm, "disks"), i, disk) {
		struct import_disk *d = &im->disks[im->n];

		if (rc != CTL_OK || im->n == CORE_DISKS_MAX)
			break;
		im->n++;
		source_set(d, disk);
		snprintf(d->name, sizeof(d->name), i ? "%s/%s-%zu.img" : "%s/%s.img", ctl->volume, im->name, i + 1);
		cd_path(d->target, sizeof(d->target), CD_DIR_STORAGE, "%s", d->name);
		rc = disk_look(im, d);
		if (rc == CTL_OK && access(d->target, F_OK) == 0)
			rc = ctl_error(ctl, CTL_FAILED, "EEXIST", "disk %s: there is such a file already; allowed is another --name", d->name);
		sum += d->size_bytes;
	}
	if (rc == CTL_OK && sum > (uint64_t)fs.f_bavail * fs.f_frsize)
		rc = ctl_error(ctl, CTL_FAILED, "ENOSPC", "volume %s: the disks need %llu MiB, %llu are free", ctl->volume,
			       (unsigned long long)(sum >> 20), (unsigned long long)((uint64_t)fs.f_bavail * fs.f_frsize >> 20));
	return rc;
}

/* What the command line names wins; then what the description says, as far as it is possible here. */
static int machine_set(struct import *im)
{
	struct ctl *ctl = im->ctl;
	json_t *left = json_object_get(im->vm, "left_out");
	json_int_t memory = ctl_number(im->vm, "memory_mib"), cpus = ctl_number(im->vm, "cpus");
	json_int_t nets = ctl_number(im->vm, "nets");
	size_t most = CORE_DISKS_MAX;

	snprintf(im->name, sizeof(im->name), "%s", ctl->name ? ctl->name : ctl_text(im->vm, "name"));
	if (!cl_name_valid(im->name))
		return ctl_error(ctl, CTL_USAGE, "EINVAL", "'%.64s': not a name; give one by --name", im->name);
	if (json_is_true(json_object_get(im->vm, "uefi")) && !ctl->firmware)
		ctl->firmware = "uefi";
	most -= ctl->firmware && strcmp(ctl->firmware, "uefi") == 0; /* its variables are one */
	if (cpus > CL_VM_CPUS_MAX && !ctl->cpus)
		json_array_append_new(left, json_sprintf("%lld processors: it gets %u", cpus, CL_VM_CPUS_MAX));
	if (nets > (json_int_t)ctl->n_nets)
		json_array_append_new(left, json_sprintf("%lld of %lld networks: --net names a bridge for each", nets - ctl->n_nets, nets));
	if (json_array_size(json_object_get(im->vm, "disks")) > most)
		return ctl_error(ctl, CTL_FAILED, "E2BIG", "VM %s has %zu disks: allowed are %zu%s", im->name,
				 json_array_size(json_object_get(im->vm, "disks")), most, ctl->firmware ? " with UEFI" : "");
	snprintf(im->memory, sizeof(im->memory), "%lldM", memory ? memory : MEMORY_DEFAULT);
	snprintf(im->cpus, sizeof(im->cpus), "%lld", cpus > CL_VM_CPUS_MAX ? CL_VM_CPUS_MAX : cpus ? cpus : 1);
	ctl->memory = ctl->memory ? ctl->memory : im->memory;
	ctl->cpus = ctl->cpus ? ctl->cpus : im->cpus;
	return CTL_OK;
}

static void plan_show(const struct import *im)
{
	const json_t *line;
	size_t i;

	printf("VM %s: %s memory, %s processors\n", im->name, im->ctl->memory, im->ctl->cpus);
	for (i = 0; i < im->n; i++)
		printf("disk %s: %llu MiB, %s\n", im->disks[i].name, (unsigned long long)(im->disks[i].size_bytes >> 20), im->disks[i].format);
	json_array_foreach(json_object_get(im->vm, "left_out"), i, line)
		printf("left out: %s\n", json_string_value(line));
	fflush(stdout);
}

static int disk_copy(struct import *im, struct import_disk *d)
{
	const char *argv[16] = { "qemu-img", "convert", "-p", "-S", "0", "-O", "raw" };
	unsigned n = 7;

	if (!d->within) {
		argv[n++] = "-f";
		argv[n++] = d->format;
	}
	argv[n++] = "--";
	argv[n++] = d->source;
	argv[n] = d->target;
	d->made = true;
	if (ctl_convert(im->ctl, argv) < 0)
		return ctl_error(im->ctl, CTL_FAILED, "EIO", "disk %s: it was not copied; nothing of the VM is left", d->name);
	return CTL_OK;
}

static int import_run(struct import *im)
{
	struct ctl *ctl = im->ctl;
	int rc = machine_set(im);

	if (rc == CTL_OK)
		rc = disks_look(im);
	if (rc != CTL_OK)
		return rc;
	if (ctl->plan && ctl->json)
		return ctl_json(json_incref(im->vm));
	if (!ctl->json)
		plan_show(im);
	if (ctl->plan)
		return CTL_OK;
	for (unsigned i = 0; i < im->n && rc == CTL_OK; i++)
		rc = disk_copy(im, &im->disks[i]);
	if (rc == CTL_OK) {
		for (unsigned i = 0; i < im->n; i++)
			ctl->disks[i] = im->disks[i].name;
		ctl->n_disks = im->n;
		ctl->argv[0] = im->name;
		rc = ctl_vm_create(ctl);
	}
	/* After a time-out the VM may have been made. */
	for (unsigned i = 0; i < im->n && rc != CTL_OK && rc != CTL_TIMEOUT; i++)
		if (im->disks[i].made)
			(void)unlink(im->disks[i].target);
	return rc;
}

int ctl_vm_import(struct ctl *ctl)
{
	CL_CLEANUP_FREE struct import *im = calloc(1, sizeof(*im));
	char program[CD_PATH_MAX], path[PATH_MAX], why[1024];
	const char *const argv[] = { program, path, NULL };
	int rc;

	if (!ctl->argc)
		return ctl_usage_error(ctl, "FILE is needed");
	if (!ctl->volume)
		return ctl_usage_error(ctl, "--volume is needed");
	if (!im)
		abort();
	if (!realpath(ctl->argv[0], path))
		return ctl_error(ctl, CTL_FAILED, "ENOENT", "%.300s: %s", ctl->argv[0], strerror(errno));
	cd_path_program(program, sizeof(program), "vm-describe");
	im->ctl = ctl;
	im->vm = ctl_program_json(argv, why, sizeof(why));
	if (!im->vm)
		return ctl_error(ctl, CTL_FAILED, "EINVAL", "%s", why);
	rc = import_run(im);
	json_decref(im->vm);
	return rc;
}
