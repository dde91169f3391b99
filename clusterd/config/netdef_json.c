/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See netdef_json.h. */
#include "clusterd/config/netdef_json.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "clusterd/config/field_json.h"
#include "clusterd/system/field.h"

json_t *cd_netdef_json(const struct core_netdef *def)
{
	json_t *settings = json_object();

	for (const struct core_field *f = core_fields(CORE_SCOPE_NETDEF); f->tag; f++)
		if (!core_field_is_default(f, def))
			json_object_set_new(settings, f->key, cd_setting_json(NULL, f, def));
	return json_pack("{s:s s:s s:o}", "kind", core_netdef_noun(def->kind), "name", def->name,
			 "settings", settings);
}

json_t *cd_netdefs_json(const struct core_state *st, unsigned kinds)
{
	json_t *list = json_array();

	for (unsigned kind = 0; kind < CORE_NETDEF_KINDS; kind++)
		for (unsigned i = 0; kinds >> kind & 1 && i < st->networks.count; i++)
			if (st->netdefs[i].kind == kind)
				json_array_append_new(list, cd_netdef_json(&st->netdefs[i]));
	return list;
}

json_t *cd_netdef_settings_describe(unsigned kinds)
{
	json_t *list = json_array();

	for (unsigned kind = 0; kind < CORE_NETDEF_KINDS; kind++)
		for (const struct core_field *f = core_fields(CORE_SCOPE_NETDEF); f->tag; f++)
			if ((f->bit & kinds) >> kind & 1)
				json_array_append_new(
					list,
					cd_field_describe(core_netdef_noun((uint8_t)kind), f));
	return list;
}

int cd_netdef_read(const json_t *json, const struct core_netdef *base, struct core_netdef *ret,
		   char *error, size_t cap_bytes)
{
	const char *kind = cd_field_text(json, "kind"), *name = cd_field_text(json, "name"), *key;
	const json_t *value;

	*ret = base ? *base : (struct core_netdef){ 0 };
	for (ret->kind = 0; ret->kind < (uint8_t)CORE_NETDEF_KINDS; ret->kind++)
		if (!strcmp(kind[0] ? kind : "network", core_netdef_noun(ret->kind)))
			break;
	if (ret->kind == CORE_NETDEF_KINDS || !cl_name_valid(name)) {
		snprintf(error, cap_bytes,
			 "expected a kind (" CORE_NETDEF_NOUNS
			 ") and a name (1 to 63 of A-Z a-z 0-9 . _ -)");
		return -EINVAL;
	}
	snprintf(ret->name, sizeof(ret->name), "%s", name);
	json_object_foreach(json_object_get(json, "settings"), key, value)
	{
		const struct core_field *f = core_field_find(CORE_SCOPE_NETDEF, key);

		if (!f || !(f->bit >> ret->kind & 1)) {
			snprintf(error, cap_bytes, "'%.40s' is no setting of a %s", key,
				 core_netdef_noun(ret->kind));
			return -EINVAL;
		}
		if (cd_setting_read(NULL, f, value, ret, error, cap_bytes) < 0)
			return -EINVAL;
	}
	return 0;
}
