/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See once.h. A backup is listed while it has its OVF file, and under the name in that file's. */
#include <glob.h>

#include "protect/backup/backup.h"
#include "protect/once/once.h"

#define TIME   "-????????T??????Z"
#define ENDING ".ovf"

static int point_add(const char *description, json_t *points)
{
	const char *stem =
		pr_format("%.*s", (int)(strlen(description) - strlen(ENDING)), description);
	json_auto_t *found = json_array();
	const int rc = pr_backup_load(pr_format("%s-manifest.json", stem), found);
	json_t *point = json_array_get(found, 0);
	const char *time, *vm;
	char name[PR_PATH];

	if (!point) /* releases up to level 9 wrote no manifest */
		return rc;
	time = stem + strlen(stem) - strlen(TIME);
	vm = basename(pr_print(name, "%.*s", (int)(time - stem), stem));
	if (!cl_name_valid(vm))
		return 0;
	/* The name also dates a point whose manifest is unreadable. */
	pr_set(point, "id",
	       strtoull(pr_format("%.8s%.6s", time + 1, time + 10), NULL, 10) & PR_ID_MASK);
	json_object_update_new(point, json_pack("{s:s s:b}", "vm", vm, "once", 1));
	pr_catalog_insert(points, point);
	return 0;
}

int pr_once_points_add(const struct pr_target *target, const char *name, json_t *points)
{
	glob_t found;
	int rc;

	if (target->kind != PR_TARGET_DIRECTORY)
		return 0;
	rc = glob(pr_format("%s/%s" TIME ENDING, target->location, name[0] ? name : "*"), GLOB_ERR,
		  NULL, &found);
	if (rc)
		return rc == GLOB_NOMATCH ? 0
					  : pr_fail(-EIO, "%s cannot be listed", target->location);
	for (size_t i = 0; rc == 0 && i < found.gl_pathc; i++)
		rc = point_add(found.gl_pathv[i], points);
	globfree(&found);
	return rc;
}
