/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See agent.h. */
#include "clusterd/vms/agent.h"

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/vms/vmproc.h"
#include "common/cl_cleanup.h"
#include "common/cl_ctl.h"

#define ASK_MS	  45000 /* a guest may write a while before it is frozen */
#define TEXT_MAX  128u
#define ITEMS_MAX 16u
#define DEPTH_MAX 6u /* an address is at the fifth: guest, interfaces, one of them, its addresses, one of them */

static void text_copy(char *out, size_t cap_bytes, const char *text)
{
	size_t n = 0;

	for (; *text && n + 1 < cap_bytes; text++)
		out[n++] = *text >= ' ' && *text <= '~' ? *text : '?';
	out[n] = '\0';
}

static json_t *plain(const json_t *value, unsigned depth)
{
	char text[TEXT_MAX];
	json_t *made, *item;
	const char *key;
	size_t i;

	switch (depth < DEPTH_MAX ? json_typeof(value) : JSON_NULL) {
	case JSON_INTEGER:
		return json_integer(json_integer_value(value));
	case JSON_TRUE:
	case JSON_FALSE:
		return json_boolean(json_is_true(value));
	case JSON_STRING:
		text_copy(text, sizeof(text), json_string_value(value));
		return json_string(text);
	case JSON_ARRAY:
		made = json_array();
		json_array_foreach(value, i, item) {
			json_t *one = json_array_size(made) < ITEMS_MAX ? plain(item, depth + 1) : NULL;

			if (one)
				json_array_append_new(made, one);
		}
		return made;
	case JSON_OBJECT:
		made = json_object();
		json_object_foreach((json_t *)value, key, item) {
			json_t *one = json_object_size(made) < ITEMS_MAX ? plain(item, depth + 1) : NULL;

			text_copy(text, sizeof(text), key);
			if (one)
				json_object_set_new(made, text, one);
		}
		return made;
	default:
		return NULL;
	}
}

json_t *cd_agent_ask(const char *vm, const char *action, json_int_t time_ms)
{
	json_t *args = json_pack("{s:s}", "action", action), *result = NULL, *guest;
	CL_CLEANUP_FREE char *error = NULL;
	char text[2 * TEXT_MAX];
	int rc;

	if (time_ms)
		json_object_set_new(args, "time_ms", json_integer(time_ms));
	rc = cd_vmproc_call(vm, "agent", args, ASK_MS, &result, &error);
	if (rc == 0) {
		guest = result ? plain(result, 0) : NULL;
		json_decref(result);
		return json_pack("{s:b s:o}", "ok", 1, "guest", guest ? guest : json_object());
	}
	/* One whose guest is off before it has answered has done what it was asked to. */
	if ((rc == -EPIPE || rc == -ECONNRESET) && strcmp(action, "shutdown") == 0)
		return json_pack("{s:b s:{}}", "ok", 1, "guest");
	if (error)
		text_copy(text, sizeof(text), error);
	else
		snprintf(text, sizeof(text), "VM %s: %s", vm, rc == -ENOENT ? "the VM is not running on this node" : strerror(-rc));
	return json_pack("{s:b s:s s:s}", "ok", 0, "code", cl_errno_name(-rc), "error", text);
}
