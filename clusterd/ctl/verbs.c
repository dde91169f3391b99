/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The commands.  Each turns its arguments and options into a request and shows the reply.
 * Only the spelling is checked here; clusterd decides what is allowed.
 */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "clusterd/ctl/ctl.h"
#include "clusterd/ctl/tolerance.h"
#include "clusterd/system/ipc_qb.h"

#define QUESTION_MS    30000
#define EVENTS_WAIT_MS 10000
#define ANEW_MS	       90000
#define WATCH_S	       2

const char *ctl_name_arg(const struct ctl *ctl, int i)
{
	if (cl_name_valid(ctl->argv[i]))
		return ctl->argv[i];
	ctl_error(ctl, CTL_USAGE, "EINVAL",
		  "'%.80s' is not a name: allowed are 1 to 63 of A-Z a-z 0-9 . _ - after a letter or"
		  " digit",
		  ctl->argv[i]);
	return NULL;
}

json_t *ctl_request_new(const char *verb)
{
	return json_pack("{s:s}", "do", verb);
}

void ctl_request_set(json_t *request, const char *key, const char *value)
{
	if (value && value[0])
		json_object_set_new(request, key, json_string(value));
}

void ctl_request_flag(json_t *request, const char *key, bool value)
{
	if (value)
		json_object_set_new(request, key, json_true());
}

/* ---- cluster -------------------------------------------------------------------------------- */

/* After create and join: waits until the cluster counts this node as up. */
static int up_wait(struct ctl *ctl, const char *what)
{
	long start = ctl_now_ms(), end = start + ctl->timeout_s * 1000;
	char state[32] = "";

	while (ctl_now_ms() < end) {
		json_t *status = NULL;
		const json_t *node;
		size_t i;
		int rc = ctl_call(ctl, ctl_request_new("status"), QUESTION_MS, &status);

		if (rc != CTL_OK)
			return rc;
		json_array_foreach(json_object_get(status, "nodes"), i, node)
			if (json_is_true(json_object_get(node, "self")))
				snprintf(state, sizeof(state), "%s", ctl_text(node, "state"));
		if (strcmp(state, "up") == 0 || strcmp(state, "paused") == 0) {
			ctl_progress_end(ctl);
			if (ctl->json)
				return ctl_json(status);
			printf("%s; node %s is %s\n", what, ctl_text(status, "node"), state);
			json_decref(status);
			return CTL_OK;
		}
		ctl_progress(ctl, "%s; this node is %s, log %s (%ld s)", what,
			     state[0] ? state : "new", ctl_text(status, "state"),
			     (ctl_now_ms() - start) / 1000);
		json_decref(status);
		poll(NULL, 0, 200);
	}
	return ctl_error(ctl, CTL_TIMEOUT, "ETIMEDOUT", "%s, but this node is %s after %ld s", what,
			 state[0] ? state : "not a member yet", ctl->timeout_s);
}

/* This node is no member any more: clusterd deletes what was left of its cluster and restarts. */
static int anew_wait(struct ctl *ctl, const char *then)
{
	long start = ctl_now_ms();

	cd_ipc_client_free(ctl->client);
	ctl->client = NULL;
	while (ctl_now_ms() - start < ANEW_MS) {
		struct cd_ipc_client *client;
		json_t *status = NULL;
		bool alone = false;

		if (cd_ipc_client_connect(NULL, 1000, &client) == 0) {
			json_t *request = ctl_request_new("status");

			if (cd_ipc_client_call(client, request, QUESTION_MS, &status) == 0)
				alone = strcmp(ctl_text(status, "state"), "not-in-cluster") == 0;
			json_decref(request);
			json_decref(status);
			cd_ipc_client_free(client);
		}
		if (alone)
			return CTL_OK;
		ctl_progress(ctl, "clusterd is restarting (%ld s)", (ctl_now_ms() - start) / 1000);
		poll(NULL, 0, 200);
	}
	return ctl_error(ctl, CTL_TIMEOUT, "ETIMEDOUT",
			 "this node is no longer a member, but clusterd has not restarted without its cluster within"
			 " %d s: `service clusterd start`%s",
			 ANEW_MS / 1000, then);
}

static int setup(struct ctl *ctl, json_t *request, const char *what)
{
	json_t *reply = NULL;
	int rc;

	ctl_progress(ctl, "%s ...", what);
	json_incref(request);
	rc = ctl_call(ctl, request, (int)(ctl->timeout_s * 1000), &reply);
	if (rc == CTL_OK && json_is_true(json_object_get(reply, "restarts"))) {
		json_decref(reply);
		rc = anew_wait(ctl, ", then run this again");
		if (rc == CTL_OK)
			rc = ctl_call(ctl, json_incref(request), (int)(ctl->timeout_s * 1000), &reply);
	}
	json_decref(request);
	if (rc != CTL_OK)
		return rc;
	if (ctl->no_wait)
		return ctl->json ? ctl_json(reply) : (json_decref(reply), CTL_OK);
	json_decref(reply);
	return up_wait(ctl, what);
}

int ctl_cluster_create(struct ctl *ctl)
{
	json_t *request = ctl_request_new("cluster-create");
	const char *name = ctl_name_arg(ctl, 0);
	uint64_t token_ms = 0;
	char what[128];

	if (!name || (ctl->token_ms && ctl_quantity_parse(ctl->token_ms, "ms", 1, 1000000, &token_ms) < 0)) {
		json_decref(request);
		return name ? ctl_usage_error(ctl, "--token-ms: expected milliseconds") : CTL_USAGE;
	}
	ctl_request_set(request, "name", name);
	ctl_request_set(request, "address", ctl->address);
	if (token_ms)
		json_object_set_new(request, "token_ms", json_integer((json_int_t)token_ms));
	snprintf(what, sizeof(what), "cluster %s created", name);
	return setup(ctl, request, what);
}

int ctl_cluster_join(struct ctl *ctl)
{
	json_t *request;

	if (!ctl->token)
		return ctl_usage_error(ctl, "--token is needed");
	if (ctl->argc > 1)
		return ctl_usage_error(ctl, "expected at most one ADDRESS");
	if (!ctl->argc && !strchr(ctl->token, '@'))
		return ctl_usage_error(ctl, "ADDRESS is needed, unless --token is the join information (TOKEN@ADDRESS)");
	request = ctl_request_new("cluster-join");
	ctl_request_set(request, "address", ctl->argc ? ctl->argv[0] : NULL);
	ctl_request_set(request, "token", ctl->token);
	ctl_request_set(request, "own_address", ctl->address);
	return setup(ctl, request, "joined");
}

int ctl_cluster_token(struct ctl *ctl)
{
	json_t *request = ctl_request_new("cluster-token"), *reply = NULL;
	int rc;

	ctl_request_set(request, "name", ctl->name);
	rc = ctl_query(ctl, request, QUESTION_MS, &reply);
	if (!reply)
		return rc;
	printf("%s\n", ctl_text(reply, "token"));
	if (ctl->tty)
		fprintf(stderr, "on the new node, within 15 minutes:\n"
				"  clusterctl cluster join %s --token TOKEN\n",
			ctl_text(reply, "address"));
	json_decref(reply);
	return CTL_OK;
}

static int status_get(struct ctl *ctl, json_t **ret_status)
{
	return ctl_call(ctl, ctl_request_new("status"), QUESTION_MS, ret_status);
}

static int status_once(struct ctl *ctl)
{
	json_t *status = NULL;
	bool quorate, member;
	int rc = status_get(ctl, &status);

	if (rc != CTL_OK)
		return rc;
	member = strcmp(ctl_text(status, "state"), "not-in-cluster") != 0;
	quorate = json_is_true(json_object_get(status, "quorate"));
	if (ctl->json) {
		ctl_json(status);
	} else {
		ctl_show_status(status);
		json_decref(status);
	}
	return !member ? CTL_NO_CLUSTER : quorate ? CTL_OK : CTL_NO_QUORUM;
}

/* Watching goes on while clusterd is away: it says so. */
int ctl_cluster_status(struct ctl *ctl)
{
	int rc;

	for (;;) {
		if (ctl->watch && isatty(STDOUT_FILENO) && !ctl->json)
			fputs("\033[H\033[2J", stdout);
		rc = status_once(ctl);
		if (!ctl->watch || fflush(stdout))
			return rc;
		sleep(WATCH_S);
	}
}

int ctl_no_cluster(struct ctl *ctl, json_t *status)
{
	bool member = strcmp(ctl_text(status, "state"), "no-room") == 0;
	int rc;

	if (member)
		rc = ctl_error(ctl, CTL_NO_QUORUM, "ENOSPC", "this node takes no part until there is free space: %s",
			       ctl_text(status, "trouble"));
	else
		rc = ctl_refuse(ctl, CTL_NO_CLUSTER, CL_REASON_NO_CLUSTER, "this node is not in a cluster");
	json_decref(status);
	return rc;
}

/* The same, but an error if this node is in no cluster. */
static int member_status_get(struct ctl *ctl, json_t **ret_status)
{
	int rc = status_get(ctl, ret_status);

	if (rc != CTL_OK || (strcmp(ctl_text(*ret_status, "state"), "not-in-cluster") != 0 &&
			     strcmp(ctl_text(*ret_status, "state"), "no-room") != 0))
		return rc;
	return ctl_no_cluster(ctl, *ret_status);
}

static int list(struct ctl *ctl, const char *key, void (*show)(const json_t *))
{
	json_t *status = NULL;
	int rc = member_status_get(ctl, &status);

	if (rc != CTL_OK)
		return rc;
	if (ctl->json)
		ctl_json(json_pack("{s:O}", key, json_object_get(status, key)));
	else
		show(json_object_get(status, key));
	json_decref(status);
	return CTL_OK;
}

/* ---- nodes, volumes ------------------------------------------------------------------------- */

/* Who gave the command. */
static const char *who(void)
{
	const char *name = getenv("SUDO_USER");

	return name && name[0] ? name : "root";
}

int ctl_change_named(struct ctl *ctl)
{
	json_t *request;

	for (int a = 0; a < ctl->argc; a++)
		if (!ctl_name_arg(ctl, a))
			return CTL_USAGE;
	if (ctl->live && ctl->quick)
		return ctl_usage_error(ctl, "--live and --quick exclude each other");
	request = ctl_request_new(ctl->cmd->request);
	ctl_request_set(request, "name", ctl->argv[0]);
	ctl_request_set(request, "to", ctl->argc > 1 ? ctl->argv[1] : ctl->to);
	ctl_request_flag(request, "force", ctl->force);
	ctl_request_flag(request, "drain", ctl->drain);
	ctl_request_flag(request, "failback", ctl->failback);
	ctl_request_flag(request, "shutdown", ctl->shutdown);
	ctl_request_flag(request, "keep_out", ctl->keep_out);
	ctl_request_flag(request, "unfence", ctl->unfence);
	ctl_request_flag(request, "keep_disks", ctl->keep_disks);
	if (ctl->live || ctl->quick)
		ctl_request_set(request, "method", ctl->live ? "live" : "quick");
	if (strstr(ctl->cmd->members, "who:"))
		ctl_request_set(request, "who", who());
	if (strstr(ctl->cmd->members, "uuid:"))
		ctl_request_set(request, "uuid", ctl->selected_uuid);
	return ctl->plan ? ctl_plan(ctl, request) : ctl_change(ctl, request);
}

int ctl_quorum_force(struct ctl *ctl)
{
	return ctl_change(ctl, json_pack("{s:s s:s s:s}", "do", "quorum-force", "cluster", ctl->argv[0], "who", who()));
}

int ctl_node_address(struct ctl *ctl)
{
	json_t *request;

	if (!ctl_name_arg(ctl, 0))
		return CTL_USAGE;
	request = ctl_request_new("node-address");
	ctl_request_set(request, "name", ctl->argv[0]);
	json_object_set_new(request, "addresses", ctl_list(ctl->argv[1]));
	return ctl_change(ctl, request);
}

int ctl_volume_mode(struct ctl *ctl)
{
	json_t *request;

	if (!ctl_name_arg(ctl, 0))
		return CTL_USAGE;
	request = ctl_request_new("volume-mode");
	ctl_request_set(request, "name", ctl->argv[0]);
	ctl_request_set(request, "mode", ctl->argv[1]);
	return ctl_change(ctl, request);
}

/* Its plan is a job, too: the nodes look at the LUN. */
int ctl_volume_grow(struct ctl *ctl)
{
	json_t *request;

	if (!ctl_name_arg(ctl, 0))
		return CTL_USAGE;
	request = ctl_request_new("volume-grow");
	ctl_request_set(request, "name", ctl->argv[0]);
	ctl_request_flag(request, "plan", ctl->plan);
	return ctl_change(ctl, request);
}

int ctl_node_leave(struct ctl *ctl)
{
	int rc = ctl_change_named(ctl);

	if (rc != CTL_OK || ctl->plan || ctl->no_wait)
		return rc;
	rc = anew_wait(ctl, "");
	ctl_progress_end(ctl);
	if (rc == CTL_OK && !ctl->json)
		printf("this node has left the cluster\n");
	return rc;
}

int ctl_node_list(struct ctl *ctl)
{
	return list(ctl, "nodes", ctl_show_nodes);
}

int ctl_fence_device_list(struct ctl *ctl)
{
	return list(ctl, "fence_devices", ctl_show_fence_devices);
}

int ctl_node_fail(struct ctl *ctl)
{
	if (!ctl->plan)
		return ctl_usage_error(ctl, "--plan is needed: this command never cuts a node's power");
	if (!ctl_name_arg(ctl, 0))
		return CTL_USAGE;
	return ctl_plan(ctl, json_pack("{s:s s:s}", "do", "node-fail", "name", ctl->argv[0]));
}

int ctl_volume_add(struct ctl *ctl)
{
	const char *name = ctl_name_arg(ctl, 0);
	json_t *request;
	uint64_t bytes;

	if (!name)
		return CTL_USAGE;
	if (!ctl->lun && !ctl->share)
		return ctl_usage_error(ctl, "--lun is needed, or --share");
	if (ctl->size && ctl_size_parse(ctl->size, &bytes) < 0)
		return ctl_usage_error(ctl, "--size expects a size such as 500G or 2T");
	request = ctl_request_new("volume-add");
	if (ctl->size)
		json_object_set_new(request, "size", json_integer((json_int_t)bytes));
	ctl_request_set(request, "share", ctl->share);
	ctl_request_set(request, "name", name);
	ctl_request_set(request, "lun", ctl->lun);
	ctl_request_flag(request, "force", ctl->force);
	ctl_request_flag(request, "import", ctl->import);
	ctl_request_flag(request, "pass_through", ctl->pass_through);
	ctl_request_flag(request, "local", ctl->local);
	return ctl_change(ctl, request);
}

int ctl_volume_list(struct ctl *ctl)
{
	return list(ctl, "volumes", ctl_show_volumes);
}

int ctl_volume_state(struct ctl *ctl)
{
	json_auto_t *reply = NULL;
	int rc = ctl_query(ctl, ctl_request_new("volume-state"), QUESTION_MS, &reply);

	if (reply)
		ctl_show_volume_states(reply);
	return rc;
}

/* ---- VMs ------------------------------------------------------------------------------------ */

int ctl_vm_list(struct ctl *ctl)
{
	return list(ctl, "vms", ctl_show_vms);
}

int ctl_vm_get(struct ctl *ctl, const char *name, json_t **ret_status, json_t **ret_vm)
{
	int rc = ctl_connect(ctl);

	if (rc != CTL_OK)
		return rc;
	/* An older clusterd refuses `vm`.  The full request also reports every error. */
	if (ctl_ask(ctl, json_pack("{s:s s:s*}", "do", "status", "vm", name), QUESTION_MS, ret_status) == -ETIMEDOUT)
		return ctl_error(ctl, CTL_TIMEOUT, "ETIMEDOUT", "clusterd did not answer within %d s", QUESTION_MS / 1000);
	if (!json_object_get(*ret_status, "level")) {
		json_decref(*ret_status);
		rc = member_status_get(ctl, ret_status);
	}
	if (rc != CTL_OK)
		return rc;
	*ret_vm = ctl_find(json_object_get(*ret_status, "vms"), "name", name);
	if (*ret_vm)
		return CTL_OK;
	json_decref(*ret_status);
	return ctl_error(ctl, CTL_FAILED, "ENOENT", "there is no VM %s", name);
}

/* What a VM that runs uses, from its node, as "memory_use": {resident, needed, returned, untouched}, and "cpu_use":
 * {throttled_us, numa}; unless that does not answer. */
static void memory_use_add(struct ctl *ctl, json_t *vm)
{
	static const char *const keys[] = { "resident", "needed", "returned", "untouched" };
	json_t *reply = NULL, *node, *one;
	size_t i, k;

	if (strcmp(ctl_text(vm, "state"), "running") != 0 ||
	    ctl_ask(ctl, json_pack("{s:s s:b}", "do", "meters", "all", 1), QUESTION_MS, &reply) < 0)
		return;
	json_array_foreach(json_object_get(reply, "nodes"), i, node) {
		json_array_foreach(json_object_get(node, "vms"), k, one) {
			json_t *use;

			if (strcmp(ctl_text(one, "name"), ctl_text(vm, "name")) != 0 ||
			    ctl_number(one, "generation") != ctl_number(vm, "generation"))
				continue;
			use = json_object();
			for (unsigned n = 0; n < CL_ARRAY_LEN(keys); n++)
				if (json_object_get(one, keys[n]))
					json_object_set(use, keys[n], json_object_get(one, keys[n]));
			json_object_set_new(vm, "memory_use", use);
			json_object_set_new(vm, "cpu_use", json_pack("{s:O* s:O*}", "throttled_us", json_object_get(one, "throttled_us"),
								     "numa", json_object_get(one, "numa")));
		}
	}
	json_decref(reply);
}

int ctl_vm_show(struct ctl *ctl)
{
	const char *name = ctl_name_arg(ctl, 0);
	json_t *status, *vm;
	int rc = name ? ctl_vm_get(ctl, name, &status, &vm) : CTL_USAGE;

	if (rc != CTL_OK)
		return rc;
	ctl_guest_add(ctl, vm);
	memory_use_add(ctl, vm);
	if (ctl->json)
		rc = ctl_json(json_pack("{s:O}", "vm", vm));
	else
		ctl_vm_print(vm, ctl->full);
	json_decref(status);
	return rc;
}

int ctl_at_vm(struct ctl *ctl, const char *lacks, int (*run)(struct ctl *ctl, const struct ctl_place *place))
{
	const char *name = ctl_name_arg(ctl, 0);
	json_t *status, *vm;
	int rc = name ? ctl_vm_get(ctl, name, &status, &vm) : CTL_USAGE;
	struct ctl_place place = { .vm = name };

	if (rc != CTL_OK)
		return rc;
	place.node = ctl_text(vm, "node");
	if (strcmp(place.node, ctl_text(status, "node")) != 0)
		place.peer = ctl_find(json_object_get(status, "nodes"), "name", place.node);
	if (!place.node[0])
		rc = ctl_refuse(ctl, CTL_FAILED, CL_REASON_WRONG_STATE | ENOTCONN, "VM %s is %s and has no %s", name,
			        ctl_text(vm, "state"), lacks);
	else
		rc = run(ctl, &place);
	json_decref(status);
	return rc;
}

/* ---- events, why ---------------------------------------------------------------------------- */

static void event_print(const struct ctl *ctl, const json_t *event)
{
	if (ctl->json) {
		json_dumpf(event, stdout, JSON_COMPACT);
		putchar('\n');
	} else {
		ctl_show_event(event);
	}
	fflush(stdout);
}

/* Events after since, page by page; with --follow for ever. */
int ctl_events(struct ctl *ctl)
{
	json_t *all = json_array();
	uint64_t since = 0;

	if (ctl->since && ctl_number_parse(ctl->since, 0, INT64_MAX, &since) < 0) {
		json_decref(all);
		return ctl_usage_error(ctl, "--since: expected an event's id");
	}
	for (;;) {
		json_t *reply = NULL, *page, *event;
		size_t i;
		int rc = ctl_call(ctl,
				  json_pack("{s:s s:I s:i}", "do", "events", "since",
					    (json_int_t)since, "wait_ms",
					    ctl->follow ? EVENTS_WAIT_MS : 0),
				  QUESTION_MS, &reply);

		if (rc != CTL_OK) {
			json_decref(all);
			return rc;
		}
		page = json_object_get(reply, "events");
		json_array_foreach(page, i, event) {
			since = (uint64_t)json_integer_value(json_object_get(event, "id"));
			if (ctl->json && !ctl->follow)
				json_array_append(all, event);
			else
				event_print(ctl, event);
		}
		i = json_array_size(page);
		json_decref(reply);
		if (!i && !ctl->follow)
			break;
	}
	if (ctl->json)
		return ctl_json(json_pack("{s:o}", "events", all));
	json_decref(all);
	return CTL_OK;
}

/* The history comes in UTC, and is shown in local time like the events. */
static void why_print(const char *text)
{
	while (*text) {
		struct tm tm = { 0 };
		const char *rest = strptime(text, " %F %T UTC", &tm);
		time_t when = timegm(&tm);
		char local[64];
		int len;

		if (rest && localtime_r(&when, &tm) && strftime(local, sizeof(local), "%F %T", &tm)) {
			printf("  %s", local);
			text = rest;
		}
		len = (int)strcspn(text, "\n");
		printf("%.*s\n", len, text);
		text += len + (text[len] == '\n');
	}
}

int ctl_why(struct ctl *ctl)
{
	static const char *const objects[] = { "vm", "volume", "node", "resource" };
	json_t *request, *reply = NULL;
	unsigned known = 0;
	int rc;

	for (unsigned i = 0; i < CL_ARRAY_LEN(objects); i++)
		known += strcmp(ctl->argv[0], objects[i]) == 0;
	if (!known)
		return ctl_usage_error(ctl, "expected vm, volume, node or resource");
	if (!ctl_name_arg(ctl, 1))
		return CTL_USAGE;
	request = ctl_request_new("why");
	ctl_request_set(request, "object", ctl->argv[0]);
	ctl_request_set(request, "name", ctl->argv[1]);
	rc = ctl_query(ctl, request, QUESTION_MS, &reply);
	if (!reply)
		return rc;
	why_print(ctl_text(reply, "text"));
	if (json_object_get(reply, "protected"))
		ctl_tolerance_cost_print(ctl, ctl->argv[1]);
	if (ctl_text(reply, "here")[0])
		printf("  on this node: %s\n", ctl_text(reply, "here"));
	if (ctl_text(reply, "missing")[0])
		printf("  no quorum, so this may be out of date: %s\n", ctl_text(reply, "missing"));
	json_decref(reply);
	return CTL_OK;
}
