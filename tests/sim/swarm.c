/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The plan of a seed.  Swarm: each seed has its own subset of the faults and its own rates, so that
 * combinations come up that a mix of everything would drown.  A third of the faults wait for
 * an edge of a protocol: right after a token, between done and told, between sent and delivered.
 */
#include "tests/sim/plan.h"

#include <string.h>

#include "clusterd/log/message.h"
#include "tests/sim/harm.h"
#include "tests/sim/level.h"
#include "tests/sim/shutdown.h"
#include "tests/sim/sim.h"
#include "tests/sim/pulses.h"
#include "tests/sim/outage.h"
#include "tests/sim/redirect.h"
#include "tests/sim/standby.h"

static uint64_t state;

static unsigned below(unsigned n)
{
	uint64_t z = (state += 0x9e3779b97f4a7c15u);

	z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9u;
	z = (z ^ (z >> 27)) * 0x94d049bb133111ebu;
	z ^= z >> 31;
	return n ? (unsigned)(z % n) : 0;
}

static bool chance(unsigned percent)
{
	return below(100) < percent;
}

/* What a trigger waits for: mostly steps of VMs' lives and of the log. */
static void trigger_make(struct plan_step *step)
{
	static const uint8_t effects[] = {
		CORE_FX_VM_INCOMING, CORE_FX_VM_MIGRATE, CORE_FX_VM_MIGRATE, CORE_FX_VM_AWAIT,
		CORE_FX_VM_AWAIT,    CORE_FX_VM_FINISH,	 CORE_FX_VM_RESUME,  CORE_FX_VM_SAVE,
		CORE_FX_VM_RESTORE,  CORE_FX_VM_START,	 CORE_FX_VM_KILL,    CORE_FX_FENCE,
		CORE_FX_FENCE,	     CORE_FX_VOL_OWN,	 CORE_FX_VOL_JOIN,   CORE_FX_VOL_RELEASE,
		CORE_FX_NODE_RESET,  CORE_FX_VOL_GONE,	 CORE_FX_VM_QUERY,
	};

	static const uint8_t messages[] = { LOG_MSG_PROPOSE, LOG_MSG_ACK, LOG_MSG_ACK };

	step->when = (uint8_t)(PLAN_BEGIN + below(PLAN_WHENS - PLAN_BEGIN));
	step->nth = (uint8_t)(1 + (chance(30) ? below(4) : 0));
	if (step->when <= PLAN_ANSWER)
		step->arg = effects[below(sizeof(effects))];
	else if (step->when == PLAN_DURABLE)
		step->arg = (uint8_t)(LOG_STORE_APPEND + below(4));
	else
		step->arg = chance(60) ? messages[below(sizeof(messages))] : (uint8_t)(1 + below(8));
	step->node = chance(60) ? PLAN_WHERE : PLAN_OTHER;
}

static void fault_make(struct plan *plan, struct plan_step *step, uint8_t act, uint32_t at_ms)
{
	memset(step, 0, sizeof(*step));
	step->at_ms = at_ms;
	step->act = act;
	step->node = (uint8_t)(1 + below(plan->nodes));
	step->peer = (uint8_t)(1 + below(plan->nodes));
	step->vm = (uint8_t)below(plan->vms);
	step->volume = (uint8_t)below(plan->volumes);
	switch (act) {
	case PLAN_POWER:
	case PLAN_OLD_DISK:
	case PLAN_BAD_DISK:
		step->for_ms = chance(25) ? 200 : 3000 + below(30000);
		step->value = act == PLAN_BAD_DISK ? (int32_t)below(2) : 0;
		break;
	case PLAN_POWER_ALL:
		step->for_ms = 2000 + below(15000);
		break;
	case PLAN_DAEMON:
		step->for_ms = 300 + below(chance(20) ? 90000 : 3000);
		break;
	case PLAN_STALL:
		step->for_ms = 500 + below(20000);
		step->value = chance(50);
		if (step->value && chance(30))
			step->for_ms += 40000;
		break;
	case PLAN_STOP:
		step->for_ms = 200 + below(chance(30) ? 100000 : 8000);
		break;
	case PLAN_ISOLATE:
		step->for_ms = chance(50) ? 0 : 500 + below(20000);
		break;
	case PLAN_SPLIT:
		step->value = (int32_t)below(1u << plan->nodes);
		break;
	case PLAN_WALL:
		/* Days, and up to a minute: the hour stays, by which VMs go home. */
		step->value = ((int32_t)below(21) - 10) * 86400 + (int32_t)below(60);
		break;
	case PLAN_FSYNC:
		step->for_ms = 200 + below(15000);
		break;
	case PLAN_PATHS:
		step->value = chance(40);
		/* fall through */
	case PLAN_WRITES:
		step->for_ms = 5000 + below(30000);
		break;
	case PLAN_GUEST:
		step->value = (int32_t)(CORE_EXIT_SHUTDOWN + below(2) + 2 * chance(50));
		if (step->value == CORE_EXIT_ERROR && step->at_ms % 2)
			step->value = (int32_t)(CORE_EXIT_PANIC + step->at_ms / 2 % 4);
		break;
	case PLAN_HANG:
		step->for_ms = 500 + below(15000);
		break;
	case PLAN_REPLY:
		step->value = (int32_t)(SIM_FATE_FAIL + below(4));
		break;
	}
	if (act != PLAN_POWER_ALL && act != PLAN_SPLIT && chance(35))
		trigger_make(step);
	if (act == PLAN_REPLY && step->when != PLAN_BEGIN) {
		trigger_make(step);
		step->when = PLAN_BEGIN;
		if (chance(50))
			step->arg = (uint8_t)(1 + below(CORE_FX_KEYS));
		else if (chance(40))
			step->arg = CORE_FX_VM_QUERY; /* rarely asked, and nobody else would */
		step->node = PLAN_WHERE;
	}
}

static void operator_make(struct plan *plan, struct plan_step *step, uint32_t at_ms)
{
	static const uint8_t wanted[] = {
		PLAN_VM_MIGRATE, PLAN_VM_MIGRATE, PLAN_VM_MIGRATE,  PLAN_VM_MIGRATE,  PLAN_VM_START,
		PLAN_VM_START,	 PLAN_VM_STOP,	  PLAN_NODE_PAUSE,  PLAN_NODE_RESUME, PLAN_NODE_RESUME,
		PLAN_VOLUME_MOVE, PLAN_VM_CANCEL, PLAN_VM_DELETE,   PLAN_CONFIRM,     PLAN_VM_CREATE,
		PLAN_VM_SET,	 PLAN_VM_SET,	  PLAN_CAPS,	    PLAN_CLUSTER,     PLAN_CLUSTER,
	};

	memset(step, 0, sizeof(*step));
	step->at_ms = at_ms;
	step->act = wanted[below(sizeof(wanted))];
	if ((step->act == PLAN_VM_DELETE || step->act == PLAN_CONFIRM) && !chance(30))
		step->act = PLAN_VM_MIGRATE;
	step->node = (uint8_t)(1 + below(plan->nodes));
	step->vm = (uint8_t)below(plan->vms);
	step->volume = (uint8_t)below(plan->volumes);
	step->peer = (uint8_t)(1 + below(plan->nodes));
	switch (step->act) {
	case PLAN_VM_MIGRATE:
		if (chance(50))
			step->peer = 0;
		step->value = CORE_METHOD_LIVE + chance(35);
		break;
	case PLAN_VM_STOP:
		step->value = chance(50);
		break;
	case PLAN_NODE_PAUSE:
		step->value = chance(80);
		break;
	case PLAN_NODE_RESUME:
		step->value = chance(60);
		break;
	}
}

/* Two are left of three: one that loses its disk then leaves no majority that has the log. */
static bool disks_change(const struct plan *plan)
{
	for (uint32_t i = 0; i < plan->count; i++)
		if (plan->steps[i].act == PLAN_OLD_DISK || plan->steps[i].act == PLAN_BAD_DISK)
			return true;
	return false;
}

/* A node dies, is taken out, comes back with its old disk, and is reinstalled; or not all of that. */
static void removal_make(struct plan *plan, uint32_t limit)
{
	uint8_t victim = (uint8_t)(2 + below(plan->nodes - 1u));
	uint32_t at = 12500 + below(6000), count = 4 + below(10);
	struct plan_step *step = &plan->steps[plan->count];

	if (plan->count + 1 + count > PLAN_STEPS - 1)
		return;
	memset(step, 0, sizeof(*step) * (1 + count));
	step->at_ms = at;
	step->act = chance(70) ? PLAN_POWER : chance(50) ? PLAN_ISOLATE : PLAN_STALL;
	step->node = victim;
	step->for_ms = 15000 + below(30000);
	for (plan->count++; count--; plan->count++) {
		step = &plan->steps[plan->count];
		at += 500 + below(5000);
		step->at_ms = at < limit ? at : limit - 1;
		step->act = chance(70) ? PLAN_NODE_REMOVE : PLAN_REINSTALL;
		step->node = (uint8_t)(1 + below(plan->nodes));
		step->peer = chance(90) ? victim : (uint8_t)(1 + below(plan->nodes));
	}
}

/* The keys are changed, at a moment when anything may be wrong; asked of more than one node, maybe.
 */
static void rekey_make(struct plan *plan, uint32_t limit)
{
	uint32_t at = 12500 + below(8000);

	for (unsigned n = 1 + below(4); n && plan->count < PLAN_STEPS - 1; n--, plan->count++) {
		struct plan_step *step = &plan->steps[plan->count];

		memset(step, 0, sizeof(*step));
		step->at_ms = at < limit ? at : limit - 1;
		step->act = PLAN_REKEY;
		step->node = (uint8_t)(1 + below(plan->nodes));
		at += below(chance(30) ? 50 : 9000);
	}
}

/* A node leaves, and joins again.  From a stream of its own: the plans of before stay as they are. */
static void leave_make(struct plan *plan, uint32_t limit)
{
	uint64_t kept = state;
	uint32_t at;
	uint8_t who;

	state = plan->world_seed * 0xd6e8feb86659fd93u + 1;
	who = (uint8_t)(2 + below(plan->nodes - 1u));
	at = 13000 + below(12000);
	for (unsigned n = chance(15) && !(plan->nodes <= 3 && disks_change(plan)) ? 1 + below(6) : 0;
	     n && plan->count < PLAN_STEPS - 1; n--, plan->count++) {
		struct plan_step *step = &plan->steps[plan->count];

		memset(step, 0, sizeof(*step));
		step->at_ms = at < limit ? at : limit - 1;
		step->act = chance(20) ? PLAN_RENAME : chance(40) ? PLAN_ADDRESS : chance(75) ? PLAN_NODE_LEAVE : PLAN_REINSTALL;
		step->value = (int32_t)(step->act == PLAN_RENAME || step->act == PLAN_ADDRESS ? below(9) : 0);
		step->node = step->act == PLAN_NODE_LEAVE ? who : 1;
		step->peer = who;
		at += 500 + below(8000);
	}
	state = kept;
}

static void world_make(struct plan *plan)
{
	uint8_t id;

	plan->volumes = (uint8_t)(1 + chance(40));
	plan->vms = (uint8_t)(1 + below(4));
	plan->p_lost = (uint8_t)(chance(50) ? 0 : below(12));
	plan->p_fail = (uint8_t)(chance(50) ? 0 : below(10));
	plan->p_slow = (uint8_t)(chance(60) ? 0 : below(30));
	plan->store = chance(50);
	plan->lazy_abort = chance(50);
	plan->stop_ms = below(CORE_LEASE_STOP_MS);
	if (chance(50))
		for (id = 1; id <= plan->nodes; id++)
			plan->drift_ppm[id] = (int32_t)below(2 * SIM_DRIFT_PPM + 1) - (int32_t)SIM_DRIFT_PPM;
}

/* From a stream of its own: seeds without a witness are the same as before there were any. */
static void witness_make(struct plan *plan, uint64_t seed, uint32_t limit)
{
	uint32_t at = 9000;

	state = seed * 0xd1342543de82ef95u;
	if (!chance(plan->nodes % 2 ? 15 : 60))
		return;
	plan->witness = seed % 3 == 0 ? PLAN_QNETD : seed % 6 == 1 ? PLAN_TIE_BREAK : PLAN_SLOTS;
	for (unsigned n = below(7); n && plan->count < PLAN_STEPS - 1; n--, plan->count++) {
		struct plan_step *step = &plan->steps[plan->count];

		memset(step, 0, sizeof(*step));
		at += below(9000);
		step->at_ms = at < limit ? at : limit - 1;
		step->node = (uint8_t)(1 + below(plan->nodes));
		step->act = chance(60) ? PLAN_WITNESS_LOST : (uint8_t)(PLAN_WITNESS_COPY + below(3));
		step->peer = (uint8_t)(chance(50) ? 0 : 1 + below(plan->nodes));
		step->for_ms = 200 + below(15000);
		step->value = chance(50);
	}
}

/*
 * One world in three has BMCs.  From numbers of their own: the other worlds stay as they were.
 */
static void power_make(struct plan *plan, uint64_t seed, uint32_t limit)
{
	uint64_t others = state;

	if (cl_hash64(seed, "cut", 3) % 8 == 0 && plan->count < PLAN_STEPS - 1) {
		uint64_t how = cl_hash64(seed, "who", 3);

		plan->steps[plan->count++] = (struct plan_step){ .at_ms = (uint32_t)(13000 + how % (limit - 13000)),
								 .act = PLAN_NODE_CUT,
								 .node = (uint8_t)(1 + (how >> 32) % plan->nodes),
								 .peer = (uint8_t)(1 + (how >> 40) % plan->nodes) };
	}
	state = cl_hash64(0x706f776572u, &seed, sizeof(seed));
	memset(plan->bmc, 0, sizeof(plan->bmc));
	if (chance(33)) {
		for (uint8_t id = 1; id <= plan->nodes; id++)
			plan->bmc[id] = (uint8_t)(chance(40) ? SIM_BMC_GOOD : below(SIM_BMCS));
		if (chance(30) && plan->count < PLAN_STEPS - 1) {
			struct plan_step *step = &plan->steps[plan->count++];

			memset(step, 0, sizeof(*step));
			step->at_ms = 13000 + below(limit - 13000);
			step->act = PLAN_NODE_FENCE;
			step->node = (uint8_t)(1 + below(plan->nodes));
			step->peer = (uint8_t)(1 + below(plan->nodes));
		}
	}
	state = others;
}

/* One world in four has resources.  From numbers of their own, too. */
static void services_make(struct plan *plan, uint64_t seed, uint32_t limit)
{
	uint64_t others = state;

	plan->services = 0;
	state = cl_hash64(0x73657276u, &seed, sizeof(seed));
	if (chance(25)) {
		plan->services = (uint8_t)(1 + below(SIM_SERVICES));
		for (uint32_t at = 12500 + below(4000); at < limit && plan->count < PLAN_STEPS - 1; at += 1000 + below(9000)) {
			struct plan_step *step = &plan->steps[plan->count++];

			memset(step, 0, sizeof(*step));
			step->at_ms = at;
			step->act = (uint8_t)(PLAN_SERVICE_DIE + below(5));
			step->node = (uint8_t)(1 + below(plan->nodes));
			step->peer = (uint8_t)(1 + below(plan->nodes));
			step->vm = (uint8_t)below(plan->services);
			step->value = chance(70);
			step->for_ms = step->act == PLAN_SERVICE_HANG ? 1000 + below(30000) : 0;
		}
	}
	state = others;
}

void plan_make(struct plan *plan, uint64_t seed, uint32_t nodes, uint32_t fault_ms)
{
	uint8_t p_fault[PLAN_FAULTS_LAST + 1];
	uint32_t at, limit = 12000 + fault_ms;
	uint8_t act;

	memset(plan, 0, offsetof(struct plan, steps));
	plan->title[0] = plan->caught[0] = '\0';
	plan->mutant = 0;
	plan->expect_count = 0;
	state = seed * 0x2545f4914f6cdd1du;
	plan->world_seed = seed;
	plan->nodes = (uint8_t)(nodes ? nodes : chance(60) ? 3 : 2 + below(4));
	plan->heal_ms = limit;
	world_make(plan);
	plan->level = sim_level_of_seed(seed);
	plan->raise_ms = (uint32_t)(2000 + seed % 19 * 1000);
	if (sim.opt.level) {
		plan->level = sim.opt.level;
		plan->raise_ms = UINT32_MAX;
	}
	if (seed >= SIM_PULSE_SEEDS || seed % 31 == 30) {
		sim_pulses_plan_brief(plan);
		return;
	}
	if (seed % 32 == 20) {
		sim_year_plan(plan);
		return;
	}
	if (seed % 64 == 37) {
		sim_outage_plan(plan);
		return;
	}
	/* Not from the plan's stream: what seeds have found stays where it is. */
	if (seed % 3 == 0)
		plan->slow_ms = (uint32_t)(cl_hash64(seed, "notice", 6) % SIM_SLOW_MS);
	plan->no_mail = seed % 4 == 2;
	plan->plays = seed % 8 == 2 ? PLAN_PLAYS_MEMORY : seed % 16 == 12 ? PLAN_PLAYS_PROCESSORS : seed % 16 == 7 ? PLAN_PLAYS_EDITS :
		      seed % 16 == 3 ? PLAN_PLAYS_CHECKPOINTS : seed % 16 == 15 ? PLAN_PLAYS_TRANSFERS :
		      seed % 16 == 11 && plan->volumes == 2 ? PLAN_PLAYS_RAW : 0;
	if (seed % 32 == 14 && !plan->level)
		plan->plays |= PLAN_PLAYS_RESERVATIONS;
	if (seed / 16 % 8 == 1)
		plan->plays |= PLAN_PLAYS_VM_POWER;
	if (seed / 7 % 4 == 1)
		plan->plays |= PLAN_PLAYS_HEARTBEATS;
	if (seed % 5 == 3)
		plan->managed = (uint8_t)(1u << seed / 5 % plan->vms);
	for (act = 1; act <= PLAN_FAULTS_LAST; act++)
		p_fault[act] = (uint8_t)(chance(40) ? 20 + below(80) : 0);
	p_fault[PLAN_POWER_ALL] /= 3;
	p_fault[PLAN_FORGET] /= 3;
	p_fault[PLAN_MEND] = 100;
	/* Once a seed, a disk that has lost its memory: more is more than a majority can bear. */
	if (chance(25)) {
		fault_make(plan, &plan->steps[plan->count++], PLAN_COPY, 9000 + below(15000));
		plan->steps[0].when = PLAN_NOW;
		plan->steps[0].node = (uint8_t)(1 + below(plan->nodes));
		fault_make(plan, &plan->steps[plan->count++],
			   chance(70) ? PLAN_OLD_DISK : PLAN_BAD_DISK, plan->steps[0].at_ms + below(20000));
		plan->steps[1].when = PLAN_NOW;
		plan->steps[1].node = plan->steps[0].node;
	}
	/* A split just when something is done and not yet known: its result comes to light with what changed since. */
	if (chance(20)) {
		struct plan_step *step = &plan->steps[plan->count++];

		fault_make(plan, step, PLAN_SPLIT, 13000 + below(10000));
		trigger_make(step);
		step->when = PLAN_DONE;
		step->arg = CORE_FX_VM_START;
	}
	p_fault[PLAN_COPY] = p_fault[PLAN_OLD_DISK] = p_fault[PLAN_BAD_DISK] = 0;
	for (at = 8000 + below(8000); at < limit && plan->count < PLAN_STEPS / 2;
	     at += 300 + below(chance(20) ? 500 : 7000)) {
		unsigned draws = 3;

		do
			act = (uint8_t)(1 + below(PLAN_FAULTS_LAST));
		while (!p_fault[act] && --draws);
		if (chance(p_fault[act]))
			fault_make(plan, &plan->steps[plan->count++], act, at);
	}
	for (at = 12000 + below(2000); at < limit && plan->count < PLAN_STEPS - 1;
	     at += 300 + below(3000)) {
		struct plan_step *step = &plan->steps[plan->count++];

		operator_make(plan, step, at);
		/* The same again, by somebody else, at the same moment. */
		if (chance(15) && plan->count < PLAN_STEPS - 1) {
			plan->steps[plan->count] = *step;
			plan->steps[plan->count].node = (uint8_t)(1 + below(plan->nodes));
			plan->steps[plan->count++].at_ms += below(6);
		}
	}
	if (plan->nodes >= 3 && chance(30) && !(plan->nodes == 3 && disks_change(plan)))
		removal_make(plan, limit);
	if (chance(25))
		rekey_make(plan, limit);
	witness_make(plan, seed, limit);
	plan->watchdogs = seed % 5 == 0 ? (uint8_t)(seed / 5 | seed / 35) : 0;
	power_make(plan, seed, limit);
	leave_make(plan, limit);
	services_make(plan, seed, limit);
	sim_shutdown_plan(plan, seed, limit);
	if (seed % 13 == 9)
		sim_redirect_plan(plan);
	if (seed % 7 == 4)
		sim_pulses_plan_add(plan);
	if (seed % 11 == 10 || seed >= SIM_STANDBY_SEEDS)
		sim_standby_plan(plan);
}
