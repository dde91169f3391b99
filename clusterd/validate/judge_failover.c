/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Evaluates whether one fault can silence all of a node's channels. */
#include <string.h>

#include "clusterd/validate/judge_int.h"

void cd_judge_failover_line(json_t *lines, const char *node, const json_t *facts)
{
	const json_t *fast = json_object_get(facts, "fast_failover");
	const struct cd_about about = {
		"fast-failover", node, "channels",
		"on only for a physical node whose storage or BMC has its own adapters",
		"separate the networks, or run `clusterctl cluster set --fast-failover auto`"
	};
	const bool storage = json_is_true(json_object_get(fast, "storage_apart"));
	const bool bmc = json_is_true(json_object_get(fast, "bmc_apart"));
	const bool independent =
		(storage || bmc) && json_is_false(json_object_get(fast, "virtual"));
	const char *mode = cd_said(fast, "mode"), *advice = cd_said(fast, "advice");
	char seen[SEEN_MAX] = "";

	if (!json_is_object(fast))
		return;
	cd_seen_add(seen, "%s; %s from a cluster link", mode,
		    storage ? "the storage adapters are separate"
		    : bmc   ? "the BMC's network is separate"
			    : "no channel is known to be separate");
	if (advice[0])
		cd_seen_add(seen, "; for a faster failover, %s", advice);
	cd_line(lines, &about,
		strcmp(mode, "on") == 0 && !independent ? CD_VERDICT_WARNING : CD_VERDICT_OK, seen);
}
