/* SPDX-License-Identifier: GPL-2.0-or-later */
/* clusterd/validate/judge_pacemaker.c */
#include "clusterd/validate/pacemaker.h"

#include "tests/unit/unit.h"

/* Takes over the fact. An empty state means that no line is expected. */
static void verdict_is(unsigned count, json_t *fact, const char *state)
{
	json_t *nodes = json_array(), *lines = json_array();
	const char *seen;

	for (unsigned i = 0; i < count; i++)
		json_array_append_new(nodes, json_pack("{s:s s:{s:{s:O*}}}", "name", "n", "facts",
						       "programs", "pacemaker", fact));
	cd_judge_pacemaker(lines, nodes);
	seen = json_string_value(json_object_get(json_array_get(lines, 0), "state"));
	CU_ASSERT_STRING_EQUAL(seen ? seen : "", state);
	json_decref(fact);
	json_decref(nodes);
	json_decref(lines);
}

static json_t *running(const char *policy, const char *fencing)
{
	return json_pack("{s:b s:s s:s}", "running", 1, "no_quorum_policy", policy, "fencing",
			 fencing);
}

static void policies(void)
{
	verdict_is(2, running("stop", "true"), "failed");
	verdict_is(2, running("freeze", "true"), "failed");
	verdict_is(2, running("ignore", "Yes"), "ok");
	verdict_is(2, running("ignore", "false"), "failed");
	verdict_is(3, running("stop", "true"), "ok");
	verdict_is(3, running("ignore", "off"), "failed");
}

static void no_answer(void)
{
	verdict_is(2, NULL, "");
	verdict_is(2, json_pack("{s:b}", "running", 0), "");
	verdict_is(2, json_pack("{s:s}", "error", "timed out"), "unknown");
	verdict_is(2, json_integer(7), "unknown");
}

UNIT_MAIN("validate pacemaker", { "policies", policies }, { "no answer", no_answer })
