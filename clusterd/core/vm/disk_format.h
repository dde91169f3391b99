/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A disk's format, by its file name.  Must agree with img_format_named() of images/image.h. */
#ifndef CLUSTERD_CORE_DISK_FORMAT_H
#define CLUSTERD_CORE_DISK_FORMAT_H

#include <stdbool.h>
#include <string.h>

enum core_disk_format {
	CORE_DISK_FORMAT_RAW = 0,
	CORE_DISK_FORMAT_VHDX,
	CORE_DISK_FORMAT_VHD,
};

/* suffix is in lower case. */
static inline bool core_path_has_suffix(const char *path, const char *suffix)
{
	size_t len = strlen(path), n = strlen(suffix);

	for (size_t i = 0; i < n && n <= len; i++)
		if ((path[len - n + i] | 0x20) != suffix[i])
			return false;
	return n <= len;
}

static inline enum core_disk_format core_disk_format(const char *path)
{
	if (core_path_has_suffix(path, ".vhdx") || core_path_has_suffix(path, ".avhdx"))
		return CORE_DISK_FORMAT_VHDX;
	if (core_path_has_suffix(path, ".vhd") || core_path_has_suffix(path, ".avhd"))
		return CORE_DISK_FORMAT_VHD;
	return CORE_DISK_FORMAT_RAW;
}

#endif
