/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What agents say about themselves, and which parameters fit. */
#include "fencing/agent/metadata.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "tests/unit/unit.h"

#define POWER                                                                                      \
	"<actions><action name=\"on\" automatic=\"0\"/><action name=\"off\"/>"                     \
	"<action name=\"status\"/></actions>"

static struct metadata metadata;
static char error[FENCING_LINE_MAX];
static bool plug;

static int parse(const char *inner)
{
	char xml[4096];
	int len =
		snprintf(xml, sizeof(xml), "<resource-agent name=\"x\">%s</resource-agent>", inner);

	return metadata_parse(xml, (size_t)len, &metadata, error);
}

/* "" or what is wrong with the one parameter. */
static const char *check(const char *name, const char *value, bool secret)
{
	const struct agent agent = { "fence_x", 1000, { { name, value, secret } }, name ? 1 : 0 };

	return metadata_check(&metadata, &agent, plug, error) == 0 ? "" : error;
}

static void case_types(void)
{
	CU_ASSERT_EQUAL_FATAL(
		parse("<parameters><parameter name=\"s\"/>"
		      "<parameter name=\"i\"><content type=\"integer\"/></parameter>"
		      "<parameter name=\"t\"><content type=\"second\"/></parameter>"
		      "<parameter name=\"b\"><content type=\"boolean\"/></parameter>"
		      "<parameter name=\"c\"><content type=\"select\"><option value=\"a b\"/>"
		      "<option value=\"\"/></content></parameter>"
		      "<parameter name=\"plug\" required=\"1\"/></parameters>" POWER),
		0);
	CU_ASSERT_STRING_EQUAL(check(NULL, NULL, false), "");
	CU_ASSERT_STRING_EQUAL(check("s", "anything | at all", false), "");
	CU_ASSERT_STRING_EQUAL(check("i", "-12", false), "");
	CU_ASSERT_STRING_EQUAL(check("i", "1.5", false),
			       "parameter 'i' is '1.5'; allowed: a whole number");
	CU_ASSERT_STRING_EQUAL(check("i", "-", true),
			       "parameter 'i' is '(secret)'; allowed: a whole number");
	CU_ASSERT_STRING_EQUAL(check("t", "1.5", false), "");
	CU_ASSERT_STRING_EQUAL(check("t", "1.5.1", false),
			       "parameter 't' is '1.5.1'; allowed: seconds");
	CU_ASSERT_STRING_EQUAL(check("b", "yes", false), "");
	CU_ASSERT_STRING_EQUAL(check("b", "ja", false),
			       "parameter 'b' is 'ja'; allowed: |0|1|no|yes|off|on|false|true|");
	CU_ASSERT_STRING_EQUAL(check("b", "0|1", false),
			       "parameter 'b' is '0|1'; allowed: |0|1|no|yes|off|on|false|true|");
	CU_ASSERT_STRING_EQUAL(check("c", "a b", false), "");
	CU_ASSERT_STRING_EQUAL(check("c", "a", false), "parameter 'c' is 'a'; allowed: |a b||");
	CU_ASSERT_STRING_EQUAL(check("plug", "7", false),
			       "parameter 'plug' is set automatically; omit it");
	CU_ASSERT_STRING_EQUAL(check("x", "7", false), "fence_x has no parameter 'x'");
}

static void case_required(void)
{
	CU_ASSERT_EQUAL_FATAL(
		parse("<parameters><parameter name=\"ip\" required=\"1\" obsoletes=\"ipaddr\">"
		      "<shortdesc>where\n\tit  is</shortdesc></parameter>"
		      "<parameter name=\"ipaddr\"/></parameters>" POWER),
		0);
	CU_ASSERT_STRING_EQUAL(check(NULL, NULL, false),
			       "fence_x needs parameter 'ip' (where it is)");
	CU_ASSERT_STRING_EQUAL(check("ip", "1", false), "");
	CU_ASSERT_STRING_EQUAL(check("ipaddr", "1", false), "");
}

/* An agent that cuts the node's storage or switch port is no proof that its VMs have ended. */
static void case_no_power(void)
{
	CU_ASSERT_EQUAL(parse("<actions><action name=\"on\" on_target=\"1\" automatic=\"1\"/>"
			      "<action name=\"off\"/><action name=\"status\"/></actions>"),
			0);
	CU_ASSERT_STRING_EQUAL(
		check(NULL, NULL, false),
		"fence_x cuts storage or network and leaves the node running; "
		"an agent that powers the node off is required");
	CU_ASSERT_EQUAL(parse(""), 0);
	CU_ASSERT_STRING_EQUAL(check(NULL, NULL, false),
			       "fence_x has no off action; an agent that powers the node off is required");
}

/* The off of one node must not be taken for another's. */
static void case_plugs(void)
{
	plug = true;
	CU_ASSERT_EQUAL(parse("<parameters><parameter name=\"port\"/></parameters>" POWER), 0);
	CU_ASSERT_STRING_EQUAL(check(NULL, NULL, false), "");
	CU_ASSERT_EQUAL(parse(POWER), 0);
	CU_ASSERT_STRING_EQUAL(check(NULL, NULL, false),
			       "fence_x has no plugs; give each node a fence device of its own");
	CU_ASSERT_EQUAL(
		parse("<parameters><parameter name=\"plug\"/><parameter name=\"port_as_ip\">"
		      "<content type=\"boolean\"/></parameter></parameters>" POWER),
		0);
	CU_ASSERT_STRING_EQUAL(
		check("port_as_ip", "0", false),
		"fence_x ignores plugs unless port_as_ip is 1; give each node a fence "
		"device of its own");
	CU_ASSERT_STRING_EQUAL(check("port_as_ip", "1", false), "");
	plug = false;
	CU_ASSERT_STRING_EQUAL(check("port_as_ip", "0", false), "");
}

static void case_bad(void)
{
	char many[20000] = "<resource-agent><parameters>";

	CU_ASSERT_EQUAL(metadata_parse("", 0, &metadata, error), -EBADMSG);
	CU_ASSERT_STRING_EQUAL(error, "metadata is not XML of a resource-agent");
	CU_ASSERT_EQUAL(metadata_parse("<a/>", 4, &metadata, error), -EBADMSG);
	CU_ASSERT_EQUAL(parse("<parameters><parameter/></parameters>"), -EBADMSG);
	CU_ASSERT_EQUAL(parse("<parameters><parameter name=\"c\"><content type=\"select\">"
			      "<option value=\"a|b\"/></content></parameter></parameters>"),
			-EBADMSG);
	for (unsigned i = 0; i <= METADATA_PARAMETERS_MAX; i++)
		strcat(many, "<parameter name=\"x\"/>");
	strcat(many, "</parameters></resource-agent>");
	CU_ASSERT_EQUAL(metadata_parse(many, strlen(many), &metadata, error), -EBADMSG);
	CU_ASSERT_STRING_EQUAL(error, "metadata has more than 128 parameters");
}

UNIT_MAIN("metadata", { "types", case_types }, { "required", case_required },
	  { "no power", case_no_power }, { "plugs", case_plugs }, { "bad", case_bad })
