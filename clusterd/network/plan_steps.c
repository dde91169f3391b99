/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The parts of a plan. */
#include <stdarg.h>

#include "clusterd/network/plan_int.h"

json_t *net_step(struct net_planner *p, const char *tool, const char *format, ...)
{
	json_t *step;
	va_list ap;

	va_start(ap, format);
	step = json_pack("{s:s s:s s:o}", "subject", p->subject, "tool", tool, "line",
			 json_vsprintf(format, ap));
	va_end(ap);
	json_array_append_new(json_object_get(p->plan, "steps"), step);
	return step;
}

void net_note(struct net_planner *p, const char *kind, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	if (!net_at(p->plan, kind, p->subject))
		json_object_set_new(net_child(p->plan, kind), p->subject,
				    json_vsprintf(format, ap));
	va_end(ap);
}

void net_uplink_name(struct net_planner *p, const char *name)
{
	json_object_set_new(net_child(net_child(p->plan, "uplinks"), p->subject), name,
			    json_true());
}

struct core_vlans net_vlans_wanted(const json_t *object, const char *key)
{
	struct core_vlans set = { 0 };

	NET_EACH(object, key, list, unused)
	(void)core_vlans_add(&set, list);
	return set;
}

static struct core_vlans vlans_of(const json_t *link, const char *key)
{
	struct core_vlans set = { 0 };

	(void)core_vlans_add(&set, cd_field_text(link, key));
	return set;
}

static void ranges_step(struct net_planner *p, const char *verb, const char *device,
			struct core_vlans set, const struct core_vlans *except)
{
	for (size_t i = 0; i < CL_ARRAY_LEN(set.bits); i++)
		set.bits[i] &= ~except->bits[i];
	for (unsigned first, last = 0; core_vlans_next(&set, &first, &last);)
		net_step(p, "bridge", "vlan %s dev %s vid %u%s%.0u", verb, device, first,
			 last > first ? "-" : "", last > first ? last : 0);
}

void net_vlans_add(struct net_planner *p, const char *device, const json_t *have,
		   const struct core_vlans *tagged)
{
	const struct core_vlans present = vlans_of(have, "vlans");

	ranges_step(p, "add", device, *tagged, &present);
}

void net_vlans_set(struct net_planner *p, const char *device, const json_t *have,
		   const struct core_vlans *tagged, unsigned pvid)
{
	struct core_vlans all = *tagged, right = vlans_of(have, "tagged");
	const bool untagged =
		net_number(have, "pvid") == (int)pvid && !core_vlans_have(&right, pvid);

	core_vlan_add(&all, pvid);
	core_vlan_add(&right, pvid);
	ranges_step(p, "del", device, vlans_of(have, "vlans"), &all);
	ranges_step(p, "add", device, *tagged, &right);
	if (pvid && !untagged)
		net_step(p, "bridge", "vlan add dev %s vid %u pvid untagged", device, pvid);
}
