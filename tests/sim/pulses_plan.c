/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Plans for fast failover: faults that must cost nothing, and faults around a live node's fence. */
#include "tests/sim/pulses.h"

static uint64_t state;

static uint32_t below(uint32_t n)
{
	uint64_t z = state += 0x9e3779b97f4a7c15u;

	z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9u;
	return n ? (uint32_t)((z ^ z >> 27) * 0x94d049bb133111ebu >> 33) % n : 0;
}

static uint8_t any_node(const struct plan *plan)
{
	return (uint8_t)(1 + below(plan->nodes));
}

/* A full plan loses its last step. */
static struct plan_step *add(struct plan *plan, enum plan_act act, uint8_t node, uint32_t at_ms,
			     uint32_t for_ms)
{
	plan->count += plan->count < PLAN_STEPS;
	plan->steps[plan->count - 1] =
		(struct plan_step){ .at_ms = at_ms, .act = act, .node = node, .for_ms = for_ms };
	return &plan->steps[plan->count - 1];
}

static void storage_lose(struct plan *plan, uint8_t node, uint32_t at_ms, uint32_t for_ms)
{
	for (uint8_t volume = 0; volume < plan->volumes; volume++)
		add(plan, PLAN_PATHS, node, at_ms, for_ms)->volume = volume;
}

/* knet drops a link after 1.5 s, and then needs three pongs. */
static void blip(struct plan *plan, uint8_t node, uint32_t at_ms)
{
	const uint32_t for_ms = 300 + below(2700);

	add(plan, PLAN_ISOLATE, node, at_ms, for_ms);
	if (for_ms > 1500)
		add(plan, PLAN_RING_LAG, node, at_ms, 5250);
}

static void controller_failover(struct plan *plan, uint32_t at_ms)
{
	for (uint8_t id = 1; id <= plan->nodes; id++)
		storage_lose(plan, id, at_ms, 1000 + below(7000));
}

static void harmless_make(struct plan *plan, uint8_t node, uint32_t at_ms)
{
	struct plan_step *step;

	plan->plays |= PLAN_PLAYS_HARMLESS;
	plan->slow_ms = SIM_SLOW_MS;
	plan->heal_ms = at_ms + 9000;
	switch (below(9)) {
	case 0:
		add(plan, PLAN_BMC_MUTE, node, at_ms, below(4000));
		blip(plan, node, at_ms);
		break;
	case 1: /* a switch reconverges, port by port */
		for (uint8_t id = 1; id <= plan->nodes; id++)
			blip(plan, id, at_ms);
		break;
	case 2:
		controller_failover(plan, at_ms);
		break;
	case 3:
		controller_failover(plan, at_ms);
		blip(plan, node, at_ms);
		break;
	case 4:
		add(plan, PLAN_STOP, node, at_ms, 5000);
		break;
	case 5:
		add(plan, PLAN_STALL, node, at_ms,
		    1 + below(plan->bmc[node] == SIM_BMC_GOOD ? 3000 : 700));
		break;
	case 6:
		add(plan, PLAN_PULSED, node, at_ms, below(5000));
		break;
	case 7:
		step = add(plan, PLAN_PULSES_LATE, node, at_ms, below(5000));
		step->value = (int32_t)below(3000);
		break;
	default:
		plan->witness = plan->nodes == 2 ? PLAN_SLOTS : plan->witness;
		add(plan, PLAN_POWER, node, at_ms, 0);
		if (plan->nodes == 2 || below(2))
			break;
		step = add(plan, PLAN_RING_LAG, node < plan->nodes ? node + 1 : 1, at_ms,
			   500 + below(3000));
		step->at_ms += 1 + below(1200);
		step->value = (int32_t)below(2);
	}
}

static void fault_add(struct plan *plan, enum plan_act act, uint8_t node, uint32_t at_ms)
{
	struct plan_step *step = add(plan, act, node, at_ms, 100 + below(5000));

	step->volume = (uint8_t)below(plan->volumes);
	step->peer = any_node(plan);
	step->value = (int32_t)below(act == PLAN_PULSES_LATE ? 5000
				     : act == PLAN_FAST_MODE ? 4
				     : act == PLAN_STALL     ? 2
							     : 1);
	if (below(4) == 0) {
		step->at_ms = SIM_PULSES_READY_MS;
		step->when = below(2) ? PLAN_BEGIN : PLAN_ANSWER;
		step->arg = CORE_FX_FENCE;
	}
}

/* The victim stays alive. If its clusterd is stopped, only the leases stop its VMs. */
static void hostile_make(struct plan *plan, uint8_t victim, uint32_t at_ms)
{
	static const uint8_t acts[] = { PLAN_PULSED,   PLAN_PULSES_LATE, PLAN_FAST_MODE, PLAN_PATHS,
					PLAN_PATHS,    PLAN_WRITES,	 PLAN_FORGET,	 PLAN_MEND,
					PLAN_DAEMON,   PLAN_STALL,	 PLAN_SEVER,	 PLAN_FSYNC,
					PLAN_BMC_MUTE, PLAN_POWER };

	plan->no_mail = below(4);
	plan->slow_ms = below(2) ? 0 : below(SIM_SLOW_MS);
	plan->heal_ms = at_ms + 13000;
	if (below(3))
		add(plan, PLAN_ISOLATE, victim, at_ms, 0);
	else
		add(plan, PLAN_RING_LAG, victim, at_ms, 20000);
	if (below(3))
		add(plan, PLAN_STOP, victim, at_ms - below(1500), 20000);
	if (below(2))
		storage_lose(plan, victim, at_ms, 500 + below(4000));
	for (unsigned count = below(6); count; count--) {
		const enum plan_act act = acts[below(CL_ARRAY_LEN(acts))];
		const uint8_t node = any_node(plan);

		fault_add(plan, act, node, at_ms - 2000 + below(7000));
	}
}

void sim_pulses_plan_brief(struct plan *plan)
{
	uint32_t at_ms;
	uint8_t node;

	state = cl_hash64(plan->world_seed, "pulses", 6);
	plan->plays = PLAN_PLAYS_PULSES | PLAN_PLAYS_BRIEF;
	plan->p_lost = plan->p_fail = plan->p_slow = 0;
	plan->vms = plan->nodes;
	plan->stop_ms = CORE_LEASE_STOP_MS - 1;
	plan->witness = plan->nodes % 2 == 0 && below(4) ? PLAN_SLOTS : PLAN_NO_WITNESS;
	for (uint8_t vm = 0; vm < plan->vms; vm++) {
		add(plan, PLAN_VM_CREATE, 1, SIM_PULSES_READY_MS / 2, 0)->vm = vm;
		add(plan, PLAN_VM_START, 1, SIM_PULSES_READY_MS * 2 / 3, 0)->vm = vm;
	}
	node = any_node(plan);
	at_ms = SIM_PULSES_READY_MS + below(1000);
	plan->bmc[node] = (uint8_t)(below(2) ? SIM_BMC_NONE : below(SIM_BMCS));
	if (below(3)) {
		hostile_make(plan, node, at_ms);
	} else {
		plan->level = sim.opt.level;
		harmless_make(plan, node, at_ms);
	}
}

void sim_pulses_plan_add(struct plan *plan)
{
	state = cl_hash64(plan->world_seed, "pulses", 6);
	plan->plays |= PLAN_PLAYS_PULSES;
	for (unsigned count = below(5); count; count--) {
		const enum plan_act act = PLAN_PULSED + below(PLAN_FAST_MODE - PLAN_PULSED + 1);
		const uint8_t node = any_node(plan);

		fault_add(plan, act, node, 10000 + below(plan->heal_ms - 10000));
	}
}
