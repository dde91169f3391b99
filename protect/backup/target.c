/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See target.h. */
#include "protect/backup/target.h"

#include "protect/backup/backup.h"

int pr_target_init(const json_t *record, struct pr_target *ret)
{
	*ret = (struct pr_target){ .record = json_deep_copy(record) };
	ret->name = pr_text(ret->record, "name");
	ret->location = pr_text(pr_get(ret->record, "settings"), "location");
	ret->kind = pr_is_directory(ret->location) ? PR_TARGET_DIRECTORY : PR_TARGET_NBD;
	return 0;
}

int pr_target_load(const char *name, struct pr_target *ret)
{
	json_auto_t *view = NULL;
	const int rc = pr_view("", &view);
	const json_t *record = pr_record(view, "backup-target", name);

	if (rc < 0)
		return rc;
	return record ? pr_target_init(record, ret)
		      : pr_fail(-ENOENT, "the backup target does not exist");
}

static void path_add(const char *paths[CD_CONFINE_PATHS], const char *path)
{
	for (size_t i = 0; i < CD_CONFINE_PATHS; i++)
		if (!paths[i]) {
			paths[i] = path;
			return;
		}
	abort();
}

void pr_target_grant(const struct pr_target *target, bool write, struct cd_confinement *c)
{
	if (pr_is_directory(target->location))
		path_add(write ? c->writable : c->readable, target->location);
	else
		c->network = true;
	if (target->kind == PR_TARGET_NBD)
		path_add(c->readable, PR_NBD_KEYS);
}

int pr_target_confine(const struct pr_target *target, const char *mode, const char *name)
{
	struct cd_confinement confinement = { 0 };

	if (!strcmp(mode, "restore"))
		confinement.writable[0] = cd_path_dir(CD_DIR_STORAGE);
	pr_target_grant(target, !strcmp(mode, "prune"), &confinement);
	return pr_confine_as(
		json_pack("{s:s s:s s:s*}", "do", "catalog", "mode", mode, "name", name),
		&confinement);
}

int pr_target_open(struct pr_target *target)
{
	return pr_target_check(target->location);
}

void pr_target_close(struct pr_target *target)
{
}

void pr_target_free(struct pr_target *target)
{
	pr_target_close(target);
	json_decref(target->record);
	json_decref(target->secrets);
	*target = (struct pr_target){ 0 };
}
