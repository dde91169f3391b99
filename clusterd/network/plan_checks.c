/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the host's own devices and settings do to the VMs' frames. Nothing here changes the host. */
#include "clusterd/network/plan_int.h"

void net_check_carrier(struct net_planner *p)
{
	const char *dead = NULL;
	bool works = false;

	NET_EACH(json_object_get(p->plan, "uplinks"), p->subject, name, unused)
	{
		works |= net_flag(net_link(p, name), "carrier");
		dead = name;
		NET_EACH(p->observed, "links", member, link)
		if (net_is(link, "master", name) &&
		    core_list_has("down no-lacp-partner", cd_field_text(link, "member")))
			net_note(p, "warnings", "team member %s: %s", member,
				 cd_field_text(link, "member"));
	}
	if (works)
		return;
	if (dead)
		net_note(p, "faults", "uplink %s has no link", dead);
	else if (net_at(p->plan, "problems", p->subject))
		net_note(p, "faults", "%s",
			 json_string_value(net_at(p->plan, "problems", p->subject)));
	else
		net_note(p, "faults", "the node has no uplink");
}

/*
 * The kernel gives a tagged frame to a VLAN device of the interface on which the frame arrives,
 * even if that device is down, before the interface's bond or bridge sees the frame.
 */
static const char *uplink_below(const struct net_planner *p, const json_t *device)
{
	const json_t *uplinks = net_at(p->plan, "uplinks", p->subject);
	const char *parent = cd_field_text(device, "parent"),
		   *bond = cd_field_text(net_link(p, parent), "master");

	if (!net_is(device, "kind", "vlan") || net_flag(device, "service_tag"))
		return NULL;
	return json_object_get(uplinks, parent) ? parent
	       : json_object_get(uplinks, bond) ? bond
						: NULL;
}

static void vlan_taken(struct net_planner *p, const json_t *object, const char *device,
		       const char *uplink, int vlan)
{
	const char *owner = p->subject;
	char text[CORE_TEXT_MAX], remedy[64] = "remove that device";
	bool probed = false;

	if (net_is(object, "kind", "bridge"))
		snprintf(remedy, sizeof(remedy), "replace that device with %.15s.%d",
			 cd_field_text(object, "bridge"), vlan);
	snprintf(text, sizeof(text),
		 "the host's device %.15s takes VLAN %d from uplink %.15s, so VMs receive nothing "
		 "in "
		 "it; %s: " NET_GUIDE("Make a bridge"),
		 device, vlan, uplink, remedy);
	NET_EACH(p->wanted, "segments", key, segment)
	if (net_is(segment, "object", owner) && net_number(segment, "tag") == vlan) {
		json_object_set_new(net_child(p->plan, "taken"), key, json_string(text));
		probed = true;
	}
	/* Only a trunk has the VLAN, perhaps as part of a range that the guest does not use. */
	p->subject = device;
	if (!probed)
		net_note(p, "warnings", "a trunk on switch %s: %s", owner, text);
	p->subject = owner;
}

void net_check_vlans(struct net_planner *p, const json_t *object)
{
	const struct core_vlans vlans = net_vlans_wanted(object, "vlans");

	if (!core_list_has("switch bridge", cd_field_text(object, "kind")))
		return;
	NET_EACH(p->observed, "links", name, link)
	{
		const char *uplink = uplink_below(p, link);
		const int vlan = net_number(link, "id");

		if (uplink && vlan != NET_NATIVE_VLAN && core_vlans_have(&vlans, (unsigned)vlan))
			vlan_taken(p, object, name, uplink, vlan);
	}
}

/* A bridge without a VLAN filter keeps no record of tags, so every guest may be using them. */
void net_check_filtering(struct net_planner *p, const char *bridge)
{
	NET_EACH(p->observed, "links", name, link)
	{
		const json_t *port = net_at(p->wanted, "ports", name);

		if (net_is(link, "master", bridge) && net_is_guest_port(link) && !net_is_own(name))
			json_object_set_new(
				net_child(net_child(p->plan, "affected"), p->subject), name,
				port ? json_sprintf("NIC %d of VM %s", net_number(port, "nic"),
						    cd_field_text(port, "vm"))
				     : json_sprintf("port %s", name));
	}
}

/* A dummy port only keeps a local bridge up. */
static bool is_uplink(const json_t *link, const char *bridge)
{
	return net_is(link, "master", bridge) && !net_is_guest_port(link) &&
	       !net_is(link, "kind", "dummy");
}

/* A bond or VLAN device passes on the carrier of the interfaces below it. */
static void plain_bridge_check(struct net_planner *p)
{
	const json_t *bridge = net_link(p, p->subject);

	NET_EACH(net_is(bridge, "kind", "bridge") ? p->observed : NULL, "links", name, link)
	if (is_uplink(link, p->subject))
		net_uplink_name(p, name);
	if (!net_at(p->plan, "uplinks", p->subject))
		return;
	if (!net_flag(bridge, "up"))
		net_note(p, "faults", "the bridge is down");
	net_check_carrier(p);
}

/* "warnings" for a bridge in use, "advice" for one that VMs may get, or NULL. */
static const char *concern(const struct net_planner *p, const char *bridge)
{
	if (net_at(p->wanted, "bridges", bridge))
		return "warnings";
	NET_EACH(p->wanted, "objects", name, object)
	if (net_is(object, "bridge", bridge))
		return "warnings";
	NET_EACH(p->observed, "links", name, link)
	if (is_uplink(link, bridge))
		return "advice";
	return NULL;
}

static void settings_check(struct net_planner *p, const char *name, const json_t *bridge)
{
	const char *kind = concern(p, name);
	char subject[48];

	if (!kind)
		return;
	snprintf(subject, sizeof(subject), "bridge %.15s", name);
	p->subject = subject;
	if (net_number(bridge, "stp_ms"))
		net_note(
			p, kind,
			"STP is on, so a VM has no network for %d s after each start or migration; "
			"turn STP off: " NET_GUIDE("Make a bridge"),
			net_number(bridge, "stp_ms") / 1000);
	NET_EACH(p->observed, "netfilter", setting, on)
	{
		p->subject = setting;
		if (json_is_true(on))
			net_note(p, kind,
				 "the host's firewall filters the VMs' packets, and Docker's rules "
				 "drop them; set net.bridge.%s=0: " NET_GUIDE("Host firewalls"),
				 setting);
	}
	snprintf(subject, sizeof(subject), "nf_call_iptables of %.15s", name);
	p->subject = subject;
	if (net_flag(bridge, "netfilter") && json_object_get(p->observed, "netfilter"))
		net_note(p, kind,
			 "the host's firewall filters the VMs' packets; set the bridge's "
			 "nf_call_iptables and nf_call_ip6tables to 0: " NET_GUIDE(
				 "Host firewalls"));
	p->subject = "";
}

void net_check_bridges(struct net_planner *p)
{
	NET_EACH(p->wanted, "bridges", name, unused)
	{
		p->subject = name;
		plain_bridge_check(p);
	}
	NET_EACH(p->observed, "links", name, link)
	if (net_is(link, "kind", "bridge"))
		settings_check(p, name, link);
}
