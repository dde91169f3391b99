/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Between the files that make a plan. */
#ifndef CD_NETWORK_PLAN_INT_H
#define CD_NETWORK_PLAN_INT_H

#include "clusterd/network/model.h"

struct net_planner {
	const json_t *wanted, *observed;
	json_t *plan;
	json_t *kept;	     /* the links that are wanted, with their masters */
	const char *subject; /* the object or tap that is being planned */
};

static inline const json_t *net_link(const struct net_planner *p, const char *name)
{
	return net_at(p->observed, "links", name);
}

/* A port of a VM or a container. */
static inline bool net_is_guest_port(const json_t *link)
{
	return core_list_has("tun veth", cd_field_text(link, "kind"));
}

/* ---- plan_steps.c ---- */
/* Returns the step, borrowed. */
json_t *net_step(struct net_planner *p, const char *tool, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
/* kind: "problems", "faults", "warnings" or "advice". The subject's first note stays. */
void net_note(struct net_planner *p, const char *kind, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
/* Records an uplink of the subject. */
void net_uplink_name(struct net_planner *p, const char *name);
/* The VLANs in the keys of a member of the object. */
struct core_vlans net_vlans_wanted(const json_t *object, const char *key);
/* Only adds, as on a device of the host. `have` is the port as observed, or NULL for a new one. */
void net_vlans_add(struct net_planner *p, const char *device, const json_t *have,
		   const struct core_vlans *tagged);
void net_vlans_set(struct net_planner *p, const char *device, const json_t *have,
		   const struct core_vlans *tagged, unsigned pvid);

/* ---- plan_objects.c ---- */
void net_plan_object(struct net_planner *p, const json_t *object);
/* After the object: the tap by which probes enter and leave its bridge. */
void net_plan_probe_tap(struct net_planner *p, const json_t *object);

/* ---- plan_checks.c: notes, but no steps ---- */
/* After the subject's uplinks are named. */
void net_check_carrier(struct net_planner *p);
/* Likewise: VLANs of the switch that the host's own devices take from an uplink. */
void net_check_vlans(struct net_planner *p, const json_t *object);
/* Before VLAN filtering begins: the ports that would lose their tagged frames. */
void net_check_filtering(struct net_planner *p, const char *bridge);
/* The links of plain bridges, and the settings of the host that harm VMs on any bridge. */
void net_check_bridges(struct net_planner *p);

/* ---- plan_shaping.c ---- */
/* After the objects: limits, reservations and mirrors of all links. */
void net_plan_shaping(struct net_planner *p);

#endif
