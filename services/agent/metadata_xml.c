/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See metadata.h.  The XML is OCF's resource-agent; elements that we do not know are passed over. */
#include "services/agent/metadata.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <libxml/parser.h>
#include <libxml/tree.h>

#define XML_MAX (512u << 10)

static bool is(const xmlNode *node, const char *name)
{
	return node->type == XML_ELEMENT_NODE && strcmp((const char *)node->name, name) == 0;
}

static const xmlNode *child(const xmlNode *node, const char *name)
{
	for (node = node ? node->children : NULL; node; node = node->next)
		if (is(node, name))
			return node;
	return NULL;
}

/* "" where there is none, or where it is too long. */
static void attribute(const xmlNode *node, const char *name, char *out, size_t cap_bytes)
{
	xmlChar *text = node ? xmlGetProp((xmlNode *)node, (const xmlChar *)name) : NULL;

	if (snprintf(out, cap_bytes, "%s", text ? (const char *)text : "") >= (int)cap_bytes)
		out[0] = '\0';
	xmlFree(text);
}

/* The value of a parameter, by its name in the metadata; NULL: it is not given. */
static const char *given(const struct service_config *config, const char *name)
{
	size_t len = strlen(name);

	for (unsigned i = 0; len && i < config->n; i++)
		if (strncmp(config->parameters[i], name, len) == 0 && config->parameters[i][len] == '=')
			return config->parameters[i] + len + 1;
	return NULL;
}

static bool known(const xmlNode *list, const char *parameter)
{
	size_t len = strcspn(parameter, "=");

	for (const xmlNode *p = list ? list->children : NULL; p; p = p->next) {
		char name[128];

		if (!is(p, "parameter"))
			continue;
		attribute(p, "name", name, sizeof(name));
		if (strlen(name) == len && strncmp(name, parameter, len) == 0)
			return true;
	}
	return false;
}

static int value_check(const xmlNode *p, const char *name, const char *value, char *error, size_t cap_bytes)
{
	static const char *const booleans[] = { "0", "1", "no", "yes", "off", "on", "false", "true" };
	char type[16], *end;

	attribute(child(p, "content"), "type", type, sizeof(type));
	if (strcmp(type, "integer") == 0) {
		(void)strtoll(value, &end, 10);
		if (*value && !*end)
			return 0;
		snprintf(error, cap_bytes, "parameter %s is '%.60s'; allowed: a whole number", name, value);
		return -EINVAL;
	}
	if (strcmp(type, "boolean") != 0)
		return 0;
	for (unsigned i = 0; i < CL_ARRAY_LEN(booleans); i++)
		if (strcasecmp(value, booleans[i]) == 0)
			return 0;
	snprintf(error, cap_bytes, "parameter %s is '%.60s'; allowed: true or false", name, value);
	return -EINVAL;
}

static int parameters_check(const xmlNode *list, const struct service_config *config, char *error, size_t cap_bytes)
{
	for (unsigned i = 0; i < config->n; i++)
		if (!known(list, config->parameters[i])) {
			snprintf(error, cap_bytes, "%s has no parameter '%.*s'", config->agent,
				 (int)strcspn(config->parameters[i], "="), config->parameters[i]);
			return -EINVAL;
		}
	for (const xmlNode *p = list ? list->children : NULL; p; p = p->next) {
		char name[128], required[8];
		const char *value;

		if (!is(p, "parameter"))
			continue;
		attribute(p, "name", name, sizeof(name));
		attribute(p, "required", required, sizeof(required));
		value = given(config, name);
		if (!value && strcmp(required, "1") == 0) {
			snprintf(error, cap_bytes, "%s needs parameter %s", config->agent, name);
			return -EINVAL;
		}
		if (value && value_check(p, name, value, error, cap_bytes) < 0)
			return -EINVAL;
	}
	return 0;
}

/* "20s", "20", "500ms", "2m", "1min": ms; 0: not understood. */
static uint32_t period(const char *text)
{
	char *end;
	unsigned long n = strtoul(text, &end, 10);

	if (end == text || n > 86400)
		return 0;
	if (strcmp(end, "ms") == 0)
		return (uint32_t)n;
	if (!*end || *end == 's')
		return (uint32_t)n * 1000;
	return *end == 'm' ? (uint32_t)n * 60000 : 0;
}

static void times_take(const xmlNode *actions, const char *action, uint32_t *timeout_ms, uint32_t *every_ms)
{
	for (const xmlNode *a = actions ? actions->children : NULL; a; a = a->next) {
		char text[32];

		if (!is(a, "action"))
			continue;
		attribute(a, "name", text, sizeof(text));
		if (strcmp(text, action) != 0)
			continue;
		attribute(a, "timeout", text, sizeof(text));
		if (!*timeout_ms)
			*timeout_ms = period(text);
		attribute(a, "interval", text, sizeof(text));
		if (every_ms && !*every_ms)
			*every_ms = period(text);
	}
}

int service_metadata_check(const char *xml, size_t len_bytes, struct service_config *config, char *error,
			   size_t cap_bytes)
{
	xmlDoc *doc = len_bytes > XML_MAX ? NULL :
					    xmlReadMemory(xml, (int)len_bytes, NULL, NULL,
							  XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOWARNING);
	const xmlNode *root = doc ? xmlDocGetRootElement(doc) : NULL;
	int rc = -EBADMSG;

	if (!root || !is(root, "resource-agent")) {
		snprintf(error, cap_bytes, "%s has no valid resource agent metadata", config->agent);
	} else {
		const xmlNode *actions = child(root, "actions");

		rc = parameters_check(child(root, "parameters"), config, error, cap_bytes);
		times_take(actions, "start", &config->start_ms, NULL);
		times_take(actions, "stop", &config->stop_ms, NULL);
		times_take(actions, "monitor", &config->monitor_ms, &config->every_ms);
	}
	xmlFreeDoc(doc);
	return rc;
}
