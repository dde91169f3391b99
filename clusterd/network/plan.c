/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The steps from the observed to the wanted state: taps, leftovers, and the order of the rest. */
#include <stdlib.h>

#include "clusterd/network/plan_int.h"

/* A tap joins while it is down, because a new port is in the bridge's default VLAN. */
static void port_keep(struct net_planner *p, const json_t *port, const json_t *link)
{
	const char *name = cd_field_text(port, "bridge"), *tap = p->subject;
	const json_t *bridge = net_link(p, name);
	const bool joined = net_is(link, "master", name) && net_is(link, "alias", NET_MARK);
	const bool open = !net_flag(port, "down") &&
			  (!net_flag(port, "filtered") || net_flag(bridge, "filtering"));
	struct core_vlans trunk = { 0 };

	json_object_set_new(p->kept, tap, json_string(name));
	if (!net_is(bridge, "kind", "bridge") || (!open && !net_flag(port, "down")))
		net_note(p, "problems", "bridge %s is missing or does not filter VLANs", name);
	if (!joined && !net_flag(link, "up") && !net_is(link, "alias", NET_MARK))
		return; /* the vmm is still creating the tap */
	if (net_flag(link, "up") && (!joined || !open))
		net_step(p, "ip", "link set dev %s down alias " NET_MARK, tap);
	if (!net_is(bridge, "kind", "bridge"))
		return;
	if (!joined || net_number(link, "mtu") != net_number(bridge, "mtu"))
		net_step(p, "ip", "link set dev %s mtu %d master %s", tap,
			 net_number(bridge, "mtu"), name);
	(void)core_vlans_add(&trunk, cd_field_text(port, "trunk"));
	if (net_flag(port, "filtered"))
		net_vlans_set(p, tap, joined ? link : NULL, &trunk,
			      (unsigned)net_number(port, "vlan"));
	if (open && (!joined || !net_flag(link, "up")))
		json_object_set_new(net_step(p, "ip", "link set dev %s up", tap), "late",
				    json_true());
}

static void plain_port_keep(struct net_planner *p, const json_t *port, const json_t *link)
{
	const char *name = cd_field_text(port, "bridge");

	if (!net_is(net_link(p, name), "kind", "bridge"))
		net_note(p, "problems", "bridge %s does not exist: " NET_GUIDE("Make a bridge"),
			 name);
	else if (net_is(link, "master", "") && net_flag(link, "up"))
		net_step(p, "ip", "link set dev %s mtu %d master %s", p->subject,
			 net_number(net_link(p, name), "mtu"), name);
}

/* A NIC that is to join a VLAN that the host has taken stays as it is; the change fails. */
static bool port_refused(struct net_planner *p, const json_t *port)
{
	const json_t *why = net_at(p->plan, "taken", cd_field_text(port, "joins"));

	if (!why)
		return false;
	json_object_set_new(p->kept, p->subject, json_string(""));
	net_note(p, "problems", "%s", json_string_value(why));
	return true;
}

/* After the objects, because the rules name their uplinks and probe taps. */
static void rules_keep(struct net_planner *p)
{
	char *rules = net_rules(p->wanted, p->plan);

	p->subject = NET_RULES;
	if (!net_is(p->observed, "rules", rules))
		net_step(p, "nft", "%s", rules);
	free(rules);
}

static void leftovers_remove(struct net_planner *p)
{
	p->subject = "";
	NET_EACH(p->observed, "links", name, link)
	{
		if (json_object_get(p->kept, name))
			continue;
		if (net_is_own(name))
			net_step(p, "ip", "link del dev %s", name);
		else if (net_is(link, "alias", NET_MARK) && net_is(link, "kind", "tun"))
			net_step(p, "ip", "link set dev %s nomaster alias \"\"\nlink set dev %s up",
				 name, name);
		else if (net_is_own(cd_field_text(link, "master")))
			net_step(p, "ip", "link set dev %s nomaster", name);
	}
}

json_t *net_plan(const json_t *wanted, const json_t *observed)
{
	json_auto_t *kept = json_object(), *steps = json_array();
	struct net_planner p = { wanted, observed, json_pack("{s:O}", "steps", steps), kept,
				 NET_RULES };

	NET_EACH(wanted, "objects", name, object)
	{
		p.subject = name;
		net_plan_object(&p, object);
		net_plan_probe_tap(&p, object);
	}
	rules_keep(&p);
	net_check_bridges(&p);
	NET_EACH(wanted, "ports", tap, port)
	{
		p.subject = tap;
		if (!port_refused(&p, port) && net_link(&p, tap))
			(net_flag(port, "managed") ? port_keep
						   : plain_port_keep)(&p, port, net_link(&p, tap));
	}
	net_plan_shaping(&p);
	/* First: an old and a new uplink in one bridge would be a loop. */
	json_object_set_new(p.plan, "steps", json_array());
	leftovers_remove(&p);
	json_array_extend(json_object_get(p.plan, "steps"), steps);
	return p.plan;
}

const char *net_plan_problem(const json_t *wanted, const json_t *plan, const char *name)
{
	const json_t *problem =
		net_at(plan, "problems", net_at(wanted, "objects", NET_TRIED) ? NET_TRIED : name);

	/* While a network is tried, its old VLAN is still wanted, and may be the taken one. */
	NET_EACH(problem ? NULL : plan, "taken", key, why)
	{
		const json_t *segment = net_at(wanted, "segments", key);

		if (net_is(segment, "object", name) ||
		    (net_is(segment, "name", name) &&
		     net_flag(segment, "tried") == net_flag(wanted, "trying")))
			problem = why;
	}
	return json_string_value(problem ? problem : net_at(plan, "problems", NET_RULES));
}
