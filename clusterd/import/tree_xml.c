/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "clusterd/import/tree_xml.h"

#include <libxml/parser.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/cl_cleanup.h"
#include "common/cl_text.h"

static void text_trim(xmlNode *node)
{
	CL_CLEANUP_FREE char *copy = NULL;

	if (node->type != XML_TEXT_NODE || !node->content)
		return;
	copy = foreign_strdup((const char *)node->content);
	xmlNodeSetContent(node, (const xmlChar *)foreign_trim(copy));
}

/* libxml2 limits the depth to 256. */
static void tree_trim(xmlNode *node)
{
	for (; node; node = node->next) {
		text_trim(node);
		if (node->type != XML_ELEMENT_NODE)
			continue;
		for (xmlAttr *a = node->properties; a; a = a->next)
			tree_trim(a->children);
		tree_trim(node->children);
	}
}

static void error_ignore(void *context, const char *format, ...)
{
}

xmlDocPtr xml_read(const char *text, struct foreign_vm *vm)
{
	int options = XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOWARNING | XML_PARSE_NOCDATA;
	const xmlError *error;
	xmlDocPtr doc;

	/* Editors and PowerShell change the encoding without changing its declaration. */
	if (cl_utf8_valid(text))
		options |= XML_PARSE_IGNORE_ENC;
	text += strspn(text, " \t\n");
	xmlResetLastError();
	xmlSetGenericErrorFunc(NULL, error_ignore);
	doc = xmlReadMemory(text, (int)strlen(text), NULL, NULL, options);
	if (!doc) {
		const char *message;

		error = xmlGetLastError();
		message = error && error->message ? error->message : "the file is empty";
		foreign_fail(vm, 0, "line %d: not well-formed XML: %.*s", error ? error->line : 1,
			     (int)strcspn(message, "\n"), message);
		return NULL;
	}
	/* Entities are all that a DTD could bring. */
	if (doc->intSubset || doc->extSubset || !xmlDocGetRootElement(doc)) {
		foreign_fail(vm, 0, "the XML is not a plain one: a DOCTYPE is not allowed");
		xmlFreeDoc(doc);
		return NULL;
	}
	tree_trim(doc->children);
	return doc;
}

bool xml_is(const xmlNode *node, const char *name)
{
	return node->type == XML_ELEMENT_NODE &&
	       (!name || strcmp((const char *)node->name, name) == 0);
}

xmlNode *xml_child(const xmlNode *parent, const xmlNode *after, const char *name)
{
	xmlNode *node = after ? after->next : parent ? parent->children : NULL;

	while (node && !xml_is(node, name))
		node = node->next;
	return node;
}

xmlNode *xml_find(const xmlNode *parent, const char *name, const char *attribute, const char *value)
{
	xmlNode *node = xml_child(parent, NULL, name);

	while (node && strcmp(xml_attribute(node, attribute), value) != 0)
		node = xml_child(parent, node, name);
	return node;
}

static const char *first_text(const xmlNode *node)
{
	for (; node; node = node->next)
		if (node->type == XML_TEXT_NODE && node->content && node->content[0])
			return (const char *)node->content;
	return "";
}

const char *xml_text(const xmlNode *node)
{
	return first_text(node ? node->children : NULL);
}

const char *xml_attribute(const xmlNode *node, const char *name)
{
	const xmlAttr *a = node ? node->properties : NULL;

	while (a && strcmp((const char *)a->name, name) != 0)
		a = a->next;
	return first_text(a ? a->children : NULL);
}

const char *xml_child_text(const xmlNode *parent, const char *name)
{
	return xml_text(xml_child(parent, NULL, name));
}

const char *xml_child_attribute(const xmlNode *parent, const char *child, const char *name)
{
	return xml_attribute(xml_child(parent, NULL, child), name);
}
