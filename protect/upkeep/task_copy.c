/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `backup-target copy`, and a job's --copy-to. A job copies only what its rules for the second
 * target will keep, and deletes there only by what has arrived. A deletion in the first target is
 * never passed on.
 */
#include "protect/backup/backup.h"
#include "protect/backup/snapshot_points.h"
#include "protect/jobs/configuration.h"
#include "protect/upkeep/runtime.h"
#include "protect/upkeep/tasks.h"
#include "protect/upkeep/upkeep.h"

struct order {
	struct pr_target from, to;
	const char *vm, *job; /* "": all */
	json_t *view;
	json_t *rules;	/* NULL: a copy by hand, which applies no retention */
	json_t *wanted; /* by snapshot ID */
};

static void order_free(struct order *o)
{
	pr_target_free(&o->from);
	pr_target_free(&o->to);
	json_decref(o->view);
	json_decref(o->rules);
	json_decref(o->wanted);
}

static json_t *rules_of(json_t *job)
{
	static const char *const keys[] = { "keep_last", "keep_daily", "keep_weekly",
					    "keep_monthly" };
	json_auto_t *own = json_object();
	uint64_t sum = 0;

	for (size_t i = 0; i < CL_ARRAY_LEN(keys); i++) {
		pr_set(own, keys[i], pr_number(job, pr_format("copy_%s", keys[i])));
		sum += pr_number(own, keys[i]);
	}
	return json_incref(sum ? own : job);
}

/* A copy by hand includes expiring backups, which rescues what an intruder has deleted. */
static int points_read(const struct order *o, struct pr_target *target, json_t *points)
{
	json_auto_t *all = json_array(), *configurations = json_array();
	int rc = pr_snapshot_points_find(o->view, target, o->vm, all);
	json_t *point;

	if (rc == 0 && !o->vm[0])
		rc = pr_configurations_read(target, configurations);
	for (size_t i = 0; (point = json_array_get(configurations, i)); i++)
		pr_catalog_insert(all, point);
	for (size_t i = 0; (point = json_array_get(all, i)); i++) {
		const char *cluster = pr_get(point, "machine") ? pr_backup_cluster(point)
							       : pr_text(point, "cluster");

		if ((!o->job[0] || pr_is(point, "job", o->job)) &&
		    (!o->rules ||
		     (pr_is(o->view, "cluster", cluster) && !pr_flag(point, "expiring"))))
			json_array_append(points, point);
	}
	return rc;
}

static void surplus_mark(const struct order *o, const json_t *points)
{
	json_auto_t *all = pr_series_split(points);

	for (void *at = json_object_iter(all); at; at = json_object_iter_next(all, at))
		pr_retention_mark(json_object_iter_value(at), o->rules);
}

static char *key_print(char out[PR_PATH], const json_t *point)
{
	return pr_print(out, "%s/%lu", pr_text(point, "series"), pr_number(point, "id"));
}

/* Applies the rules to what the second target would have after a copy of all good backups. */
static int outcome_mark(struct order *o, const json_t *points)
{
	json_auto_t *present = json_array(), *outcome = json_array(), *keys = json_object();
	const int rc = points_read(o, &o->to, present);
	char key[PR_PATH];
	json_t *point;

	for (size_t i = 0; (point = json_array_get(points, i)); i++) {
		if (!pr_backup_is_good(point)) { /* the verification has raised that alarm */
			json_object_set_new(point, "surplus", json_true());
			continue;
		}
		json_object_del(point, "holds"); /* a hold applies to one target */
		json_array_append(outcome, point);
		json_object_set_new(keys, key_print(key, point), json_true());
	}
	for (size_t i = 0; (point = json_array_get(present, i)); i++)
		if (!pr_get(keys, key_print(key, point)))
			pr_catalog_insert(outcome, point);
	surplus_mark(o, outcome);
	return rc;
}

static int wanted_find(struct order *o)
{
	json_auto_t *points = json_array();
	int rc = points_read(o, &o->from, points);
	const json_t *point;

	if (rc == 0 && !o->rules && !json_array_size(points))
		return pr_fail(-ENOENT, "%s has no such backups; see `backup-target show`",
			       o->from.location);
	if (rc == 0 && o->rules)
		rc = outcome_mark(o, points);
	for (size_t i = 0; (point = json_array_get(points, i)); i++)
		if (!pr_flag(point, "surplus"))
			json_object_set_new(o->wanted, pr_text(point, "snapshot"), json_true());
	return rc;
}

static bool is_wanted(void *wanted, const struct pr_snapshot *snapshot)
{
	return pr_get(wanted, pr_id_text(&snapshot->id));
}

static int copies_expire(struct order *o)
{
	json_auto_t *points = json_array();
	int rc = points_read(o, &o->to, points);

	rc = rc < 0 ? rc : pr_backups_in_use_load("");
	if (rc < 0)
		return rc;
	surplus_mark(o, points);
	return pr_snapshot_points_forget(&o->to, points);
}

static int copy_run(struct order *o)
{
	struct pr_copy_result result;
	int rc = pr_snapshots_copy(o->from.repo, o->to.repo, is_wanted, o->wanted, &result);
	char error[PR_PATH];

	pr_print(error, "%s", pr_error);
	/* Also after a failure, or a full target would stay full. */
	if (o->rules && copies_expire(o) < 0 && rc == 0)
		return pr_fail(-EIO, "the backups were copied, but retention has failed: %s",
			       pr_error);
	if (rc < 0)
		return pr_fail(rc, "%s", error);
	printf("backups copied to %s: %lu; already there: %lu; %lu MiB sent\n", o->to.name,
	       result.copied, result.present, howmany(result.sent_bytes, 1u << 20));
	return 0;
}

static int targets_open(struct order *o, const char *from, const char *to)
{
	struct cd_confinement confinement = { 0 };
	int rc = pr_target_load(from, &o->from);

	rc = rc < 0 ? rc : pr_target_load(to, &o->to);
	if (rc < 0)
		return rc;
	if (o->from.kind != PR_TARGET_REPOSITORY || o->to.kind != PR_TARGET_REPOSITORY)
		return pr_fail(-EINVAL, "a copy needs two repositories; %s or %s is none", from,
			       to);
	pr_target_grant(&o->from, false, &confinement);
	pr_target_grant(&o->to, true, &confinement);
	rc = pr_confine_as(json_pack("{s:s s:s}", "do", "catalog", "mode", "list"), &confinement);
	rc = rc < 0 ? rc : pr_target_open(&o->from);
	rc = rc < 0 ? rc : pr_target_open(&o->to);
	/* The rules for the copies would delete the originals. */
	if (rc == 0 && !strcmp(pr_repo_id(o->from.repo), pr_repo_id(o->to.repo)))
		return pr_fail(-EINVAL, "%s and %s are the same repository", from, to);
	return rc;
}

int pr_copy_task(const char *name, const json_t *request)
{
	__attribute__((cleanup(order_free))) struct order o = { .vm = pr_text(request, "vm"),
								.job = pr_text(request, "job"),
								.wanted = json_object() };
	const char *from = name, *to = pr_text(request, "to");
	int rc = pr_names_view(o.vm, &o.view);

	if (rc == 0 && pr_flag(request, "scheduled")) {
		json_t *job = pr_settings(o.view, "backup-job", name);

		from = pr_text(job, "target");
		to = pr_text(job, "copy_to");
		o.job = name;
		o.rules = rules_of(job);
		pr_runtime_limit(pr_text(job, "limit"));
		rc = pr_rate_open("job", name);
	}
	rc = rc < 0 ? rc : targets_open(&o, from, to);
	rc = rc < 0 ? rc : wanted_find(&o);
	return rc < 0 ? rc : copy_run(&o);
}
