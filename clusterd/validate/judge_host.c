/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Evaluates a node's host: iSCSI logins, memory, settings, and the adapters of its links. */
#include <string.h>

#include "clusterd/core/node/health.h"
#include "clusterd/validate/judge_int.h"

#define PROBLEMS_MAX 64u

static const struct {
	const char *key, *subject, *allowed, *todo;
} checks[] = {
	{ "iscsi", "iSCSI logins", "a session with a LUN for each automatic record",
	  "check the portal and the array's access list; clusterd keeps trying. For a portal that "
	  "this node does not use, set node.startup to manual with iscsiadm" },
	{ "connections", "iSCSI targets and shares", "each of the cluster's is set up on the node",
	  "see `clusterctl iscsi list` and `clusterctl share list`; clusterd keeps trying" },
	{ "memory", "available memory", "at least 64 MiB and 1 % of the host's memory",
	  "migrate a VM away, and raise `cluster set --host-reserve-mib`" },
	{ "settings", "settings", "huge pages for VMs; cgroups, limits and OOM scores can be set",
	  "see `journalctl -u clusterd`, and check the drop-ins of clusterd.service" },
};

static void problem_lines(json_t *lines, const struct cd_about *about, const json_t *problems)
{
	if (!json_is_array(problems))
		cd_line(lines, about, CD_VERDICT_UNKNOWN, "not known");
	else if (!json_array_size(problems))
		cd_line(lines, about, CD_VERDICT_OK, "no problem found");
	for (size_t i = 0; i < json_array_size(problems) && i < PROBLEMS_MAX; i++) {
		const char *text = json_string_value(json_array_get(problems, i));

		cd_line(lines, about, text ? CD_VERDICT_WARNING : CD_VERDICT_UNKNOWN,
			text ? text : "not known");
	}
}

static void reserve_line(json_t *lines, const char *node, const json_t *health)
{
	const struct cd_about about = {
		"host", node, "memory reserve", "at least half of what suits the host's size",
		"when all VMs fit with the larger reserve, run `clusterctl cluster set "
		"--host-reserve-mib 0` (from functional level 11)"
	};
	json_int_t total, offered;
	char seen[SEEN_MAX] = "";
	uint32_t suits;

	if (!cd_said_number(health, "total_mib", 1, UINT32_MAX, &total) ||
	    !cd_said_number(health, "offered_mib", 0, total, &offered)) {
		cd_line(lines, &about, CD_VERDICT_UNKNOWN, "not known");
		return;
	}
	suits = core_reserve_by_size_mib((uint32_t)total);
	cd_seen_add(seen, "%lld of %lld MiB; %u MiB suit this size", (long long)(total - offered),
		    (long long)total, suits);
	cd_line(lines, &about, total - offered < suits / 2 ? CD_VERDICT_WARNING : CD_VERDICT_OK,
		seen);
}

/* A tunnel or Open vSwitch hides its ports for good, so that is a warning, and not `unknown`. */
static void adapters_line(json_t *lines, const char *node, const char *adapters)
{
	const struct cd_about about = {
		"host", node, "adapters", "a cluster link on other ports than the storage",
		"add a link on another NIC and switch: `clusterctl node address`"
	};

	if (strcmp(adapters, "apart") == 0)
		cd_line(lines, &about, CD_VERDICT_OK, "a cluster link has ports of its own");
	else if (strcmp(adapters, "shared") == 0)
		cd_line(lines, &about, CD_VERDICT_WARNING,
			"the storage and every cluster link share adapters, and fail together");
	else if (adapters[0])
		cd_line(lines, &about, CD_VERDICT_WARNING,
			"the physical ports of the storage or of a cluster link are not known");
}

void cd_judge_host_lines(json_t *lines, const char *node, const json_t *facts)
{
	const json_t *health = json_object_get(facts, "health");
	json_int_t level;

	/* Earlier releases do not have these facts. */
	if (cd_said_number(facts, "level", 0, CORE_LEVEL_R4, &level))
		return;
	for (unsigned i = 0; i < CL_ARRAY_LEN(checks); i++) {
		const struct cd_about about = { "host", node, checks[i].subject, checks[i].allowed,
						checks[i].todo };

		problem_lines(lines, &about, json_object_get(health, checks[i].key));
	}
	reserve_line(lines, node, health);
	adapters_line(lines, node, cd_said(facts, "adapters"));
}
