/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Plans with one event of an ordinary year, which must cost no guest (harm.c). Every node runs a
 * VM, and half of the worlds have fence devices. In some outages one node returns too late, so that
 * its thaw races with its eviction.
 */
#include "tests/sim/harm.h"

#define BEGIN_MS 40000u /* the cluster is built, and its VMs run */
#define GRACE_MS 120000u

static uint32_t draws;

static uint32_t below(const struct plan *plan, uint32_t n)
{
	draws++;
	return n ? (uint32_t)(cl_hash64(plan->world_seed, &draws, sizeof(draws)) >> 20) % n : 0;
}

static struct plan_step *add(struct plan *plan, enum plan_act act, uint32_t node, uint32_t at_ms,
			     uint32_t for_ms)
{
	if (at_ms + for_ms + 5000 > plan->heal_ms)
		plan->heal_ms = at_ms + for_ms + 5000;
	plan->steps[plan->count] = (struct plan_step){
		.at_ms = at_ms, .act = act, .node = (uint8_t)node, .for_ms = for_ms
	};
	return &plan->steps[plan->count++];
}

/* The witness is a LUN of the same array. */
static void storage_lose(struct plan *plan, uint32_t node, uint32_t at_ms, uint32_t for_ms)
{
	for (uint8_t volume = 0; volume < plan->volumes; volume++)
		add(plan, PLAN_PATHS, node, at_ms, for_ms)->volume = volume;
	if (plan->witness)
		add(plan, PLAN_WITNESS_LOST, node, at_ms, for_ms)->peer = (uint8_t)node;
}

/* Ports return in any order, and iSCSI logs in again up to 10 s after its port. */
static void switches_away(struct plan *plan)
{
	static const uint32_t durations_ms[] = { 12000, 12000, 30000, 120000, 600000 };
	const uint32_t for_ms = durations_ms[below(plan, CL_ARRAY_LEN(durations_ms))];
	const uint32_t spread_ms = for_ms < 30000 ? 20000 : 90000;
	const uint32_t late = below(plan, 3 * plan->nodes);

	for (uint32_t node = 1; node <= plan->nodes; node++) {
		uint32_t port_ms = for_ms + (below(plan, 2) ? below(plan, spread_ms) : 0);
		uint32_t lun_ms = port_ms + below(plan, 10000);

		if (node == late) {
			port_ms = for_ms + GRACE_MS + below(plan, spread_ms + 30000);
			lun_ms = for_ms + below(plan, GRACE_MS + spread_ms + 30000);
		}
		add(plan, PLAN_ISOLATE, node, BEGIN_MS, port_ms);
		storage_lose(plan, node, BEGIN_MS, lun_ms);
	}
}

/* Of one node or of all, alone or together with clusterd. */
static void corosync_restarts(struct plan *plan)
{
	const uint32_t only = below(plan, 2 * plan->nodes);

	for (uint32_t node = 1; node <= plan->nodes; node++) {
		const uint32_t at_ms = BEGIN_MS + below(plan, 3000);
		const bool both = below(plan, 2);
		const uint32_t for_ms = 200 + below(plan, both || below(plan, 2) ? 2000 : 40000);

		if (node == only || !only || only > plan->nodes)
			add(plan, PLAN_COROSYNC, node, at_ms, for_ms)->value = both;
	}
}

/* The LUN reset of the fence stalls all I/O of the fencing node. */
static void reset_held(struct plan *plan)
{
	const uint32_t first = plan->count + 1;

	add(plan, PLAN_POWER, 1 + below(plan, plan->nodes), BEGIN_MS, 0);
	storage_lose(plan, PLAN_WHERE, BEGIN_MS, 45000);
	for (uint32_t i = first; i < plan->count; i++) {
		plan->steps[i].when = PLAN_BEGIN;
		plan->steps[i].arg = CORE_FX_FENCE;
	}
	plan->heal_ms += 30000;
}

void sim_year_plan(struct plan *plan)
{
	const bool devices = (draws = 0, below(plan, 2));

	plan->plays =
		PLAN_PLAYS_YEAR | PLAN_PLAYS_HEARTBEATS | (below(plan, 2) ? PLAN_PLAYS_PULSES : 0);
	plan->p_lost = plan->p_fail = plan->p_slow = 0;
	plan->vms = plan->nodes;
	plan->witness = plan->nodes % 2 ? PLAN_NO_WITNESS : PLAN_SLOTS;
	plan->slow_ms = SIM_SLOW_MS;
	plan->heal_ms = BEGIN_MS;
	for (uint8_t id = 1; id <= plan->nodes; id++) {
		plan->bmc[id] = devices ? SIM_BMC_GOOD : SIM_BMC_NONE;
		add(plan, PLAN_VM_CREATE, 1, BEGIN_MS / 2, 0)->vm = id - 1;
		add(plan, PLAN_VM_START, 1, BEGIN_MS * 2 / 3, 0)->vm = id - 1;
	}
	switch (below(plan, 6)) {
	case 0:
	case 1:
		corosync_restarts(plan);
		break;
	case 2:
		add(plan, PLAN_SYNC_HANG, 1, BEGIN_MS, 5000 + below(plan, 30000));
		break;
	case 3:
		reset_held(plan);
		break;
	default:
		switches_away(plan);
	}
}
