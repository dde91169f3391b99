/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Evaluates a node's bridges, switches, VM networks and host networks. */
#include "clusterd/network/model.h"
#include "clusterd/validate/judge_int.h"

void cd_judge_network_lines(json_t *lines, const char *node, const json_t *facts)
{
	struct cd_about about = {
		"network", node, "", "a link, and probes of full size to and from another node",
		"check the cable, and the VLANs and MTU of the physical switch port"
	};
	const struct cd_about plain = { "network", node, "", "an uplink with a link",
					"check the cable and the physical switch port" };

	NET_EACH(json_object_get(facts, "networks"), "health", key, item)
	{
		const int health = json_is_integer(json_object_get(item, "health"))
					   ? net_number(item, "health")
					   : -1;

		if (net_flag(item, "no_uplink"))
			continue;
		cd_line(lines, net_flag(item, "plain") ? &plain : &about,
			health < 0 ? CD_VERDICT_UNKNOWN
			: health   ? CD_VERDICT_FAILED
				   : CD_VERDICT_OK,
			cd_said(item, "text"));
	}
	about.allowed = "host settings that let the VMs' frames pass";
	about.todo = "see `clusterctl switch list`";
	NET_EACH(json_object_get(facts, "networks"), "warnings", text, unused)
	cd_line(lines, &about, CD_VERDICT_WARNING, text);
}
