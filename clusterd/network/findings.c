/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See findings.h. */
#include "clusterd/network/findings.h"

#include <errno.h>
#include <glob.h>
#include <stdlib.h>

#include "clusterd/network/network.h"
#include "clusterd/system/check.h"
#include "clusterd/system/clock.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"

#define LINK_MS 10000u /* for a new uplink to negotiate */

static const char *note(const json_t *outcome, const char *kind, const char *subject)
{
	return json_string_value(net_at(json_object_get(outcome, "plan"), kind, subject));
}

static const char *uplink_of(const json_t *outcome, const json_t *segment)
{
	const char *object = cd_field_text(segment, "object");
	const char *named = cd_field_text(
		net_at(json_object_get(outcome, "wanted"), "objects", object), "uplinks");
	const char *found = json_object_iter_key(
		json_object_iter(net_at(json_object_get(outcome, "plan"), "uplinks", object)));

	return named[0] || !found ? named : found;
}

static void segment_text(const json_t *outcome, const json_t *segment, enum net_verdict verdict,
			 char out[CORE_TEXT_MAX])
{
	const int tag = net_number(segment, "tag");
	const int len = snprintf(out, CORE_TEXT_MAX, "%.63s%s%.0d, uplink %.200s",
				 cd_field_text(segment, "name"), tag ? ", VLAN " : "", tag,
				 uplink_of(outcome, segment));

	if (verdict == NET_SHORT_MTU)
		snprintf(out + len, CORE_TEXT_MAX - (size_t)len, ": frames of MTU %d are lost",
			 net_number(segment, "mtu"));
	if (verdict == NET_UNHEARD)
		snprintf(out + len, CORE_TEXT_MAX - (size_t)len, ": no other node is reachable");
}

/* Returns the item, borrowed. */
static json_t *health_add(json_t *all, const char *name, int vlan, int health, const char *text)
{
	char key[CL_NAME_MAX + 16];

	snprintf(key, sizeof(key), "%s %d", name, vlan);
	json_object_set_new(all, key,
			    json_pack("{s:s s:i s:i s:s}", "name", name, "vlan", vlan, "health",
				      health, "text", text));
	return json_object_get(all, key);
}

static void bridges_add(json_t *all, const json_t *outcome)
{
	char text[CORE_TEXT_MAX];

	NET_EACH(json_object_get(outcome, "wanted"), "bridges", name, unused)
	{
		const char *fault = note(outcome, "faults", name);
		const json_t *uplinks = net_at(json_object_get(outcome, "plan"), "uplinks", name);

		snprintf(text, sizeof(text), "bridge %s%s%s", name, fault ? ": " : "",
			 fault ? fault : "");
		json_object_update_new(health_add(all, name, CORE_ALL_VLANS,
						  fault ? CORE_NET_DOWN : CORE_NET_UP, text),
				       json_pack("{s:b s:b}", "plain", 1, "no_uplink", !uplinks));
	}
}

json_t *net_health(const json_t *outcome)
{
	const json_t *wanted = json_object_get(outcome, "wanted");
	json_t *all = json_object();
	char text[CORE_TEXT_MAX];

	NET_EACH(wanted, "objects", name, object)
	{
		const char *fault = note(outcome, "faults", name);

		snprintf(text, sizeof(text), "%s%s%s", name, fault ? ": " : "", fault ? fault : "");
		health_add(all, name, CORE_ALL_VLANS, fault ? CORE_NET_DOWN : CORE_NET_UP, text);
	}
	NET_EACH(wanted, "segments", key, segment)
	{
		const enum net_verdict verdict = net_verdict(key, 0);
		const char *taken = note(outcome, "taken", key);

		segment_text(outcome, segment, verdict, text);
		if (taken)
			snprintf(text, sizeof(text), "%s: %s", cd_field_text(segment, "name"),
				 taken);
		if (!net_flag(segment, "tried"))
			health_add(all, cd_field_text(segment, "name"), net_number(segment, "vlan"),
				   taken     ? CORE_NET_DOWN
				   : verdict ? verdict != NET_WORKS
					     : -1,
				   text);
	}
	bridges_add(all, outcome);
	return all;
}

/* Left by ocf:holdfast:name. */
static void dns_errors_add(json_t *all)
{
	glob_t found;

	if (glob("/run/holdfast-name/*/error", 0, NULL, &found) != 0)
		return;
	for (size_t i = 0; i < found.gl_pathc; i++) {
		CL_CLEANUP_FREE char *text = NULL;

		if (cd_file_read(found.gl_pathv[i], 65536, &text, NULL) == 0 && text[0])
			json_object_setn_new(all, text, strcspn(text, "\n"), json_true());
	}
	globfree(&found);
}

static void notes_add(json_t *all, const json_t *outcome, const char *kind)
{
	char text[CORE_TEXT_MAX];

	NET_EACH(json_object_get(outcome, "plan"), kind, subject, what)
	{
		const json_t *port = net_at(json_object_get(outcome, "wanted"), "ports", subject);

		snprintf(text, sizeof(text), "%s%s: %s", port ? "VM " : "",
			 port ? cd_field_text(port, "vm") : subject, json_string_value(what));
		json_object_set_new(all, text, json_true());
	}
}

json_t *net_warnings(const json_t *outcome)
{
	const json_t *wanted = json_object_get(outcome, "wanted");
	json_t *all = json_object();
	char text[CORE_TEXT_MAX];

	dns_errors_add(all);
	notes_add(all, outcome, "problems");
	notes_add(all, outcome, "warnings");
	NET_EACH(wanted, "segments", key, segment)
	if (net_looped(key)) {
		snprintf(text, sizeof(text), "%s: the network behind uplink %s has a loop",
			 cd_field_text(segment, "object"), uplink_of(outcome, segment));
		json_object_set_new(all, text, json_true());
	}
	return all;
}

/* Only what running VMs use, and what worked before the change, has to work after it. */
static bool must_work(const struct core_state *st, const json_t *wanted, const json_t *segment)
{
	const struct core_netdef *tried = &st->netdef_tried;
	const char *name = cd_field_text(segment, "name");
	char key[CL_NAME_MAX + 16];

	snprintf(key, sizeof(key), "%s %d", name, net_number(segment, "vlan"));
	return (tried->kind == CORE_NETDEF_SWITCH ? net_is(segment, "object", tried->name)
						  : net_flag(segment, "tried")) &&
	       net_flag(net_at(wanted, "segments", key), "used") && !st->networks.round.force &&
	       core_netdef_find(st, name) &&
	       !core_net_health(st, name, (uint16_t)net_number(segment, "vlan"),
				st->networks.round.node);
}

int net_trial_result(const struct core_state *st, const json_t *outcome, uint64_t since_ms,
		     char why[CORE_TEXT_MAX])
{
	const json_t *wanted = json_object_get(outcome, "wanted");
	const char *problem =
		net_plan_problem(wanted, json_object_get(outcome, "plan"), st->netdef_tried.name);
	int result = CORE_NET_APPLIED;

	if (problem)
		return cd_check_fail(why, CORE_TEXT_MAX, CORE_NET_REJECTED, "%s", problem);
	NET_EACH(wanted, "segments", key, segment)
	{
		const char *fault = note(outcome, "faults", cd_field_text(segment, "object"));
		const enum net_verdict verdict = fault ? NET_UNKNOWN : net_verdict(key, since_ms);

		if (!must_work(st, wanted, segment))
			continue;
		if (fault && cd_now_ms() - since_ms > LINK_MS)
			return cd_check_fail(why, CORE_TEXT_MAX, CORE_NET_REJECTED, "%s", fault);
		if (verdict > NET_WORKS) {
			segment_text(outcome, segment, verdict, why);
			return CORE_NET_REJECTED;
		}
		result = verdict ? result : 0;
	}
	return result;
}

int cd_network_connect(const char *vm, char *error, size_t cap_bytes)
{
	json_auto_t *outcome = net_converge();
	const char *problem = note(outcome, "problems", NET_RULES);

	if (!outcome)
		return cd_check_fail(error, cap_bytes, -ETIMEDOUT,
				     "the node's network configuration takes too long");
	NET_EACH(json_object_get(outcome, "wanted"), "ports", tap, port)
	if (!problem && net_is(port, "vm", vm))
		problem = note(outcome, "problems", tap);
	return problem ? cd_check_fail(error, cap_bytes, -ENETDOWN, "cannot connect a NIC: %s",
				       problem)
		       : 0;
}

json_t *cd_network_describe(const char *node)
{
	json_auto_t *outcome = net_outcome();
	json_t *observed = net_observe();

	if (!observed)
		return json_pack("{s:b s:s}", "ok", 0, "error",
				 "cannot read the node's network devices");
	net_pci_observe(observed, NULL);
	net_applied_merge(observed, json_object_get(outcome, "applied"));
	return json_pack("{s:b s:{s:s s:o s:o* s:O* s:O* s:o s:o}}", "ok", 1, "network", "node",
			 node, "observed", observed, "drops",
			 net_is(observed, "rules", "") ? NULL : net_drops(), "ports",
			 net_at(outcome, "wanted", "ports"), "uplinks",
			 net_at(outcome, "plan", "uplinks"), "health", net_health(outcome),
			 "warnings", net_warnings(outcome));
}

json_t *cd_network_facts(void)
{
	json_auto_t *outcome = net_outcome();
	json_t *warnings = net_warnings(outcome);

	notes_add(warnings, outcome, "advice");
	return json_pack("{s:o s:o}", "health", net_health(outcome), "warnings", warnings);
}
