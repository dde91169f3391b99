/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `vm usage` and `node usage`: the recorded usage as tables.  "-" stands for "not measured". */
#include <stdio.h>
#include <time.h>

#include "clusterd/ctl/ctl.h"
#include "clusterd/ctl/table.h"
#include "clusterd/history/series.h"

#define TEXT_MAX 48u

static void time_text(json_int_t unix_s, char out[TEXT_MAX])
{
	time_t when = (time_t)unix_s;
	struct tm local;

	if (!localtime_r(&when, &local) || !strftime(out, TEXT_MAX, "%F %H:%M", &local))
		out[0] = '\0';
}

static void bytes_cell(struct ctl_table *table, const json_t *row, const char *key)
{
	char text[TEXT_MAX] = "";

	if (json_is_integer(json_object_get(row, key)))
		ctl_size_text((uint64_t)ctl_number(row, key), text, sizeof(text));
	ctl_table_add(table, "%s", text);
}

static void cpus_cell(struct ctl_table *table, const json_t *value)
{
	if (json_is_number(value))
		ctl_table_add(table, "%.2f", json_number_value(value));
	else
		ctl_table_add(table, "-");
}

static void duration_cell(struct ctl_table *table, const json_t *value)
{
	long long s = (long long)(json_number_value(value) + 0.5);

	if (json_is_number(value))
		ctl_table_add(table, "%lld:%02lld:%02lld", s / 3600, s / 60 % 60, s % 60);
	else
		ctl_table_add(table, "-");
}

static void totals_print(const json_t *reply)
{
	static const char *const heads[] = { "VM",	 "MEASURED",   "CPU TIME",
					     "AVG CPUS", "AVG MEMORY", "READ",
					     "WRITTEN",	 "NET IN",     "NET OUT" };
	struct ctl_table table = { .heads = heads, .columns = CL_ARRAY_LEN(heads) };
	const json_t *vms = json_object_get(reply, "vms");
	char from[TEXT_MAX], to[TEXT_MAX];

	for (size_t i = 0; i < json_array_size(vms); i++) {
		const json_t *vm = json_array_get(vms, i), *totals = json_object_get(vm, "totals");

		ctl_table_add(&table, "%s", ctl_text(vm, "name"));
		duration_cell(&table, json_object_get(totals, "measured_s"));
		duration_cell(&table, json_object_get(totals, "cpu_seconds"));
		cpus_cell(&table, json_object_get(totals, "cpu_average"));
		bytes_cell(&table, totals, "memory_average");
		bytes_cell(&table, totals, "disk_read_bytes");
		bytes_cell(&table, totals, "disk_write_bytes");
		bytes_cell(&table, totals, "net_in_bytes");
		bytes_cell(&table, totals, "net_out_bytes");
	}
	time_text(ctl_number(reply, "from_s"), from);
	time_text(ctl_number(reply, "to_s"), to);
	printf("Usage from %s to %s\n", from, to);
	ctl_table_print(&table, stdout);
}

static void points_print(const json_t *reply)
{
	static const char *const heads[] = { "TIME",	"CPUS",	    "MEMORY",	"READ/S",
					     "WRITE/S", "NET IN/S", "NET OUT/S" };
	struct ctl_table table = { .heads = heads, .columns = CL_ARRAY_LEN(heads) };
	const json_t *points = json_object_get(reply, "points");

	for (size_t i = 0; i < json_array_size(points); i++) {
		const json_t *point = json_array_get(points, i);
		char start[TEXT_MAX];

		time_text(ctl_number(point, "t"), start);
		ctl_table_add(&table, "%s", start);
		cpus_cell(&table, json_object_get(point, "cpu"));
		bytes_cell(&table, point, "memory");
		bytes_cell(&table, point, "disk_read");
		bytes_cell(&table, point, "disk_write");
		bytes_cell(&table, point, "net_in");
		bytes_cell(&table, point, "net_out");
	}
	ctl_table_print(&table, stdout);
}

/* Adds the name and the period of the command line to the request, which is taken over. */
static int history_call(struct ctl *ctl, json_t *request, json_t **ret_reply)
{
	char error[160] = "";

	if (ctl->period && !cd_period_find(ctl->period))
		snprintf(error, sizeof(error),
			 "--period is \"%.64s\"; allowed: hour, day, week, month", ctl->period);
	else if (ctl->argc && json_object_set_new(request, "name", json_string(ctl->argv[0])) < 0)
		snprintf(error, sizeof(error), "the name is not valid UTF-8");
	if (error[0]) {
		json_decref(request);
		return ctl_usage_error(ctl, error);
	}
	if (ctl->period)
		json_object_set_new(request, "period", json_string(ctl->period));
	return ctl_call(ctl, request, (int)(ctl->timeout_s * 1000), ret_reply);
}

static int reply_show(const struct ctl *ctl, json_t *reply, void (*print)(const json_t *reply))
{
	if (ctl->json)
		return ctl_json(reply);
	print(reply);
	if (json_is_string(json_object_get(reply, "recording_error")))
		fprintf(stderr, "warning: this node is not recording usage: %s\n",
			ctl_text(reply, "recording_error"));
	json_decref(reply);
	return CTL_OK;
}

static int points_show(struct ctl *ctl, const char *object)
{
	json_t *reply = NULL;
	int rc = history_call(ctl, json_pack("{s:s s:s}", "do", "usage", "object", object), &reply);

	return rc == CTL_OK ? reply_show(ctl, reply, points_print) : rc;
}

static int totals_show(struct ctl *ctl)
{
	json_t *reply = NULL, *page = NULL;
	int rc = history_call(ctl, ctl_request_new("vm-usage"), &reply);

	if (rc != CTL_OK)
		return rc;
	while (json_is_string(json_object_get(reply, "next"))) {
		json_t *request =
			json_pack("{s:s s:s}", "do", "vm-usage", "after", ctl_text(reply, "next"));

		rc = history_call(ctl, request, &page);
		if (rc != CTL_OK) {
			json_decref(reply);
			return rc;
		}
		json_array_extend(json_object_get(reply, "vms"), json_object_get(page, "vms"));
		json_object_set(reply, "next", json_object_get(page, "next"));
		json_decref(page);
	}
	return reply_show(ctl, reply, totals_print);
}

int ctl_vm_usage(struct ctl *ctl)
{
	if (ctl->full && !ctl->argc)
		return ctl_usage_error(ctl, "--full needs the name of a VM");
	return ctl->full ? points_show(ctl, "vm") : totals_show(ctl);
}

int ctl_node_usage(struct ctl *ctl)
{
	return points_show(ctl, "node");
}
