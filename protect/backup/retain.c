/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Retention. A surplus point is first retired, so that it cannot be restored. If a later
 * point is backed by it, the successor is committed into its file, which then takes the successor's
 * name. Each kept point reads the same at every moment, and each step can be repeated.
 */
#include "clusterd/system/retention.h"
#include "common/cl_file.h"
#include "protect/backup/backup.h"

static bool is_surplus(const json_t *point)
{
	return pr_flag(point, "surplus");
}

/* Unmarks what the rules keep if only the good points count, or if the damaged ones count too. */
static void rules_apply(const json_t *points, const json_t *settings, bool damaged_count)
{
	struct cd_retention rules = {
		.keep = { pr_number(settings, "keep_last"), pr_number(settings, "keep_daily"),
			  pr_number(settings, "keep_weekly"), pr_number(settings, "keep_monthly") }
	};

	for (size_t i = json_array_size(points); i--;) {
		json_t *point = json_array_get(points, i);
		const time_t at = (time_t)(pr_number(point, "time_ms") / 1000);
		const bool counts = damaged_count ? pr_is(point, "state", "complete")
						  : pr_backup_is_good(point);

		if (cd_retention_next(&rules, at, counts) != CD_KEEP_NONE)
			json_object_del(point, "surplus");
	}
}

/* A damaged backup keeps its place, since most of it is readable, but displaces no good one. */
void pr_retention_mark(const json_t *points, const json_t *settings)
{
	json_t *point;

	for (size_t i = 0; (point = json_array_get(points, i)); i++)
		if (pr_is(point, "state", "complete") && !pr_backup_user(point) &&
		    !pr_backup_is_held(point))
			json_object_set_new(point, "surplus", json_true());
	rules_apply(points, settings, false);
	rules_apply(points, settings, true);
}

/* The newest point that backs a disk of this one; UINT64_MAX: unknown. */
static uint64_t newest_backing(const json_t *point)
{
	uint64_t id = point && !pr_disk_at(point, 0) ? UINT64_MAX : 0;

	for (size_t i = 0; pr_disk_at(point, i); i++)
		id = MAX(id, pr_number(pr_disk_at(point, i), "backing"));
	return id;
}

/* next: the nearest later point whose files stay for now, or NULL. */
static bool is_needed(const json_t *point, const json_t *next)
{
	return next && newest_backing(next) >= pr_number(point, "id");
}

/* Nothing is merged with a point that is damaged, or across one whose manifest is missing. */
void pr_retention_plan(const json_t *points)
{
	const json_t *next = NULL, *reader = NULL;

	for (size_t i = json_array_size(points); i--;) {
		json_t *point = json_array_get(points, i);

		if (pr_is(point, "state", "expired"))
			json_object_set_new(point, "surplus", json_true());
		if (is_surplus(point) && !is_needed(point, next))
			continue;
		if (is_surplus(point) && (pr_get(point, "problem") || !pr_backup_is_good(reader) ||
					  newest_backing(next) > pr_number(point, "id")))
			json_object_del(point, "surplus");
		next = point;
		reader = is_surplus(point) ? reader : point;
	}
}

/* next NULL: no later point is backed by the file. */
static int disk_hand_over(const json_t *point, const json_t *disk, json_t *next)
{
	json_t *heir = pr_disk_keyed(next, pr_number(disk, "key"));
	const char *from = pr_format("%s", pr_backup_file(point, disk)),
		   *to = pr_format("%s", pr_backup_file(next, disk));
	int rc = 0;

	if (!heir || pr_number(heir, "backing") != pr_number(point, "id"))
		return unlink(from) < 0 && errno != ENOENT ? pr_errno(from) : 0;
	if (access(from, F_OK) == 0 || errno != ENOENT) {
		rc = pr_run((const char *[]){ "qemu-img", "commit", "-q", "-d", "-f", "qcow2", "-t",
					      "writeback", to, NULL });
		rc = rc < 0 ? rc : pr_path_sync(from);
		if (rc == 0 && cl_file_rename(AT_FDCWD, from, to, 0) < 0)
			rc = pr_errno(to);
	}
	if (rc < 0)
		return rc;
	pr_set(heir, "backing", pr_number(disk, "backing"));
	return pr_backup_save(next);
}

static int point_remove(json_t *points, size_t index, json_t *next)
{
	json_t *point = json_array_get(points, index);
	int rc = pr_backup_retire(point);
	struct pr_place place;

	pr_backup_place(point, &place);
	for (size_t n = 0; rc == 0 && pr_disk_at(point, n); n++)
		rc = disk_hand_over(point, pr_disk_at(point, n), next);
	if (rc < 0)
		return rc;
	if (!pr_disk_at(point, 0)) /* the manifest is unreadable */
		pr_files_remove(place.path, pr_format("%lu-disk-*", pr_number(point, "id")));
	if (unlink(pr_backup_file(point, NULL)) < 0)
		return pr_errno(place.path);
	return json_array_remove(points, index);
}

/* qemu-img reports the cause only as text. */
static bool lacks_space(int rc)
{
	return rc < 0 && (strstr(pr_error, strerror(ENOSPC)) || strstr(pr_error, strerror(EDQUOT)));
}

/*
 * A merge needs space for what the successor has added. Without that space the point stays retired,
 * and trimming frees what the merge would have freed. Older points wait behind it, because its
 * disks may have been handed over in part.
 */
static int points_merge(json_t *points)
{
	const json_t *reader = NULL;
	int rc = 0;

	for (size_t i = json_array_size(points); rc == 0 && i--;) {
		json_t *point = json_array_get(points, i), *next = json_array_get(points, i + 1);

		if (!is_surplus(point)) {
			reader = point;
			continue;
		}
		rc = pr_backup_retire(point);
		if (rc == 0 && next == reader) {
			rc = point_remove(points, i, next);
			if (!lacks_space(rc))
				continue;
			rc = 0;
		}
		rc = rc < 0 ? rc : pr_backup_trim(point, reader);
	}
	return rc;
}

/* Deleting needs no space, so it goes before merging. */
int pr_retention_apply(json_t *points)
{
	int rc = 0;

	pr_retention_plan(points);
	for (size_t i = json_array_size(points); rc == 0 && i--;) {
		const json_t *point = json_array_get(points, i);

		if (is_surplus(point) && !is_needed(point, json_array_get(points, i + 1)))
			rc = point_remove(points, i, NULL);
	}
	return rc < 0 ? rc : points_merge(points);
}
