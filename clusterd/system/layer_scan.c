/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See layer_scan.h. */
#include "clusterd/system/layer_scan.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clusterd/core/vm/checkpoint.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"

static bool is_unknown_layer(const char *entry, const char *disk, const uint32_t *known,
			     size_t n_known)
{
	size_t len = strlen(disk);
	unsigned long long number;
	char *end;
	bool qcow2;

	if (strncmp(entry, disk, len) != 0 || entry[len] != '.' || entry[len + 1] < '1' ||
	    entry[len + 1] > '9')
		return false;
	number = strtoull(entry + len + 1, &end, 10);
	qcow2 = strcmp(end, CORE_LAYER_END_QCOW2) == 0;
	if (!qcow2 && strcmp(end, CORE_LAYER_END) != 0)
		return false;
	for (size_t i = 0; i < n_known; i++)
		if (core_layer_number(known[i]) == number &&
		    !(known[i] & CORE_LAYER_QCOW2) == !qcow2)
			return false;
	return true;
}

/* The directory that contains path: a descriptor, or -errno. */
static int directory_open(const char *volume, const char *path, const char *name)
{
	CL_CLEANUP_CLOSE int top = cd_volume_open(volume);
	char directory[CD_PATH_MAX];
	int fd;

	if (top < 0)
		return top;
	(void)snprintf(directory, sizeof(directory), "./%.*s", (int)(name - path), path);
	fd = openat(top, directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	return fd < 0 ? -errno : fd;
}

static int unreadable(const char *volume, const char *path, int rc, char *error, size_t cap_bytes)
{
	(void)snprintf(error, cap_bytes, "cannot look for checkpoint files of %s/%s: %s", volume,
		       path, strerror(-rc));
	return rc;
}

int cd_layers_check(const char *volume, const char *path, const uint32_t *known, size_t n_known,
		    char *error, size_t cap_bytes)
{
	const char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;
	int fd = directory_open(volume, path, name), rc = 0;
	const struct dirent *entry;
	DIR *dir;

	if (fd < 0)
		return fd == -ENOENT ? 0 : unreadable(volume, path, fd, error, cap_bytes);
	dir = fdopendir(fd);
	if (!dir) {
		rc = -errno;
		close(fd);
		return unreadable(volume, path, rc, error, cap_bytes);
	}
	do {
		errno = 0;
		entry = readdir(dir);
	} while (entry && !is_unknown_layer(entry->d_name, name, known, n_known));
	if (entry) {
		rc = -EEXIST;
		(void)snprintf(
			error, cap_bytes,
			"unknown checkpoint file %s/%.*s%s may hold newer data than the disk; "
			"see UNKNOWN CHECKPOINT FILES in clusterctl-vm(8)",
			volume, (int)(name - path), path, entry->d_name);
	} else if (errno) {
		rc = unreadable(volume, path, -errno, error, cap_bytes);
	}
	closedir(dir);
	return rc;
}
