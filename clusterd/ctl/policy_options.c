/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A VM's policy on the command line, for `vm create` and `vm set`, and as `vm show` prints it.  Spelling only:
 * clusterd decides what is allowed.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/ctl/ctl.h"

enum option {
	PRIORITY,
	PREFERRED,
	POSSIBLE,
	ANTI_AFFINITY,
	FAILOVER_LIMIT,
	FAILBACK,
	RESTART_WAIT,
	DRAIN,
	MAX_PAUSE,
	ISOLATION,
	MANAGED_BY,
	AFFINITY,
	GUEST_AGENT,
	CPU,
	MEMORY_MIN,
	MEMORY_MAX,
	MEMORY_BUFFER,
	MEMORY_WEIGHT,
	ON_PANIC,
	HEARTBEAT,
	NUMA,
	ENLIGHTENMENTS,
	TEMPLATE,
	NETBOOT,
	SERVICE_CHECK,
	DISK_BUS,
};

const char *const ctl_policy_options[CTL_POLICY_OPTIONS] = {
	[PRIORITY] = "priority",
	[PREFERRED] = "preferred",
	[POSSIBLE] = "possible",
	[ANTI_AFFINITY] = "anti-affinity",
	[FAILOVER_LIMIT] = "failover-limit",
	[FAILBACK] = "failback",
	[RESTART_WAIT] = "restart-wait",
	[DRAIN] = "drain",
	[MAX_PAUSE] = "max-pause",
	[ISOLATION] = "isolation",
	[MANAGED_BY] = "managed-by",
	[AFFINITY] = "affinity",
	[GUEST_AGENT] = "guest-agent",
	[CPU] = "cpu",
	[MEMORY_MIN] = "memory-min",
	[MEMORY_MAX] = "memory-max",
	[MEMORY_BUFFER] = "memory-buffer",
	[MEMORY_WEIGHT] = "memory-weight",
	[ON_PANIC] = "on-panic",
	[HEARTBEAT] = "heartbeat",
	[NUMA] = "numa",
	[ENLIGHTENMENTS] = "enlightenments",
	[TEMPLATE] = "template",
	[NETBOOT] = "netboot",
	[SERVICE_CHECK] = "service-check",
	[DISK_BUS] = "disk-bus",
};

json_t *ctl_list(const char *text)
{
	json_t *list = json_array();

	for (size_t len = strcspn(text, ",");; len = strcspn(text, ",")) {
		json_array_append_new(list, json_stringn(text, len));
		if (!text[len])
			return list;
		text += len + 1;
	}
}

/* A comma may end it. */
static json_t *names(const char *text, const char *nobody)
{
	json_t *list;
	size_t last;

	if (strcmp(text, nobody) == 0)
		return json_array();
	list = ctl_list(text);
	last = json_array_size(list) - 1;
	if (!json_string_length(json_array_get(list, last)))
		json_array_remove(list, last);
	return list;
}

/* "GROUP", "GROUP,hard" or "none" */
static bool group(json_t *json, const char *text)
{
	const char *comma = strchr(text, ',');

	if (comma && strcmp(comma, ",hard") != 0 && strcmp(comma, ",soft") != 0)
		return false;
	json_object_set_new(json, "anti_affinity",
			    strcmp(text, "none") == 0 ?
				    json_null() :
				    json_stringn(text, comma ? (size_t)(comma - text) : strlen(text)));
	json_object_set_new(json, "anti_affinity_hard",
			    json_boolean(comma && strcmp(comma, ",hard") == 0));
	return true;
}

/* "N", "N/PERIOD", "auto" or "auto/PERIOD" */
static bool limit(json_t *json, const char *text)
{
	const char *slash = strchr(text, '/');
	uint64_t n = 0, ms = 0;
	char number[24];

	snprintf(number, sizeof(number), "%.*s", slash ? (int)(slash - text) : (int)strlen(text), text);
	if (strcmp(number, "auto") != 0 && ctl_number_parse(number, 0, INT32_MAX, &n) < 0)
		return false;
	if (slash && (ctl_period_parse(slash + 1, 1000, &ms) < 0 || ms % 1000))
		return false;
	json_object_set_new(json, "failover_limit",
			    strcmp(number, "auto") == 0 ? json_null() : json_integer((json_int_t)n));
	if (slash)
		json_object_set_new(json, "failover_period_s", json_integer((json_int_t)(ms / 1000)));
	return true;
}

static bool seconds(json_t *json, const char *key, const char *text)
{
	uint64_t ms;

	return ctl_period_parse(text, 1000, &ms) == 0 && ms % 1000 == 0 &&
	       json_object_set_new(json, key, json_integer((json_int_t)(ms / 1000))) == 0;
}

static bool on_or_off(json_t *json, const char *key, const char *text)
{
	bool on = strcmp(text, "on") == 0;

	return (on || strcmp(text, "off") == 0) && json_object_set_new(json, key, json_boolean(on)) == 0;
}

/* "1G", in whole MiB, or "none". */
static bool memory(json_t *json, const char *key, const char *text)
{
	uint64_t bytes;

	if (strcmp(text, "none") == 0)
		return json_object_set_new(json, key, json_null()) == 0;
	return ctl_size_parse(text, &bytes) == 0 && bytes >> 20 && bytes % (1u << 20) == 0 &&
	       json_object_set_new(json, key, json_integer((json_int_t)(bytes >> 20))) == 0;
}

/* "20" or "20%" */
static bool percent(json_t *json, const char *key, const char *text)
{
	size_t len = strlen(text);
	char number[24];
	uint64_t n;

	snprintf(number, sizeof(number), "%.*s", (int)(len && text[len - 1] == '%' ? len - 1 : len), text);
	return len < sizeof(number) && ctl_number_parse(number, 0, INT32_MAX, &n) == 0 &&
	       json_object_set_new(json, key, json_integer((json_int_t)n)) == 0;
}

static bool take(json_t *json, enum option option, const char *text)
{
	uint64_t ms;

	switch (option) {
	case PRIORITY:
		return json_object_set_new(json, "priority", json_string(text)) == 0;
	case PREFERRED:
		return json_object_set_new(json, "preferred", names(text, "none")) == 0;
	case POSSIBLE:
		return json_object_set_new(json, "possible", names(text, "any")) == 0;
	case ANTI_AFFINITY:
		return group(json, text);
	case FAILOVER_LIMIT:
		return limit(json, text);
	case FAILBACK:
		return json_object_set_new(json, "failback", json_string(text)) == 0;
	case RESTART_WAIT:
		return seconds(json, "restart_wait_s", text);
	case DRAIN:
		return json_object_set_new(json, "drain", json_string(text)) == 0;
	case ISOLATION:
		return seconds(json, "isolation_s", text);
	case AFFINITY:
		return json_object_set_new(json, "affinity", strcmp(text, "none") == 0 ? json_null() : json_string(text)) == 0;
	case GUEST_AGENT:
		return on_or_off(json, "guest_agent", text);
	case CPU:
		return json_object_set_new(json, "cpu", json_string(text)) == 0;
	case ON_PANIC:
		return json_object_set_new(json, "on_panic", json_string(text)) == 0;
	case HEARTBEAT:
		return seconds(json, "heartbeat_s", strcmp(text, "off") == 0 ? "0" : text);
	case NUMA:
		if (strcmp(text, "auto") == 0)
			return json_object_set_new(json, "numa", json_null()) == 0;
		return ctl_number_parse(text, 1, INT32_MAX, &ms) == 0 && json_object_set_new(json, "numa", json_integer((json_int_t)ms)) == 0;
	case ENLIGHTENMENTS:
		return json_object_set_new(json, "enlightenments", json_string(text)) == 0;
	case TEMPLATE:
		return on_or_off(json, "template", text);
	case NETBOOT:
		return on_or_off(json, "netboot", text);
	case SERVICE_CHECK:
		return json_object_set_new(json, "service_check", strcmp(text, "none") == 0 ? json_null() : json_string(text)) == 0;
	case DISK_BUS:
		return json_object_set_new(json, "disk_bus", json_string(text)) == 0;
	case MANAGED_BY:
		return json_object_set_new(json, "managed_by", json_string(text)) == 0;
	case MEMORY_MIN:
		return memory(json, "memory_min_mib", text);
	case MEMORY_MAX:
		return memory(json, "memory_max_mib", text);
	case MEMORY_BUFFER:
		return percent(json, "memory_buffer", text);
	case MEMORY_WEIGHT:
		return ctl_number_parse(text, 0, INT32_MAX, &ms) == 0 &&
		       json_object_set_new(json, "memory_weight", json_integer((json_int_t)ms)) == 0;
	case MAX_PAUSE:
		return ctl_period_parse(text, 1, &ms) == 0 &&
		       json_object_set_new(json, "max_pause_ms", json_integer((json_int_t)ms)) == 0;
	}
	return false;
}

int ctl_policy_request(const struct ctl *ctl, json_t *request)
{
	static const char *const expected[] = {
		[PRIORITY] = "high, medium, low or none",
		[PREFERRED] = "nodes with commas between, or none",
		[POSSIBLE] = "nodes with commas between, or any",
		[ANTI_AFFINITY] = "GROUP, GROUP,hard or none",
		[FAILOVER_LIMIT] = "N, N/PERIOD or auto/PERIOD, as 3/6h",
		[FAILBACK] = "never, immediate or hours as 22-05",
		[RESTART_WAIT] = "a time as 30s",
		[DRAIN] = "live, quick or shutdown",
		[MAX_PAUSE] = "a time as 500ms or 10s",
		[ISOLATION] = "a time as 60s, or 0",
		[MANAGED_BY] = "cluster or pacemaker",
		[AFFINITY] = "GROUP or none",
		[GUEST_AGENT] = "on or off",
		[CPU] = "cluster, x86-64-v2, x86-64-v3 or host",
		[MEMORY_MIN] = "a size as 512M, or none",
		[MEMORY_MAX] = "a size as 4G, or none",
		[MEMORY_BUFFER] = "per cent as 20%",
		[MEMORY_WEIGHT] = "a number from 0 to 100",
		[ON_PANIC] = "restart, stop or pause",
		[HEARTBEAT] = "off, or a time as 60s",
		[NUMA] = "a number of nodes, or auto",
		[ENLIGHTENMENTS] = "hyperv or none",
		[TEMPLATE] = "on or off",
		[NETBOOT] = "on or off",
		[SERVICE_CHECK] = "a unit of systemd, or none",
		[DISK_BUS] = "virtio or scsi",
	};
	json_t *policy = json_object();

	for (unsigned i = 0; i < CTL_POLICY_OPTIONS; i++) {
		if (!ctl->policy[i] || take(policy, (enum option)i, ctl->policy[i]))
			continue;
		json_decref(policy);
		return ctl_error(ctl, CTL_USAGE, "EINVAL", "--%s '%.80s': expected %s",
				 ctl_policy_options[i], ctl->policy[i], expected[i]);
	}
	if (json_object_size(policy))
		json_object_set(request, "policy", policy);
	json_decref(policy);
	return CTL_OK;
}

/* ---- shown ---------------------------------------------------------------------------------- */

static void list_text(const json_t *list, const char *nobody, char *out, size_t cap_bytes)
{
	const json_t *name;
	size_t i, len = 0;

	snprintf(out, cap_bytes, "%s", nobody);
	json_array_foreach(list, i, name)
		if (len < cap_bytes)
			len += (size_t)snprintf(out + len, cap_bytes - len, "%s%s", len ? ", " : "",
						json_string_value(name));
}

static void memory_text(const json_t *policy, char *out, size_t cap_bytes)
{
	const json_t *min = json_object_get(policy, "memory_min_mib"), *max = json_object_get(policy, "memory_max_mib");
	char least[32] = "the same", most[32] = "the same";

	if (!json_is_integer(min) && !json_is_integer(max)) {
		snprintf(out, cap_bytes, "fixed");
		return;
	}
	if (json_is_integer(min))
		ctl_size_text((uint64_t)json_integer_value(min) << 20, least, sizeof(least));
	if (json_is_integer(max))
		ctl_size_text((uint64_t)json_integer_value(max) << 20, most, sizeof(most));
	snprintf(out, cap_bytes, "least %s, most %s, with %lld %% more than its guest needs; weight %lld", least, most,
		 (long long)json_integer_value(json_object_get(policy, "memory_buffer")),
		 (long long)json_integer_value(json_object_get(policy, "memory_weight")));
}

/* "" would say nothing. */
static const char *word(const json_t *policy, const char *key, const char *otherwise)
{
	return ctl_text(policy, key)[0] ? ctl_text(policy, key) : otherwise;
}

void ctl_policy_show(const json_t *policy, void (*show)(const char *name, const char *text))
{
	const json_t *limit = json_object_get(policy, "failover_limit"), *numa = json_object_get(policy, "numa");
	long long silent_s = ctl_number(policy, "heartbeat_s");
	char text[512], number[24];

	snprintf(text, sizeof(text), "%s; lower ones wait for it for up to %lld s", ctl_text(policy, "priority"),
		 (long long)ctl_number(policy, "restart_wait_s"));
	show("priority", text);
	list_text(json_object_get(policy, "preferred"), "none", text, sizeof(text));
	show("preferred", text);
	list_text(json_object_get(policy, "possible"), "any", text, sizeof(text));
	show("possible", text);
	snprintf(text, sizeof(text), "%s%s", word(policy, "anti_affinity", "none"),
		 json_is_true(json_object_get(policy, "anti_affinity_hard")) ? ", hard" : "");
	show("apart", text);
	snprintf(number, sizeof(number), "%lld", (long long)json_integer_value(limit));
	snprintf(text, sizeof(text), "%s failures within %lld s", json_is_integer(limit) ? number : "auto (nodes - 1, at least 2)",
		 (long long)ctl_number(policy, "failover_period_s"));
	show("limit", text);
	show("failback", ctl_text(policy, "failback"));
	snprintf(text, sizeof(text), "%s at worst; live with a pause of up to %lld ms", ctl_text(policy, "drain"),
		 (long long)ctl_number(policy, "max_pause_ms"));
	show("drain", text);
	snprintf(text, sizeof(text), "left for up to %lld s on a node that is cut off, while clients reach it there",
		 (long long)ctl_number(policy, "isolation_s"));
	show("isolation", text);
	show("managed by", word(policy, "managed_by", "cluster"));
	show("together", word(policy, "affinity", "none"));
	show("agent", json_is_true(json_object_get(policy, "guest_agent")) ? "has a port" : "none");
	show("cpu", word(policy, "cpu", "not known"));
	memory_text(policy, text, sizeof(text));
	show("dynamic", text);
	show("on panic", word(policy, "on_panic", "restart"));
	snprintf(text, sizeof(text), "restarted if its agent is silent for %lld s, and the guest does nothing", silent_s);
	show("heartbeat", silent_s ? text : "off");
	show("service", word(policy, "service_check", "none is checked"));
	show("disk bus", word(policy, "disk_bus", "virtio"));
	show("netboot", json_is_true(json_object_get(policy, "netboot")) ? "on" : "off");
	snprintf(number, sizeof(number), "%lld", (long long)json_integer_value(numa));
	show("numa", json_is_integer(numa) ? number : "auto");
	show("hypervisor", word(policy, "enlightenments", "none"));
	show("template", json_is_true(json_object_get(policy, "template")) ? "yes: it is cloned, and does not start" : "no");
}
