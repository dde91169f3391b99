/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `plan` on a change, and `timing`: both run the core's own code on a copy of the state, in a worker, and
 * change nothing.
 */
#include "clusterd/admission/join.h"
#include "clusterd/requests/failover_view.h"
#include "clusterd/requests/request.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/config/settings_json.h"
#include "clusterd/core/vm/settings/pending.h"
#include "clusterd/core/forecast/plan.h"
#include "clusterd/corosync/corosync_conf.h"
#include "clusterd/corosync/totem_cmap.h"
#include "clusterd/requests/merge_space.h"
#include "clusterd/requests/tolerance_view.h"
#include "clusterd/system/sparse.h"
#include "clusterd/volumes/csvd.h"

struct ask {
	struct cd_job job;
	struct cd *cd;
	struct cd_ipc_call *call;
	struct core_state before, copy;
	struct core_command scratch[2], cmd;
	bool command;
	bool protects; /* the command turns fault tolerance on */
	json_t *estimate; /* of its cost, or NULL */
	uint8_t fail;
	struct core_totem totem;
	struct core_plan plan;
	struct cd_merge_space space; /* of a checkpoint's deletion */
};

static struct ask *ask_new(struct cd *cd, struct cd_ipc_call *call, void (*run)(struct cd_job *job),
			   void (*done)(struct cd_job *job))
{
	struct ask *ask = cd_sparse_new(sizeof(*ask));

	ask->job = (struct cd_job){ .run = run, .done = done };
	ask->cd = cd;
	ask->call = call;
	core_state_copy(&ask->before, cd_state(cd));
	return ask;
}

static const char *node_name(const struct core_state *st, uint8_t id)
{
	return id ? st->nodes[id].name : "";
}

static json_t *name_or_null(const char *name)
{
	return name[0] ? json_string(name) : json_null();
}

static json_t *paces(const struct core_pace *pace)
{
	json_t *list = json_array();

	for (unsigned k = 0; k < CORE_PACE_KINDS; k++)
		json_array_append_new(list, json_pack("{s:s s:I s:i}", "what", core_pace_text(k),
						      "ms", (json_int_t)pace->ms[k], "measured",
						      (int)pace->samples[k]));
	return list;
}

/* ---- plan ----------------------------------------------------------------------------------- */

static void plan_run(struct cd_job *job)
{
	struct ask *ask = (struct ask *)job;
	struct core_plan_ask question = { .cmd = ask->command ? &ask->cmd : NULL, .fail = ask->fail };
	struct core_totem totem = cd_totem_read();

	question.detect_ms = totem.known ? totem.token_ms + totem.consensus_ms : 0;
	core_state_copy(&ask->copy, &ask->before);
	core_plan_run(&ask->copy, ask->scratch, &question, &ask->plan);
	if (!ask->plan.err && ask->command && ask->cmd.kind == CORE_CMD_CHECKPOINT_DELETE)
		cd_merge_space_measure(&ask->before, core_vm_find(&ask->before, ask->cmd.name, NULL), ask->cmd.target, &ask->space);
}

static json_t *disks_deleted(const struct core_state *st, const struct core_vm *vm)
{
	json_t *list = json_array();

	for (uint8_t i = 0; i < vm->config.disk_count; i++) {
		const struct core_disk *d = &vm->config.disks[i];

		if (d->created && d->volume < st->volume_count)
			json_array_append_new(list,
					      json_pack("{s:s s:s s:I}", "volume",
							st->volumes[d->volume].name, "path", d->path,
							"size", (json_int_t)d->size_bytes));
	}
	return list;
}

static void step_add(json_t *steps, const char *format, const char *name)
{
	char text[700];

	snprintf(text, sizeof(text), format, name);
	json_array_append_new(steps, json_string(text));
}

/* What is removed together with a node. */
static json_t *removal_steps(const struct core_state *st, const struct core_node *n)
{
	core_nodes bit = CORE_NODE_BIT(n->id);
	json_t *steps = json_array();

	if (n->voter)
		step_add(steps, "the node's vote is withdrawn%s", "");
	for (uint16_t i = 0; i < st->volume_count && n->pr_key; i++)
		if (st->volumes[i].state != CORE_VOLUME_UNUSED && !(st->volumes[i].fenced & bit))
			step_add(steps, "the node's key is removed from volume %s, if registered",
				 st->volumes[i].name);
	for (uint16_t i = 0; i < st->vm_count; i++) {
		const struct core_vm *vm = &st->vms[i];
		bool named = vm->policy.possible & bit || vm->home == n->id;

		for (uint8_t k = 0; k < CL_NODES_MAX; k++)
			named |= vm->policy.preferred[k] == n->id;
		if (vm->state != CORE_VM_UNUSED && named)
			step_add(steps, "VM %s loses the node as an owner or home", vm->config.name);
	}
	return steps;
}

static json_t *removal_json(const struct ask *ask, const struct core_plan_item *item)
{
	const struct core_node *n = &ask->before.nodes[item->index];

	return json_pack("{s:s s:s s:s s:n s:n s:s s:s s:I s:I s:b s:o s:o}", "object",
			 core_object_name(item->object), "name", n->name, "method",
			 core_plan_method_name(item->method), "from", "to", "before",
			 core_node_state_name(item->before), "after",
			 item->after ? core_node_state_name(item->after) : "removed", "begin_ms",
			 (json_int_t)item->begin_ms, "end_ms", (json_int_t)item->end_ms, "measured",
			 item->measured, "blocker", name_or_null(item->text), "steps",
			 removal_steps(&ask->before, n));
}

static json_t *item_json(const struct ask *ask, const struct core_plan_item *item)
{
	const struct core_state *st = &ask->before;
	bool vm = item->object == CORE_OBJECT_VM;
	/* A batch may create objects that did not exist before. */
	const struct core_state *named = !item->before ? &ask->copy : st;
	json_t *json = json_pack(
		"{s:s s:s s:s s:o s:o s:s s:s s:I s:I s:b s:o}", "object", core_object_name(item->object),
		"name",
		vm				       ? named->vms[item->index].config.name :
		item->object == CORE_OBJECT_SERVICE ? named->services[item->index].config.name :
							st->volumes[item->index].name,
		"method", core_plan_method_name(item->method), "from",
		name_or_null(node_name(st, item->from)), "to", name_or_null(node_name(st, item->to)),
		"before", core_object_state_name(item->object, item->before), "after",
		core_object_state_name(item->object, item->after), "begin_ms",
		(json_int_t)item->begin_ms, "end_ms", (json_int_t)item->end_ms, "measured",
		item->measured, "blocker", name_or_null(item->text));

	if (item->object == CORE_OBJECT_SERVICE && ask->command && ask->cmd.kind == CORE_CMD_SERVICE_SET &&
	    strcmp(ask->copy.services[item->index].config.name, ask->cmd.service.name) == 0)
		json_object_set_new(json, "steps", json_pack("[s]", "the resource is restarted with the new settings"));
	if (vm && item->method == CORE_PLAN_DELETE)
		json_object_set_new(json, "disks",
				    ask->cmd.keep ? json_array()
						  : disks_deleted(st, &st->vms[item->index]));
	return json;
}

static void room_warn(const struct ask *ask, json_t *steps, const char *volume, uint64_t more)
{
	const json_t *space = cd_csvd_space(ask->cd, volume);
	uint64_t room = (uint64_t)json_integer_value(json_object_get(space, "free"));
	char text[600];

	if (!json_is_object(space) || more <= room)
		return;
	snprintf(text, sizeof(text), "WARNING: volume %s has %llu MiB free, and %llu are needed: the operation would fail", volume,
		 (unsigned long long)(room >> 20), (unsigned long long)(more >> 20));
	json_array_append_new(steps, json_string(text));
}

/* A disk that grows: nothing else changes by it. */
static json_t *grow_json(const struct ask *ask)
{
	const struct core_state *st = &ask->before;
	const struct core_vm *vm = core_vm_find(st, ask->cmd.name, NULL);
	const struct core_disk *disk = &vm->config.disks[core_disk_find(st, &vm->config, ask->cmd.disk)];
	const char *volume = st->volumes[disk->volume].name, *node = vm->copies ? node_name(st, vm->node) : "";
	json_t *steps = json_array();
	char text[600];

	snprintf(text, sizeof(text), "disk %s/%s grows to %llu MiB", volume, disk->path,
		 (unsigned long long)(ask->cmd.size_bytes >> 20));
	json_array_append_new(steps, json_string(text));
	step_add(steps, "the guest %s", vm->state == CORE_VM_RUNNING ? "is notified immediately" : "sees the new size at the next start");
	if (disk->size_bytes && !disk->thin)
		room_warn(ask, steps, volume, ask->cmd.size_bytes - disk->size_bytes);
	return json_pack("{s:s s:s s:s s:o s:o s:s s:s s:i s:I s:b s:n s:o}", "object", "vm", "name", vm->config.name, "method",
			 "grow", "from", name_or_null(node), "to", name_or_null(node), "before", core_vm_state_name(vm->state),
			 "after", core_vm_state_name(vm->state), "begin_ms", 0, "end_ms", (json_int_t)ask->plan.end_ms, "measured",
			 0, "blocker", "steps", steps);
}

/* A resource that goes on as it is while its configuration changes. */
static json_t *set_json(const struct ask *ask)
{
	const struct core_service *s = core_service_find(&ask->before, ask->cmd.service.name);
	const char *node = s->at && !s->held ? node_name(&ask->before, s->at) : "", *state = core_service_state_name(s->state);

	return json_pack("{s:s s:s s:s s:o s:o s:s s:s s:i s:i s:b s:n s:[s]}", "object", "resource", "name", s->config.name, "method",
			 "set", "from", name_or_null(node), "to", name_or_null(node), "before", state, "after", state, "begin_ms", 0,
			 "end_ms", 0, "measured", 0, "blocker", "steps",
			 node[0] ? "the resource keeps running" : "the changes apply at the next start");
}

/* Other items may be there only because their objects are in motion. */
static bool set_is_planned(const struct ask *ask, const struct core_plan *plan)
{
	const struct core_service *s = core_service_find(&ask->before, ask->cmd.service.name);

	for (uint16_t i = 0; i < plan->count; i++)
		if (plan->items[i].object == CORE_OBJECT_SERVICE && &ask->before.services[plan->items[i].index] == s)
			return true;
	return false;
}

static bool sets(uint8_t kind)
{
	return kind == CORE_CMD_VM_SET || kind == CORE_CMD_VM_MACHINE || kind == CORE_CMD_DISK_ADD || kind == CORE_CMD_DISK_REMOVE ||
	       kind == CORE_CMD_DISK_LIMIT || kind == CORE_CMD_CHECKPOINT_CREATE || kind == CORE_CMD_CHECKPOINT_APPLY ||
	       kind == CORE_CMD_CHECKPOINT_DELETE || kind == CORE_CMD_DISK_MOVE || kind == CORE_CMD_VM_MEDIA;
}

static void limits_step(const struct core_disk *have, const struct core_disk *want, json_t *steps)
{
	char text[200];

	if (have->iops == want->iops && have->mbps == want->mbps)
		return;
	snprintf(text, sizeof(text), "disk I/O limits: iops %u -> %u, mbps %u -> %u (0: no limit); applied immediately if the VM is running",
		 have->iops, want->iops, have->mbps, want->mbps);
	step_add(steps, "%s", text);
}

static void move_steps(const struct ask *ask, const struct core_disk *disk, json_t *steps)
{
	char text[720];

	snprintf(text, sizeof(text), "disk %s/%s is copied to %s/%s, which the VM then uses; the old file %s",
		 ask->before.volumes[disk->volume].name, disk->path, ask->cmd.volume_names[0], ask->cmd.vm.disks[0].path,
		 ask->cmd.keep ? "stays" : "is deleted");
	json_array_append_new(steps, json_string(text));
	if (!disk->thin)
		room_warn(ask, steps, ask->cmd.volume_names[0], disk->size_bytes);
}

static bool clones_live(const struct ask *ask)
{
	return ask->cmd.kind == CORE_CMD_VM_CLONE && core_vm_runs(&ask->before, core_vm_find(&ask->before, ask->cmd.name, NULL));
}

static void live_clone_steps(const struct ask *ask, json_t *steps)
{
	step_add(steps, "%s", "the VM keeps running, and gets a temporary checkpoint; a guest agent freezes the file systems for that moment");
	step_add(steps, "the disks are copied to VM %s as of that checkpoint", ask->cmd.vm.name);
	step_add(steps, "%s", "the temporary checkpoint is merged; until then, the guest's writes take additional space on the VM's volumes");
}

static void medium_step(const struct core_vm *before, const struct core_vm *after, const struct core_disk *disk, json_t *steps)
{
	uint8_t bit = core_media_bit(disk->role);
	const char *when = after->pending.media & bit ? "at the next cold start: " : "";

	if (!when[0] && before->config.disk_count == after->config.disk_count && !after->op.step)
		step_add(steps, "%s", before->pending.media & bit ? "the pending change is discarded" : "nothing to change");
	else if (disk->path[0])
		json_array_append_new(steps, json_sprintf("%sdisk %s is %s", when, disk->path, disk->size_bytes ? "created" : "attached"));
	else
		step_add(steps, core_disk_cdrom(disk->role) ? "%sthe CD is ejected; the ISO is kept" : "%sthe UEFI variables are deleted", when);
}

/* A machine, a disk or a policy that changes: nothing moves by it. */
static json_t *vm_set_json(const struct ask *ask)
{
	const struct core_vm *vm = core_vm_find(&ask->before, ask->cmd.name, NULL), *after = core_vm_find(&ask->copy, ask->cmd.name, NULL);
	uint8_t gone = core_disk_find(&ask->before, &vm->config, ask->cmd.disk);
	const char *node = vm->copies ? node_name(&ask->before, vm->node) : "";
	json_t *steps = json_array();
	uint32_t room_mib = 0;
	char text[600];

	if (after->pending.set && ask->cmd.kind == CORE_CMD_VM_MACHINE) {
		struct core_vm_spec wanted;

		core_pending_config(after, &wanted);
		cd_vm_machine_changes(&after->config, core_spec(&wanted), text, sizeof(text));
		step_add(steps, "at the next cold start: %s", text);
	}
	cd_vm_machine_changes(&vm->config, &after->config, text, sizeof(text));
	if (ask->cmd.kind == CORE_CMD_DISK_ADD)
		step_add(steps, ask->cmd.vm.disks[0].size_bytes ? "disk %s is created" : "disk %s is attached", ask->cmd.vm.disks[0].path);
	else if (ask->cmd.kind == CORE_CMD_VM_MEDIA)
		medium_step(vm, after, &ask->cmd.vm.disks[0], steps);
	else if (ask->cmd.kind == CORE_CMD_DISK_MOVE && gone < vm->config.disk_count)
		move_steps(ask, &vm->config.disks[gone], steps);
	else if (ask->cmd.kind == CORE_CMD_DISK_REMOVE && gone < vm->config.disk_count)
		step_add(steps, vm->config.disks[gone].created && !ask->cmd.keep ? "disk %s is deleted" : "disk %s is detached; the image file is kept",
			 vm->config.disks[gone].path);
	else if (ask->cmd.kind == CORE_CMD_DISK_LIMIT)
		limits_step(&vm->config.disks[gone], &after->config.disks[gone], steps);
	else if (ask->cmd.kind == CORE_CMD_CHECKPOINT_CREATE)
		step_add(steps, "%s", "each disk gets an overlay as large as the disk");
	else if (ask->cmd.kind == CORE_CMD_VM_CLONE)
		live_clone_steps(ask, steps);
	else if (ask->cmd.kind == CORE_CMD_CHECKPOINT_APPLY)
		step_add(steps, "the disks revert to checkpoint %s; data written since the last checkpoint is LOST", ask->cmd.target);
	else if (ask->cmd.kind == CORE_CMD_CHECKPOINT_DELETE)
		step_add(steps, "checkpoint %s is deleted; the disk contents are unchanged", ask->cmd.target);
	else if (text[0])
		step_add(steps, "%s", text);
	if (memcmp(&vm->policy, &after->policy, sizeof(vm->policy)) != 0)
		step_add(steps, "%s", "the new policy applies immediately");
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (ask->before.nodes[id].state != CORE_NODE_UNUSED && ask->before.nodes[id].memory_mib > room_mib)
			room_mib = ask->before.nodes[id].memory_mib;
	if (after->config.memory_mib > room_mib)
		step_add(steps, "%s", "WARNING: no node has enough memory: the VM would not start");
	if (!json_array_size(steps))
		step_add(steps, "%s", "nothing to change");
	return json_pack("{s:s s:s s:s s:o s:o s:s s:s s:i s:i s:b s:n s:o}", "object", "vm", "name", vm->config.name, "method", "set",
			 "from", name_or_null(node), "to", name_or_null(node), "before", core_vm_state_name(vm->state), "after",
			 core_vm_state_name(vm->state), "begin_ms", 0, "end_ms", 0, "measured", 0, "blocker", "steps", steps);
}

static void plan_done(struct cd_job *job)
{
	struct ask *ask = (struct ask *)job;
	const struct core_plan *plan = &ask->plan;
	json_t *items = json_array();
	json_auto_t *estimate = ask->estimate;

	if (plan->err) {
		json_decref(items);
		cd_ipc_reply_error(ask->call, plan->reason | -plan->err, "%s", plan->text);
		cd_sparse_free(ask, sizeof(*ask));
		return;
	}
	for (uint16_t i = 0; i < plan->count; i++)
		json_array_append_new(items, plan->items[i].object == CORE_OBJECT_NODE ?
						     removal_json(ask, &plan->items[i]) :
						     item_json(ask, &plan->items[i]));
	if (ask->command && ask->cmd.kind == CORE_CMD_DISK_GROW)
		json_array_append_new(items, grow_json(ask));
	if (ask->command && ask->cmd.kind == CORE_CMD_SERVICE_SET && !set_is_planned(ask, plan))
		json_array_append_new(items, set_json(ask));
	if (ask->command && (sets(ask->cmd.kind) || clones_live(ask)))
		json_array_append_new(items, vm_set_json(ask));
	if (ask->command && ask->cmd.kind == CORE_CMD_CHECKPOINT_DELETE)
		cd_merge_space_plan_add(json_array_get(items, json_array_size(items) - 1), ask->cd, &ask->before, &ask->space);
	if (ask->protects)
		cd_tolerance_plan_add(json_array_get(items, json_array_size(items) - 1), &ask->copy, core_vm_find(&ask->copy, ask->cmd.name, NULL), estimate);
	cd_ipc_reply(ask->call, json_pack("{s:b s:b s:b s:I s:s s:o s:o}", "ok", 1, "plan", 1,
					  "finished", plan->finished, "end_ms",
					  (json_int_t)plan->end_ms, "text", plan->text, "items",
					  items, "paces", paces(&plan->pace)));
	cd_sparse_free(ask, sizeof(*ask));
}

static void on_estimate(void *arg, json_t *answer)
{
	struct ask *ask = arg;

	ask->estimate = json_incref(answer);
	cd_pool_submit(ask->cd->work, &ask->job);
}

void cd_request_plan(struct cd *cd, struct cd_ipc_call *call, const struct core_command *cmd)
{
	struct ask *ask = ask_new(cd, call, plan_run, plan_done);
	const struct core_vm *vm = sets(cmd->kind) ? core_vm_find(&ask->before, cmd->name, NULL) : NULL;

	ask->command = true;
	ask->cmd = *cmd;
	ask->protects = vm && !vm->policy.tolerance && cmd->set & CORE_SET_TOLERANCE && cmd->policy.tolerance;
	if (ask->protects && vm->state == CORE_VM_RUNNING)
		cd_request_inquire(cd, &ask->before.nodes[vm->node],
				   json_pack("{s:i s:s s:s}", "version", CD_JOIN_VERSION, "ask", "vm-tolerance", "vm", cmd->name), on_estimate, ask);
	else
		cd_pool_submit(cd->work, &ask->job);
}

void cd_request_node_fail(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	const char *name = cd_request_name(call, request, "name");
	const struct core_node *n = name ? core_node_find(cd_state(cd), name) : NULL;
	struct ask *ask;

	if (!name)
		return;
	if (!n) {
		cd_ipc_reply_error(call, ENOENT, "node %s: there is no such node", name);
		return;
	}
	if (!json_is_true(json_object_get(request, "plan"))) {
		cd_ipc_reply_error(call, EINVAL, "node-fail needs plan: true and never changes anything");
		return;
	}
	ask = ask_new(cd, call, plan_run, plan_done);
	ask->fail = n->id;
	cd_pool_submit(cd->work, &ask->job);
}

/* ---- timing --------------------------------------------------------------------------------- */

static void timing_run(struct cd_job *job)
{
	struct ask *ask = (struct ask *)job;

	if (!ask->totem.known)
		ask->totem = cd_totem_read();
}

static json_t *model_json(const struct core_timing_model *m)
{
	json_t *rows = json_array(), *rules = json_array();

	for (unsigned i = 0; i < m->row_count; i++)
		json_array_append_new(rows, json_pack("{s:s s:s s:I s:s}", "phase", m->rows[i].phase, "what", m->rows[i].what,
						      "ms", (json_int_t)m->rows[i].ms, "text", m->rows[i].text));
	for (unsigned i = 0; i < m->rule_count; i++)
		json_array_append_new(rules,
				      json_pack("{s:s s:I s:I s:b s:b s:s}", "formula",
						m->rules[i].formula, "sum_ms",
						(json_int_t)m->rules[i].sum_ms, "limit_ms",
						(json_int_t)m->rules[i].limit_ms, "holds",
						m->rules[i].holds, "safety", m->rules[i].safety,
						"otherwise", m->rules[i].otherwise));
	return json_pack("{s:b s:b s:I s:I s:I s:I s:o s:o}", "ok", 1, "corosync", m->known,
			 "detect_ms", (json_int_t)m->detect_ms, "fence_ms", (json_int_t)m->fence_ms,
			 "restart_ms", (json_int_t)m->restart_ms, "restart_worst_ms",
			 (json_int_t)m->restart_worst_ms, "rows", rows, "rules", rules);
}

static json_t *terms_json(const struct core_timing_model *m, const struct core_pace *pace)
{
	struct core_timing_term terms[CORE_TIMING_TERMS];
	json_t *list = json_array();

	core_timing_terms(m, pace, terms);
	for (unsigned i = 0; i < CORE_TIMING_TERMS; i++)
		json_array_append_new(list, json_pack("{s:s s:I s:s}", "term", terms[i].name, "ms",
						      (json_int_t)terms[i].ms, "text", terms[i].text));
	return list;
}

static json_t *fast_json(const struct core_state *st)
{
	json_t *nodes = json_object();

	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (core_fast_nodes(st) & CORE_NODE_BIT(id))
			json_object_set_new(nodes, st->nodes[id].name, cd_failover_node_json(st, id));
	return nodes;
}

static void timing_done(struct cd_job *job)
{
	struct ask *ask = (struct ask *)job;
	struct core_timing_model model;
	char text[CORE_TEXT_MAX] = "";
	struct core_pace pace;
	json_t *reply;

	core_pace_read(&ask->before, &pace);
	if (core_settings_check(&ask->before, ask->cmd.sets, ask->cmd.set_count, text, sizeof(text)) == 0)
		text[0] = '\0';
	core_timing_suppose(&ask->before, ask->cmd.sets, ask->cmd.set_count);
	core_timing_model(&ask->before, &ask->totem, &pace, &model);
	reply = model_json(&model);
	json_object_set_new(reply, "terms", terms_json(&model, &pace));
	json_object_set_new(reply, "fast_failover", fast_json(&ask->before));
	json_object_set_new(reply, "refused", name_or_null(text));
	cd_ipc_reply(ask->call, reply);
	cd_sparse_free(ask, sizeof(*ask));
}

void cd_request_timing(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	const json_t *sets = json_object_get(request, "sets"), *token = json_object_get(request, "token_ms");
	json_int_t token_ms = json_integer_value(token);
	struct ask *ask = ask_new(cd, call, timing_run, timing_done);
	char error[1024] = "too many settings";
	const char *key;

	if (token && (token_ms < CD_TOKEN_MS_MIN || token_ms > CD_TOKEN_MS_MAX))
		cd_ipc_reply_error(call, EINVAL, "token_ms %lld: allowed %u to %u", (long long)token_ms,
				   CD_TOKEN_MS_MIN, CD_TOKEN_MS_MAX);
	else if (sets && cd_settings_read(sets, &ask->cmd, &key, error, sizeof(error)) < 0)
		cd_ipc_reply_error(call, EINVAL, "%s", error);
	else {
		if (token)
			ask->totem = (struct core_totem){ true, (uint32_t)token_ms,
							  CD_DETECT_MS((uint32_t)token_ms) - (uint32_t)token_ms };
		cd_pool_submit(cd->work, &ask->job);
		return;
	}
	cd_sparse_free(ask, sizeof(*ask));
}
