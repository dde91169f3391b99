/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The devices of switches, tenant networks and host networks. */
#include "clusterd/network/plan_int.h"

#define BOND_ACTIVE_BACKUP 1
#define BOND_LACP	   4

/* A step with an undo runs under the guard. */
static void undo_set(json_t *step, json_t *undo, bool lasting)
{
	json_object_update_new(step, json_pack("{s:o s:b}", "undo", undo, "lasting", lasting));
}

/* Without an IPv6 link-local address: no guest is to reach the node through the device. */
static void own_link_keep(struct net_planner *p, const char *name, const json_t *link,
			  const char *master, int mtu)
{
	json_object_set_new(p->kept, name, json_string(master));
	if (!link)
		net_step(p, "ip", "link set dev %s addrgenmode none", name);
	if (!net_flag(link, "up") || net_number(link, "mtu") != mtu ||
	    !net_is(link, "master", master))
		net_step(p, "ip", "link set dev %s mtu %d %s%s up", name, mtu,
			 master[0] ? "master " : "nomaster", master);
}

static void bridge_keep(struct net_planner *p, const json_t *object, bool filtering)
{
	const char *name = cd_field_text(object, "bridge"),
		   *options = filtering ? " vlan_filtering 1 vlan_default_pvid 0" : "";
	const unsigned hash =
		(unsigned)cl_hash64((uint64_t)net_number(p->wanted, "cluster"), name, strlen(name));
	const json_t *link = net_link(p, name);

	if (!link)
		net_step(p, "ip",
			 "link add name %s address 02:%02x:%02x:%02x:%02x:%02x type bridge "
			 "mcast_snooping 0%s",
			 name, hash >> 24, hash >> 16 & 255, hash >> 8 & 255, hash & 255,
			 net_number(p->wanted, "node"), options);
	else if (filtering && !net_flag(link, "filtering"))
		net_step(p, "ip", "link set dev %s type bridge%s", name, options);
	own_link_keep(p, name, link, "", net_number(object, "mtu"));
}

static bool is_ours(const json_t *link, const json_t *object)
{
	return net_is(link, "master", cd_field_text(object, "bridge")) ||
	       net_is(link, "master", cd_field_text(object, "device"));
}

static bool same_address(const char *a, const char *b, bool with_length)
{
	struct core_prefix x, y;

	return core_prefix_parse(a, &x) && core_prefix_parse(b, &y) &&
	       !memcmp(x.bytes, y.bytes, sizeof(x.bytes)) && (!with_length || x.bits == y.bits);
}

static bool is_in_use(const struct net_planner *p, const char *address)
{
	NET_EACH(p->wanted, "own_links", own, unused)
	if (same_address(own, address, false))
		return true;
	NET_EACH(p->wanted, "objects", name, object)
	if (same_address(cd_field_text(object, "address"), address, false))
		return true;
	return false;
}

/* Any interface that is up gets an address from a router advertisement, which proves no intent. */
static const char *address_of(const struct net_planner *p, const json_t *link)
{
	NET_EACH(link, "addresses", address, origin)
	if (!json_is_string(origin) || is_in_use(p, address))
		return address;
	return NULL;
}

static bool uplink_allowed(struct net_planner *p, const json_t *object, const char *name)
{
	const json_t *link = net_link(p, name);
	const char *address = address_of(p, link);
	const char *master = cd_field_text(link, "master"), *upper = NULL;

	NET_EACH(p->observed, "links", other, candidate)
	if (net_is(candidate, "parent", name))
		upper = other;
	if (!link)
		net_note(p, "problems", "uplink %s does not exist", name);
	else if (core_list_has("bridge tun", cd_field_text(link, "kind")) || net_is_own(name) ||
		 net_is_own(cd_field_text(link, "parent")))
		net_note(p, "problems",
			 "uplink %s is a bridge or part of a virtual switch, and could form a "
			 "loop; see --bridge",
			 name);
	else if (!is_ours(link, object) && address)
		net_note(p, "problems",
			 "uplink %s has the node's address %s; move the address to a bridge, and "
			 "use --bridge: " NET_GUIDE("Make a bridge"),
			 name, address);
	else if (master[0] && !net_is_own(master))
		net_note(p, "problems", "uplink %s belongs to %s", name, master);
	else if (!is_ours(link, object) && upper)
		net_note(p, "problems",
			 "uplink %s carries %s; put both on a bridge, and use --bridge: " NET_GUIDE(
				 "Make a bridge"),
			 name, upper);
	else if (!is_ours(link, object) && !net_is(link, "manager", "") &&
		 !core_list_has("bond vlan team", cd_field_text(link, "kind")))
		net_note(p, "problems",
			 "uplink %s is managed by %s; remove it there, or use --bridge: " NET_GUIDE(
				 "Make a bridge"),
			 name, cd_field_text(link, "manager"));
	else
		return true;
	return false;
}

/* A port no longer receives for its addresses, so their routes would swallow the node's packets. */
static void automatic_addresses_remove(struct net_planner *p, const char *name)
{
	NET_EACH(net_link(p, name), "addresses", address, origin)
	if (json_is_string(origin))
		net_step(p, "ip",
			 "address del %2$s dev %1$s\nroute flush table all dev %1$s exact %2$s\n"
			 "route flush table all dev %1$s proto ra",
			 name, address);
}

static void uplink_keep(struct net_planner *p, const char *name, const char *master, bool team,
			int mtu)
{
	const json_t *link = net_link(p, name);

	json_object_set_new(p->kept, name, json_string(master));
	if (!team && net_number(link, "mtu") < mtu)
		undo_set(net_step(p, "ip", "link set dev %s mtu %d", name, mtu),
			 json_sprintf("ip link set dev %s mtu %d", name, net_number(link, "mtu")),
			 true);
	if (!net_is(link, "master", master)) {
		if (team)
			net_step(p, "ip", "link set dev %s down", name);
		undo_set(net_step(p, "ip", "link set dev %s master %s", name, master),
			 json_sprintf("ip link set dev %s nomaster", name), false);
	} else { /* only after the guard has kept the change, because this cannot be undone */
		automatic_addresses_remove(p, name);
	}
	if (!net_flag(link, "up") || !net_is(link, "master", master))
		net_step(p, "ip", "link set dev %s up", name);
}

static void uplinks_keep(struct net_planner *p, const json_t *object)
{
	const char *list = cd_field_text(object, "uplinks"),
		   *bridge = cd_field_text(object, "bridge");
	const bool lacp = net_flag(object, "lacp"), team = lacp || strchr(list, '+');
	const char *port = team ? cd_field_text(object, "device") : list;
	const struct core_vlans vlans = net_vlans_wanted(object, "vlans");
	const json_t *link = net_link(p, port);
	char name[CORE_WORD_MAX];

	if (team && link && net_number(link, "mode") != (lacp ? BOND_LACP : BOND_ACTIVE_BACKUP)) {
		net_step(p, "ip", "link del dev %s", port);
		link = NULL;
	}
	if (team && !link)
		net_step(p, "ip", "link add name %s type bond miimon 100 mode %s", port,
			 lacp ? "802.3ad lacp_rate fast xmit_hash_policy layer3+4"
			      : "active-backup");
	if (team)
		own_link_keep(p, port, link, bridge, net_number(object, "mtu"));
	while (core_word_next(&list, "+", name))
		if (uplink_allowed(p, object, name))
			uplink_keep(p, name, team ? port : bridge, team, net_number(object, "mtu"));
	if (!net_is(p->kept, port, bridge))
		return;
	net_vlans_set(p, port, net_is(link, "master", bridge) ? link : NULL, &vlans, 1);
	net_uplink_name(p, port);
}

static void switch_keep(struct net_planner *p, const json_t *object)
{
	const char *name = cd_field_text(object, "bridge"),
		   *address = cd_field_text(object, "address");
	char self[NET_NAME_MAX + 8];
	bool missing = address[0];

	bridge_keep(p, object, true);
	snprintf(self, sizeof(self), "%s self", name);
	net_vlans_set(p, self, net_link(p, name), &(struct core_vlans){ 0 }, missing);
	NET_EACH(net_link(p, name), "addresses", have, unused)
	{
		if (same_address(have, address, true))
			missing = false;
		else
			net_step(p, "ip", "address del %s dev %s", have, name);
	}
	if (missing)
		undo_set(net_step(p, "ip", "address add %s dev %s", address, name),
			 json_sprintf("ip address del %s dev %s", address, name), false);
	if (!net_is(object, "uplinks", ""))
		uplinks_keep(p, object);
}

/* The host's own VLAN interfaces on its bridge must survive the start of VLAN filtering. */
static void host_bridge_keep(struct net_planner *p, const json_t *object)
{
	const char *name = cd_field_text(object, "bridge");
	struct core_vlans vlans = net_vlans_wanted(object, "vlans"), own = { 0 };
	const json_t *bridge = net_link(p, name);
	char self[NET_NAME_MAX + 8];
	json_t *step;

	if (!net_is(bridge, "kind", "bridge") || net_is_own(name)) {
		net_note(p, "problems",
			 "%s is not a bridge of the host: " NET_GUIDE("Make a bridge"), name);
		return;
	}
	if (net_number(bridge, "mtu") < net_number(object, "mtu"))
		net_note(p, "problems", "bridge %s has MTU %d, below %d", name,
			 net_number(bridge, "mtu"), net_number(object, "mtu"));
	NET_EACH(p->observed, "links", upper, link)
	if (net_is(link, "parent", name)) {
		core_vlan_add(&own, (unsigned)net_number(link, "id"));
		core_vlan_add(&vlans, (unsigned)net_number(link, "id"));
	}
	snprintf(self, sizeof(self), "%s self", name);
	net_vlans_add(p, self, bridge, &own);
	NET_EACH(p->observed, "links", port, link)
	if (net_is(link, "master", name) && !net_is_guest_port(link)) {
		net_vlans_add(p, port, link, &vlans);
		net_uplink_name(p, port);
	}
	if (net_flag(bridge, "filtering"))
		return;
	net_check_filtering(p, name);
	step = net_step(p, "ip", "link set dev %s type bridge vlan_filtering 1", name);
	undo_set(step, json_sprintf("ip link set dev %s type bridge vlan_filtering 0", name), true);
	json_object_set_new(step, "late", json_true());
}

static bool has_route(const json_t *owner, const char *entry)
{
	const size_t at = sizeof("00:00:00:00:00:00 dst");

	if (net_at(owner, "fdb", entry))
		return true;
	if (strchr(entry + at, ':')) /* IPv6 has several spellings */
		NET_EACH(owner, "fdb", other, unused)
	if (!strncmp(entry, other, at) && same_address(entry + at, other + at, false))
		return true;
	return false;
}

static void tenant_keep(struct net_planner *p, const json_t *object)
{
	const char *name = cd_field_text(object, "device");
	const char *peer = json_string_value(
		json_object_iter_value(json_object_iter(json_object_get(p->wanted, "tunnels"))));
	const json_t *link = net_link(p, name);

	bridge_keep(p, object, false);
	if (!link)
		net_step(p, "ip", "link add name %s type vxlan id %d dstport %d nolearning %s",
			 name, net_number(object, "vni"), NET_VXLAN_PORT,
			 peer && strchr(peer, ':') ? "local ::" : "udpcsum");
	own_link_keep(p, name, link, cd_field_text(object, "bridge"), net_number(object, "mtu"));
	NET_EACH(link, "fdb", entry, unused)
	if (!has_route(object, entry))
		net_step(p, "bridge", "fdb del %s dev %s self", entry, name);
	NET_EACH(object, "fdb", entry, unused)
	if (!has_route(link, entry))
		net_step(p, "bridge", "fdb %s %s dev %s self",
			 strncmp(entry, "00:00:00:00:00:00", 17) ? "replace" : "append", entry,
			 name);
	net_uplink_name(p, name);
}

static void host_network_find(struct net_planner *p, const json_t *object)
{
	const char *address = cd_field_text(object, "address");

	NET_EACH(p->observed, "links", name, link)
	NET_EACH(link, "addresses", have, unused)
	if (same_address(have, address, false))
		net_uplink_name(p, name);
	if (address[0] && !net_at(p->plan, "uplinks", p->subject))
		net_note(p, "problems", "no interface has the address %s", address);
}

static void pool_check(struct net_planner *p, const json_t *pool)
{
	char address[CORE_WORD_MAX];

	for (const char *list = cd_field_text(pool, "devices");
	     core_word_next(&list, "+", address);) {
		const char *problem = net_pci_problem(p->observed, pool, address);

		for (unsigned i = 0; problem && i < 2; i++)
			net_note(p, i ? "faults" : "problems", "device %s %s", address, problem);
	}
}

void net_plan_object(struct net_planner *p, const json_t *object)
{
	if (net_is(object, "kind", "switch"))
		switch_keep(p, object);
	else if (net_is(object, "kind", "bridge"))
		host_bridge_keep(p, object);
	else if (net_is(object, "kind", "tenant"))
		tenant_keep(p, object);
	else if (net_is(object, "kind", "pci"))
		pool_check(p, object);
	else
		host_network_find(p, object);
	if (net_flag(object, "external"))
		net_check_carrier(p);
	net_check_vlans(p, object);
}

/*
 * The tap is a port like a guest's: in the probed VLANs, with the bridge's MTU, and with an address
 * so high that a bridge without a fixed address does not adopt it. The tap is its own subject, so
 * that its failure pauses no repair of the switch.
 */
void net_plan_probe_tap(struct net_planner *p, const json_t *object)
{
	const char *bridge = cd_field_text(object, "bridge"), *owner = p->subject;
	const bool hosted = net_is(object, "kind", "bridge");
	const struct core_vlans vlans = net_vlans_wanted(object, "probed");
	const unsigned hash = (unsigned)cl_hash64(0, bridge, strlen(bridge));
	char name[NET_NAME_MAX];
	const json_t *link;

	if (!json_object_get(object, "probed") ||
	    (hosted && !net_is(net_link(p, bridge), "kind", "bridge")))
		return;
	if (strlen(bridge) <= 11)
		snprintf(name, sizeof(name), "hfp-%.11s", bridge);
	else
		snprintf(name, sizeof(name), "hfp-%08x", hash);
	link = net_link(p, name);
	p->subject = name;
	if (!link)
		net_step(p, "ip",
			 "tuntap add dev %s mode tap\nlink set dev %s address "
			 "fe:%02x:%02x:%02x:%02x:%02x "
			 "txqueuelen 16384",
			 name, name, hash >> 24, hash >> 16 & 255, hash >> 8 & 255, hash & 255,
			 net_number(p->wanted, "node"));
	own_link_keep(p, name, link, bridge,
		      net_number(hosted ? net_link(p, bridge) : object, "mtu"));
	if (!net_is(object, "kind", "tenant"))
		net_vlans_set(p, name, net_is(link, "master", bridge) ? link : NULL, &vlans,
			      core_vlans_have(&vlans, NET_NATIVE_VLAN) ? NET_NATIVE_VLAN : 0);
	p->subject = owner;
	json_object_set_new(net_child(p->plan, "probes"), owner,
			    json_pack("{s:s s:i s:i}", "tap", name, "index",
				      net_number(link, "index"), "stp_ms",
				      net_number(net_link(p, bridge), "stp_ms")));
}
