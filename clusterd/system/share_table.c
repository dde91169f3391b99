/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See share_table.h. */
#include "clusterd/system/share_table.h"

#include <limits.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/core/network/storage.h"

#define PREFIX CORE_SHARES_DIRECTORY "/"

static const char *name_in(const char *path)
{
	return strncmp(path, PREFIX, strlen(PREFIX)) ? "" : path + strlen(PREFIX);
}

json_t *cd_share_table_read(void)
{
	FILE *table = setmntent("/proc/self/mounts", "re");
	json_t *shares = table ? json_object() : NULL;
	char line[3 * PATH_MAX];
	struct mntent m;

	if (!table)
		return NULL;
	while (getmntent_r(table, &m, line, sizeof(line))) { /* the lower mount comes first */
		const char *name = name_in(m.mnt_dir);
		const bool placeholder = !strcmp(m.mnt_fsname, CD_SHARE_PLACEHOLDER);

		if (cl_name_valid(name) && (placeholder || json_object_get(shares, name)))
			json_object_set_new(shares, name, json_boolean(!placeholder));
	}
	endmntent(table);
	return shares;
}

bool cd_share_is_absent(const char *path)
{
	json_auto_t *shares = cd_share_table_read();
	char real[PATH_MAX];
	const char *name = name_in(name_in(path)[0] || !realpath(path, real) ? path : real);

	return json_is_false(json_object_getn(shares, name, strcspn(name, "/")));
}
