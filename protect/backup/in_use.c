/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The backups that instant restores depend on. The cluster's records name them, because the target
 * may be read-only, and because no lock is held while such a VM is stopped or fails over.
 */
#include "protect/backup/backup.h"

static json_t *restores;

bool pr_backup_feeds(const json_t *point, const json_t *restore)
{
	return pr_number(restore, "point_ms") == pr_number(point, "time_ms") &&
	       pr_is(restore, "point", pr_format("%lu", pr_number(point, "id"))) &&
	       pr_is(restore, "origin_uuid", pr_backup_uuid(point));
}

int pr_backups_in_use_load(const char *vm)
{
	json_auto_t *view = NULL;
	const int rc = pr_view(vm, &view);

	if (rc < 0)
		return rc;
	json_decref(restores);
	restores = json_incref(pr_get(view, "restores"));
	return 0;
}

const char *pr_backup_user(const json_t *point)
{
	const json_t *restore;

	for (size_t i = 0; (restore = json_array_get(restores, i)); i++)
		if (pr_backup_feeds(point, restore))
			return pr_text(restore, "name");
	return NULL;
}
