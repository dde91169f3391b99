/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads backups back. A digest is a sum over blocks, so each file of a chain is read once. */
#include "protect/backup/backup.h"

static int range_sum(struct nbd_handle *export, uint64_t at, uint64_t end, uint64_t *sum)
{
	static uint8_t data[CL_RECORD_MAX];
	int rc = 0;

	for (; rc == 0 && at < end; at += sizeof(data)) {
		const size_t len = MIN(sizeof(data), end - at);

		pr_rate_wait(len);
		rc = pr_export_read(export, at, data, len);
		*sum += pr_digest(at, data, len);
	}
	return rc;
}

int pr_backup_digest(const json_t *point, const json_t *disk, const json_t *parent,
		     uint64_t *ret_digest)
{
	const json_t *before = pr_disk_keyed(parent, pr_number(disk, "key"));
	const uint64_t size = pr_number(disk, "size"), old_size = pr_number(before, "size");
	PR_EXPORT_AUTO *top = NULL, *below = NULL;
	uint64_t added = pr_number(before, "digest"), removed = 0;
	int rc = pr_export_open(pr_backup_file(point, disk), false, size, &top);

	if (rc == 0 && before)
		rc = pr_export_open(pr_backup_file(parent, before), false, old_size, &below);
	for (uint64_t at = 0, end; rc == 0 && at < size; at = end) {
		bool inside;
		const int64_t len =
			pr_export_extent(top, at, size, before ? 1 : UINT32_MAX, &inside);

		if (len < 0)
			return (int)len;
		end = at + (uint64_t)len;
		rc = inside ? range_sum(top, at, end, &added) : 0;
		rc = rc < 0 || !inside ? rc : range_sum(below, at, MIN(end, old_size), &removed);
	}
	*ret_digest = (added - removed) & PR_ID_MASK;
	return rc;
}

static int point_verify(const json_t *points, const json_t *point)
{
	const json_t *disk;
	uint64_t digest;
	int rc = 0;

	for (size_t i = 0; rc == 0 && (disk = pr_disk_at(point, i)); i++) {
		const json_t *parent = pr_backup_parent(points, point, disk);

		rc = pr_backup_digest(point, disk, pr_backup_is_good(parent) ? parent : NULL,
				      &digest);
		if (rc == 0 && digest != pr_number(disk, "digest"))
			rc = pr_fail(-EUCLEAN, "disk %zu does not match its checksum", i + 1);
	}
	return rc;
}

int pr_backups_verify(const json_t *points, bool quiet)
{
	size_t damaged = 0;
	json_t *point, *first = NULL;

	for (size_t i = 0; (point = json_array_get(points, i)); i++) {
		const bool known = pr_get(point, "problem"),
			   complete = pr_is(point, "state", "complete");

		pr_progress(i, json_array_size(points));
		if ((quiet && known) || (!complete && !pr_is(point, "state", "unreadable")))
			continue;
		if (complete && point_verify(points, point) == 0)
			json_object_del(point, "problem");
		else if (complete)
			json_object_set_new(point, "problem", json_string(pr_error_line()));
		if (known == !pr_get(point, "problem"))
			(void)pr_backup_save(point); /* the target may be read-only */
		if (pr_get(point, "problem") && !damaged++)
			first = point;
	}
	return damaged ? pr_fail(-EUCLEAN, "damaged backups: %zu; the first is %lu: %s", damaged,
				 pr_number(first, "id"), pr_text(first, "problem"))
		       : 0;
}

int pr_verify_run(const char *name, const json_t *request)
{
	json_auto_t *view = NULL, *points = json_array();
	int rc = pr_view(name, &view);
	const char *location = pr_target_location(view, pr_text(request, "name"));
	size_t good = 0;

	if (rc == 0) /* the target may be read-only */
		(void)pr_series_follow(view, location, name);
	rc = rc < 0 ? rc : pr_catalog_lock(location, name, LOCK_SH);
	rc = rc < 0 ? rc : pr_catalog_confine(location, name, NULL);
	rc = rc < 0 ? rc : pr_catalog_read(location, name, "*", points);
	rc = rc < 0 ? rc : pr_backups_verify(points, false);
	for (size_t i = 0; i < json_array_size(points); i++)
		good += pr_backup_is_good(json_array_get(points, i));
	if (rc == 0 && !good)
		return pr_fail(-ENOENT, "%s has no backup of VM %s", location, name);
	if (rc == 0)
		printf("backups of VM %s verified: %zu\n", name, good);
	return rc;
}
