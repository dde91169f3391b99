/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The report that can be shared.  It is built from a list of what may be in it, so a member that a
 * later change adds to the report stays private until it is named here.
 */
#include <string.h>

#include "clusterd/drill/drill.h"
#include "clusterd/system/field.h"

static json_t *only(const json_t *object, const char *const keys[])
{
	json_t *copy = json_object();

	for (; *keys; keys++)
		(void)json_object_set_new(copy, *keys,
					  json_deep_copy(json_object_get(object, *keys)));
	return copy;
}
#define ONLY(object, ...) only(object, (const char *const[]){ __VA_ARGS__, NULL })

/* "KIND 1", "KIND 2", ...: the same for the same name.  aliases: {KIND: {NAME: alias}}. */
static json_t *alias(json_t *aliases, const char *kind, const char *name)
{
	json_t *known;

	if (!name[0])
		return json_string("");
	if (!json_object_get(aliases, kind))
		json_object_set_new(aliases, kind, json_object());
	known = json_object_get(aliases, kind);
	if (!json_object_get(known, name))
		json_object_set_new(known, name,
				    json_sprintf("%s %zu", kind, json_object_size(known) + 1));
	return json_incref(json_object_get(known, name));
}

static json_t *node_copy(const json_t *node, json_t *aliases)
{
	json_t *copy = ONLY(node, "kernel", "version"), *adapters = json_array(),
	       *luns = json_array(), *watchdogs = json_array();
	const json_t *part;

	for (size_t i = 0; (part = json_array_get(json_object_get(node, "adapters"), i)); i++)
		json_array_append_new(adapters, ONLY(part, "kind", "model", "driver", "firmware"));
	for (size_t i = 0; (part = json_array_get(json_object_get(node, "luns"), i)); i++)
		json_array_append_new(luns, ONLY(part, "vendor", "model", "firmware", "paths"));
	for (size_t i = 0; (part = json_array_get(json_object_get(node, "watchdogs"), i)); i++)
		json_array_append_new(watchdogs, ONLY(part, "identity", "timeout_s", "active"));
	json_object_update_new(
		copy, json_pack("{s:o s:o s:o s:o s:o}", "node",
				alias(aliases, "node", cd_field_text(node, "node")), "server",
				ONLY(json_object_get(node, "server"), "vendor", "model", "firmware",
				     "processor", "microcode"),
				"adapters", adapters, "luns", luns, "watchdogs", watchdogs));
	return copy;
}

static json_t *subject_copy(const char *step, const char *subject, json_t *aliases)
{
	if (!strcmp(step, "daemons"))
		return json_string(subject);
	return alias(aliases,
		     !strcmp(step, "migrate")  ? "node"
		     : !strcmp(step, "paths")  ? "path"
		     : !strcmp(step, "backup") ? "target"
					       : step,
		     subject);
}

static json_t *step_copy(const json_t *step, json_t *aliases)
{
	json_t *copy = ONLY(step, "name", "kind", "does", "risk", "result", "passed_ms", "changed");
	json_t *items = json_array();
	const json_t *item;

	for (size_t i = 0; (item = json_array_get(json_object_get(step, "items"), i)); i++) {
		json_t *row = ONLY(item, "result", "finding", "cause", "remedy", "figures",
				   "figures_text", "ts_ms");

		json_object_set_new(row, "node",
				    alias(aliases, "node", cd_field_text(item, "node")));
		json_object_set_new(row, "subject",
				    subject_copy(cd_field_text(step, "name"),
						 cd_field_text(item, "subject"), aliases));
		json_array_append_new(items, row);
	}
	json_object_set_new(copy, "items", items);
	return copy;
}

json_t *cd_drill_report_anonymous(const json_t *report)
{
	json_t *copy = ONLY(report, "format", "ts_ms", "state", "started_ms", "ended_ms",
			    "passed_ms", "passed_steps", "changed", "outdated_steps");
	json_t *nodes = json_array(), *steps = json_array();
	json_auto_t *aliases = json_object();
	const json_t *part;

	for (size_t i = 0; (part = json_array_get(json_object_get(report, "hardware"), i)); i++)
		json_array_append_new(nodes, node_copy(part, aliases));
	for (size_t i = 0; (part = json_array_get(json_object_get(report, "steps"), i)); i++)
		json_array_append_new(steps, step_copy(part, aliases));
	json_object_update_new(copy, json_pack("{s:b s:o s:o}", "anonymous", 1, "hardware", nodes,
					       "steps", steps));
	return copy;
}
