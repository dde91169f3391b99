/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See tolerance_view.h. */
#include "clusterd/requests/tolerance_view.h"

#include <stdio.h>

#include "clusterd/core/explain/reason_code.h"
#include "clusterd/core/tolerance/tolerance.h"
#include "clusterd/vms/primary.h"

#define COST_TEXT_MAX 200

static double figure(const json_t *figures, const char *key)
{
	return json_number_value(json_object_get(figures, key));
}

static const char *cost_text(const json_t *figures, char out[COST_TEXT_MAX])
{
	char slowed[80] = "";

	if (figure(figures, "slowed_pct") > 0)
		snprintf(slowed, sizeof(slowed),
			 "; the guest waits for the link %.0f %% of the time",
			 figure(figures, "slowed_pct"));
	snprintf(out, COST_TEXT_MAX, "%.0f checkpoints/s, %.1f ms added latency, %.1f Mbit/s%s",
		 figure(figures, "checkpoints_per_s"), figure(figures, "latency_us") / 1e3,
		 figure(figures, "bandwidth_bps") * 8 / 1e6, slowed);
	return out;
}

json_t *cd_tolerance_json(const struct core_state *st, const struct core_vm *vm, json_t *figures)
{
	const struct core_standby *s = &vm->standby;
	char reason[2 * CORE_TEXT_MAX], cost[COST_TEXT_MAX], held[CD_HELD_TEXT_MAX];
	json_auto_t *owned = figures;

	if (!vm->policy.tolerance || !s->used)
		return json_null();
	core_cause_render(st, &vm->standby_cause, reason, sizeof(reason));
	return json_pack("{s:b s:I s:s? s:o? s:s s:O? s:s? s:s?}", "protected",
			 core_vm_is_protected(vm), "since_ts_ms", (json_int_t)s->since_wall_ms,
			 "standby", s->phase ? st->nodes[s->node].name : NULL, "reason",
			 json_string(reason), "reason_code", core_reason_code(&vm->standby_cause),
			 "figures", owned, "cost", owned ? cost_text(owned, cost) : NULL, "held",
			 cd_primary_held_text(owned, held));
}

const char *cd_tolerance_warning(const struct core_state *st, const struct core_vm *vm)
{
	const core_nodes others = st->members & (core_nodes)~vm->copies;

	if (!vm->policy.tolerance || core_vm_is_taken_over(vm) || others & ~core_quorum_needs(st))
		return NULL;
	if (st->level < CORE_LEVEL_R5)
		return "the cluster cannot lose a node and keep its quorum, so the loss of the "
		       "standby's node silences the guest; add a node or a witness";
	return "the VM gets no standby while the cluster cannot lose a node and keep its quorum; "
	       "add a node or a witness";
}

void cd_tolerance_plan_add(json_t *item, const struct core_state *st, const struct core_vm *vm,
			   const json_t *answer)
{
	json_t *steps = json_object_get(item, "steps"),
	       *figures = json_object_get(answer, "figures");
	const char *error = json_string_value(json_object_get(answer, "error"));
	const char *warning = cd_tolerance_warning(st, vm);
	char reason[2 * CORE_TEXT_MAX], cost[COST_TEXT_MAX];

	core_cause_render(st, &vm->standby_cause, reason, sizeof(reason));
	if (core_vm_is_protected(vm))
		json_array_append_new(
			steps,
			json_sprintf("the VM is %s, which reserves %u MiB there", reason,
				     vm->config.memory_mib + core_tolerance_buffers_mib(vm)));
	else if (vm->standby.used)
		json_array_append_new(steps, json_sprintf("WARNING: the VM is %s", reason));
	if (warning && vm->standby_cause.reason != CORE_WHY_STANDBY_NO_QUORUM)
		json_array_append_new(steps, json_sprintf("WARNING: %s", warning));
	if (figures)
		json_array_append_new(
			steps,
			json_sprintf("estimate from the running guest, for a link of 10 Gbit/s: %s",
				     cost_text(figures, cost)));
	else
		json_array_append_new(
			steps,
			json_sprintf(
				"no estimate of the cost: %s",
				error ? error
				      : "the guest is not running, or its node does not answer"));
	json_object_set(item, "tolerance_estimate", figures ? figures : json_null());
}
