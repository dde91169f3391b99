/* SPDX-License-Identifier: GPL-2.0-or-later */
/* One VM's turn in a backup job: retention, the copy, verification if due, and retention again. */
#include "protect/backup/backup.h"
#include "protect/backup/copy.h"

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

static int series_open(const struct pr_backup_order *o, json_t *points)
{
	int rc = pr_backups_in_use_load(o->name);

	rc = rc < 0 ? rc : pr_catalog_confine(o->target->location, o->name, NULL);
	return rc < 0 ? rc : pr_catalog_read(o->target->location, o->name, o->series, points);
}

static int expire(const struct pr_backup_order *o, json_t *points)
{
	if (!pr_is_directory(o->target->location))
		return 0;
	pr_retention_mark(points, o->settings);
	return pr_retention_apply(points);
}

/* The backup that is about to be made does not count: if it fails, it has displaced nothing. */
static int space_free(void *order)
{
	json_auto_t *points = json_array();
	const int rc = series_open(order, points);

	return rc < 0 ? rc : expire(order, points);
}

static int tend(void *order)
{
	const struct pr_backup_order *o = order;
	json_auto_t *points = json_array(), *view = NULL;
	int rc = pr_view(o->name, &view);
	char error[PR_PATH];

	pr_rate_set(pr_text(pr_settings(view, "backup-job", o->job), "limit"), 1);
	rc = rc < 0 ? rc : series_open(o, points);
	rc = rc < 0 || !verifies ? rc : pr_backups_verify(points, true);
	if (rc < 0)
		return rc;
	rc = expire(o, points);
	pr_print(error, "%s", pr_error);
	/* Damage may be the cause. Once it is recorded, the next run does not repeat that merge. */
	if (rc < 0 && !verifies && pr_backups_verify(points, true) < 0)
		return -EUCLEAN;
	return rc < 0 ? pr_fail(rc, "%s", error) : 0;
}

static int result_report(const struct pr_backup_order *o)
{
	json_auto_t *points = json_array(),
		    *values = json_pack("{s:s s:s}", "state", "ok", "text", "");
	int rc = pr_catalog_read(o->target->location, o->name, o->series, points);
	const json_t *point = json_array_get(points, json_array_size(points) - 1);
	const char *warning = pr_text(point, "warning");

	pr_series_count(points, values);
	json_object_set_new(values, "warning", json_string(warning));
	pr_set(values, "read_bytes", pr_number(point, "read_bytes"));
	pr_set(values, "sent_bytes", pr_number(point, "sent_bytes"));
	if (verifies)
		pr_set(values, "verified_ms", pr_wall_ms());
	rc = rc < 0 ? rc : pr_report(o->record, json_incref(values));
	if (rc == 0)
		printf("backup %lu of VM %s: %lu MiB read, %lu MiB written; consistency: %s%s%s\n",
		       pr_number(point, "id"), o->name,
		       howmany(pr_number(point, "read_bytes"), 1u << 20),
		       howmany(pr_number(point, "sent_bytes"), 1u << 20),
		       pr_text(point, "consistency"), warning[0] ? "; warning: " : "", warning);
	return rc;
}

static int result_report_confined(void *order)
{
	const struct pr_backup_order *o = order;
	const int rc = pr_catalog_confine(o->target->location, o->name, o->record);

	return rc < 0 ? rc : result_report(o);
}

int pr_backup_run(const char *name, const json_t *request)
{
	PR_TARGET_AUTO target = { 0 };
	struct pr_backup_order o = { .name = name,
				     .target = &target,
				     .destination = &pr_image_destination,
				     .job = pr_text(request, "job") };
	json_auto_t *view = NULL;
	int rc = pr_view(name, &view);

	o.record = pr_record(view, "backup", o.job);
	o.settings = pr_settings(view, "backup-job", o.job);
	rc = rc < 0 ? rc : pr_target_load(pr_text(o.settings, "target"), &target);
	o.series =
		pr_format("%s-%.8s", o.job, pr_text(pr_get(pr_get(view, "vm"), "machine"), "uuid"));
	verifies = pr_number(o.settings, "verify_s") &&
		   pr_wall_ms() - pr_number(o.record, "verified_ms") >=
			   1000 * pr_number(o.settings, "verify_s");
	rc = rc < 0 ? rc : pr_rate_open("job", o.job);
	rc = rc < 0 ? rc : pr_series_follow(view, target.location, name);
	rc = rc < 0 ? rc : pr_catalog_lock(target.location, name, LOCK_EX);
	/* Any other failure must not cost the backup; tend() meets it again, and reports it. */
	if (rc == 0 && pr_attempt(space_free, &o) == -ECANCELED)
		return -ECANCELED;
	rc = rc < 0 ? rc : copy_complete(&o);
	rc = rc < 0 ? rc : pr_attempt(tend, &o);
	return rc < 0 ? rc : pr_attempt(result_report_confined, &o);
}
