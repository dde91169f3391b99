/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Settings and their table to JSON. See field_json.h. */
#include <string.h>

#include "clusterd/config/field_json.h"

static json_t *split(const char *text, const char *separator)
{
	json_t *list = json_array();

	while (*text) {
		size_t len = strcspn(text, separator);

		json_array_append_new(list, json_stringn(text, len));
		text += len + strspn(text + len, separator);
	}
	return list;
}

static json_t *nodes_json(const struct core_state *st, const struct core_field *f,
			  const void *object)
{
	const uint8_t *ids = core_field_at(f, object);
	json_t *list = json_array();

	for (unsigned i = 0; st && i < CL_NODES_MAX; i++) {
		if (f->type == CORE_FIELD_NODE_LIST && ids[i])
			json_array_append_new(list, json_string(st->nodes[ids[i]].name));
		if (f->type == CORE_FIELD_NODE_SET && core_field_get(f, object) >> i & 1)
			json_array_append_new(list, json_string(st->nodes[i + 1].name));
	}
	return list;
}

json_t *cd_setting_json(const struct core_state *st, const struct core_field *f, const void *object)
{
	const uint8_t *b = core_field_at(f, object);
	const char *text = (const char *)b;
	size_t len;

	if (f->nullable && core_field_is_default(f, object))
		return json_null();
	switch (f->type) {
	case CORE_FIELD_NUMBER:
		return json_integer((json_int_t)core_field_get(f, object));
	case CORE_FIELD_BOOL:
		return json_boolean(b[0]);
	case CORE_FIELD_CHOICE:
		len = core_field_choice(f, core_field_get(f, object), &text);
		return json_stringn(text, len);
	case CORE_FIELD_NODE_SET:
	case CORE_FIELD_NODE_LIST:
		return nodes_json(st, f, object);
	case CORE_FIELD_FAILBACK:
		if (b[0] == CORE_FAILBACK_WINDOW)
			return json_sprintf("%02u-%02u", b[1], b[2]);
		return json_string(b[0] == CORE_FAILBACK_NEVER ? "never" : "immediate");
	case CORE_FIELD_MAC:
		return json_sprintf("%02x:%02x:%02x:%02x:%02x:%02x", b[0], b[1], b[2], b[3], b[4],
				    b[5]);
	case CORE_FIELD_TAGS:
		return split(text, ",");
	default:
		return json_string(text);
	}
}

json_t *cd_setting_default(const struct core_field *f)
{
	uint64_t value[CL_NODES_MAX] = { 0 };
	struct core_field alone = *f;

	alone.offset = 0;
	if (core_field_is_number(f)) {
		alone.size = sizeof(value[0]);
		value[0] = f->value;
	}
	return f->type == CORE_FIELD_MAC ? json_string("") : cd_setting_json(NULL, &alone, value);
}

json_t *cd_fields_json(const struct core_state *st, enum core_scope scope, const void *object,
		       uint64_t set)
{
	json_t *json = json_object();

	for (const struct core_field *f = core_fields(scope); f->tag; f++)
		if (set & f->bit && f->key)
			json_object_set_new(json, f->key, cd_setting_json(st, f, object));
	return json;
}

/* Some types are all "text" in JSON, and yet need different controls. */
static const char *control_of(const struct core_field *f)
{
	return !f->control && f->type == CORE_FIELD_PROSE ? "prose" : f->control;
}

json_t *cd_field_describe(const char *scope, const struct core_field *f)
{
	static const char *const applies[] = { "now", "restart", "create" };
	static const char *const types[] = {
		[CORE_FIELD_NUMBER] = "integer",  [CORE_FIELD_BOOL] = "boolean",
		[CORE_FIELD_CHOICE] = "choice",	  [CORE_FIELD_NODE_SET] = "nodes",
		[CORE_FIELD_NODE_LIST] = "nodes", [CORE_FIELD_TAGS] = "list",
	};
	json_t *row = json_pack("{s:s s:s s:s? s:s s:s s:s s:s s:b s:o s:i s:s s:s}", "scope",
				scope, "key", f->key, "option", f->option, "label", f->label,
				"group", f->group, "type", types[f->type] ? types[f->type] : "text",
				"unit", f->unit ? f->unit : "", "nullable", f->nullable, "default",
				cd_setting_default(f), "level", f->level, "applies",
				applies[f->applies], "help", f->help);

	json_object_update_new(row, json_pack("{s:b s:b s:s* s:s* s:s*}", "required", f->required,
					      "common", f->common, "control", control_of(f),
					      "unset", f->unset, "syntax", f->syntax));
	if (f->type == CORE_FIELD_NUMBER)
		json_object_update_new(row, json_pack("{s:I s:I}", "min", (json_int_t)f->min, "max",
						      (json_int_t)f->max));
	if (f->choices)
		json_object_set_new(row, "choices", split(f->choices, "|"));
	return row;
}

static json_t *row_at_level(const char *scope, const struct core_field *f, uint32_t level)
{
	json_t *row = cd_field_describe(scope, f), *choices = json_object_get(row, "choices");
	size_t kept = 0;
	const char *name;

	for (uint64_t value = 0; kept < json_array_size(choices); value++) {
		if (!core_field_choice(f, value, &name))
			continue;
		if (core_field_choice_level(f, value) > level)
			json_array_remove(choices, kept);
		else
			kept++;
	}
	return row;
}

json_t *cd_fields_describe(uint32_t level)
{
	static const char *const scopes[] = { "vm", "policy", "disk", "nic" };
	json_t *list = json_array();

	for (enum core_scope scope = 0; scope < CORE_SCOPES; scope++)
		for (const struct core_field *f = core_fields(scope); f->tag; f++)
			if (f->key && f->level <= level)
				json_array_append_new(list, row_at_level(scopes[scope], f, level));
	return list;
}
