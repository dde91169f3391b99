/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The reply to `drill-state` (docs/formats/drill.md). */
#include <string.h>

#include "clusterd/drill/drill.h"

static json_t *order_json(const struct core_state *st)
{
	static const char *const phases[] = { "none", "prepare", "go", "confirmed", "skipped" };
	const struct core_drill_order *order = &st->drill.order;

	if (order->phase == CORE_ORDER_NONE)
		return json_null();
	return json_pack("{s:I s:s s:s s:s s:s s:b s:I}", "id", (json_int_t)order->id, "phase",
			 phases[order->phase], "step", core_drill_step(order->step)->name, "node",
			 st->nodes[order->node].name, "subject", order->subject, "asks",
			 !(CORE_DRILL_UNATTENDED >> order->step & 1), "hold_ms",
			 (json_int_t)order->hold_ms);
}

static json_t *nodes_json(const struct core_state *st)
{
	const struct core_drill_order *order = &st->drill.order;
	json_t *nodes = json_array();

	for (uint8_t id = 1; id <= CL_NODES_MAX; id++) {
		const struct core_node *n = &st->nodes[id];
		char cpu[CL_CPU_TEXT_MAX];

		if (!(core_nodes_in(st) & CORE_NODE_BIT(id)))
			continue;
		cl_cpu_text(&n->cpu, cpu);
		json_array_append_new(
			nodes, json_pack("{s:s s:i s:s s:o s:s s:b s:b s:b}", "name", n->name, "id",
					 id, "state", core_node_state_name(n->state), "key",
					 json_sprintf("%llx", (unsigned long long)n->pr_key), "cpu",
					 cpu, "fence_device", core_power_can(st, id), "evicted",
					 n->doomed || n->incarnation != order->incarnations[id],
					 "key_lost", order->keys_lost & CORE_NODE_BIT(id)));
	}
	return nodes;
}

static json_t *volumes_json(const struct core_state *st)
{
	json_t *volumes = json_array();
	core_nodes up = 0;

	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (st->nodes[id].state == CORE_NODE_UP)
			up |= CORE_NODE_BIT(id);
	for (const struct core_volume *v = st->volumes; v < st->volumes + st->volume_count; v++)
		if (v->state != CORE_VOLUME_UNUSED)
			json_array_append_new(
				volumes,
				json_pack("{s:s s:s s:b s:b s:b}", "name", v->name, "lun", v->lun,
					  "share", core_is_share(v->lun), "raw", v->raw, "ready",
					  v->state == CORE_VOLUME_ACTIVE && !(up & ~v->attached) &&
						  !(up & v->mute)));
	return volumes;
}

static json_t *guests_json(const struct core_state *st)
{
	json_t *guests = json_array();

	for (const struct core_vm *vm = st->vms; vm < st->vms + st->vm_count; vm++) {
		const struct core_disk *disk = vm->config.disks;
		char reason[CORE_TEXT_MAX];

		if (vm->state == CORE_VM_UNUSED || !vm->drill)
			continue;
		core_cause_render(st, &vm->cause, reason, sizeof(reason));
		json_array_append_new(
			guests,
			json_pack("{s:s s:s s:s s:s s:o s:s s:s s:b}", "name", vm->config.name,
				  "state", core_vm_state_name(vm->state), "reason", reason, "node",
				  st->nodes[vm->node].name, "generation",
				  json_sprintf("%llu", (unsigned long long)vm->generation),
				  "volume",
				  disk->volume < st->volume_count ? st->volumes[disk->volume].name
								  : "",
				  "path", disk->path, "nic", vm->config.net_count));
	}
	return guests;
}

static json_t *targets_json(const struct core_state *st)
{
	const char *chosen = st->drill.options.target;
	json_t *targets = json_array();

	for (const struct core_protect *p = st->protects; p < st->protects + st->protect_count; p++)
		if (p->kind == CORE_PROTECT_TARGET &&
		    (chosen[0] ? !strcmp(p->name, chosen)
			       : strncmp(p->place, "nbd", 3) != 0 && !p->object_lock_s &&
					 !p->as_of[0]))
			json_array_append_new(targets, json_pack("{s:s s:s}", "name", p->name,
								 "location", p->place));
	return targets;
}

static json_t *results_json(const struct core_state *st)
{
	json_t *results = json_array();

	for (const struct core_drill_item *item = st->drill_items;
	     item < st->drill_items + st->drill.item_count; item++)
		if (item->task == st->drill.task)
			json_array_append_new(results,
					      json_pack("{s:i s:s s:s s:i}", "step", item->step,
							"node", item->node, "subject",
							item->subject, "finding", item->finding));
	return results;
}

static int result_count(const struct core_state *st)
{
	int count = 0;

	for (unsigned i = 0; i < st->drill.item_count; i++)
		count += st->drill_items[i].task == st->drill.task;
	return count;
}

static bool others_wait(const struct core_state *st)
{
	for (const struct core_vm *vm = st->vms; vm < st->vms + st->vm_count; vm++)
		if (vm->state == CORE_VM_WAITING && vm->cause.reason == CORE_WHY_WAIT_DRILL)
			return true;
	for (const struct core_service *s = st->services; s < st->services + st->service_count; s++)
		if (s->state == CORE_SERVICE_WAITING && s->cause.reason == CORE_WHY_WAIT_DRILL)
			return true;
	return false;
}

json_t *cd_drill_state(const struct core_state *st, uint8_t self, bool brief)
{
	const struct core_drill *d = &st->drill;
	const struct core_job *task = core_job_find(st, d->task);
	json_t *state = json_pack("{s:b s:s s:I s:s s:o s:o s:o s:i}", "ok", 1, "state",
				  d->state == CORE_DRILL_RUNNING ? "running" : "ended", "task",
				  (json_int_t)d->task, "self", st->nodes[self].name, "order",
				  order_json(st), "nodes", nodes_json(st), "volumes",
				  volumes_json(st), "result_count", result_count(st));

	if (!brief)
		json_object_update_new(
			state,
			json_pack("{s:b s:b s:b s:i s:i s:I s:o s:o s:o s:o}", "is_worker",
				  task && task->node == self, "cancel", d->cancel, "others_wait",
				  others_wait(st), "steps", d->options.steps, "finished",
				  d->finished, "created", (json_int_t)d->guests, "options",
				  cd_drill_options_json(&d->options), "guests", guests_json(st),
				  "targets", targets_json(st), "results", results_json(st)));
	return state;
}
