/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Replicas and backups as tables. */
#include <string.h>
#include <time.h>

#include "clusterd/ctl/protect/protect.h"
#include "clusterd/ctl/table.h"

#define COLUMNS_MAX 12u

/* A key's ending says how its number is written. */
static void cell_add(struct ctl_table *table, const json_t *row, const char *key)
{
	const json_t *setting = json_object_get(json_object_get(row, "settings"), key),
		     *value = setting ? setting : json_object_get(row, key);
	const long long n = json_integer_value(value);
	const time_t at = n / 1000;
	char text[40] = "";
	struct tm tm;

	if (!json_is_integer(value)) {
		ctl_table_add(table, "%s",
			      json_is_string(value) ? json_string_value(value)
			      : json_is_true(value) ? "yes"
						    : "");
		return;
	}
	if (!strcmp(key, "lag_ms"))
		snprintf(text, sizeof(text),
			 n < 120000    ? "%.1f s"
			 : n < 7200000 ? "%.0f min"
				       : "%.1f h",
			 (double)n / (n < 120000    ? 1e3
				      : n < 7200000 ? 6e4
						    : 36e5));
	else if (n && strstr(key, "_ms") && localtime_r(&at, &tm))
		(void)strftime(text, sizeof(text), "%F %T", &tm);
	else if (n && strstr(key, "_bytes"))
		ctl_size_text((uint64_t)n, text, sizeof(text));
	else if (n)
		snprintf(text, sizeof(text), "%lld", n);
	ctl_table_add(table, "%s", text);
}

/* columns: "HEAD=key ..." */
static void table_show(const json_t *list, const char *columns, const char *none)
{
	const char *heads[COLUMNS_MAX], *keys[COLUMNS_MAX] = { 0 };
	struct ctl_table table = { .heads = heads };
	char copy[256], *rest = copy;

	if (!json_array_size(list)) {
		puts(none);
		return;
	}
	snprintf(copy, sizeof(copy), "%s", columns);
	for (; rest; table.columns++) {
		heads[table.columns] = strsep(&rest, "=");
		keys[table.columns] = strsep(&rest, " ");
	}
	for (size_t i = 0; i < json_array_size(list); i++)
		for (unsigned k = 0; k < table.columns && keys[k]; k++)
			cell_add(&table, json_array_get(list, i), keys[k]);
	ctl_table_print(&table, stdout);
}

void ctl_protected_show(const json_t *list)
{
	if (!json_array_size(list))
		return;
	putchar('\n');
	table_show(list,
		   json_object_get(json_array_get(list, 0), "job")
			   ? "BACKUP=name JOB=job STATE=state NEWEST=point_ms VERIFIED=verified_ms "
			     "ALARM=alarm DETAIL=text"
			   : "REPLICA=name DIRECTION=kind PEER=peer STATE=state LAG=lag_ms "
			     "LEFT=left_bytes ALARM=alarm DETAIL=text",
		   "");
}

void ctl_protect_show(const char *verb, const json_t *reply)
{
	if (json_object_get(reply, "steps")) {
		table_show(json_object_get(reply, "steps"),
			   "VM=vm ACTION=method PRIORITY=priority PEER=peer LAG=lag_ms "
			   "PROBLEM=problem",
			   "");
		puts("Nothing was changed.");
	} else if (!strcmp(verb, "replica-status")) {
		printf("Fingerprint: %s\n\n", ctl_text(reply, "fingerprint"));
		table_show(json_object_get(reply, "peers"),
			   "PEER=name ADDRESS=address VOLUME=volume LIMIT=limit MAP=map",
			   "No peers.");
		ctl_protected_show(json_object_get(reply, "replicas"));
	} else if (!strcmp(verb, "backup-target-list")) {
		table_show(json_object_get(reply, "targets"), "TARGET=name LOCATION=location",
			   "No targets.");
	} else if (!strcmp(verb, "backup-job-list")) {
		table_show(
			json_object_get(reply, "jobs"),
			"JOB=name TARGET=target SCHEDULE=schedule LAST=keep_last DAILY=keep_daily "
			"WEEKLY=keep_weekly MONTHLY=keep_monthly TAGS=tags VMS=vms",
			"No jobs.");
		ctl_protected_show(json_object_get(reply, "backups"));
	} else {
		table_show(json_object_get(reply, "points"),
			   verb[0] == 'b' ? "VM=vm POINT=id TIME=time_ms CONSISTENCY=consistency "
					    "JOB=job PROBLEM=problem"
					  : "POINT=id TIME=time_ms CONSISTENCY=consistency",
			   "No points.");
	}
}
