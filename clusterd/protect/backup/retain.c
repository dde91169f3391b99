/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Retention. An expired point's successor is committed into that point's file, which then takes the
 * successor's name. The successor reads the same at every moment, and each step can be repeated.
 */
#include "clusterd/protect/backup/backup.h"

void pr_retention_mark(const json_t *points, const json_t *settings)
{
	struct {
		const char *key;
		uint64_t kept;
		int period;
	} rules[] = { { .key = "keep_daily" },
		      { .key = "keep_weekly" },
		      { .key = "keep_monthly" } };
	uint64_t good = 0;

	for (size_t i = json_array_size(points); i--;) {
		json_t *point = json_array_get(points, i);
		const time_t at = (time_t)(pr_number(point, "time_ms") / 1000);
		bool keep = good < pr_number(settings, "keep_last");
		struct tm local = { 0 };

		localtime_r(&at, &local);
		good += pr_backup_is_good(point);
		for (size_t n = 0; n < CL_ARRAY_LEN(rules) && pr_backup_is_good(point); n++) {
			const int period = n == 0 ? local.tm_year * 366 + local.tm_yday
					   : n == 1
						   ? (int)(((at + local.tm_gmtoff) / 86400 + 3) / 7)
						   : local.tm_year * 12 + local.tm_mon;

			keep |= period != rules[n].period &&
				rules[n].kept++ < pr_number(settings, rules[n].key);
			rules[n].period = period;
		}
		if (!keep && pr_is(point, "state", "complete"))
			json_object_set_new(point, "state", json_string("expired"));
	}
}

static int disk_hand_over(const json_t *point, const json_t *disk, json_t *next)
{
	json_t *heir = pr_disk_keyed(next, pr_number(disk, "key"));
	const char *from = pr_format("%s", pr_backup_file(point, disk)),
		   *to = pr_format("%s", pr_backup_file(next, disk));
	int rc = 0;

	if (pr_number(heir, "backing") != pr_number(point, "id"))
		return unlink(from) < 0 && errno != ENOENT ? pr_errno(from) : 0;
	if (access(from, F_OK) == 0 || errno != ENOENT) {
		rc = pr_run((const char *[]){ "qemu-img", "commit", "-q", "-d", "-f", "qcow2", "-t",
					      "writeback", to, NULL });
		rc = rc < 0 ? rc : pr_path_sync(from);
		if (rc == 0 && rename(from, to) < 0)
			rc = pr_errno(to);
	}
	pr_set(heir, "backing", pr_number(disk, "backing"));
	return rc < 0 ? rc : pr_backup_save(next);
}

/* Nothing is merged with a point that is damaged, or whose manifest is missing. */
static bool is_removable(const json_t *point, const json_t *next)
{
	for (size_t i = 0; pr_disk_at(next, i); i++) {
		const uint64_t backing = pr_number(pr_disk_at(next, i), "backing");

		if (backing > pr_number(point, "id") ||
		    (backing == pr_number(point, "id") &&
		     (pr_get(point, "problem") || !pr_backup_is_good(next))))
			return false;
	}
	return !pr_is(next, "state", "unreadable");
}

/* The newest go first, so a chain that has expired as a whole is only deleted. */
int pr_retention_apply(json_t *points)
{
	int rc = 0;

	for (size_t i = json_array_size(points); rc == 0 && i--;) {
		json_t *point = json_array_get(points, i), *next = json_array_get(points, i + 1);

		if (!pr_is(point, "state", "expired") || !is_removable(point, next))
			continue;
		rc = pr_backup_save(point);
		for (size_t n = 0; rc == 0 && pr_disk_at(point, n); n++)
			rc = disk_hand_over(point, pr_disk_at(point, n), next);
		if (rc == 0 && unlink(pr_backup_file(point, NULL)) < 0)
			rc = pr_errno(pr_text(point, "place"));
		json_array_remove(points, i);
	}
	return rc;
}
