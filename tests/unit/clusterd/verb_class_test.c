/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What changes something: a mistake here lets a viewer act, or hides an act from the audit. */
#include "clusterd/requests/verb_class.h"
#include "tests/unit/unit.h"

#include <string.h>

static bool changes(const char *verb, const char *request)
{
	json_t *json = json_loads(request, 0, NULL);
	const struct cd_verb *v = cd_verb_find(verb);
	bool yes;

	CU_ASSERT_PTR_NOT_NULL_FATAL(v);
	CU_ASSERT_PTR_NOT_NULL_FATAL(json);
	yes = cd_verb_changes(v, json);
	json_decref(json);
	return yes;
}

static void test_looks(void)
{
	static const char *const looks[] = { "status", "why", "events", "job", "luns", "timing", "fence-agents", "config-export",
					     "node-fail", "validate" };

	for (unsigned i = 0; i < sizeof(looks) / sizeof(looks[0]); i++)
		CU_ASSERT_FALSE(changes(looks[i], "{}"));
	CU_ASSERT_TRUE(changes("validate", "{\"scratch\": \"naa.1\"}"));
}

static void test_plans(void)
{
	CU_ASSERT_TRUE(changes("vm-delete", "{\"name\": \"a\"}"));
	CU_ASSERT_FALSE(changes("vm-delete", "{\"name\": \"a\", \"plan\": true}"));
	CU_ASSERT_TRUE(changes("vm-delete", "{\"name\": \"a\", \"plan\": false}"));
	CU_ASSERT_TRUE(changes("vm-delete", "{\"name\": \"a\", \"plan\": 1}"));
	/* It has no plan: whatever somebody writes, it would be done. */
	CU_ASSERT_TRUE(changes("vm-start", "{\"name\": \"a\", \"plan\": true}"));
}

/* A secret is handed out: not for those who only look. */
static void test_all_have_one(void)
{
	const struct cd_verb *verb;
	unsigned n = 0;

	for (unsigned i = 0; (verb = cd_verb_at(i)); i++, n++)
		CU_ASSERT_TRUE(verb->class == CD_LOOKS || verb->class == CD_CHANGES || verb->class == CD_PROBES ||
			       verb->class == CD_ROOTS);
	CU_ASSERT_EQUAL(cd_verb_find("node-run")->class, CD_ROOTS);
	CU_ASSERT_TRUE(n > 40);
	CU_ASSERT_TRUE(changes("cluster-token", "{}"));
	CU_ASSERT_PTR_NULL(cd_verb_find("no-such-verb"));
}

static void test_routine(void)
{
	json_auto_t *report = json_pack("{s:s}", "action", "report"), *leave = json_pack("{s:s}", "action", "leave");
	const struct cd_verb *verb;

	for (unsigned i = 0; (verb = cd_verb_at(i)); i++)
		CU_ASSERT_EQUAL(cd_verb_is_routine(verb, report),
				!strcmp(verb->name, "protect-vm") || !strcmp(verb->name, "protect-act") ||
				!strcmp(verb->name, "drill-state") || !strcmp(verb->name, "drill-act") ||
				!strcmp(verb->name, "drill-journal") || !strcmp(verb->name, "drill-check"));
	CU_ASSERT_FALSE(cd_verb_is_routine(cd_verb_find("protect-act"), leave));
}

UNIT_MAIN("verb_class", { "what only looks", test_looks }, { "plans", test_plans }, { "every verb", test_all_have_one },
	  { "what is not audited", test_routine })
