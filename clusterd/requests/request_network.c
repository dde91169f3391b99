/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A change is first planned against the devices of every node, and refused if one cannot apply it.
 */
#include "clusterd/requests/request_network.h"

#include <errno.h>
#include <stdlib.h>

#include "clusterd/balance/others.h"
#include "clusterd/config/netdef_json.h"
#include "clusterd/network/model.h"
#include "clusterd/network/network.h"
#include "clusterd/system/node_file.h"

#define MEMBER_MS 15000u

struct survey {
	struct cd_job job;
	struct cd *cd;
	struct cd_ipc_call *call;
	struct cd_others *others;
	struct core_command *cmd; /* NULL: a listing */
	bool plan;
	char self[CL_NAME_MAX];
	json_t *nodes, *silent;
};

static void survey_run(struct cd_job *job)
{
	struct survey *s = (struct survey *)job;
	json_auto_t *own = cd_network_describe(s->self);

	json_array_append(s->nodes, json_object_get(own, "network"));
	json_object_set(s->silent, s->self, json_object_get(own, "error"));
	cd_others_read(s->others, MEMBER_MS, s->nodes, s->silent);
}

static void steps_add(json_t *list, const char *node, const json_t *plan)
{
	char line[CORE_WORD_MAX];
	const json_t *step;
	size_t i;

	json_array_foreach(json_object_get(plan, "steps"), i, step)
	{
		const char *lines = net_is(step, "tool", "nft") ? "reload table " NET_MARK
								: cd_field_text(step, "line");

		while (core_word_next(&lines, "\n", line))
			json_array_append_new(list,
					      json_pack("{s:s s:s++}", "node", node, "command",
							cd_field_text(step, "tool"), " ", line));
	}
}

static void affected_add(json_t *list, const char *node, json_t *port)
{
	json_array_append_new(list, json_pack("{s:s s:O}", "node", node, "port", port));
}

/* The bridge of a silent node may not filter VLANs yet, and the log knows who is on it. */
static void silent_affected_add(const struct survey *s, json_t *list)
{
	const struct core_state *st = cd_state(s->cd);
	const struct core_netdef *def = &s->cmd->netdef, *old = core_netdef_find(st, def->name);

	if (!def->bridge[0] || (old && !strcmp(old->bridge, def->bridge)))
		return;
	for (const struct core_vm *vm = st->vms; vm < st->vms + st->vm_count; vm++) {
		if (vm->state == CORE_VM_UNUSED || !vm->copies ||
		    !json_object_get(s->silent, st->nodes[vm->node].name))
			continue;
		for (uint8_t i = 0; i < vm->config.net_count; i++) {
			json_auto_t *port = json_sprintf("a NIC of VM %s", vm->config.name);

			if (!strcmp(vm->config.nets[i].network, def->bridge))
				affected_add(list, st->nodes[vm->node].name, port);
		}
	}
}

static void affected_refuse(const struct survey *s, const json_t *affected)
{
	const json_t *first = json_array_get(affected, 0);
	char more[48] = "";

	if (json_array_size(affected) > 1)
		snprintf(more, sizeof(more), " and %zu more (see --plan)",
			 json_array_size(affected) - 1);
	cd_ipc_reply_error(
		s->call, CL_REASON_IN_USE,
		"switch %s: VLAN filtering on %s would drop any tagged frames of %s on "
		"node %s%s; use --force, then set trunk= on each NIC whose guest tags its "
		"own frames",
		s->cmd->netdef.name, s->cmd->netdef.bridge, cd_field_text(first, "port"),
		cd_field_text(first, "node"), more);
}

/* False: the error was sent. */
static bool node_plan(const struct survey *s, const json_t *described, json_t *steps,
		      json_t *affected)
{
	const struct core_state *st = cd_state(s->cd);
	const struct core_node *n = core_node_find(st, cd_field_text(described, "node"));
	const struct core_netdef *def = &s->cmd->netdef;
	json_auto_t *wanted = n ? net_wanted(st, n->id, def, NET_COMMITTED) : NULL;
	json_auto_t *plan = n ? net_plan(wanted, json_object_get(described, "observed")) : NULL;
	const char *problem = net_plan_problem(wanted, plan, def->name);

	if (problem)
		cd_ipc_reply_error(s->call, EINVAL, "%s %s: node %s: %s",
				   core_netdef_noun(def->kind), def->name,
				   cd_field_text(described, "node"), problem);
	steps_add(steps, cd_field_text(described, "node"), plan);
	NET_EACH(json_object_get(plan, "affected"), def->name, device, port)
	affected_add(affected, cd_field_text(described, "node"), port);
	return !problem;
}

bool cd_netdef_valid(const struct cd *cd, struct cd_ipc_call *call, const struct core_netdef *def)
{
	struct core_answer answer = { 0 };

	core_netdef_nodes_check(cd_state(cd), def, &answer);
	core_netdef_check(cd_state(cd), def, &answer);
	if (answer.err)
		cd_ipc_reply_error(call, core_answer_code(&answer), "%s", answer.text);
	return !answer.err;
}

static void change_continue(const struct survey *s)
{
	json_auto_t *steps = json_array(), *affected = json_array();

	if (!cd_netdef_valid(s->cd, s->call, &s->cmd->netdef))
		return;
	for (size_t i = 0; i < json_array_size(s->nodes); i++)
		if (!node_plan(s, json_array_get(s->nodes, i), steps, affected))
			return;
	silent_affected_add(s, affected);
	/* A silent node still checks the change in its turn. */
	if (s->plan)
		cd_ipc_reply(s->call, json_pack("{s:b s:O s:O s:O}", "ok", 1, "steps", steps,
						"affected", affected, "silent", s->silent));
	else if (json_array_size(affected) && !s->cmd->force)
		affected_refuse(s, affected);
	else
		cd_request_propose(s->cd, s->call, s->cmd);
}

static void survey_done(struct cd_job *job)
{
	struct survey *s = (struct survey *)job;

	cd_others_free(s->others);
	if (s->cmd) {
		change_continue(s);
	} else {
		json_t *reply = cd_network_view(cd_state(s->cd), s->nodes);

		json_object_set(reply, "silent", s->silent);
		cd_ipc_reply(s->call, reply);
	}
	json_decref(s->nodes);
	json_decref(s->silent);
	free(s->cmd);
	free(s);
}

static void survey_begin(struct cd *cd, struct cd_ipc_call *call, const json_t *request,
			 struct core_command *cmd)
{
	const bool local = net_flag(request, "local") || cd_state(cd)->level < CORE_LEVEL_R3;
	struct survey *s = malloc(sizeof(*s));

	if (!s)
		abort();
	*s = (struct survey){ .job = { .run = survey_run,
				       .done = survey_done,
				       .key = cd_pool_key("network", local ? "local" : "") },
			      .cd = cd,
			      .call = call,
			      .others = cd_others_new(cd, local ? 0 : (core_nodes)~0u, "network"),
			      .cmd = cmd,
			      .plan = net_flag(request, "plan"),
			      .nodes = json_array(),
			      .silent = json_object() };
	snprintf(s->self, sizeof(s->self), "%s", cd->self->name);
	cd_pool_submit(cd->work, &s->job);
}

struct core_command *cd_netdef_command(struct cd *cd, struct cd_ipc_call *call,
				       const json_t *request, enum core_command_kind kind,
				       bool create)
{
	const struct core_netdef *old =
		create ? NULL : core_netdef_find(cd_state(cd), cd_field_text(request, "name"));
	struct core_command *cmd = cd_request_command(kind);
	char error[CORE_TEXT_MAX];

	if (cd_state(cd)->level < CORE_LEVEL_R3) {
		cd_ipc_reply_error(call, CL_REASON_LEVEL_TOO_LOW,
				   "switches and networks need functional level 9: clusterctl "
				   "cluster level --raise");
	} else if (cd_netdef_read(request, old, &cmd->netdef, error, sizeof(error)) < 0) {
		cd_ipc_reply_error(call, EINVAL, "%s", error);
	} else if (!create && (!old || old->kind != cmd->netdef.kind)) {
		cd_ipc_reply_error(call, ENOENT, "%s %s does not exist",
				   core_netdef_noun(cmd->netdef.kind), cmd->netdef.name);
	} else {
		memcpy(cmd->name, cmd->netdef.name, sizeof(cmd->name));
		cmd->force = net_flag(request, "force");
		return cmd;
	}
	free(cmd);
	return NULL;
}

void cd_request_network_define(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	struct core_command *cmd = cd_netdef_command(cd, call, request, CORE_CMD_NET_DEFINE,
						     net_is(request, "do", "network-create"));

	if (cmd && cd_netdef_valid(cd, call, &cmd->netdef))
		survey_begin(cd, call, request, cmd);
	else
		free(cmd);
}

void cd_request_network_delete(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	struct core_command *cmd = cd_netdef_command(cd, call, request, CORE_CMD_NET_DELETE, false);

	if (cmd)
		cd_request_propose(cd, call, cmd);
	free(cmd);
}

void cd_request_network_list(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	survey_begin(cd, call, request, NULL);
}
