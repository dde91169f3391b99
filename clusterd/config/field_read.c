/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Settings from JSON. See field_json.h. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/config/field_json.h"
#include "clusterd/config/quantity_json.h"
#include "clusterd/config/vm_mac.h"

static bool number_read(const struct core_field *f, const json_t *value, void *object)
{
	json_int_t n = (json_int_t)f->value;

	if (!(f->nullable && json_is_null(value)) &&
	    (!cd_quantity_read(value, f->unit ? f->unit : "", &n) || (uint64_t)n > f->max ||
	     (f->nullable && (uint64_t)n < f->min)))
		return false;
	core_field_put(f, object, (uint64_t)n);
	return true;
}

static bool nodes_read(const struct core_state *st, const struct core_field *f, const json_t *list,
		       void *object, const char **ret_unknown)
{
	uint8_t ids[CL_NODES_MAX] = { 0 };
	core_nodes set = 0;

	if (!json_is_array(list) || json_array_size(list) > CL_NODES_MAX)
		return false;
	for (size_t i = 0; i < json_array_size(list); i++) {
		const char *name = json_string_value(json_array_get(list, i));
		const struct core_node *node = name ? core_node_find(st, name) : NULL;

		if (!node)
			*ret_unknown = name ? name : "?";
		if (!node || set & CORE_NODE_BIT(node->id))
			return false;
		set |= CORE_NODE_BIT(node->id);
		ids[i] = node->id;
	}
	memcpy(core_field_at(f, object), f->type == CORE_FIELD_NODE_SET ? (void *)&set : ids,
	       f->size);
	return true;
}

static bool failback_read(const char *text, uint8_t *out)
{
	unsigned long from, to;
	char *dash, *end;

	out[0] = strcmp(text, "immediate") ? CORE_FAILBACK_NEVER : CORE_FAILBACK_IMMEDIATE;
	if (out[0] || !strcmp(text, "never"))
		return true;
	from = strtoul(text, &dash, 10);
	if (dash == text || *dash != '-')
		return false;
	to = strtoul(dash + 1, &end, 10);
	out[0] = CORE_FAILBACK_WINDOW;
	out[1] = (uint8_t)from;
	out[2] = (uint8_t)to;
	return end != dash + 1 && !*end && from < 24 && to < 24;
}

static bool has_tag(const char *tags, const char *tag, size_t len)
{
	for (const char *at = tags; *at; at += strcspn(at, ","), at += *at == ',')
		if (strcspn(at, ",") == len && !strncmp(at, tag, len))
			return true;
	return false;
}

/* Drops the spaces around a tag, and repeated tags. */
static bool tags_read(const json_t *list, char *out, size_t cap_bytes)
{
	for (size_t i = 0; i < json_array_size(list); i++) {
		const char *tag = json_string_value(json_array_get(list, i));
		size_t used = strlen(out), len;

		if (!tag || strchr(tag, ','))
			return false;
		tag += strspn(tag, " ");
		for (len = strlen(tag); len && tag[len - 1] == ' ';)
			len--;
		if (has_tag(out, tag, len))
			continue;
		if (!len || used + (used > 0) + len >= cap_bytes)
			return false;
		if (used)
			out[used++] = ',';
		memcpy(out + used, tag, len);
	}
	return json_is_array(list);
}

static bool text_copy(const char *text, bool prose, char *out, size_t cap_bytes)
{
	size_t len = 0;

	for (; *text; text++) {
		if (prose && text[0] == '\r' && (text[1] == '\n' || !text[1]))
			continue;
		if (len + 1 == cap_bytes)
			return false;
		out[len++] = *text;
	}
	out[len] = '\0';
	return true;
}

bool cd_prose_copy(const char *text, char *out, size_t cap_bytes)
{
	return text_copy(text, true, out, cap_bytes);
}

static bool text_read(const struct core_field *f, const char *text, char *out)
{
	return text_copy(text, f->type == CORE_FIELD_PROSE, out, f->size) &&
	       (out[0] || (f->type != CORE_FIELD_NAME && f->type != CORE_FIELD_INTERFACE &&
			   f->type != CORE_FIELD_UNIT));
}

static bool value_read(const struct core_state *st, const struct core_field *f, const json_t *value,
		       void *object, const char **ret_unknown)
{
	const char *text = json_string_value(value);
	void *at = memset(core_field_at(f, object), 0, f->size);

	switch (f->type) {
	case CORE_FIELD_NUMBER:
		return number_read(f, value, object);
	case CORE_FIELD_BOOL:
		core_field_put(f, object, json_is_true(value));
		return json_is_boolean(value);
	case CORE_FIELD_CHOICE:
		return text && core_field_choose(f, text, object);
	case CORE_FIELD_NODE_SET:
	case CORE_FIELD_NODE_LIST:
		return nodes_read(st, f, value, object, ret_unknown);
	case CORE_FIELD_FAILBACK:
		return text && failback_read(text, at);
	case CORE_FIELD_MAC:
		return text && (!text[0] || cd_vm_mac_parse(text, at));
	case CORE_FIELD_TAGS:
		return tags_read(value, at, f->size);
	default:
		return text ? text_read(f, text, at) : f->nullable && json_is_null(value);
	}
}

const char *cd_setting_cause(const struct core_field *f, const json_t *value)
{
	switch (f->type) {
	case CORE_FIELD_NUMBER:
		return cd_type_cause(value, JSON_INTEGER);
	case CORE_FIELD_BOOL:
		return cd_type_cause(value, JSON_TRUE);
	case CORE_FIELD_NODE_SET:
	case CORE_FIELD_NODE_LIST:
	case CORE_FIELD_TAGS:
		return cd_type_cause(value, JSON_ARRAY);
	default:
		return cd_type_cause(value, JSON_STRING);
	}
}

int cd_setting_read(const struct core_state *st, const struct core_field *f, const json_t *value,
		    void *object, char *error, size_t cap_bytes)
{
	const char *unknown = NULL;
	char allowed[192], *seen;

	if (value_read(st, f, value, object, &unknown) && core_field_valid(f, object))
		return 0;
	if (unknown) {
		snprintf(error, cap_bytes, "%s: there is no node '%.64s'", f->key, unknown);
		return -ENOENT;
	}
	core_field_allowed(f, allowed, sizeof(allowed));
	seen = json_dumps(value, JSON_ENCODE_ANY | JSON_COMPACT | JSON_ENSURE_ASCII);
	snprintf(error, cap_bytes, "%s %.60s: allowed %s%s", f->key, seen ? seen : "?", allowed,
		 cd_setting_cause(f, value));
	free(seen);
	return -EINVAL;
}
