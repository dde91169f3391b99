/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See choices.h. */
#include "clusterd/ctl/choices.h"

#include <stdio.h>

#include "clusterd/ctl/ctl.h"
#include "clusterd/ctl/table.h"
#include "common/cl_cleanup.h"

#define REQUEST_MS 60000

static void kept_show(const json_t *kept)
{
	static const char *const heads[] = { "BACKUP", "KEPT BY" };
	struct ctl_table table = { .heads = heads, .columns = CL_ARRAY_LEN(heads) };
	const json_t *point;
	char text[32];

	printf("\nBackups kept: %lld; the oldest is %lld days old.\n", ctl_number(kept, "count"),
	       ctl_number(kept, "oldest_age_s") / 86400);
	for (size_t i = 0; (point = json_array_get(json_object_get(kept, "points"), i)); i++) {
		ctl_table_add(&table, "%s", ctl_time(point, "time_ms", "", text));
		ctl_table_add(&table, "--keep-%s", ctl_text(point, "rule"));
	}
	ctl_table_print(&table, stdout);
}

int ctl_schedule_preview(struct ctl *ctl)
{
	static const char *const rules[] = { "last", "daily", "weekly", "monthly" };
	json_auto_t *request = json_pack("{s:s s:s}", "do", "schedule-preview", "schedule",
					 ctl->argv[0]),
		    *reply = NULL;
	const json_t *runs;
	char text[32];
	int rc;

	if (!request)
		return ctl_usage_error(ctl, "the schedule is not UTF-8 text");
	for (size_t i = 0; i < CL_ARRAY_LEN(rules); i++) { /* in the order of the usage line */
		uint64_t count;

		if (!ctl->netdef[i])
			continue;
		if (ctl_number_parse(ctl->netdef[i], 0, INT32_MAX, &count) < 0)
			return ctl_error(ctl, CTL_USAGE, "EINVAL",
					 "--keep-%s '%.40s': expected a whole number", rules[i],
					 ctl->netdef[i]);
		snprintf(text, sizeof(text), "keep_%s", rules[i]);
		json_object_set_new(request, text, json_integer((json_int_t)count));
	}
	rc = ctl_query(ctl, json_incref(request), REQUEST_MS, &reply);
	if (!reply)
		return rc;
	runs = json_object_get(reply, "next_ms");
	if (json_array_size(runs))
		printf("Next runs (%s):\n", ctl_text(reply, "time_zone"));
	else
		puts("The job runs only when it is started.");
	for (size_t i = 0; i < json_array_size(runs); i++) {
		json_auto_t *run = json_pack("{s:O}", "time_ms", json_array_get(runs, i));

		printf("  %s\n", ctl_time(run, "time_ms", "", text));
	}
	if (json_object_get(reply, "kept"))
		kept_show(json_object_get(reply, "kept"));
	return CTL_OK;
}

/* A string, a number, or a list of strings. */
static void cell_add(struct ctl_table *table, const json_t *value)
{
	CL_CLEANUP_FREE char *text = NULL;
	size_t len;
	FILE *out = open_memstream(&text, &len);

	if (!out)
		abort();
	if (json_is_string(value))
		fputs(json_string_value(value), out);
	if (json_is_integer(value))
		fprintf(out, "%lld", json_integer_value(value));
	if (json_is_boolean(value))
		fputs(json_is_true(value) ? "yes" : "no", out);
	for (size_t i = 0; i < json_array_size(value); i++)
		if (json_is_string(json_array_get(value, i)))
			fprintf(out, "%s%s", i ? ", " : "",
				json_string_value(json_array_get(value, i)));
	fclose(out);
	ctl_table_add(table, "%s", text);
}

/* The first column is the node. */
struct view {
	const char *list; /* a row for each item of this member; NULL: one for the node */
	const char *heads[8], *keys[7];
};

static void view_show(const json_t *nodes, const struct view *view, bool first)
{
	struct ctl_table table = { .heads = view->heads };
	const json_t *node;

	while (table.columns < CL_ARRAY_LEN(view->heads) && view->heads[table.columns])
		table.columns++;
	for (size_t n = 0; (node = json_array_get(nodes, n)); n++) {
		const json_t *list = view->list ? json_object_get(node, view->list) : NULL;

		for (size_t i = 0; i < (view->list ? json_array_size(list) : 1); i++) {
			const json_t *row = list ? json_array_get(list, i) : node;

			ctl_table_add(&table, "%s", ctl_text(node, "node"));
			for (unsigned k = 0; k + 1 < table.columns; k++)
				cell_add(&table,
					 view->keys[k] ? json_object_get(row, view->keys[k]) : row);
		}
	}
	if (!table.n_cells)
		return;
	if (!first)
		putchar('\n');
	ctl_table_print(&table, stdout);
}

static int views_show(struct ctl *ctl, const char *verb, const struct view *views, size_t count)
{
	static const struct view problems = { "problems", { "NODE", "PROBLEM" }, { NULL } };
	json_auto_t *reply = NULL;
	const int rc = ctl_query(ctl, ctl_request_new(verb), REQUEST_MS, &reply);
	json_t *silent = json_object_get(reply, "silent");

	if (!reply)
		return rc;
	for (size_t i = 0; i < count; i++)
		view_show(json_object_get(reply, "nodes"), &views[i], i == 0);
	view_show(json_object_get(reply, "nodes"), &problems, false);
	for (void *at = json_object_iter(silent); at; at = json_object_iter_next(silent, at))
		printf("Node %s could not be checked: %s\n", json_object_iter_key(at),
		       ctl_text(silent, json_object_iter_key(at)));
	return CTL_OK;
}

int ctl_node_inventory(struct ctl *ctl)
{
	static const struct view views[] = {
		{ "nics",
		  { "NODE", "NIC", "KIND", "STATE", "MBIT/S", "MAC", "MEMBER OF", "ADDRESSES" },
		  { "name", "kind", "state", "speed_mbit", "mac", "master", "addresses" } },
		{ "mounts",
		  { "NODE", "MOUNT", "TYPE", "SOURCE" },
		  { "directory", "type", "source" } },
		{ "pci",
		  { "NODE", "PCI DEVICE", "CLASS", "DRIVER", "MAX VFS", "NAME" },
		  { "address", "class", "driver", "vfs_max", "name" } },
		{ NULL, { "NODE", "RESOURCE AGENTS" }, { "resource_agents" } },
		{ NULL, { "NODE", "UNITS" }, { "units" } },
	};

	return views_show(ctl, "node-inventory", views, CL_ARRAY_LEN(views));
}

int ctl_directory_show(struct ctl *ctl)
{
	static const struct view views[] = {
		{ NULL, { "NODE", "STATE", "SERVICE", "DETAILS" }, { "state", "service", "text" } },
		{ "domains", { "NODE", "DOMAIN", "ONLINE" }, { "name", "online" } },
		{ NULL,
		  { "NODE", "LOCAL ADMINISTRATORS", "GROUPS" },
		  { "administrators", "groups" } },
	};

	return views_show(ctl, "directory-show", views, CL_ARRAY_LEN(views));
}
