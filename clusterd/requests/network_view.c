/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The reply to `network-list`. */
#include "clusterd/config/netdef_json.h"
#include "clusterd/core/network/storage.h"
#include "clusterd/network/model.h"
#include "clusterd/requests/request_network.h"

static json_t *uplinks_view(const json_t *node, const char *object)
{
	const json_t *observed = json_object_get(node, "observed");
	json_t *list = json_array();

	NET_EACH(json_object_get(node, "uplinks"), object, uplink, unused)
	NET_EACH(observed, "links", name, link)
	{
		const bool member =
			net_is(link, "master", uplink) && json_object_get(link, "member");

		if (member || (!strcmp(name, uplink) && !net_is(link, "kind", "bond")))
			json_array_append_new(list,
					      json_pack("{s:s s:s}", "name", name, "state",
							member ? cd_field_text(link, "member")
							: net_flag(link, "carrier") ? "up"
										    : "down"));
	}
	NET_EACH(observed, "claims", address, claim)
	if (net_is(claim, "pool", object))
		json_array_append_new(list, json_pack("{s:s s:s+}", "name", address, "state", "VM ",
						      cd_field_text(claim, "vm")));
	return list;
}

/* The worst finding about the definition, its VLANs or its switch. */
static json_t *state_view(const json_t *node, const char *name, const char *owner)
{
	const char *state;
	const json_t *worst = NULL;
	bool unknown = false;

	NET_EACH(node, "health", key, item)
	{
		if (!net_is(item, "name", name) &&
		    (!net_is(item, "name", owner) || net_number(item, "vlan") != CORE_ALL_VLANS))
			continue;
		unknown |= net_number(item, "health") < 0;
		if (!worst || net_number(item, "health") > net_number(worst, "health"))
			worst = item;
	}
	state = net_number(worst, "health") == CORE_NET_DOWN ? "down"
		: net_number(worst, "health") > 0	     ? "unreachable"
		: net_flag(worst, "no_uplink")		     ? "no-uplink"
		: unknown || !worst			     ? "unknown"
							     : "up";
	return json_pack("{s:s s:s s:s s:o}", "node", cd_field_text(node, "node"), "state", state,
			 "text",
			 net_number(worst, "health") > 0 ? cd_field_text(worst, "text") : "",
			 "uplinks", uplinks_view(node, owner));
}

/* The plain bridges that NICs name, in the form of the definitions. */
static json_t *bridges_view(const json_t *nodes)
{
	json_auto_t *found = json_object();
	json_t *list = json_array();

	for (size_t i = 0; i < json_array_size(nodes); i++)
		NET_EACH(json_array_get(nodes, i), "health", key, item)
	if (net_flag(item, "plain"))
		json_object_set_new(net_child(found, "names"), cd_field_text(item, "name"),
				    json_true());
	NET_EACH(found, "names", name, unused)
	{
		json_t *states = json_array();

		for (size_t i = 0; i < json_array_size(nodes); i++)
			json_array_append_new(states,
					      state_view(json_array_get(nodes, i), name, name));
		json_array_append_new(list, json_pack("{s:s s:s s:{} s:o}", "kind", "bridge",
						      "name", name, "settings", "nodes", states));
	}
	return list;
}

/* What the tap transmits, the guest receives. */
static json_t *port_view(const json_t *node, const char *tap, const json_t *port)
{
	const json_t *link = net_at(json_object_get(node, "observed"), "links", tap),
		     *n = json_object_get(link, "counters");

	return json_pack(
		"{s:s s:i s:s s:s s:i s:s s:b s:O s:O s:O s:O s:I}", "vm",
		cd_field_text(port, "vm"), "nic", net_number(port, "nic"), "node",
		cd_field_text(node, "node"), "network", cd_field_text(port, "network"), "vlan",
		net_number(port, "vlan"), "tap", tap, "connected",
		net_flag(link, "up") && net_is(link, "master", cd_field_text(port, "bridge")),
		"sent_frames", json_array_get(n, 0), "received_frames", json_array_get(n, 1),
		"sent_bytes", json_array_get(n, 2), "received_bytes", json_array_get(n, 3),
		"blocked_frames", json_integer_value(net_at(node, "drops", tap)));
}

json_t *cd_network_view(const struct core_state *st, const json_t *nodes)
{
	json_t *objects = cd_netdefs_json(st, ~CORE_STORAGE_KINDS), *ports = json_array(),
	       *warnings = json_array(), *item;
	size_t i;

	json_array_foreach(objects, i, item)
	{
		const struct core_netdef *def = core_netdef_find(st, cd_field_text(item, "name"));
		json_t *states = json_array();

		for (size_t k = 0; k < json_array_size(nodes) && def->kind != CORE_NETDEF_ACL; k++)
			json_array_append_new(states,
					      state_view(json_array_get(nodes, k), def->name,
							 def->parent[0] ? def->parent : def->name));
		json_object_set_new(item, "nodes", states);
	}
	json_array_foreach(nodes, i, item)
	{
		NET_EACH(item, "ports", tap, port)
		json_array_append_new(ports, port_view(item, tap, port));
		NET_EACH(item, "warnings", text, unused)
		json_array_append_new(
			warnings,
			json_pack("{s:s s:s}", "node", cd_field_text(item, "node"), "text", text));
	}
	return json_pack("{s:b s:o s:o s:o s:o s:o}", "ok", 1, "objects", objects, "bridges",
			 bridges_view(nodes), "ports", ports, "warnings", warnings, "settings",
			 cd_netdef_settings_describe(~CORE_STORAGE_KINDS));
}
