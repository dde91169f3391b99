/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See free_name.h. */
#include "clusterd/system/free_name.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "clusterd/core/core.h"
#include "clusterd/system/paths.h"

/* The name that an instant clone's file gets once it is private. */
static const char *final_name(const char *path)
{
	const size_t len = strlen(CORE_LINK_PREFIX);

	return strncmp(path, CORE_LINK_PREFIX, len) == 0 ? path + len : path;
}

static bool exists(const char *volume, const char *name)
{
	char path[CD_PATH_MAX];
	struct stat st;

	cd_path(path, sizeof(path), CD_DIR_STORAGE, "%s/%s", volume, name);
	return lstat(path, &st) == 0;
}

static bool is_taken(const char *volume, const struct core_vm_config *vm, const char *path)
{
	for (uint8_t i = 0; vm && i < vm->disk_count; i++)
		if (vm->disks[i].path != path &&
		    strcmp(final_name(vm->disks[i].path), final_name(path)) == 0)
			return true;
	return exists(volume, path) ||
	       (final_name(path) != path && exists(volume, final_name(path)));
}

void cd_free_name_choose(const char *volume, const struct core_vm_config *vm,
			 char path[CORE_PATH_MAX])
{
	const char *dot = strrchr(final_name(path), '.');
	const size_t stem_len = dot ? (size_t)(dot - path) : strlen(path);
	char extension[CL_NAME_MAX];

	(void)snprintf(extension, sizeof(extension), "%s", path + stem_len);
	for (unsigned number = 2; is_taken(volume, vm, path); number++)
		if (snprintf(path + stem_len, CORE_PATH_MAX - stem_len, "-%u%s", number,
			     extension) >= (int)(CORE_PATH_MAX - stem_len))
			abort(); /* a generated name is far shorter than a path may be */
}
