/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The reply to `network-list` as tables. */
#include <string.h>

#include "clusterd/ctl/network/network.h"
#include "clusterd/ctl/table.h"

#define CELL_MAX 2048u

static void cell_append(char cell[CELL_MAX], const char *name, const json_t *value)
{
	const size_t len = strlen(cell);

	snprintf(cell + len, CELL_MAX - len, "%s%s %s%.0lld", len ? ", " : "", name,
		 json_is_string(value) ? json_string_value(value) : "", json_integer_value(value));
}

void ctl_network_silent_print(const json_t *reply)
{
	const char *node;
	const json_t *why;

	json_object_foreach(json_object_get(reply, "silent"), node, why)
		printf("Node %s could not be checked: %s\n", node, json_string_value(why));
}

static void row_add(struct ctl_table *table, const json_t *object)
{
	char settings[CELL_MAX] = "", states[CELL_MAX] = "";
	const json_t *item;
	const char *key;
	size_t i;

	json_object_foreach(json_object_get(object, "settings"), key, item)
		cell_append(settings, key, item);
	for (char *end; (end = strchr(settings, '\n'));)
		*end = ';';
	json_array_foreach(json_object_get(object, "nodes"), i,
			   item) if (strcmp(ctl_text(item, "state"), "up") != 0)
		cell_append(states, ctl_text(item, "node"), json_object_get(item, "state"));
	ctl_table_add(table, "%s", ctl_text(object, "name"));
	ctl_table_add(table, "%s", states[0] || !i ? states : "up");
	ctl_table_add(table, "%s",
		      strcmp(ctl_text(object, "kind"), "bridge") ? settings : "(plain bridge)");
}

static void nodes_print(const json_t *object)
{
	struct ctl_table table = { .heads =
					   (const char *[]){ "NODE", "STATE", "DEVICES", "REASON" },
				   .columns = 4 };
	const json_t *node, *uplink;
	size_t i, k;

	json_array_foreach(json_object_get(object, "nodes"), i, node)
	{
		char uplinks[CELL_MAX] = "";

		json_array_foreach(json_object_get(node, "uplinks"), k, uplink) cell_append(
			uplinks, ctl_text(uplink, "name"), json_object_get(uplink, "state"));
		ctl_table_add(&table, "%s", ctl_text(node, "node"));
		ctl_table_add(&table, "%s", ctl_text(node, "state"));
		ctl_table_add(&table, "%s", uplinks);
		ctl_table_add(&table, "%s", ctl_text(node, "text"));
	}
	putchar('\n');
	ctl_table_print(&table, stdout);
}

static void objects_print(const json_t *reply, bool one)
{
	struct ctl_table table = { .heads = (const char *[]){ "NAME", "STATE", "SETTINGS" },
				   .columns = 3 };
	const json_t *objects = json_object_get(reply, "objects"),
		     *item = json_array_get(objects, 0);
	size_t i;

	if (one && !strcmp(ctl_text(item, "kind"), "acl")) {
		puts(ctl_text(json_object_get(item, "settings"), "rules"));
		return;
	}
	json_array_foreach(objects, i, item) row_add(&table, item);
	json_array_foreach(json_object_get(reply, "bridges"), i, item) row_add(&table, item);
	ctl_table_print(&table, stdout);
	if (one)
		nodes_print(json_array_get(objects, 0));
	json_array_foreach(json_object_get(reply, "warnings"), i, item)
		printf("Warning on node %s: %s\n", ctl_text(item, "node"), ctl_text(item, "text"));
	ctl_network_silent_print(reply);
}

int ctl_network_list(struct ctl *ctl)
{
	json_auto_t *reply = NULL;
	const int rc =
		ctl->argc && !ctl_name_arg(ctl, 0)
			? CTL_USAGE
			: ctl_call(ctl, ctl_request_new("network-list"), CTL_NETWORK_MS, &reply);
	json_t *objects = json_object_get(reply, "objects");
	struct ctl_words words;

	if (rc != CTL_OK)
		return rc;
	ctl_usage_parse(ctl->cmd->usage, &words);
	for (size_t i = json_array_size(objects); i--;)
		if (strcmp(ctl_text(json_array_get(objects, i), "kind"), words.noun) != 0 ||
		    (ctl->argc &&
		     strcmp(ctl_text(json_array_get(objects, i), "name"), ctl->argv[0]) != 0))
			json_array_remove(objects, i);
	if (ctl->argc && !json_array_size(objects))
		return ctl_error(ctl, CTL_FAILED, "ENOENT", "%s %s does not exist", words.noun,
				 ctl->argv[0]);
	json_object_del(reply, "settings");
	json_object_del(reply, "ports");
	if (ctl->argc || strcmp(words.noun, "switch") != 0)
		json_object_del(reply, "bridges");
	if (ctl->json)
		return ctl_json(json_incref(reply));
	objects_print(reply, ctl->argc);
	return CTL_OK;
}

int ctl_network_ports(struct ctl *ctl)
{
	static const char *const heads[] = { "VM",	 "NIC",	      "NODE",
					     "NETWORK",	 "VLAN",      "CONNECTED",
					     "BYTES IN", "BYTES OUT", "BLOCKED" };
	static const char *const keys[] = { "vm",
					    "nic",
					    "node",
					    "network",
					    "vlan",
					    "connected",
					    "received_bytes",
					    "sent_bytes",
					    "blocked_frames" };
	struct ctl_table table = { .heads = heads, .columns = CL_ARRAY_LEN(heads) };
	json_auto_t *reply = NULL;
	const int rc = ctl_call(ctl, ctl_request_new("network-list"), CTL_NETWORK_MS, &reply);
	const json_t *ports = json_object_get(reply, "ports");

	json_object_del(reply, "settings");
	json_object_del(reply, "objects");
	json_object_del(reply, "bridges");
	if (rc != CTL_OK || ctl->json)
		return rc != CTL_OK ? rc : ctl_json(json_incref(reply));
	for (size_t i = 0; i < json_array_size(ports) * table.columns; i++) {
		const json_t *value = json_object_get(json_array_get(ports, i / table.columns),
						      keys[i % table.columns]);

		if (json_is_integer(value))
			ctl_table_add(&table, "%lld", json_integer_value(value));
		else
			ctl_table_add(&table, "%s",
				      json_is_string(value) ? json_string_value(value)
				      : json_is_true(value) ? "yes"
							    : "no");
	}
	ctl_table_print(&table, stdout);
	ctl_network_silent_print(reply);
	return CTL_OK;
}
