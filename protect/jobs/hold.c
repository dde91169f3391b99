/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See hold.h. */
#include "protect/jobs/hold.h"

#include "protect/backup/backup.h"
#include "protect/backup/reader.h"
#include "protect/repository/objects.h"
#include "protect/upkeep/upkeep.h"

static bool has_hold(const json_t *point, const char *label)
{
	const json_t *hold;

	for (size_t i = 0; (hold = json_array_get(pr_get(point, "holds"), i)); i++)
		if (!strcmp(json_string_value(hold), label))
			return true;
	return false;
}

static int file_set(const json_t *point, const char *label, bool held)
{
	struct pr_place place;
	char file[PR_PATH];
	int rc;

	pr_backup_place(point, &place);
	pr_print(file, "%s/%lu-%s" PR_HOLD_ENDING, place.path, pr_number(point, "id"), label);
	if (!held)
		return unlink(file) < 0 ? pr_errno(file) : pr_path_sync(place.path);
	rc = cd_file_write(file, 0600, "", 0);
	return rc < 0 ? pr_fail(rc, "%s: %s", file, strerror(-rc)) : 0;
}

/* The original is read under the lock, so no prune can have given up its data. */
static int snapshot_hold(struct pr_repo *repo, const json_t *point, const char *label)
{
	json_auto_t *snapshot = NULL;
	PR_LOCK_AUTO *lock = NULL;
	int rc = pr_lock_write(repo, &lock);
	struct pr_id id = { 0 };
	json_t *tags;

	(void)pr_id_parse(pr_text(point, "snapshot"), &id);
	rc = rc < 0 ? rc : pr_repo_json_load(repo, PR_OBJECT_SNAPSHOT, &id, &snapshot);
	if (rc < 0)
		return rc == -ENOENT ? pr_fail(rc, "the backup was deleted meanwhile") : rc;
	tags = pr_get(snapshot, "tags");
	for (size_t i = json_array_size(tags); i--;) { /* the original may be another hold */
		const char *tag = json_string_value(json_array_get(tags, i));

		if (tag && !strncmp(tag, "hold=", strlen("hold=")))
			json_array_remove(tags, i);
	}
	json_array_append_new(tags, json_sprintf("hold=%s", label));
	rc = pr_repo_json_save(repo, PR_OBJECT_SNAPSHOT, snapshot, &id);
	return rc < 0 ? rc : pr_lock_commit(lock, &id);
}

static int hold_set(struct pr_target *target, const json_t *point, const char *label, bool held)
{
	int rc = pr_target_open(target);
	struct pr_id id = { 0 };

	if (rc < 0)
		return rc;
	if (target->kind == PR_TARGET_DIRECTORY)
		return file_set(point, label, held);
	if (held)
		return snapshot_hold(target->repo, point, label);
	(void)pr_id_parse(pr_text(pr_get(point, "hold_snapshots"), label), &id);
	rc = pr_snapshot_forget(target->repo, &id);
	return MIN(rc, 0);
}

int pr_hold_run(const char *name, const json_t *request)
{
	const char *label = pr_get(request, "label") ? pr_text(request, "label") : "admin";
	const bool holds = pr_is(request, "do", "backup-target-hold");
	json_auto_t *point = NULL, *series = json_array(),
		    *wanted = json_pack("{s:s s:O* s:O* s:b}", "name", name, "uuid",
					pr_get(request, "uuid"), "point", pr_get(request, "point"),
					"unreadable", !holds);
	PR_TARGET_AUTO target = { 0 };
	int rc = pr_target_load(pr_text(request, "name"), &target);

	if (rc == 0 && target.kind == PR_TARGET_NBD)
		return pr_fail(-EOPNOTSUPP, "an NBD target has two slots for a VM, and no holds");
	rc = rc < 0 ? rc : pr_target_confine(&target, "prune", NULL);
	rc = rc < 0 ? rc : pr_reader_select(&target, wanted, &point);
	if (rc < 0)
		return rc;
	if (!holds && !has_hold(point, label))
		return pr_fail(-ENOENT,
			       "backup %lu has no hold '%s'; take --point and --label from "
			       "`backup-target show`",
			       pr_number(point, "id"), label);
	if (holds != has_hold(point, label))
		rc = hold_set(&target, point, label, holds);
	if (rc < 0)
		return rc;
	(void)pr_series_recount(&target, point, series); /* the next backup counts too */
	printf("backup %lu of VM %s: the hold '%s' is %s\n", pr_number(point, "id"), name, label,
	       holds ? "set" : "released");
	return 0;
}
