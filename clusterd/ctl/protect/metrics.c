/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Replicas and backups for Prometheus. */
#include "clusterd/ctl/metrics.h"
#include "clusterd/ctl/protect/protect.h"

static const struct metric {
	const char *list, *name, *type, *key;
	double scale;
	const char *help;
} metrics[] = {
	{ "replicas", "holdfast_replica_lag_seconds", "gauge", "lag_ms", 1e-3,
	  "Age of the newest recovery point." },
	{ "replicas", "holdfast_replica_alarm", "gauge", "alarm", 1,
	  "Whether the lag exceeds its maximum." },
	{ "replicas", "holdfast_replica_backlog_bytes", "gauge", "left_bytes", 1,
	  "Data that is still to be compared." },
	{ "replicas", "holdfast_replica_sent_bytes_total", "counter", "sent_bytes", 1,
	  "Bytes sent, after compression." },
	{ "replicas", "holdfast_replica_repairs_total", "counter", "repairs", 1,
	  "Differences that the background comparison has found." },
	{ "replicas", "holdfast_replica_oldest_point_timestamp_seconds", "gauge", "oldest_ms", 1e-3,
	  "Time of the oldest recovery point at this site." },
	{ "replicas", "holdfast_replica_dropped_points_total", "counter", "dropped_points", 1,
	  "Recovery points that were deleted before the end of the history." },
	{ "replicas", "holdfast_replica_failover_pause_seconds", "gauge", "pause_ms", 1e-3,
	  "Pause of the guest in the last planned failover; 0 if none was measured." },
	{ "replicas", "holdfast_replica_warning", "gauge", "warning", 1,
	  "Whether a freeze has failed, or a test failover is older than a day." },
	{ "restores", "holdfast_restore_size_bytes", "gauge", "total_bytes", 1,
	  "Size of the disks of an instant restore." },
	{ "restores", "holdfast_restore_left_bytes", "gauge", "left_bytes", 1,
	  "Part of those disks that the background copy has not reached." },
	{ "restores", "holdfast_restore_alarm", "gauge", "alarm", 1,
	  "Whether an instant restore cannot continue." },
	{ "backups", "holdfast_backup_warning", "gauge", "warning", 1,
	  "Whether the guest could not be frozen for the newest backup." },
	{ "backups", "holdfast_backup_stored_bytes", "gauge", "stored_bytes", 1,
	  "Space that the backups use on the target; in a repository, the data that they added." },
	{ "backups", "holdfast_backup_compared_timestamp_seconds", "gauge", "compared_ms", 1e-3,
	  "When a backup last compared the whole disks." },
	{ "backups", "holdfast_backup_repairs_total", "counter", "repairs", 1,
	  "Comparisons that found changes which the change map had missed." },
	{ "backups", "holdfast_backup_held", "gauge", "held_points", 1,
	  "Backups that a hold keeps." },
	{ "backups", "holdfast_backup_tampered", "gauge", "tampered", 1,
	  "Whether the newest backup found locked objects deleted or overwritten." },
	{ "routines", "holdfast_backup_task_alarm", "gauge", "alarm", 1,
	  "Whether a recurring task of a target or job has failed." },
	{ "routines", "holdfast_backup_task_success_timestamp_seconds", "gauge", "point_ms", 1e-3,
	  "When that task last succeeded." },
	{ "restore_tests", "holdfast_restore_test_alarm", "gauge", "alarm", 1,
	  "Whether the last restore test has failed." },
	{ "restore_tests", "holdfast_restore_test_passed_timestamp_seconds", "gauge", "point_ms",
	  1e-3, "When a restore test last passed." },
	{ "backups", "holdfast_backup_age_seconds", "gauge", "lag_ms", 1e-3,
	  "Age of the newest backup." },
	{ "backups", "holdfast_backup_alarm", "gauge", "alarm", 1,
	  "Whether a backup has failed or is overdue." },
	{ "backups", "holdfast_backup_written_bytes", "gauge", "sent_bytes", 1,
	  "Data written by the newest backup." },
	{ "backups", "holdfast_backup_verified_timestamp_seconds", "gauge", "verified_ms", 1e-3,
	  "When the backups were last verified." },
};

static void targets_print(FILE *out, const json_t *targets)
{
	const json_t *target;

	ctl_metric_begin(out, "holdfast_backup_target_sheet_pending",
			 "Whether nobody has received the repository's recovery sheet.", "gauge");
	for (size_t i = 0; (target = json_array_get(targets, i)); i++)
		fprintf(out, "holdfast_backup_target_sheet_pending{target=\"%s\"} %d\n",
			ctl_text(target, "name"),
			json_is_true(json_object_get(target, "sheet_pending")));
}

static void count_print(FILE *out, const char *name, const char *help, const json_t *list)
{
	ctl_metric_begin(out, name, help, "gauge");
	fprintf(out, "%s %zu\n", name, json_array_size(list));
}

void ctl_protect_metrics_print(FILE *out, const json_t *status)
{
	targets_print(out, json_object_get(status, "backup_targets"));
	for (const struct metric *m = metrics; m < metrics + CL_ARRAY_LEN(metrics); m++) {
		const json_t *list = json_object_get(status, m->list);

		ctl_metric_begin(out, m->name, m->help, m->type);
		for (size_t i = 0; i < json_array_size(list); i++) {
			const json_t *row = json_array_get(list, i),
				     *value = json_object_get(row, m->key);

			if (json_is_null(value))
				continue;
			fprintf(out, "%s{%s=\"%s\",", m->name,
				json_object_get(row, "routine") ? "name" : "vm",
				ctl_text(row, "name"));
			if (json_object_get(row, "routine"))
				fprintf(out, "task=\"%s\"", ctl_text(row, "routine"));
			else if (json_object_get(row, "job"))
				fprintf(out, "backup_job=\"%s\"", ctl_text(row, "job"));
			else if (json_object_get(row, "origin_uuid"))
				fprintf(out, "target=\"%s\"",
					ctl_text(json_object_get(row, "settings"), "target"));
			else
				fprintf(out, "peer=\"%s\",direction=\"%s\"", ctl_text(row, "peer"),
					ctl_text(row, "kind"));
			fprintf(out, "} %.15g\n",
				(json_is_true(value) || json_string_length(value)) +
					json_number_value(value) * m->scale);
		}
	}
	count_print(out, "holdfast_backup_exports",
		    "VMs that are exported to other backup products.",
		    json_object_get(status, "exports"));
	count_print(out, "holdfast_backup_excluded_disks", "Disks that a job does not back up.",
		    json_object_get(status, "excluded_disks"));
	count_print(out, "holdfast_vms_unprotected",
		    "VMs that have neither a backup nor a replica.",
		    json_object_get(status, "unprotected"));
}
