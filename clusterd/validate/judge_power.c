/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Can each node be powered off?  See judge.h. */
#include <string.h>

#include "clusterd/validate/judge_int.h"

static void device_look(const json_t *device, const char *node, char *seen, enum cd_verdict *verdict)
{
	const json_t *plug;
	size_t i;

	json_array_foreach(json_object_get(device, "nodes"), i, plug) {
		if (strcmp(cd_said(plug, "node"), node) != 0)
			continue;
		if (json_is_true(json_object_get(device, "failing"))) {
			cd_seen_add(seen, "%s%.63s has failed its last test: %.200s", seen[0] ? "; " : "", cd_said(device, "name"),
				    cd_said(device, "reason"));
			*verdict = CD_VERDICT_FAILED;
		} else if (json_is_true(json_object_get(plug, "seen_on"))) {
			cd_seen_add(seen, "%s%.63s reports the node powered on", seen[0] ? "; " : "", cd_said(device, "name"));
			if (*verdict == CD_VERDICT_WARNING)
				*verdict = CD_VERDICT_OK;
		} else {
			cd_seen_add(seen, "%s%.63s has never reported the node powered on: %.200s", seen[0] ? "; " : "",
				    cd_said(device, "name"), cd_said(device, "reason"));
			*verdict = CD_VERDICT_FAILED;
		}
	}
}

void cd_judge_power(json_t *lines, const json_t *nodes, const json_t *devices)
{
	const json_t *node, *device;
	size_t i, k;

	json_array_foreach(nodes, i, node) {
		struct cd_about about = { "fence device", cd_said(node, "name"), "power",
					  "a fence device that has reported the node powered on",
					  "run `clusterctl fence device add`, or see `clusterctl fence device list`: "
					  "without a fence device, the node can be fenced only by its reservations" };
		enum cd_verdict verdict = CD_VERDICT_WARNING;
		char seen[SEEN_MAX] = "";

		json_array_foreach(devices, k, device)
			device_look(device, about.node, seen, &verdict);
		cd_line(lines, &about, verdict, seen[0] ? seen : "none");
	}
}
