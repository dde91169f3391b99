/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The XML that an agent describes itself with (OCF's resource-agent, as fence agents use it).
 * Elements that we do not know are passed over; a parameter that we cannot hold makes the whole of
 * it invalid.
 */
#include "fencing/agent/metadata.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include <libxml/parser.h>
#include <libxml/tree.h>

#include "common/cl_types.h"

static const char *const type_names[] = { "string", "integer", "second", "boolean", "select" };

const char *metadata_type_name(enum metadata_type type)
{
	return type_names[type];
}

static bool is(const xmlNode *node, const char *name)
{
	return node->type == XML_ELEMENT_NODE && strcmp((const char *)node->name, name) == 0;
}

static const xmlNode *child(const xmlNode *node, const char *name)
{
	for (node = node->children; node; node = node->next)
		if (is(node, name))
			return node;
	return NULL;
}

/* The attribute as plain text; "" where there is none.  False: it does not fit. */
static bool attribute(const xmlNode *node, const char *name, char *out, size_t cap_bytes)
{
	xmlChar *text = xmlGetProp((xmlNode *)node, (const xmlChar *)name);
	int len = snprintf(out, cap_bytes, "%s", text ? (const char *)text : "");

	xmlFree(text);
	for (char *c = out; *c; c++)
		if (*c < ' ' || *c > '~')
			*c = '?';
	return len >= 0 && (size_t)len < cap_bytes;
}

static bool attribute_is(const xmlNode *node, const char *name, const char *value)
{
	char text[16];

	return attribute(node, name, text, sizeof(text)) && strcmp(text, value) == 0;
}

static void words_take(const xmlNode *node, char out[METADATA_TEXT_MAX])
{
	xmlChar *text = node ? xmlNodeGetContent(node) : NULL;
	size_t n = 0;

	for (const char *c = text ? (const char *)text : ""; *c && n + 1 < METADATA_TEXT_MAX; c++)
		if (*c > ' ' && *c <= '~')
			out[n++] = *c;
		else if (n && out[n - 1] != ' ')
			out[n++] = ' ';
	out[n] = '\0';
	xmlFree(text);
}

static bool values_take(const xmlNode *content, char out[METADATA_TEXT_MAX])
{
	size_t n = 1;

	strcpy(out, "|");
	for (const xmlNode *o = content->children; o; o = o->next) {
		if (!is(o, "option"))
			continue;
		if (!attribute(o, "value", out + n, METADATA_TEXT_MAX - n - 1) ||
		    strchr(out + n, '|'))
			return false;
		n = strlen(out);
		strcpy(out + n++, "|");
	}
	return true;
}

static bool parameter_take(const xmlNode *node, struct metadata_parameter *p)
{
	const xmlNode *content = child(node, "content");
	char type[16] = "";

	memset(p, 0, sizeof(*p));
	if (!attribute(node, "name", p->name, sizeof(p->name)) || !p->name[0] ||
	    !attribute(node, "obsoletes", p->obsoletes, sizeof(p->obsoletes)))
		return false;
	p->required = attribute_is(node, "required", "1");
	words_take(child(node, "shortdesc"), p->about);
	if (!content)
		return true; /* a string */
	if (!attribute(content, "type", type, sizeof(type)))
		return false;
	(void)attribute(content, "default", p->initial, sizeof(p->initial));
	for (unsigned i = 0; i < CL_ARRAY_LEN(type_names); i++)
		if (strcmp(type, type_names[i]) == 0)
			p->type = i;
	return p->type != METADATA_SELECT || values_take(content, p->values);
}

static int parameters_take(const xmlNode *list, struct metadata *ret, char error[FENCING_LINE_MAX])
{
	for (const xmlNode *node = list ? list->children : NULL; node; node = node->next) {
		if (!is(node, "parameter"))
			continue;
		if (ret->n == METADATA_PARAMETERS_MAX) {
			snprintf(error, FENCING_LINE_MAX, "metadata has more than %u parameters",
				 METADATA_PARAMETERS_MAX);
			return -EBADMSG;
		}
		if (!parameter_take(node, &ret->parameters[ret->n])) {
			snprintf(error, FENCING_LINE_MAX,
				 "metadata has a parameter %u without a name, or with values that "
				 "are too long",
				 ret->n + 1);
			return -EBADMSG;
		}
		ret->n++;
	}
	return 0;
}

/* Who is switched on when its node joins has been cut off, not powered off (fencing.py prints it
 * for fabric agents). */
static void actions_take(const xmlNode *list, struct metadata *ret)
{
	for (const xmlNode *node = list ? list->children : NULL; node; node = node->next) {
		if (!is(node, "action"))
			continue;
		ret->has_off |= attribute_is(node, "name", "off");
		ret->has_status |= attribute_is(node, "name", "status");
		ret->has_validate |= attribute_is(node, "name", "validate-all");
		if (attribute_is(node, "name", "on"))
			ret->cuts_only |= attribute_is(node, "automatic", "1") ||
					  attribute_is(node, "on_target", "1");
	}
}

int metadata_parse(const char *xml, size_t len_bytes, struct metadata *ret,
		   char error[FENCING_LINE_MAX])
{
	xmlDoc *doc = NULL;
	const xmlNode *root;
	int rc = -EBADMSG;

	memset(ret, 0, sizeof(*ret));
	if (len_bytes <= AGENT_METADATA_MAX)
		doc = xmlReadMemory(xml, (int)len_bytes, NULL, NULL,
				    XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOWARNING);
	root = doc ? xmlDocGetRootElement(doc) : NULL;
	if (!root || !is(root, "resource-agent")) {
		snprintf(error, FENCING_LINE_MAX, "metadata is not XML of a resource-agent");
	} else {
		(void)attribute(root, "shortdesc", ret->about, sizeof(ret->about));
		actions_take(child(root, "actions"), ret);
		rc = parameters_take(child(root, "parameters"), ret, error);
	}
	xmlFreeDoc(doc);
	return rc;
}
