/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The rule that keeps a drill from harming anything else.  Any disruptive step can end in an
 * eviction, which resets every LUN, and a wrong BMC address can hit any node.  So the rule looks
 * at the whole cluster, whichever node the step is for.
 */
#include "clusterd/core/internal.h"

static bool is_other(const struct core_vm *vm)
{
	return vm->state != CORE_VM_UNUSED && !vm->drill;
}

static void workloads_check(const struct core_state *st, struct core_answer *ans)
{
	for (const struct core_vm *vm = st->vms; vm < st->vms + st->vm_count; vm++) {
		if (!is_other(vm) || CORE_MUTANT(1400))
			continue;
		if (vm->copies)
			CORE_REFUSE(ans, IN_USE, "VM ", vm->config.name, " runs on node ",
				    st->nodes[vm->node].name);
		if (vm->run && vm->state != CORE_VM_FAILED)
			CORE_REFUSE(ans, IN_USE, "VM ", vm->config.name, " is about to start");
	}
	for (const struct core_service *s = st->services; s < st->services + st->service_count; s++)
		if (s->state != CORE_SERVICE_UNUSED && (s->at || s->run))
			CORE_REFUSE(ans, IN_USE, "resource ", s->config.name, " is started");
	for (const struct core_job *task = st->jobs; task < st->jobs + st->job_count; task++)
		if (task->state == CORE_JOB_RUNNING && task->work && task->work != CORE_WORK_DRILL)
			CORE_REFUSE(ans, BUSY, "a task for ", task->name,
				    " is running; see `clusterctl task list`");
}

static void volumes_check(const struct core_state *st, const struct core_drill_options *options,
			  struct core_answer *ans)
{
	static const char hint[] = "; if no program uses the volume, name it in --idle-volumes";

	for (const struct core_vm *vm = st->vms; vm < st->vms + st->vm_count; vm++)
		for (unsigned i = 0; is_other(vm) && i < vm->config.disk_count; i++) {
			const uint16_t volume = vm->config.disks[i].volume;

			if (volume != CORE_NONE && !core_drill_has(options->idle, volume) &&
			    !CORE_MUTANT(1401))
				CORE_REFUSE(ans, IN_USE, "volume ", st->volumes[volume].name,
					    " has a disk of VM ", vm->config.name, hint);
		}
	for (unsigned i = 0; i < st->volume_count; i++) {
		const struct core_volume *v = &st->volumes[i];

		if (v->state != CORE_VOLUME_UNUSED && !core_drill_has(options->idle, i) &&
		    (v->raw || core_drill_has(options->occupied, i)))
			CORE_REFUSE(ans, IN_USE, "volume ", v->name, " may hold other data", hint);
	}
}

static void nodes_check(const struct core_state *st, unsigned step, uint8_t victim,
			struct core_answer *ans)
{
	const bool takes_node = step >= CORE_DRILL_EVICT && step <= CORE_DRILL_WATCHDOG;

	if (st->disarmed)
		CORE_REFUSE(ans, DISARMED, "the cluster is disarmed");
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++) {
		const struct core_node *n = &st->nodes[id];
		unsigned all, left;

		if (!(core_nodes_in(st) & CORE_NODE_BIT(id)))
			continue;
		if (!core_node_up(st, id))
			CORE_REFUSE(ans, NODE_UNAVAILABLE, "node ", n->name, " is ",
				    core_node_state_name(n->state));
		core_votes_count(st, (core_nodes)~CORE_NODE_BIT(id), &all, &left);
		if (takes_node && (!victim || victim == id) && 2 * left <= all &&
		    !CORE_MUTANT(1402))
			CORE_REFUSE(ans, NO_QUORUM | EBUSY,
				    "the cluster has no quorum without node ", n->name,
				    "; add a witness");
	}
}

void core_drill_check(const struct core_state *st, const struct core_drill_options *options,
		      unsigned step, uint8_t node, struct core_answer *ans)
{
	if (CORE_DRILL_SAFE >> step & 1)
		return;
	workloads_check(st, ans);
	if (!ans->err)
		volumes_check(st, options, ans);
	if (!ans->err)
		nodes_check(st, step, node, ans);
}

bool core_drill_disrupts(const struct core_state *st)
{
	return st->drill.order.phase >= CORE_ORDER_GO &&
	       !(CORE_DRILL_SAFE >> st->drill.order.step & 1);
}

bool core_drill_may_power_off(const struct core_state *st, uint8_t node)
{
	const struct core_drill_order *order = &st->drill.order;

	return order->phase == CORE_ORDER_GO && order->step == CORE_DRILL_POWER &&
	       order->node == node && st->nodes[node].incarnation == order->incarnations[node];
}
