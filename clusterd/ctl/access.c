/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See access.h. */
#include "clusterd/ctl/access.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "clusterd/ctl/ctl.h"
#include "clusterd/ctl/table.h"

#define REQUEST_MS 30000

int ctl_token_create(struct ctl *ctl)
{
	char *end = "";
	long long days = ctl->argc > 2 ? strtoll(ctl->argv[2], &end, 10) : 0;
	json_t *request, *reply = NULL;
	int rc;

	if (!ctl_name_arg(ctl, 0) || !ctl_name_arg(ctl, 1))
		return CTL_USAGE;
	if (*end)
		return ctl_usage_error(ctl, "DAYS must be a whole number");
	request =
		json_pack("{s:s s:s s:s s:o*}", "do", "token-create", "name", ctl->argv[0], "role",
			  ctl->argv[1], "days", ctl->argc > 2 ? json_integer(days) : NULL);
	rc = ctl_call(ctl, request, REQUEST_MS, &reply);
	if (rc != CTL_OK)
		return rc;
	if (ctl->json)
		return ctl_json(reply);
	puts(ctl_text(reply, "token"));
	json_decref(reply);
	return CTL_OK;
}

int ctl_token_revoke(struct ctl *ctl)
{
	if (!ctl_name_arg(ctl, 0))
		return CTL_USAGE;
	return ctl_change(ctl, json_pack("{s:s s:s}", "do", "token-revoke", "name", ctl->argv[0]));
}

static void cell_add(struct ctl_table *table, const json_t *row, const char *key)
{
	time_t when = (time_t)(ctl_number(row, key) / 1000);
	char text[40] = "never";
	struct tm local;

	if (when && localtime_r(&when, &local))
		strftime(text, sizeof(text), "%F %T", &local);
	ctl_table_add(table, "%s", strstr(key, "_ms") ? text : ctl_text(row, key));
}

static int list_show(struct ctl *ctl, const char *verb, const char *list, const char *const *heads,
		     const char *const *keys, unsigned columns)
{
	struct ctl_table table = { .heads = heads, .columns = columns };
	json_t *reply = NULL, *row;
	const char *node;
	size_t i;
	int rc = ctl_call(ctl, ctl_request_new(verb), REQUEST_MS, &reply);

	if (rc != CTL_OK)
		return rc;
	if (ctl->json)
		return ctl_json(reply);
	json_array_foreach(json_object_get(reply, list), i, row)
	{
		for (unsigned c = 0; c < columns; c++)
			cell_add(&table, row, keys[c]);
	}
	ctl_table_print(&table, stdout);
	json_object_foreach(json_object_get(reply, "silent"), node, row)
	{
		printf("The entries of node %s are missing: %s\n", node, json_string_value(row));
	}
	if (ctl_number(reply, "damaged"))
		printf("Unreadable entries: %lld\n", (long long)ctl_number(reply, "damaged"));
	json_decref(reply);
	return CTL_OK;
}

int ctl_token_list(struct ctl *ctl)
{
	static const char *const heads[] = { "NAME", "ROLE", "CREATED", "EXPIRES", "CREATED BY" };
	static const char *const keys[] = { "name", "role", "created_ms", "expires_ms", "user" };

	return list_show(ctl, "token-list", "tokens", heads, keys, CL_ARRAY_LEN(keys));
}

int ctl_audit(struct ctl *ctl)
{
	static const char *const heads[] = {
		"TIME", "NODE", "USER", "COMMAND", "OBJECT", "RESULT"
	};
	static const char *const keys[] = { "time_ms", "node", "user", "command", "name", "text" };

	return list_show(ctl, "audit", "entries", heads, keys, CL_ARRAY_LEN(keys));
}
