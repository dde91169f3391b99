/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds out what a path is, and reads it as that.  See foreign.h. */
#include "clusterd/import/foreign.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/cl_cleanup.h"

#define FOLDER_DEPTH 3

int foreign_format(int fd, uint64_t offset, uint64_t size_bytes, char out[8])
{
	static const struct {
		const char *magic, *format;
	} known[] = { { "QFI\xfb", "qcow2" }, { "KDMV", "vmdk" }, { "COWD", "vmdk" }, { "# Disk DescriptorFile", "vmdk" },
		      { "vhdxfile", "vhdx" }, { "conectix", "vpc" } };
	char head[32] = "", tail[8] = "";
	struct stat st;

	if (fstat(fd, &st) < 0 || pread(fd, head, sizeof(head) - 1, (off_t)offset) < 0)
		return -errno;
	if (!size_bytes)
		size_bytes = (uint64_t)st.st_size;
	if (size_bytes >= 512 && pread(fd, tail, sizeof(tail), (off_t)(offset + size_bytes - 512)) < 0)
		return -errno;
	strcpy(out, memcmp(tail, "conectix", 8) == 0 ? "vpc" : "raw");
	for (size_t i = 0; i < CL_ARRAY_LEN(known); i++)
		if (memcmp(head, known[i].magic, strlen(known[i].magic)) == 0)
			strcpy(out, known[i].format);
	return 0;
}

static bool ends_with(const char *text, const char *end)
{
	size_t n = strlen(text), m = strlen(end);

	return n > m && strcasecmp(text + n - m, end) == 0;
}

/* The disks of an exported folder, in the order of their names. */
static int folder_read(const char *path, unsigned depth, struct foreign_vm *vm, char *error, size_t cap_bytes)
{
	struct dirent **list;
	int n = scandir(path, &list, NULL, alphasort), r = 0;

	if (n < 0)
		return cd_check_fail(error, cap_bytes, -errno, "%s: %s", path, strerror(errno));
	for (int i = 0; i < n; i++) {
		const char *name = list[i]->d_name;
		char below[PATH_MAX];
		struct stat st;

		if (r < 0 || name[0] == '.' || snprintf(below, sizeof(below), "%s/%s", path, name) >= (int)sizeof(below) ||
		    lstat(below, &st) < 0) {
			/* hidden, gone meanwhile, or over after an error */
		} else if (S_ISDIR(st.st_mode) && depth) {
			r = folder_read(below, depth - 1, vm, error, cap_bytes);
		} else if (ends_with(name, ".avhdx") || ends_with(name, ".avhd")) {
			r = cd_check_fail(error, cap_bytes, -EINVAL,
					 "%s: a checkpoint; merge the VM's checkpoints in Hyper-V, then export it again", below);
		} else if (S_ISREG(st.st_mode) && (ends_with(name, ".vhdx") || ends_with(name, ".vhd"))) {
			struct foreign_disk *disk = foreign_disk_add(vm, error, cap_bytes);

			if (!disk)
				r = -E2BIG;
			else
				snprintf(disk->path, sizeof(disk->path), "%s", below);
		}
		free(list[i]);
	}
	free(list);
	return r;
}

/* What one file is: a description, an archive of one, or a disk. */
static int file_read(int fd, const char *path, uint64_t file_bytes, struct foreign_vm *vm, char *error, size_t cap_bytes)
{
	CL_CLEANUP_FREE char *text = NULL;
	char folder[PATH_MAX], *slash;
	struct foreign_disk *disk;
	ssize_t n;

	if (ends_with(path, ".ova"))
		return foreign_ova(fd, path, vm, error, cap_bytes);
	if (!ends_with(path, ".ovf") && !ends_with(path, ".xml")) {
		disk = foreign_disk_add(vm, error, cap_bytes);
		snprintf(disk->path, sizeof(disk->path), "%s", path);
		return 0;
	}
	if (file_bytes > FOREIGN_TEXT_MAX)
		return cd_check_fail(error, cap_bytes, -EFBIG, "%s: more than %u bytes: no description of a VM", path, FOREIGN_TEXT_MAX);
	text = calloc(1, file_bytes + 1);
	n = text ? pread(fd, text, file_bytes, 0) : -1;
	if (n < 0)
		return cd_check_fail(error, cap_bytes, -EIO, "%s: cannot be read", path);
	if (ends_with(path, ".xml"))
		return foreign_domain(text, (size_t)n, vm, error, cap_bytes);
	snprintf(folder, sizeof(folder), "%s", path);
	slash = strrchr(folder, '/');
	*(slash ? slash : folder) = '\0';
	return foreign_ovf(text, (size_t)n, slash ? folder : ".", vm, error, cap_bytes);
}

static int formats_find(struct foreign_vm *vm, char *error, size_t cap_bytes)
{
	for (unsigned i = 0; i < vm->n_disks; i++) {
		struct foreign_disk *disk = &vm->disks[i];
		CL_CLEANUP_CLOSE int fd = open(disk->path, O_RDONLY | O_CLOEXEC);
		int r = fd < 0 ? -errno : foreign_format(fd, disk->offset, disk->size_bytes, disk->format);

		if (r < 0)
			return cd_check_fail(error, cap_bytes, r, "disk %s: %s", disk->path, strerror(-r));
	}
	return vm->n_disks ? 0 : cd_check_fail(error, cap_bytes, -ENOENT, "no disk was found: there is nothing to boot from");
}

int foreign_read(const char *path, struct foreign_vm *vm, char *error, size_t cap_bytes)
{
	CL_CLEANUP_CLOSE int fd = open(path, O_RDONLY | O_CLOEXEC);
	const char *base = strrchr(path, '/');
	struct stat st;
	int r;

	memset(vm, 0, sizeof(*vm));
	if (fd < 0 || fstat(fd, &st) < 0)
		return cd_check_fail(error, cap_bytes, -errno, "%s: %s", path, strerror(errno));
	foreign_name(vm, base ? base + 1 : path);
	if (strrchr(vm->name, '.') && !S_ISDIR(st.st_mode))
		*strrchr(vm->name, '.') = '\0';
	if (S_ISDIR(st.st_mode)) {
		foreign_left(vm, "memory, processors and networks: Hyper-V has them in a format of its own; name them here");
		foreign_left(vm, "its generation: one of generation 2 needs --firmware uefi");
		r = folder_read(path, FOLDER_DEPTH, vm, error, cap_bytes);
	} else {
		r = file_read(fd, path, (uint64_t)st.st_size, vm, error, cap_bytes);
	}
	return r < 0 ? r : formats_find(vm, error, cap_bytes);
}
