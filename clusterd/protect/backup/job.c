/* SPDX-License-Identifier: GPL-2.0-or-later */
/* One VM's turn in a backup job: copy, verify if that is due, and remove what has expired. */
#include "clusterd/protect/backup/backup.h"

#define PATIENCE_MS 600000u /* for a VM that is being changed */

static bool verifies;

/* The task fails if the VM moves; the cluster then starts it again on the VM's node. */
static int copy_complete(struct pr_backup_order *o)
{
	json_auto_t *view = NULL;
	int rc;

	for (uint64_t waited_ms = 0;
	     (rc = pr_attempt(pr_backup_copy, o)) == -EAGAIN && waited_ms < PATIENCE_MS;
	     waited_ms += 500) {
		poll(NULL, 0, 500);
		if (pr_view(o->name, &view) < 0 ||
		    (pr_is(pr_get(view, "vm"), "state", "running") && !pr_flag(view, "here")))
			break;
	}
	return rc;
}

static int tend(void *order)
{
	const struct pr_backup_order *o = order;
	json_auto_t *points = json_array(), *view = NULL;
	int rc = pr_view(o->name, &view);

	pr_rate_set(pr_text(pr_settings(view, "backup-job", o->job), "limit"), 1);
	rc = rc < 0 ? rc : pr_catalog_confine(o->location, o->name, NULL);
	rc = rc < 0 ? rc : pr_catalog_read(o->location, o->name, o->series, points);
	rc = rc < 0 ? rc : pr_retention_apply(points); /* what an interrupted run has left */
	if (verifies || rc < 0) {
		const int verified = pr_backups_verify(points, true);

		rc = verified < 0 ? verified : rc;
	}
	if (rc < 0 || !pr_is_directory(o->location))
		return rc;
	pr_retention_mark(points, o->settings);
	return pr_retention_apply(points);
}

static int result_report(const struct pr_backup_order *o)
{
	json_auto_t *points = json_array(),
		    *values = json_pack("{s:s s:s}", "state", "ok", "text", "");
	int rc = pr_catalog_read(o->location, o->name, o->series, points);
	const json_t *point = json_array_get(points, json_array_size(points) - 1);
	size_t good = 0;

	for (size_t i = 0; i < json_array_size(points); i++)
		good += pr_backup_is_good(json_array_get(points, i));
	pr_set(values, "points", good);
	pr_set(values, "point_ms", pr_number(point, "time_ms"));
	pr_set(values, "read_bytes", pr_number(point, "read_bytes"));
	pr_set(values, "sent_bytes", pr_number(point, "sent_bytes"));
	if (verifies)
		pr_set(values, "verified_ms", pr_wall_ms());
	rc = rc < 0 ? rc : pr_report(o->record, json_incref(values));
	if (rc == 0)
		printf("backup %lu of VM %s: %lu MiB read, %lu MiB written; consistency: %s\n",
		       pr_number(point, "id"), o->name,
		       howmany(pr_number(point, "read_bytes"), 1u << 20),
		       howmany(pr_number(point, "sent_bytes"), 1u << 20),
		       pr_text(point, "consistency"));
	return rc;
}

static int result_report_confined(void *order)
{
	const struct pr_backup_order *o = order;
	const int rc = pr_catalog_confine(o->location, o->name, o->record);

	return rc < 0 ? rc : result_report(o);
}

int pr_backup_run(const char *name, const json_t *request)
{
	struct pr_backup_order o = { .name = name, .job = pr_text(request, "job") };
	json_auto_t *view = NULL;
	int rc = pr_view(name, &view);

	o.record = pr_record(view, "backup", o.job);
	o.settings = pr_settings(view, "backup-job", o.job);
	o.location = pr_target_location(view, pr_text(o.settings, "target"));
	o.series =
		pr_format("%s-%.8s", o.job, pr_text(pr_get(pr_get(view, "vm"), "machine"), "uuid"));
	verifies = pr_number(o.settings, "verify_s") &&
		   pr_wall_ms() - pr_number(o.record, "verified_ms") >=
			   1000 * pr_number(o.settings, "verify_s");
	rc = rc < 0 ? rc : pr_rate_open("job", o.job);
	rc = rc < 0 ? rc : pr_catalog_lock(o.location, name, LOCK_EX);
	rc = rc < 0 ? rc : copy_complete(&o);
	rc = rc < 0 ? rc : pr_attempt(tend, &o);
	return rc < 0 ? rc : pr_attempt(result_report_confined, &o);
}
