/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The commands on the cluster as a whole: settings, maintenance, functional level, timing. */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/core/core.h"
#include "clusterd/ctl/ctl.h"
#include "clusterd/system/node_file.h"
#include "common/cl_units.h"

#define QUESTION_MS 30000
#define LEVEL_REPORT_MS 30000

/* ---- settings ------------------------------------------------------------------------------- */

static int settings_show(struct ctl *ctl)
{
	json_t *status = NULL, *settings;
	int rc = ctl_call(ctl, ctl_request_new("status"), QUESTION_MS, &status);

	if (rc != CTL_OK)
		return rc;
	settings = json_object_get(status, "settings");
	if (!settings)
		return ctl_no_cluster(ctl, status);
	if (ctl->json)
		ctl_json(json_pack("{s:O}", "settings", settings));
	for (unsigned i = 0; i < core_setting_count() && !ctl->json; i++) {
		const struct core_setting *s = &core_settings[i];
		const char *name;
		int len = (int)cl_choice_name(s->unit, (uint64_t)ctl_number(settings, s->name), &name);

		if (strchr(s->unit, '|')) {
			printf("%-22s %8.*s     (%s) %s\n", s->name, len, name, s->unit, s->text);
			continue;
		}
		printf("%-22s %8lld %-2s  (%u; %u to %u) %s\n", s->name,
		       (long long)ctl_number(settings, s->name), s->unit, s->value, s->min, s->max,
		       s->text);
	}
	json_decref(status);
	return CTL_OK;
}

/* The settings that were named, as a request has them; or NULL after the error was shown. */
static json_t *settings_named(const struct ctl *ctl)
{
	json_t *sets = json_object();

	for (unsigned i = 0; i < core_setting_count(); i++) {
		const struct core_setting *s = &core_settings[i];
		uint64_t v;

		if (!ctl->sets[i])
			continue;
		if (ctl_quantity_parse(ctl->sets[i], s->unit, s->min, s->max, &v) < 0) {
			json_decref(sets);
			if (strchr(s->unit, '|'))
				ctl_error(ctl, CTL_USAGE, "EINVAL", "--%s '%.40s': allowed %s", s->name, ctl->sets[i], s->unit);
			else
				ctl_error(ctl, CTL_USAGE, "EINVAL", "--%s '%.40s': allowed %u to %u", s->name,
					  ctl->sets[i], s->min, s->max);
			return NULL;
		}
		json_object_set_new(sets, s->name, json_integer((json_int_t)v));
	}
	return sets;
}

int ctl_cluster_set(struct ctl *ctl)
{
	json_t *sets = settings_named(ctl);

	if (!sets)
		return CTL_USAGE;
	if (!json_object_size(sets)) {
		json_decref(sets);
		return settings_show(ctl);
	}
	return ctl_change(ctl, json_pack("{s:s s:o s:s*}", "do", "cluster-set", "sets", sets, "digest", ctl->if_unchanged));
}

/* ---- keys, level --------------------------------------------------------------------- */

int ctl_cluster_rekey(struct ctl *ctl)
{
	return ctl_change(ctl, ctl_request_new("cluster-rekey"));
}

int ctl_witness_set(struct ctl *ctl)
{
	return ctl_change(ctl, json_pack("{s:s s:s s:s}", "do", "witness-set", "kind", ctl->argv[0], "place",
					 ctl->argv[1]));
}

/* The exit status tells it, too: 5 without a quorum. */
int ctl_quorum_status(struct ctl *ctl)
{
	json_t *status = NULL;
	bool quorate;
	int rc = ctl_call(ctl, ctl_request_new("status"), QUESTION_MS, &status);

	if (rc != CTL_OK)
		return rc;
	if (!json_object_get(status, "level"))
		return ctl_no_cluster(ctl, status);
	quorate = json_is_true(json_object_get(status, "quorate"));
	if (ctl->json)
		ctl_json(json_pack("{s:s s:O s:O s:O s:O}", "tie_breaker", ctl_text(status, "tie_breaker"),
				   "quorate", json_object_get(status, "quorate"), "votes",
				   json_object_get(status, "votes"), "witness", json_object_get(status, "witness"),
				   "missing", json_object_get(status, "missing")));
	else
		ctl_show_quorum(status);
	json_decref(status);
	return quorate ? CTL_OK : CTL_NO_QUORUM;
}

static bool own_level_is_old(const json_t *status)
{
	const json_t *node;
	size_t i;

	json_array_foreach(json_object_get(status, "nodes"), i, node)
		if (json_is_true(json_object_get(node, "self")))
			return ctl_number(node, "level") < ctl_number(status, "level_here");
	return false;
}

/* A clusterd that was just replaced has yet to report its new level.  If it never does, the refusal names this node. */
static void own_level_wait(struct ctl *ctl)
{
	long end = ctl_now_ms() + LEVEL_REPORT_MS;
	bool old = true;

	while (old && ctl_now_ms() < end) {
		json_t *status;

		(void)ctl_ask(ctl, ctl_request_new("status"), QUESTION_MS, &status);
		old = own_level_is_old(status);
		json_decref(status);
		if (old)
			poll(NULL, 0, 200);
	}
}

int ctl_cluster_level(struct ctl *ctl)
{
	json_t *status = NULL, *node;
	size_t i;
	int rc;

	if (ctl->raise) {
		own_level_wait(ctl);
		return ctl_change_named(ctl);
	}
	rc = ctl_call(ctl, ctl_request_new("status"), QUESTION_MS, &status);
	if (rc != CTL_OK)
		return rc;
	if (!json_object_get(status, "level"))
		return ctl_no_cluster(ctl, status);
	if (ctl->json) {
		json_t *nodes = json_object();

		json_array_foreach(json_object_get(status, "nodes"), i, node)
			json_object_set(nodes, ctl_text(node, "name"), json_object_get(node, "level"));
		ctl_json(json_pack("{s:O s:o}", "level", json_object_get(status, "level"), "nodes",
				   nodes));
	} else {
		printf("functional level %lld\n", (long long)ctl_number(status, "level"));
		json_array_foreach(json_object_get(status, "nodes"), i, node)
			printf("node %s supports %lld\n", ctl_text(node, "name"),
			       (long long)ctl_number(node, "level"));
	}
	json_decref(status);
	return CTL_OK;
}

/* ---- timing --------------------------------------------------------------------------------- */

/* A loss as things go here, then the worst case. */
static void terms_show(const json_t *reply)
{
	json_int_t total = 0;
	const json_t *term;
	size_t i;

	printf("\nexpected times after a node loses power:\n");
	json_array_foreach(json_object_get(reply, "terms"), i, term) {
		total += ctl_number(term, "ms");
		printf("  %-17s %8lld ms  %s\n", ctl_text(term, "term"), (long long)ctl_number(term, "ms"),
		       ctl_text(term, "text"));
	}
	printf("  %-17s %8lld ms\n", "sum", (long long)total);
	printf("\nworst case, from the moment a node dies:\n"
	       "  loss is detected  %8lld ms\n  fenced            %8lld ms\n"
	       "  its VMs start     %8lld ms (%lld ms if one fence attempt gets no answer)\n\n",
	       (long long)ctl_number(reply, "detect_ms"), (long long)ctl_number(reply, "fence_ms"),
	       (long long)ctl_number(reply, "restart_ms"), (long long)ctl_number(reply, "restart_worst_ms"));
}

static void rules_show(const json_t *reply)
{
	const json_t *item;
	size_t i;

	json_array_foreach(json_object_get(reply, "rules"), i, item) {
		bool holds = json_is_true(json_object_get(item, "holds"));

		printf("%-7s %s: %lld <= %lld%s%s\n",
		       holds					      ? "ok" :
		       json_is_true(json_object_get(item, "safety")) ? "UNSAFE" :
								       "warning",
		       ctl_text(item, "formula"), (long long)ctl_number(item, "sum_ms"),
		       (long long)ctl_number(item, "limit_ms"), holds ? "" : " does not hold: ",
		       holds ? "" : ctl_text(item, "otherwise"));
	}
	if (ctl_text(reply, "refused")[0])
		printf("`cluster set` refuses this: %s\n", ctl_text(reply, "refused"));
}

static int timing_request(const struct ctl *ctl, json_t **ret_request)
{
	json_t *sets = settings_named(ctl);
	uint64_t token_ms;

	if (!sets)
		return CTL_USAGE;
	*ret_request = json_pack("{s:s s:o}", "do", "timing", "sets", sets);
	if (!ctl->token_ms)
		return CTL_OK;
	if (ctl_quantity_parse(ctl->token_ms, "ms", CD_TOKEN_MS_MIN, CD_TOKEN_MS_MAX, &token_ms) < 0) {
		json_decref(*ret_request);
		return ctl_error(ctl, CTL_USAGE, "EINVAL", "--token-ms '%.40s': allowed %u to %u", ctl->token_ms,
				 CD_TOKEN_MS_MIN, CD_TOKEN_MS_MAX);
	}
	json_object_set_new(*ret_request, "token_ms", json_integer((json_int_t)token_ms));
	return CTL_OK;
}

static void fast_show(const json_t *reply)
{
	const json_t *node;
	const char *name;

	putchar('\n');
	json_object_foreach(json_object_get(reply, "fast_failover"), name, node) {
		printf("fast failover of %s: %s; %lld suspicions, %lld mistaken\n", name, ctl_text(node, "mode"),
		       (long long)ctl_number(node, "suspicions"), (long long)ctl_number(node, "mistakes"));
		if (ctl_text(node, "advice")[0])
			printf("  to make it faster, %s\n", ctl_text(node, "advice"));
	}
}

int ctl_timing(struct ctl *ctl)
{
	json_t *request, *reply = NULL, *item;
	bool safe;
	size_t i;
	int rc = timing_request(ctl, &request);

	if (rc == CTL_OK)
		rc = ctl_call(ctl, request, QUESTION_MS, &reply);
	if (rc != CTL_OK)
		return rc;
	safe = !ctl_text(reply, "refused")[0];
	json_array_foreach(json_object_get(reply, "rules"), i, item)
		safe &= json_is_true(json_object_get(item, "holds")) ||
			json_is_false(json_object_get(item, "safety"));
	if (ctl->json) {
		rc = ctl_json(reply);
		return rc == CTL_OK && !safe ? CTL_FAILED : rc;
	}
	json_array_foreach(json_object_get(reply, "rows"), i, item)
		printf("%-14s %-18s %8lld ms  %s\n", ctl_text(item, "phase"), ctl_text(item, "what"),
		       (long long)ctl_number(item, "ms"), ctl_text(item, "text"));
	if (!json_is_true(json_object_get(reply, "corosync")))
		printf("\ncorosync's timeouts are not known: the times below exclude them\n");
	fast_show(reply);
	terms_show(reply);
	rules_show(reply);
	json_decref(reply);
	return safe ? CTL_OK : CTL_FAILED;
}
