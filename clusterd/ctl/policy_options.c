/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A VM's policy and hardware on the command line, for `vm create` and `vm set`.  Spelling only:
 * clusterd decides what is allowed.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/config/field_json.h"
#include "clusterd/ctl/ctl.h"
#include "common/cl_text.h"

const char *const ctl_policy_options[CTL_POLICY_OPTIONS] = { CORE_POLICY_FIELDS(CORE_FIELD_OPTION, CORE_FIELD_SKIP) };

json_t *ctl_list(const char *text)
{
	json_t *list = json_array();

	for (size_t len = strcspn(text, ",");; len = strcspn(text, ",")) {
		json_array_append_new(list, json_stringn(text, len));
		if (!text[len])
			return list;
		text += len + 1;
	}
}

/* A comma may end it. */
static json_t *names(const char *text)
{
	json_t *list = ctl_list(text);
	size_t last;

	last = json_array_size(list) - 1;
	if (!json_string_length(json_array_get(list, last)))
		json_array_remove(list, last);
	return list;
}

/* "GROUP", "GROUP,hard" or "none" */
static bool group(json_t *json, const char *text)
{
	const char *comma = strchr(text, ',');

	if (comma && strcmp(comma, ",hard") != 0 && strcmp(comma, ",soft") != 0)
		return false;
	json_object_set_new(json, "anti_affinity",
			    strcmp(text, "none") == 0 ?
				    json_null() :
				    json_stringn(text, comma ? (size_t)(comma - text) : strlen(text)));
	json_object_set_new(json, "anti_affinity_hard",
			    json_boolean(comma && strcmp(comma, ",hard") == 0));
	return true;
}

/* "N", "N/PERIOD", "auto" or "auto/PERIOD" */
static bool limit(json_t *json, const char *text)
{
	const char *slash = strchr(text, '/');
	uint64_t n = 0, ms = 0;
	char number[24];

	snprintf(number, sizeof(number), "%.*s", slash ? (int)(slash - text) : (int)strlen(text), text);
	if (strcmp(number, "auto") != 0 && ctl_number_parse(number, 0, INT32_MAX, &n) < 0)
		return false;
	if (slash && (ctl_period_parse(slash + 1, 1000, &ms) < 0 || ms % 1000))
		return false;
	json_object_set_new(json, "failover_limit",
			    strcmp(number, "auto") == 0 ? json_null() : json_integer((json_int_t)n));
	if (slash)
		json_object_set_new(json, "failover_period_s", json_integer((json_int_t)(ms / 1000)));
	return true;
}

static json_t *number(const struct core_field *f, const char *text)
{
	uint64_t n;

	/* A size without a unit counts bytes. */
	if (f->unit && strcmp(f->unit, "MiB") == 0)
		return ctl_size_parse(text, &n) == 0 && (n >> 20 || f->required) && n % (1u << 20) == 0 ? json_integer((json_int_t)(n >> 20)) : NULL;
	if (ctl_quantity_parse(text, f->unit ? f->unit : "", (f->nullable || f->required) && f->min, f->required ? f->max : INT64_MAX, &n) < 0)
		return NULL;
	return json_integer((json_int_t)n);
}

/* NULL: the text does not have the field's syntax. */
static json_t *value(const struct core_field *f, const char *text)
{
	if (f->unset && strcmp(text, f->unset) == 0)
		return cd_setting_default(f);
	switch (f->type) {
	case CORE_FIELD_NUMBER:
		return number(f, text);
	case CORE_FIELD_BOOL:
		return strcmp(text, "on") == 0 ? json_true() : strcmp(text, "off") == 0 ? json_false() : NULL;
	case CORE_FIELD_NODE_SET:
	case CORE_FIELD_NODE_LIST:
	case CORE_FIELD_TAGS:
		return cl_utf8_valid(text) ? names(text) : NULL;
	default:
		return json_string(text);
	}
}

static bool take(json_t *json, const struct core_field *f, const char *text)
{
	if (f->bit == CORE_SET_APART)
		return group(json, text);
	if (f->bit == CORE_SET_LIMIT)
		return limit(json, text);
	return json_object_set_new(json, f->key, value(f, text)) == 0;
}

static int refuse(const struct ctl *ctl, const struct core_field *f, const char *text)
{
	if (f->required && !f->unit)
		return ctl_error(ctl, CTL_USAGE, "EINVAL", "--%s '%.40s': allowed %llu to %llu", f->option, text, (unsigned long long)f->min,
				 (unsigned long long)f->max);
	return ctl_error(ctl, CTL_USAGE, "EINVAL", "--%s '%.80s': expected %s%s", f->option, text, f->syntax,
			 !cl_utf8_valid(text)	   ? " in UTF-8" :
			 f->bit == CORE_SET_LIMIT  ? ", as 3/6h" :
			 strstr(f->syntax, "TIME") ? (strcmp(f->unit, "ms") ? ", as 30s or 5m" : ", as 500ms or 10s") :
			 strstr(f->syntax, "SIZE") ? ", a size as 512M or 1.5G, in whole MiB with a unit" : "");
}

#define GIVEN(tag, member, ...) [tag] = ctl->hardware.member,

int ctl_hardware_request(const struct ctl *ctl, json_t *request)
{
	const char *const given[] = { CORE_VM_FIELDS(GIVEN, CORE_FIELD_SKIP) };

	for (const struct core_field *f = core_fields(CORE_SCOPE_VM); f->tag; f++)
		if (f->option && given[f->tag] && json_object_set_new(request, f->key, value(f, given[f->tag])) < 0)
			return refuse(ctl, f, given[f->tag]);
	return CTL_OK;
}

int ctl_policy_request(const struct ctl *ctl, json_t *request)
{
	json_t *policy = json_object();
	unsigned option = 0;

	for (const struct core_field *f = core_fields(CORE_SCOPE_POLICY); f->tag; f++) {
		const char *text = f->option ? ctl->policy[option++] : NULL;

		if (!text || take(policy, f, text))
			continue;
		json_decref(policy);
		return refuse(ctl, f, text);
	}
	if (ctl->task_policy)
		json_object_update(policy, ctl->task_policy);
	if (json_object_size(policy))
		json_object_set(request, "policy", policy);
	json_decref(policy);
	return CTL_OK;
}
