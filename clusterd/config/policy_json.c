/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See policy_json.h.  Nodes have names here and ids in the core.  What belongs together (a limit and its
 * period, a group and how strict it is) is set together: a missing part gets its default.
 */
#include "clusterd/config/policy_json.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "clusterd/config/quantity_json.h"

static const char *const rung_names[] = { [CORE_RUNG_LIVE] = "live",
					  [CORE_RUNG_QUICK] = "quick",
					  [CORE_RUNG_SHUTDOWN] = "shutdown" };

static json_t *node_names(const struct core_state *st, const struct core_vm_policy *p, bool possible)
{
	json_t *list = json_array();

	for (unsigned i = 0; i < CL_NODES_MAX; i++) {
		unsigned id = possible ? i + 1 : p->preferred[i];

		if (possible ? (p->possible & CORE_NODE_BIT(id)) != 0 : id != 0)
			json_array_append_new(list, json_string(st->nodes[id].name));
	}
	return list;
}

static const char *enlightenments_name(uint8_t hyperv)
{
	return hyperv ? "hyperv" : "none";
}

static const char *bus_name(uint8_t scsi)
{
	return scsi ? "scsi" : "virtio";
}

json_t *cd_policy_json(const struct core_state *st, const struct core_vm_policy *p)
{
	char failback[24] = "never";
	json_t *json;

	if (p->failback == CORE_FAILBACK_IMMEDIATE)
		snprintf(failback, sizeof(failback), "immediate");
	else if (p->failback == CORE_FAILBACK_WINDOW)
		snprintf(failback, sizeof(failback), "%02u-%02u", p->failback_from, p->failback_to);
	json = json_pack("{s:s s:o s:o s:o s:b s:o s:I s:s s:i s:s s:I}", "priority",
			 core_priority_name(p->priority), "preferred", node_names(st, p, false),
			 "possible", node_names(st, p, true), "anti_affinity",
			 p->apart[0] ? json_string(p->apart) : json_null(), "anti_affinity_hard",
			 p->apart_hard, "failover_limit",
			 p->failover_limit == CORE_LIMIT_AUTO ? json_null() :
								json_integer(p->failover_limit),
			 "failover_period_s", (json_int_t)p->failover_period_s, "failback", failback,
			 "restart_wait_s", (int)p->restart_wait_s, "drain", core_rung_name(p->drain),
			 "max_pause_ms", (json_int_t)p->max_pause_ms);
	if (core_policy_fields(st->level) & CORE_SET_ISOLATION)
		json_object_set_new(json, "isolation_s", json_integer((json_int_t)p->isolation_s));
	if (core_policy_fields(st->level) & CORE_SET_MANAGER)
		json_object_set_new(json, "managed_by", json_string(core_manager_name(p->manager)));
	if (core_policy_fields(st->level) & CORE_SET_TOGETHER)
		json_object_set_new(json, "affinity", p->together[0] ? json_string(p->together) : json_null());
	if (core_policy_fields(st->level) & CORE_SET_AGENT)
		json_object_update_new(json, json_pack("{s:b s:s s:I}", "guest_agent", p->agent, "on_panic", core_panic_name(p->on_panic),
						       "heartbeat_s", (json_int_t)p->heartbeat_s));
	if (core_policy_fields(st->level) & CORE_SET_CPU)
		json_object_set_new(json, "cpu", json_string(cl_cpu_level_name(p->cpu)));
	if (core_policy_fields(st->level) & CORE_SET_MEMORY_ALL) {
		json_object_set_new(json, "memory_min_mib", p->memory_min_mib ? json_integer((json_int_t)p->memory_min_mib) : json_null());
		json_object_set_new(json, "memory_max_mib", p->memory_max_mib ? json_integer((json_int_t)p->memory_max_mib) : json_null());
		json_object_set_new(json, "memory_buffer", json_integer(p->memory_buffer));
		json_object_set_new(json, "memory_weight", json_integer(p->memory_weight));
	}
	if (core_policy_fields(st->level) & CORE_SET_NUMA)
		json_object_set_new(json, "numa", p->numa ? json_integer(p->numa) : json_null());
	if (core_policy_fields(st->level) & CORE_SET_HYPERV)
		json_object_set_new(json, "enlightenments", json_string(enlightenments_name(p->hyperv)));
	if (core_policy_fields(st->level) & CORE_SET_TEMPLATE)
		json_object_set_new(json, "template", json_boolean(p->template));
	if (core_policy_fields(st->level) & CORE_SET_NETBOOT)
		json_object_set_new(json, "netboot", json_boolean(p->netboot));
	if (core_policy_fields(st->level) & CORE_SET_CHECK)
		json_object_set_new(json, "service_check", p->check[0] ? json_string(p->check) : json_null());
	if (core_policy_fields(st->level) & CORE_SET_SCSI)
		json_object_set_new(json, "disk_bus", json_string(bus_name(p->scsi)));
	return json;
}

/* ---- reading -------------------------------------------------------------------------------- */

struct reading {
	const struct core_state *st;
	const char *key;
	const json_t *value;
	struct core_vm_policy *p;
	char *error;
	size_t cap_bytes;
};

static int wrong(const struct reading *r, const char *allowed)
{
	char *seen = json_dumps(r->value, JSON_ENCODE_ANY | JSON_COMPACT);

	snprintf(r->error, r->cap_bytes, "%s %.60s: allowed %s", r->key, seen ? seen : "?", allowed);
	free(seen);
	return -EINVAL;
}

static int number(const struct reading *r, json_int_t min, json_int_t max, json_int_t *ret_value)
{
	char allowed[80];

	if (cd_quantity_read(r->value, cd_quantity_unit(r->key), ret_value) && *ret_value >= min && *ret_value <= max)
		return 0;
	snprintf(allowed, sizeof(allowed), "%lld to %lld", (long long)min, (long long)max);
	return wrong(r, allowed);
}

static int flag(const struct reading *r, bool *ret_value)
{
	*ret_value = json_is_true(r->value);
	return json_is_boolean(r->value) ? 0 : wrong(r, "true, false");
}

/* One of the names of 0 to last. */
static int named(const struct reading *r, const char *(*name)(uint8_t value), uint8_t last, const char *allowed, uint8_t *ret_value)
{
	const char *text = json_string_value(r->value);

	for (uint8_t i = 0; text && i <= last; i++) {
		if (strcmp(name(i), text) != 0)
			continue;
		*ret_value = i;
		return 0;
	}
	return wrong(r, allowed);
}

static int read_priority(const struct reading *r)
{
	return named(r, core_priority_name, CORE_PRIORITY_HIGH, "high, medium, low, none", &r->p->priority);
}

static int read_manager(const struct reading *r)
{
	return named(r, core_manager_name, CORE_MANAGER_PACEMAKER, "cluster, pacemaker", &r->p->manager);
}

static int read_cpu(const struct reading *r)
{
	return named(r, cl_cpu_level_name, CL_CPU_LEVELS - 1, "cluster, x86-64-v2, x86-64-v3, host", &r->p->cpu);
}

static int read_numa(const struct reading *r)
{
	json_int_t v = 0;

	if (!json_is_null(r->value) && number(r, 1, CORE_NUMA_MAX, &v) < 0)
		return -EINVAL;
	r->p->numa = (uint8_t)v;
	return 0;
}

static int read_enlightenments(const struct reading *r)
{
	uint8_t v = 0;
	int rc = named(r, enlightenments_name, 1, "none, hyperv", &v);

	r->p->hyperv = v;
	return rc;
}

static int read_bus(const struct reading *r)
{
	uint8_t v = 0;
	int rc = named(r, bus_name, 1, "virtio, scsi", &v);

	r->p->scsi = v;
	return rc;
}

static int read_nodes(const struct reading *r)
{
	bool possible = strcmp(r->key, "possible") == 0;
	const json_t *name;
	core_nodes set = 0;
	size_t i;

	if (!json_is_array(r->value) || json_array_size(r->value) > CL_NODES_MAX)
		return wrong(r, "a list of up to 16 nodes");
	memset(r->p->preferred, 0, possible ? 0 : sizeof(r->p->preferred));
	json_array_foreach(r->value, i, name) {
		const char *text = json_string_value(name);
		const struct core_node *n = text ? core_node_find(r->st, text) : NULL;

		if (!n) {
			snprintf(r->error, r->cap_bytes, "%s: there is no node '%.64s'", r->key,
				 text ? text : "?");
			return -ENOENT;
		}
		if (set & CORE_NODE_BIT(n->id))
			return wrong(r, "each node once");
		set |= CORE_NODE_BIT(n->id);
		if (!possible)
			r->p->preferred[i] = n->id;
	}
	if (possible)
		r->p->possible = set;
	return 0;
}

static int read_group(const struct reading *r)
{
	const char *text = json_string_value(r->value);

	if (!json_is_null(r->value) && (!text || !cl_name_valid(text)))
		return wrong(r, "a name (1 to 63 of A-Z a-z 0-9 . _ -) or null");
	if (strcmp(r->key, "affinity") == 0)
		snprintf(r->p->together, sizeof(r->p->together), "%s", text ? text : "");
	else
		snprintf(r->p->apart, sizeof(r->p->apart), "%s", text ? text : "");
	return 0;
}

static int read_hard(const struct reading *r)
{
	return flag(r, &r->p->apart_hard);
}

static int read_template(const struct reading *r)
{
	return flag(r, &r->p->template);
}

static int read_netboot(const struct reading *r)
{
	return flag(r, &r->p->netboot);
}

static int read_check(const struct reading *r)
{
	const char *text = json_string_value(r->value);

	if (!json_is_null(r->value) && (!text || !cl_unit_valid(text)))
		return wrong(r, "a unit's name (1 to 63 of A-Z a-z 0-9 . _ - @ :) or null");
	snprintf(r->p->check, sizeof(r->p->check), "%s", text ? text : "");
	return 0;
}

static int read_limit(const struct reading *r)
{
	json_int_t v = CORE_LIMIT_AUTO;

	if (!json_is_null(r->value) && number(r, 0, CORE_LIMIT_MAX, &v) < 0)
		return -EINVAL;
	r->p->failover_limit = (uint8_t)v;
	return 0;
}

static int read_period(const struct reading *r)
{
	json_int_t v;
	int rc = number(r, 1, CORE_PERIOD_MAX_S, &v);

	r->p->failover_period_s = rc < 0 ? CORE_PERIOD_S : (uint32_t)v;
	return rc;
}

static int read_failback(const struct reading *r)
{
	const char *text = json_string_value(r->value);
	unsigned from, to;
	char end;

	if (text && strcmp(text, "never") == 0) {
		r->p->failback = CORE_FAILBACK_NEVER;
		return 0;
	}
	if (text && strcmp(text, "immediate") == 0) {
		r->p->failback = CORE_FAILBACK_IMMEDIATE;
		return 0;
	}
	if (!text || sscanf(text, "%2u-%2u%c", &from, &to, &end) != 2 || from > 23 || to > 23 ||
	    from == to)
		return wrong(r, "never, immediate, or hours of the day in UTC as 22-05");
	r->p->failback = CORE_FAILBACK_WINDOW;
	r->p->failback_from = (uint8_t)from;
	r->p->failback_to = (uint8_t)to;
	return 0;
}

static int read_wait(const struct reading *r)
{
	json_int_t v;
	int rc = number(r, 0, CORE_RESTART_WAIT_MAX_S, &v);

	r->p->restart_wait_s = rc < 0 ? 0 : (uint16_t)v;
	return rc;
}

static int read_drain(const struct reading *r)
{
	const char *text = json_string_value(r->value);

	for (uint8_t i = 0; text && i < CL_ARRAY_LEN(rung_names); i++) {
		if (!rung_names[i] || strcmp(rung_names[i], text) != 0)
			continue;
		r->p->drain = i;
		return 0;
	}
	return wrong(r, "live, quick, shutdown");
}

static int read_pause(const struct reading *r)
{
	json_int_t v;
	int rc = number(r, 0, CORE_MAX_PAUSE_MAX_MS, &v);

	r->p->max_pause_ms = rc < 0 ? 0 : (uint32_t)v;
	return rc;
}

static int read_isolation(const struct reading *r)
{
	json_int_t v;
	int rc = number(r, 0, CORE_ISOLATION_MAX_S, &v);

	r->p->isolation_s = rc < 0 ? 0 : (uint32_t)v;
	return rc;
}

static int read_panic(const struct reading *r)
{
	return named(r, core_panic_name, CORE_PANIC_PAUSE, "restart, stop, pause", &r->p->on_panic);
}

static int read_heartbeat(const struct reading *r)
{
	json_int_t v;
	int rc = number(r, 0, CORE_HEARTBEAT_MAX_S, &v);

	r->p->heartbeat_s = rc < 0 ? 0 : (uint32_t)v;
	return rc;
}

static int read_agent(const struct reading *r)
{
	return flag(r, &r->p->agent);
}

static int read_memory(const struct reading *r)
{
	uint32_t *to = strcmp(r->key, "memory_min_mib") == 0 ? &r->p->memory_min_mib : &r->p->memory_max_mib;
	json_int_t v = 0;

	if (!json_is_null(r->value) && number(r, CORE_MEMORY_MIB_MIN, CORE_MEMORY_MIB_MAX, &v) < 0)
		return -EINVAL;
	*to = (uint32_t)v;
	return 0;
}

static int read_buffer(const struct reading *r)
{
	json_int_t v;
	int rc = number(r, 0, CORE_MEMORY_BUFFER_MAX, &v);

	r->p->memory_buffer = rc < 0 ? 0 : (uint16_t)v;
	return rc;
}

static int read_weight(const struct reading *r)
{
	json_int_t v;
	int rc = number(r, 0, CORE_MEMORY_WEIGHT_MAX, &v);

	r->p->memory_weight = rc < 0 ? 0 : (uint8_t)v;
	return rc;
}

static const struct {
	const char *key;
	uint32_t bit;
	int (*read)(const struct reading *r);
} members[] = {
	{ "priority", CORE_SET_PRIORITY, read_priority },
	{ "preferred", CORE_SET_PREFERRED, read_nodes },
	{ "possible", CORE_SET_POSSIBLE, read_nodes },
	{ "anti_affinity", CORE_SET_APART, read_group },
	{ "anti_affinity_hard", CORE_SET_APART, read_hard },
	{ "failover_limit", CORE_SET_LIMIT, read_limit },
	{ "failover_period_s", CORE_SET_LIMIT, read_period },
	{ "failback", CORE_SET_FAILBACK, read_failback },
	{ "restart_wait_s", CORE_SET_RESTART_WAIT, read_wait },
	{ "drain", CORE_SET_DRAIN, read_drain },
	{ "max_pause_ms", CORE_SET_MAX_PAUSE, read_pause },
	{ "isolation_s", CORE_SET_ISOLATION, read_isolation },
	{ "managed_by", CORE_SET_MANAGER, read_manager },
	{ "affinity", CORE_SET_TOGETHER, read_group },
	{ "guest_agent", CORE_SET_AGENT, read_agent },
	{ "cpu", CORE_SET_CPU, read_cpu },
	{ "memory_min_mib", CORE_SET_MEMORY_MIN, read_memory },
	{ "memory_max_mib", CORE_SET_MEMORY_MAX, read_memory },
	{ "memory_buffer", CORE_SET_MEMORY_BUFFER, read_buffer },
	{ "memory_weight", CORE_SET_MEMORY_WEIGHT, read_weight },
	{ "on_panic", CORE_SET_PANIC, read_panic },
	{ "heartbeat_s", CORE_SET_HEARTBEAT, read_heartbeat },
	{ "numa", CORE_SET_NUMA, read_numa },
	{ "enlightenments", CORE_SET_HYPERV, read_enlightenments },
	{ "template", CORE_SET_TEMPLATE, read_template },
	{ "netboot", CORE_SET_NETBOOT, read_netboot },
	{ "service_check", CORE_SET_CHECK, read_check },
	{ "disk_bus", CORE_SET_SCSI, read_bus },
};

int cd_policy_read(const struct core_state *st, const json_t *json, struct core_vm_policy *ret_policy,
		   uint32_t *ret_set, char *error, size_t cap_bytes)
{
	struct core_vm_policy policy = { .failover_limit = CORE_LIMIT_AUTO,
					 .failover_period_s = CORE_PERIOD_S };
	struct reading r = { .st = st, .p = &policy, .error = error, .cap_bytes = cap_bytes };
	uint32_t set = 0;

	if (json && !json_is_object(json)) {
		snprintf(error, cap_bytes, "policy: an object is needed");
		return -EINVAL;
	}
	json_object_foreach((json_t *)json, r.key, r.value) {
		unsigned i = 0;
		int rc;

		while (i < CL_ARRAY_LEN(members) && strcmp(members[i].key, r.key) != 0)
			i++;
		if (i == CL_ARRAY_LEN(members)) {
			snprintf(error, cap_bytes, "policy: '%.40s' is not known", r.key);
			return -EINVAL;
		}
		if (!(core_policy_fields(st->level) & members[i].bit)) {
			snprintf(error, cap_bytes, "%s: not before all nodes know it: `clusterctl cluster level`", r.key);
			return -EINVAL;
		}
		rc = members[i].read(&r);
		if (rc < 0)
			return rc;
		set |= members[i].bit;
	}
	*ret_policy = policy;
	*ret_set = set;
	return 0;
}
