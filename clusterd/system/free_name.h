/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keeps a generated file name away from existing files, such as those of a deleted VM. */
#ifndef CLUSTERD_SYSTEM_FREE_NAME_H
#define CLUSTERD_SYSTEM_FREE_NAME_H

#include "clusterd/core/objects.h"

/*
 * If the volume has the file "web.nvram", changes `path` to "web-2.nvram", "web-3.nvram" and so on.
 * The names of the other disks of `vm`, which may be NULL, are avoided too.  Blocks.
 * This reserves nothing, and a name that cannot be checked stays: create the file exclusively.
 */
void cd_free_name_choose(const char *volume, const struct core_vm_config *vm,
			 char path[CORE_PATH_MAX]);

#endif
