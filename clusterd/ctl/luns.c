/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `lun list`: what each LUN is to each node, and its paths. */
#include <stdio.h>
#include <string.h>

#include "clusterd/ctl/ctl.h"
#include "clusterd/ctl/table.h"

#define LUNS_MS 60000 /* a node that hangs is waited for 30 s */

static void matrix_show(const json_t *reply)
{
	const char *heads[CL_NODES_MAX + 5] = { "LUN", "SIZE", "VOLUME" };
	const json_t *nodes = json_object_get(reply, "nodes"), *lun, *node;
	struct ctl_table table = { .heads = heads, .columns = 3 };
	char size[32];
	size_t i, k;

	json_array_foreach(nodes, k, node)
		if (k < CL_NODES_MAX)
			heads[table.columns++] = json_string_value(node);
	heads[table.columns++] = "PRODUCT";
	heads[table.columns++] = "CONTENT";
	json_array_foreach(json_object_get(reply, "luns"), i, lun) {
		ctl_size_text((uint64_t)ctl_number(lun, "size"), size, sizeof(size));
		ctl_table_add(&table, "%s", ctl_text(lun, "id"));
		ctl_table_add(&table, "%s", size);
		ctl_table_add(&table, "%s", ctl_text(lun, "volume"));
		json_array_foreach(nodes, k, node) {
			const json_t *cell = json_object_get(json_object_get(lun, "nodes"), json_string_value(node));
			const char *state = ctl_text(cell, "state");

			if (k >= CL_NODES_MAX)
				break;
			if (strcmp(state, "optimal") == 0 || strcmp(state, "degraded") == 0)
				ctl_table_add(&table, "%s %lld/%lld", state, (long long)ctl_number(cell, "answering"),
					      (long long)ctl_number(cell, "of"));
			else
				ctl_table_add(&table, "%s", state);
		}
		ctl_table_add(&table, "%s", ctl_text(lun, "product"));
		ctl_table_add(&table, "%s", ctl_text(lun, "found"));
	}
	ctl_table_print(&table, stdout);
}

/* "n1 x2, n2 x2": the keys that the target lists on that path, by node where they are known. */
static void keys_text(const json_t *keys, const json_t *owners, char *out, size_t cap_bytes)
{
	const json_t *n;
	const char *key;
	size_t len = 0;

	out[0] = '\0';
	/* The macro takes no const object. */
	json_object_foreach((json_t *)(uintptr_t)keys, key, n) {
		const char *owner = ctl_text(owners, key);

		if (len < cap_bytes)
			len += (size_t)snprintf(out + len, cap_bytes - len, "%s%s%.63s x%lld", len ? ", " : "",
						owner[0] ? "" : "0x", owner[0] ? owner : key,
						(long long)json_integer_value(n));
	}
}

static void paths_show(const json_t *reply)
{
	static const char *const heads[] = { "LUN", "NODE", "PATH", "STATE", "ANSWERS-IN", "KEYS", "ALUA", "WHY" };
	struct ctl_table table = { .heads = heads, .columns = CL_ARRAY_LEN(heads) };
	const json_t *lun, *node, *path;
	size_t i, k, p;

	json_array_foreach(json_object_get(reply, "luns"), i, lun)
		json_array_foreach(json_object_get(reply, "nodes"), k, node) {
			const json_t *cell = json_object_get(json_object_get(lun, "nodes"), json_string_value(node));

			json_array_foreach(json_object_get(cell, "paths"), p, path) {
				json_int_t us = ctl_number(path, "us");
				char keys[512];

				keys_text(json_object_get(path, "keys"), json_object_get(reply, "keys"), keys,
					  sizeof(keys));
				ctl_table_add(&table, "%s", ctl_text(lun, "id"));
				ctl_table_add(&table, "%s", json_string_value(node));
				ctl_table_add(&table, "%s", ctl_text(path, "device"));
				ctl_table_add(&table, "%s", ctl_text(path, "state"));
				if (json_is_integer(json_object_get(path, "us")))
					ctl_table_add(&table, "%lld.%lld ms", (long long)(us / 1000),
						      (long long)(us / 100 % 10));
				else
					ctl_table_add(&table, "-");
				ctl_table_add(&table, "%s", keys);
				ctl_table_add(&table, "%s", ctl_text(path, "alua"));
				ctl_table_add(&table, "%s", ctl_text(path, "text"));
			}
		}
	ctl_table_print(&table, stdout);
}

/* Not among the lines of the table: programs read those. */
static void silent_show(const json_t *reply)
{
	const json_t *why;
	const char *node;
	char text[400];

	json_object_foreach((json_t *)(uintptr_t)json_object_get(reply, "silent"), node, why) {
		ctl_clean_text(text, sizeof(text), json_string_value(why));
		fprintf(stderr, "clusterctl: node %s did not report its LUNs: %s\n", node, text);
	}
}

int ctl_lun_list(struct ctl *ctl)
{
	/* With a short --timeout, what is known by then: the completion asks so. */
	long wait_ms = ctl->timeout_s * 1000 * 3 / 4;
	json_t *reply = NULL;
	int rc = ctl_call(ctl, json_pack("{s:s s:I}", "do", "luns", "wait_ms", (json_int_t)wait_ms), LUNS_MS, &reply);

	if (rc != CTL_OK)
		return rc;
	if (ctl->json) {
		json_object_del(reply, "ok");
		return ctl_json(reply);
	}
	if (ctl->paths)
		paths_show(reply);
	else
		matrix_show(reply);
	silent_show(reply);
	json_decref(reply);
	return CTL_OK;
}
