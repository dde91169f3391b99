/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See verbs.h. */
#include "console/verbs.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/cl_reason.h"
#include "common/cl_units.h"

#define TYPE_MAX 80u

/* The next "name:type" of members: false at the end. */
static bool member_next(const char **members, char name[TYPE_MAX], char type[TYPE_MAX])
{
	size_t len = strcspn(*members, " "), colon = strcspn(*members, ":");

	if (!len || colon >= len)
		return false;
	snprintf(name, TYPE_MAX, "%.*s", (int)colon, *members);
	snprintf(type, TYPE_MAX, "%.*s", (int)(len - colon - 1), *members + colon + 1);
	*members += len;
	*members += strspn(*members, " ");
	return true;
}

/* ---- arguments ------------------------------------------------------------------------------ */

static json_t *value_read(const char *type, const char *text)
{
	if (strcmp(type, "i") == 0) {
		char *end;
		long long n;

		errno = 0;
		n = strtoll(text, &end, 10);
		if (*end && cl_duration_parse(text, 1, &(uint64_t){ 0 }) == 0)
			return json_string(text); /* clusterd knows which members take a unit */
		return errno || *end || end == text || text[0] == ' ' || text[0] == '+' ? NULL : json_integer(n);
	}
	if (strcmp(type, "b") == 0)
		return strcmp(text, "true") == 0 ? json_true() : strcmp(text, "false") == 0 ? json_false() : NULL;
	if (strcmp(type, "o") == 0 || strcmp(type, "a") == 0)
		return NULL;
	return json_string(text);
}

static const char *value_allowed(const char *type)
{
	return strcmp(type, "i") == 0				? "a number"
	       : strcmp(type, "b") == 0				? "true or false"
	       : strcmp(type, "o") == 0 || strcmp(type, "a") == 0 ? "nothing here: send it with POST"
								  : "UTF-8 text";
}

/* Adds one argument: false with a sentence. */
static bool arg_add(const struct cd_verb *verb, json_t *request, const char *arg, char *error, size_t cap_bytes)
{
	const char *members = verb->members, *value = strchr(arg, '=');
	char name[TYPE_MAX], type[TYPE_MAX];
	json_t *json;

	while (value && member_next(&members, name, type)) {
		if (strlen(name) != (size_t)(value - arg) || strncmp(name, arg, strlen(name)) != 0)
			continue;
		json = json_object_get(request, name) ? NULL : value_read(type, value + 1);
		if (json && json_object_set_new(request, name, json) == 0)
			return true;
		snprintf(error, cap_bytes, "%s: %s '%.60s': expected %s, once", verb->name, name, value + 1,
			 value_allowed(type));
		return false;
	}
	snprintf(error, cap_bytes, "%s: '%.60s' is not known; known: %.200s", verb->name, arg,
		 verb->members[0] ? verb->members : "nothing");
	return false;
}

json_t *con_verb_args(const struct cd_verb *verb, const char *const *args, unsigned n_args, char *error, size_t cap_bytes)
{
	json_t *request = json_pack("{s:s}", "do", verb->name);

	for (unsigned i = 0; i < n_args; i++)
		if (!arg_add(verb, request, args[i], error, cap_bytes)) {
			json_decref(request);
			return NULL;
		}
	return request;
}

/* ---- OpenAPI -------------------------------------------------------------------------------- */

static json_t *schema_of(const char *type)
{
	json_t *words;

	if (strcmp(type, "s") == 0)
		return json_pack("{s:s}", "type", "string");
	if (strcmp(type, "b") == 0)
		return json_pack("{s:s}", "type", "boolean");
	if (strcmp(type, "i") == 0)
		return json_pack("{s:s s:s}", "type", "integer", "format", "int64");
	if (strcmp(type, "o") == 0)
		return json_pack("{s:s}", "type", "object");
	if (strcmp(type, "a") == 0)
		return json_pack("{s:s s:{}}", "type", "array", "items");
	words = json_array();
	for (const char *w = type; *w; w += strcspn(w, "|"), w += *w == '|')
		json_array_append_new(words, json_stringn(w, strcspn(w, "|")));
	return json_pack("{s:s s:o}", "type", "string", "enum", words);
}

static json_t *answers(void)
{
	return json_pack("{s:{s:s s:{s:{s:{s:s}}}} s:{s:s s:{s:{s:{s:s}}}}}", "200", "description",
			 "Success; see docs/formats/ipc.md", "content", "application/json", "schema", "$ref",
			 "#/components/schemas/Reply", "default", "description", "An error, with a code and a message", "content",
			 "application/json", "schema", "$ref", "#/components/schemas/Error");
}

static json_t *operation(const struct cd_verb *verb, bool get)
{
	json_t *op = json_pack("{s:s+ s:s s:o}", "operationId", get ? "get-" : "", verb->name, "summary",
			       verb->class == CD_LOOKS	   ? "Read-only"
			       : verb->class == CD_PROBES  ? "Read-only, unless a scratch LUN is given"
			       : strstr(verb->name, "backup-file-") ? "Accesses the files in a backup; requires the admin role"
			       : strstr(verb->members, "plan:b") ? "Changes the cluster; plan: true makes a dry run"
								 : "Changes the cluster",
			       "responses", answers());
	json_t *parameters = json_array(), *properties = json_object();
	const char *members = verb->members;
	char name[TYPE_MAX], type[TYPE_MAX];

	while (member_next(&members, name, type)) {
		/* The console says itself who asks, and which part of a download is next. */
		if (strcmp(name, "who") == 0 || (strcmp(name, "offset") == 0 && strstr(verb->name, "-download")))
			continue;
		json_object_set_new(properties, name, schema_of(type));
		if (strcmp(type, "o") != 0 && strcmp(type, "a") != 0)
			json_array_append_new(parameters, json_pack("{s:s s:s s:o}", "name", name, "in", "query", "schema",
								    schema_of(type)));
	}
	if (get) {
		json_object_set_new(op, "parameters", parameters);
		json_decref(properties);
		return op;
	}
	json_decref(parameters);
	json_object_set_new(op, "requestBody",
			    json_pack("{s:b s:{s:{s:{s:s s:b s:o}}}}", "required", 1, "content", "application/json", "schema",
				      "type", "object", "additionalProperties", 0, "properties", properties));
	json_object_set_new(op, "security", json_pack("[{s:[] s:[]}]", "session", "csrf"));
	return op;
}

/* The console's own, which clusterctl does not have. */
static void own_paths(json_t *paths)
{
	static const struct {
		const char *path, *method, *summary;
	} own[] = {
		{ "/login", "post", "Begins a session: user and password; sets the cookie, replies with user, role and csrf" },
		{ "/logout", "post", "Ends the session" },
		{ "/session", "get", "Who is logged in: user, role and csrf" },
		{ "/stream", "get", "Server-sent events: `status` (summary with the rows of vm-list) when it has changed, `happened` for each event of the cluster. With ?changes=true, `changes` events follow the first `status`: set, unset and splice, as in the guide" },
		{ "/serial", "get", "A VM's serial console as a WebSocket: ?name=VM" },
		{ "/display", "get", "A VM's display as a WebSocket that speaks VNC: ?name=VM" },
	};

	for (unsigned i = 0; i < sizeof(own) / sizeof(own[0]); i++)
		json_object_set_new(paths, own[i].path,
				    json_pack("{s:{s:s s:s s:o}}", own[i].method, "operationId", own[i].path + 1, "summary",
					      own[i].summary, "responses", answers()));
}

#define REASON_NAME(name, err) " " #name

json_t *con_verbs_openapi(void)
{
	json_t *paths = json_object();
	const struct cd_verb *verb;

	for (unsigned i = 0; (verb = cd_verb_at(i)); i++) {
		const bool download = strcmp(verb->name, "backup-file-download") == 0;
		json_t *path = json_object();
		char name[TYPE_MAX];

		if (verb->class == CD_ROOTS) {
			json_decref(path);
			continue;
		}
		if (verb->class != CD_CHANGES || download)
			json_object_set_new(path, "get", operation(verb, true));
		if (!download)
			json_object_set_new(path, "post", operation(verb, false));
		snprintf(name, sizeof(name), "/%s", verb->name);
		json_object_set_new(paths, name, path);
	}
	own_paths(paths);
	return json_pack(
		"{s:s s:{s:s s:s s:s} s:[{s:s}] s:[{s:[]}] s:{s:{s:{s:s s:s s:s} s:{s:s s:s s:s}} s:{s:{s:s s:{s:{s:s}} s:[s]}"
		" s:{s:s s:{s:{s:s} s:{s:s} s:{s:s s:s} s:{s:s}} s:[s,s,s,s]}}} s:o}",
		"openapi", "3.0.3", "info", "title", "Holdfast", "version", "1", "description",
		"clusterctl's verbs with clusterctl's JSON. Made from clusterd/requests/verb_table.h.",
		"servers", "url", "/api/v1", "security", "session", "components", "securitySchemes", "session", "type", "apiKey",
		"in", "cookie", "name", "__Host-holdfast", "csrf", "type", "apiKey", "in", "header", "name", "X-CSRF-Token",
		"schemas", "Reply", "type", "object", "properties", "ok", "type", "boolean", "required", "ok", "Error", "type",
		"object", "properties", "ok", "type", "boolean", "code", "type", "string", "reason_code", "type", "string", "description",
		"Stable, for programs; docs/formats/ipc.md defines each, and later releases may add others:" CL_REASONS(REASON_NAME),
		"error", "type", "string", "required", "ok", "code", "reason_code", "error", "paths", paths);
}
