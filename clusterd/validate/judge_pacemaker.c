/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Evaluates Pacemaker's quorum policy; see pacemaker.h. */
#include <strings.h>

#include "clusterd/validate/judge_int.h"
#include "clusterd/validate/pacemaker.h"
#include "common/cl_types.h"

/* The spellings that Pacemaker takes for true. */
static bool is_true(const char *value)
{
	static const char *const spellings[] = { "true", "on", "yes", "y", "1" };

	for (unsigned i = 0; i < CL_ARRAY_LEN(spellings); i++)
		if (strcasecmp(value, spellings[i]) == 0)
			return true;
	return false;
}

static void node_judge(json_t *lines, const char *node, const json_t *fact, bool pair)
{
	const char *policy = cd_said(fact, "no_quorum_policy"), *fencing = cd_said(fact, "fencing");
	struct cd_about about = {
		"pacemaker", node, "quorum policy",
		"no-quorum-policy=ignore on two nodes, and ignore only with stonith-enabled=true",
		"check that `crm_attribute --type crm_config --name no-quorum-policy --query` works"
	};
	bool ignores = strcasecmp(policy, "ignore") == 0;
	enum cd_verdict verdict = CD_VERDICT_OK;
	char seen[SEEN_MAX] = "";

	if (!policy[0] || !fencing[0]) {
		cd_seen_add(seen, "not known: %.200s", cd_said(fact, "error"));
		cd_line(lines, &about, CD_VERDICT_UNKNOWN, seen);
		return;
	}
	cd_seen_add(seen, "no-quorum-policy=%.32s, stonith-enabled=%.32s", policy, fencing);
	if (ignores && !is_true(fencing)) {
		verdict = CD_VERDICT_FAILED;
		about.todo =
			"configure fence_holdfast and `pcs property set stonith-enabled=true`: "
			"after a split both sides would start Pacemaker's resources";
	} else if (pair && !ignores) {
		verdict = CD_VERDICT_FAILED;
		about.todo =
			"`pcs property set no-quorum-policy=ignore`, with fence_holdfast as the "
			"only fence device: corosync does not count the witness, so Pacemaker "
			"has no quorum while one node is down";
	}
	cd_line(lines, &about, verdict, seen);
}

void cd_judge_pacemaker(json_t *lines, const json_t *nodes)
{
	for (size_t i = 0; i < json_array_size(nodes); i++) {
		const json_t *node = json_array_get(nodes, i);
		const json_t *programs =
			json_object_get(json_object_get(node, "facts"), "programs");
		const json_t *fact = json_object_get(programs, "pacemaker");

		/* An older release does not report the fact. */
		if (fact && !json_is_false(json_object_get(fact, "running")))
			node_judge(lines, cd_said(node, "name"), fact, json_array_size(nodes) == 2);
	}
}
