/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Evaluates each node's access to the volumes on shares, and how the node would be fenced there. */
#include "clusterd/core/core.h"
#include "clusterd/validate/judge_int.h"

static void share_judge(json_t *lines, const char *node, const json_t *share)
{
	struct cd_about about = {
		"share", node, cd_said(share, "volume"),
		"a safe mount, and a way to fence the node",
		"mount the same export on all nodes, with the options that clusterctl(8) lists"
	};
	char seen[SEEN_MAX] = "";

	if (!json_is_string(json_object_get(share, "problem"))) {
		cd_line(lines, &about, CD_VERDICT_UNKNOWN, "the server does not answer");
	} else if (cd_said(share, "problem")[0]) {
		cd_line(lines, &about, CD_VERDICT_FAILED, cd_said(share, "problem"));
	} else if (cd_said(share, "proof")[0]) {
		cd_seen_add(seen, "fenced by %s", cd_said(share, "proof"));
		cd_line(lines, &about, CD_VERDICT_OK, seen);
	} else {
		about.todo = "add a fence device, or run wdmd with a watchdog that passes "
			     "validation and "
			     "`cluster set --share-watchdog 1`";
		cd_line(lines, &about, CD_VERDICT_WARNING,
			"after a crash of the node, its VMs wait for a reboot or an operator");
	}
}

void cd_judge_share_lines(json_t *lines, const char *node, const json_t *facts)
{
	const json_t *shares = json_object_get(facts, "shares");

	for (size_t i = 0; i < json_array_size(shares) && i < CORE_VOLUMES_MAX; i++)
		share_judge(lines, node, json_array_get(shares, i));
}
