/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The commands `iscsi`, `share`, `lun rescan` and `lun initiators`. */
#include <poll.h>
#include <string.h>

#include "clusterd/ctl/import/source.h"
#include "clusterd/ctl/network/network.h"
#include "clusterd/ctl/parse.h"
#include "clusterd/ctl/table.h"

#define POLL_MS	  500
#define RESCAN_MS 240000
#define SIZE_TEXT 32u

static const char *size_of(const json_t *json, const char *key, char out[SIZE_TEXT])
{
	ctl_size_text((uint64_t)ctl_number(json, key), out, SIZE_TEXT);
	return out;
}

/* The reply to `storage-list`, with the objects of the command's kind, or the one that it names. */
static int list_get(struct ctl *ctl, json_t **ret_reply)
{
	const int rc = ctl_call(ctl, ctl_request_new("storage-list"), CTL_NETWORK_MS, ret_reply);
	json_t *objects = json_object_get(*ret_reply, "objects");
	struct ctl_words words;

	ctl_usage_parse(ctl->cmd->usage, &words);
	for (size_t i = json_array_size(objects); i--;)
		if (!ctl_is(json_array_get(objects, i), "kind", words.noun) ||
		    (ctl->argc && !ctl_is(json_array_get(objects, i), "name", ctl->argv[0])))
			json_array_remove(objects, i);
	json_object_del(*ret_reply, "settings");
	return rc;
}

static void node_add(struct ctl_table *table, const json_t *node)
{
	char size[SIZE_TEXT], available[SIZE_TEXT];

	ctl_table_add(table, "%s", ctl_text(node, "node"));
	ctl_table_add(table, "%s", ctl_text(node, "state"));
	if (ctl_text(node, "text")[0] || !ctl_is(node, "state", "up"))
		ctl_table_add(table, "%s", ctl_text(node, "text"));
	else if (json_object_get(node, "luns"))
		ctl_table_add(table, "sessions: %lld, LUNs: %zu", ctl_number(node, "sessions"),
			      json_object_size(json_object_get(node, "luns")));
	else
		ctl_table_add(table, "%s free of %s", size_of(node, "free", available),
			      size_of(node, "size", size));
}

static void objects_print(const json_t *reply)
{
	const json_t *object, *value;
	const char *key;

	for (size_t i = 0; (object = json_array_get(json_object_get(reply, "objects"), i)); i++) {
		struct ctl_table table = { .heads = (const char *[]){ "NODE", "STATE", "DETAILS" },
					   .columns = 3 };
		const json_t *nodes = json_object_get(object, "nodes");

		printf("%s%s %s\n", i ? "\n" : "", ctl_text(object, "kind"),
		       ctl_text(object, "name"));
		json_object_foreach(json_object_get(object, "settings"), key, value)
			printf("  %s: %s\n", key, json_string_value(value));
		if (ctl_text(object, "directory")[0])
			printf("  directory: %s\n", ctl_text(object, "directory"));
		for (size_t k = 0; k < json_array_size(nodes); k++)
			node_add(&table, json_array_get(nodes, k));
		ctl_table_print(&table, stdout);
	}
	ctl_network_silent_print(reply);
}

int ctl_storage_list(struct ctl *ctl)
{
	json_auto_t *reply = NULL;
	const int rc = list_get(ctl, &reply);

	json_object_del(reply, "initiators");
	if (rc != CTL_OK || ctl->json)
		return rc != CTL_OK ? rc : ctl_json(json_incref(reply));
	if (!json_array_size(json_object_get(reply, "objects")))
		puts("None.");
	objects_print(reply);
	return CTL_OK;
}

/* The nodes connect by themselves, so success is only known from them. */
static int connections_await(struct ctl *ctl)
{
	const long end_ms = ctl_now_ms() + ctl->timeout_s * 1000;
	json_auto_t *reply = NULL;
	const json_t *nodes, *node;

	ctl_progress(ctl, "the nodes are connecting ...");
	do {
		int rc;

		(void)poll(NULL, 0, POLL_MS);
		json_decref(reply);
		reply = NULL;
		rc = list_get(ctl, &reply);
		if (rc != CTL_OK)
			return rc;
		nodes = json_object_get(json_array_get(json_object_get(reply, "objects"), 0),
					"nodes");
	} while (ctl_find(nodes, "state", "connecting") && ctl_now_ms() < end_ms);
	ctl_progress_end(ctl);
	json_object_del(reply, "initiators");
	if (!ctl->json)
		objects_print(reply);
	for (size_t i = 0; (node = json_array_get(nodes, i)); i++)
		if (!ctl_is(node, "state", "up"))
			return ctl_error(
				ctl, ctl_is(node, "state", "connecting") ? CTL_TIMEOUT : CTL_FAILED,
				"ENOTCONN",
				"%s is defined, and the nodes keep trying, but node %s is not "
				"connected%s%s",
				ctl->argv[0], ctl_text(node, "node"),
				ctl_text(node, "text")[0] ? ": " : "", ctl_text(node, "text"));
	return ctl->json ? ctl_json(json_incref(reply)) : CTL_OK;
}

int ctl_storage_change(struct ctl *ctl)
{
	json_auto_t *settings = json_object(), *request = NULL, *reply = NULL;
	int rc = ctl_name_arg(ctl, 0) ? ctl_netdef_settings_read(ctl, settings) : CTL_USAGE;
	struct ctl_words words;

	if (rc != CTL_OK)
		return rc;
	ctl_usage_parse(ctl->cmd->usage, &words);
	request = json_pack("{s:s+ s:s s:s s:O* s:o*}", "do", "storage-", words.verb, "kind",
			    words.noun, "name", ctl->argv[0], "settings",
			    json_object_size(settings) ? settings : NULL, "force",
			    ctl->force ? json_true() : NULL);
	if (ctl->password_file)
		rc = ctl_secret_file_add(ctl, request, "password", ctl->password_file);
	if (rc == CTL_OK && ctl->mutual_password_file)
		rc = ctl_secret_file_add(ctl, request, "mutual_password",
					 ctl->mutual_password_file);
	if (rc != CTL_OK)
		return rc;
	if (ctl->no_wait || !strcmp(words.verb, "remove"))
		return ctl_change(ctl, json_incref(request));
	rc = ctl_call(ctl, json_incref(request), CTL_NETWORK_MS, &reply);
	return rc != CTL_OK ? rc : connections_await(ctl);
}

int ctl_lun_initiators(struct ctl *ctl)
{
	struct ctl_table table = { .heads = (const char *[]){ "NODE", "TYPE", "INITIATOR" },
				   .columns = 3 };
	json_auto_t *reply = NULL;
	const int rc = list_get(ctl, &reply);
	const json_t *list;
	const char *node;

	json_object_del(reply, "objects");
	if (rc != CTL_OK || ctl->json)
		return rc != CTL_OK ? rc : ctl_json(json_incref(reply));
	json_object_foreach(json_object_get(reply, "initiators"), node, list)
	{
		for (size_t i = 0; !i || i < json_array_size(list); i++) {
			const json_t *one = json_array_get(list, i);

			ctl_table_add(&table, "%s", node);
			ctl_table_add(&table, "%s", ctl_text(one, "type"));
			ctl_table_add(
				&table, "%s",
				one ? ctl_text(one, "name")
				    : "no Fibre Channel adapter, and no name from open-iscsi");
		}
	}
	ctl_table_print(&table, stdout);
	ctl_network_silent_print(reply);
	return CTL_OK;
}

static void found_print(const json_t *reply)
{
	struct ctl_table table = { .heads = (const char *[]){ "NODE", "LUN", "SIZE", "CHANGE" },
				   .columns = 4 };
	char size[SIZE_TEXT];
	const json_t *node, *lun;

	for (size_t i = 0; (node = json_array_get(json_object_get(reply, "nodes"), i)); i++)
		for (size_t k = 0; (lun = json_array_get(json_object_get(node, "luns"), k)); k++) {
			const json_int_t former = ctl_number(lun, "former_size");

			ctl_table_add(&table, "%s", ctl_text(node, "node"));
			ctl_table_add(&table, "%s", ctl_text(lun, "id"));
			ctl_table_add(&table, "%s", size_of(lun, "size", size));
			ctl_table_add(&table, "%s%s", former ? "was " : "new",
				      former ? size_of(lun, "former_size", size) : "");
		}
	if (table.n_cells)
		ctl_table_print(&table, stdout);
	else
		puts("No new or grown LUN was found.");
}

int ctl_lun_rescan(struct ctl *ctl)
{
	json_auto_t *reply = NULL;
	int rc = ctl_call(ctl, ctl_request_new("lun-rescan"), RESCAN_MS, &reply);
	const json_t *node, *problem;

	if (rc != CTL_OK)
		return rc;
	if (ctl->json) {
		rc = ctl_json(json_incref(reply));
	} else {
		found_print(reply);
		ctl_network_silent_print(reply);
	}
	for (size_t i = 0; (node = json_array_get(json_object_get(reply, "nodes"), i)); i++)
		for (size_t k = 0; (problem = json_array_get(json_object_get(node, "problems"), k));
		     k++) {
			if (!ctl->json)
				printf("Node %s: %s\n", ctl_text(node, "node"),
				       json_string_value(problem));
			rc = CTL_FAILED;
		}
	return json_object_size(json_object_get(reply, "silent")) ? CTL_FAILED : rc;
}
