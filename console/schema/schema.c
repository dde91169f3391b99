/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See schema.h. */
#include "console/schema/schema.h"

#include <assert.h>
#include <string.h>

#include "clusterd/config/field_json.h"
#include "clusterd/core/core.h"
#include "clusterd/core/timing.h"
#include "clusterd/requests/verb_class.h"

enum kind { KIND_TYPE, KIND_MEMBER, KIND_REPLY };

#define TYPE(name, members)  { KIND_TYPE, name, members },
#define MEMBER(name, type)   { KIND_MEMBER, name, type },
#define REPLY(verb, members) { KIND_REPLY, verb, "ok:b " members },
static const struct {
	enum kind kind;
	const char *name, *text;
} rows[] = {
#include "console/schema/types.h"
};

static const char *row_find(enum kind kind, const char *name)
{
	for (unsigned i = 0; i < CL_ARRAY_LEN(rows); i++)
		if (rows[i].kind == kind && strcmp(rows[i].name, name) == 0)
			return rows[i].text;
	return NULL;
}

/* Follows keys that are separated by spaces. */
static json_t *at(json_t *json, const char *keys)
{
	for (char *rest = strdupa(keys); rest;)
		json = json_object_get(json, strsep(&rest, " "));
	return json;
}

static bool is(json_t *json, const char *key, const char *text)
{
	const char *value = json_string_value(json_object_get(json, key));

	return value && strcmp(value, text) == 0;
}

static json_t *simple_type(const char *type)
{
	static const char *const names[] = { "string", "integer", "number", "boolean", "object" };
	json_t *words;

	for (unsigned i = 0; i < CL_ARRAY_LEN(names); i++)
		if (type[0] == names[i][0] && !type[1])
			return json_pack("{s:s s:s*}", "type", names[i], "format",
					 type[0] == 'i' ? "int64" : NULL);
	if (row_find(KIND_TYPE, type))
		return json_pack("{s:s+}", "$ref", "#/components/schemas/", type);
	assert(strchr(type, '|'));
	words = json_array();
	for (char *rest = strdupa(type); rest;)
		json_array_append_new(words, json_string(strsep(&rest, "|")));
	return json_pack("{s:s s:o}", "type", "string", "enum", words);
}

static json_t *type_schema(json_t *schemas, const char *type)
{
	json_t *schema;

	if (strchr(type, '/')) {
		schema = json_array();
		for (char *rest = strdupa(type); rest;)
			json_array_append_new(schema, type_schema(schemas, strsep(&rest, "/")));
		return json_pack("{s:o}", "anyOf", schema);
	}
	if (type[0] == '[')
		return json_pack("{s:s s:o}", "type", "array", "items",
				 type_schema(schemas, type + 2));
	if (type[0] == '{')
		return json_pack("{s:s s:o}", "type", "object", "additionalProperties",
				 type_schema(schemas, type + 2));
	if (type[0] != '~')
		return simple_type(type);
	/* OpenAPI 3.0 has no nullable reference. */
	schema = at(schemas, type + 1) ? json_copy(at(schemas, type + 1)) : simple_type(type + 1);
	json_object_set_new(schema, "nullable", json_true());
	return schema;
}

static json_t *setting_schema(json_t *row)
{
	json_t *min = at(row, "min"), *value = at(row, "default"), *schema;

	if (is(row, "type", "nodes") || is(row, "type", "list"))
		schema = type_schema(NULL, "[]s");
	else if (is(row, "type", "boolean"))
		schema = simple_type("b");
	else
		schema = simple_type(min ? "i" : "s");
	/* The default is valid even below the range. */
	if (json_is_integer(value) && json_integer_value(value) < json_integer_value(min))
		min = value;
	json_object_update_new(schema, json_pack("{s:O s:O* s:O* s:O*}", "description",
						 at(row, "help"), "minimum", min, "maximum",
						 at(row, "max"), "enum", at(row, "choices")));
	if (json_is_true(at(row, "nullable")))
		json_object_set_new(schema, "nullable", json_true());
	return schema;
}

static json_t *cluster_settings(void)
{
	json_t *properties = json_object();

#define CORE_SETTING(name, field, min, max, value, unit, text)                                     \
	json_object_set_new(properties, name,                                                      \
			    json_pack("{s:s s:s s:i s:i s:i s:s}", "type", "integer",              \
				      "description", text, "minimum", (int)(min), "maximum",       \
				      (int)(max), "x-default", (int)(value), "x-unit", unit));
#include "clusterd/core/settings.h"
#undef CORE_SETTING
	return properties;
}

static json_t *settings(const char *scope)
{
	json_t *table = cd_fields_describe(CORE_LEVEL), *properties = json_object(), *row;
	size_t i;

	json_array_foreach(table, i, row)
	{
		if (is(row, "scope", scope))
			json_object_set_new(properties, json_string_value(at(row, "key")),
					    setting_schema(row));
	}
	json_decref(table);
	return properties;
}

static json_t *object_schema(json_t *schemas, const char *members)
{
	json_t *properties = json_object(), *required = json_array(), *schema;

	for (char *rest = strdupa(members); rest;) {
		char *type = strsep(&rest, " "), *key = strsep(&type, ":");

		if (key[0] == '@') {
			json_object_update_new(properties, strcmp(key, "@cluster") == 0
								   ? cluster_settings()
								   : settings(key + 1));
			continue;
		}
		assert(type);
		if (!strchr(key, '?'))
			json_array_append_new(required, json_string(key));
		json_object_set_new(properties, strsep(&key, "?"), type_schema(schemas, type));
	}
	schema = json_pack("{s:s s:o s:O*}", "type", "object", "properties", properties, "required",
			   json_array_size(required) ? required : NULL);
	json_decref(required);
	return schema;
}

/* NULL: the generic reply stays. */
static json_t *reply_schema(json_t *schemas, const char *name)
{
	const struct cd_verb *verb = cd_verb_find(name);
	const char *members = row_find(KIND_REPLY, name);

	if (members)
		return object_schema(schemas, members);
	if (!verb || verb->class != CD_CHANGES)
		return NULL;
	if (strstr(verb->members, "plan:b"))
		return json_pack("{s:[o,o]}", "oneOf", simple_type("Change"), simple_type("Plan"));
	return simple_type("Change");
}

static void operation_type(json_t *schemas, const char *name, json_t *operation)
{
	json_t *members = at(operation, "requestBody content application/json schema properties");
	json_t *reply = reply_schema(schemas, name), *member;
	const char *key;

	if (reply)
		json_object_set_new(at(operation, "responses 200 content application/json"),
				    "schema", reply);
	json_object_foreach(members, key, member)
	{
		const char *type = row_find(KIND_MEMBER, key);

		if (type && (is(member, "type", "object") || is(member, "type", "array")))
			json_object_set_new(members, key, type_schema(schemas, type));
	}
	if (strncmp(name, "vm-", 3) == 0)
		json_object_update_existing_new(members, settings("vm"));
	json_array_append_new(at(operation, "security"), json_pack("{s:[]}", "token"));
	if (cd_verb_find(name) && !at(operation, "security"))
		json_object_set_new(operation, "security",
				    json_pack("[{s:[]},{s:[]}]", "session", "token"));
}

/* A part of an upload has its members in the query and its data in the body. */
static void upload_type(json_t *operation)
{
	json_t *content = at(operation, "requestBody content"), *query = json_array(), *member;
	json_t *members = at(content, "application/json schema properties");
	const char *key;

	json_object_foreach(members, key, member)
	{
		json_array_append_new(query, json_pack("{s:s s:s s:O}", "name", key, "in", "query",
						       "schema", member));
	}
	json_object_set_new(operation, "parameters", query);
	json_object_set_new(
		content, "application/octet-stream",
		json_pack("{s:{s:s s:s}}", "schema", "type", "string", "format", "binary"));
}

void con_schema_add(json_t *document)
{
	json_t *schemas = at(document, "components schemas"), *paths = at(document, "paths");
	json_t *methods, *operation;
	const char *path, *method;

	for (unsigned i = 0; i < CL_ARRAY_LEN(rows); i++)
		if (rows[i].kind == KIND_TYPE)
			json_object_set_new(schemas, rows[i].name,
					    object_schema(schemas, rows[i].text));
	json_object_foreach(paths, path, methods)
	{
		json_object_foreach(methods, method, operation)
		{
			operation_type(schemas, path + 1, operation);
		}
	}
	upload_type(at(paths, "/volume-upload post"));
	json_object_set_new(at(paths, "/backup-file-download get responses 200"), "content",
			    json_pack("{s:{s:{s:s s:s}}}", "application/octet-stream", "schema",
				      "type", "string", "format", "binary"));
	json_object_update_new(at(paths, "/login post"),
			       json_pack("{s:[] s:{s:{s:{s:o}}}}", "security", "requestBody",
					 "content", "application/json", "schema",
					 simple_type("Login")));
	json_object_set_new(at(document, "components securitySchemes"), "token",
			    json_pack("{s:s s:s}", "type", "http", "scheme", "bearer"));
}
