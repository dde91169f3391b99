/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What stays wrong for an hour, and how many entries the log gets by that: counts, which are the same in
 * every run.  An idle healthy cluster has none.
 */
#include "clusterd/core/service/services.h"
#include "tests/sim/sim.h"

#include <stdio.h>
#include <string.h>

#define FROM_MS	 30000u
#define HOUR_MS	 3600000u
#define MOVED_MS 5000u /* a step after the first */

struct calm_case {
	const char *what;
	struct sim_calm calm;
	uint32_t most; /* entries in the hour */
	struct plan_step steps[4];
};

#define STUCK(k, f) { .kinds = { k }, .fate = f, .from_ms = FROM_MS }

static const struct calm_case cases[] = {
	{ "an idle healthy cluster", STUCK(0, 0), 0, { { 0 } } },
	{ "a node is lost, fences get no answer", STUCK(CORE_FX_FENCE, SIM_FATE_LOST_NOT), 250,
	  { { .act = PLAN_POWER, .node = 3 } } },
	{ "a node is lost, fences fail", STUCK(CORE_FX_FENCE, SIM_FATE_FAIL), 250,
	  { { .act = PLAN_POWER, .node = 3 } } },
	{ "no node can attach a volume", STUCK(CORE_FX_VOL_JOIN, SIM_FATE_FAIL), 450,
	  { { .act = PLAN_CSVD, .node = 1 }, { .act = PLAN_CSVD, .node = 2 }, { .act = PLAN_CSVD, .node = 3 } } },
	{ "no node can take a volume", STUCK(CORE_FX_VOL_OWN, SIM_FATE_FAIL), 400,
	  { { .act = PLAN_CSVD, .node = 1 }, { .act = PLAN_CSVD, .node = 2 }, { .act = PLAN_CSVD, .node = 3 } } },
	{ "taking a volume gets no answer", STUCK(CORE_FX_VOL_OWN, SIM_FATE_LOST_NOT), 250,
	  { { .act = PLAN_CSVD, .node = 1 }, { .act = PLAN_CSVD, .node = 2 }, { .act = PLAN_CSVD, .node = 3 } } },
	{ "a volume's release gets no answer", STUCK(CORE_FX_VOL_RELEASE, SIM_FATE_LOST_NOT), 250,
	  { { .act = PLAN_VOLUME_MOVE, .node = 1, .peer = 1 },
	    { .act = PLAN_VOLUME_MOVE, .at_ms = MOVED_MS, .node = 1, .peer = 2 } } },
	{ "an owner does not take in who is gone", STUCK(CORE_FX_VOL_GONE, SIM_FATE_FAIL), 250,
	  { { .act = PLAN_POWER, .node = 1 }, { .act = PLAN_POWER, .at_ms = MOVED_MS, .node = 1 } } },
	{ "a VM's start fails", STUCK(CORE_FX_VM_START, SIM_FATE_FAIL), 60,
	  { { .act = PLAN_VM_STOP, .node = 1, .value = 1 }, { .act = PLAN_VM_START, .at_ms = MOVED_MS, .node = 1 } } },
	{ "a VM's start gets no answer, nor do questions",
	  { .kinds = { CORE_FX_VM_START, CORE_FX_VM_QUERY }, .fate = SIM_FATE_LOST_NOT, .from_ms = FROM_MS }, 250,
	  { { .act = PLAN_VM_STOP, .node = 1, .value = 1 }, { .act = PLAN_VM_START, .at_ms = MOVED_MS, .node = 1 } } },
	{ "a VM cannot be ended",
	  { .kinds = { CORE_FX_VM_STOP, CORE_FX_VM_KILL }, .fate = SIM_FATE_LOST_NOT, .from_ms = FROM_MS }, 400,
	  { { .act = PLAN_VM_STOP, .node = 1, .value = 1 } } },
	{ "a disk cannot be created", { .kinds = { CORE_FX_DISK_CREATE }, .fate = SIM_FATE_LOST_NOT }, 250, { { 0 } } },
	{ "a disk cannot be removed", STUCK(CORE_FX_DISK_DELETE, SIM_FATE_FAIL), 250,
	  { { .act = PLAN_VM_STOP, .node = 1, .value = 1 }, { .act = PLAN_VM_DELETE, .at_ms = MOVED_MS, .node = 1 } } },
	{ "a disk that is to grow gives no answer", STUCK(CORE_FX_DISK_GROW, SIM_FATE_LOST_NOT), 250, { { 0 } } },
	{ "a guest cannot be told that a disk has grown", STUCK(CORE_FX_DISK_TELL, SIM_FATE_LOST_NOT), 250, { { 0 } } },
	{ "a VM's process does not hear of its disks' limits", STUCK(CORE_FX_DISK_LIMIT, SIM_FATE_LOST_NOT), 250, { { 0 } } },
	{ "two nodes are drained, migrations fail",
	  { .kinds = { CORE_FX_VM_MIGRATE, CORE_FX_VM_SAVE }, .fate = SIM_FATE_FAIL, .from_ms = FROM_MS }, 400,
	  { { .act = PLAN_NODE_PAUSE, .node = 1, .peer = 2, .value = 1 },
	    { .act = PLAN_NODE_PAUSE, .node = 1, .peer = 3, .value = 1 } } },
	{ "a guest does not listen, and gives no answer", STUCK(CORE_FX_VM_STOP, SIM_FATE_LOST_NOT), 300,
	  { { .act = PLAN_VM_STOP, .node = 1 } } },
	{ "no standby can be created", { .kinds = { CORE_FX_STANDBY_SYNC }, .fate = SIM_FATE_FAIL }, 300, { { 0 } } },
	{ "a node cannot change its keys", STUCK(CORE_FX_KEYS, SIM_FATE_FAIL), 250,
	  { { .act = PLAN_REKEY, .node = 1 } } },
	{ "a node that was given up cannot be emptied", STUCK(CORE_FX_NODE_RESET, SIM_FATE_LOST_NOT), 350,
	  { { .act = PLAN_KEY, .node = 3 } } },
	{ "a resource's start fails", STUCK(CORE_FX_SERVICE_START, SIM_FATE_FAIL), 300, { { .act = PLAN_SERVICE_DIE, .node = 1 } } },
	{ "a resource cannot be stopped", STUCK(CORE_FX_SERVICE_STOP, SIM_FATE_LOST_NOT), 300,
	  { { .act = PLAN_SERVICE_SWITCH, .node = 1 } } },
};

static void plan_of(const struct calm_case *c)
{
	struct plan *plan = &sim.plan;

	memset(plan, 0, sizeof(*plan));
	plan->world_seed = 1;
	plan->nodes = 3;
	plan->vms = 2;
	plan->volumes = 1;
	plan->services = core_effect_of_service(c->calm.kinds[0]);
	plan->plays = c->calm.kinds[0] == CORE_FX_STANDBY_SYNC ? PLAN_PLAYS_STANDBY : 0;
	plan->heal_ms = 4 * HOUR_MS; /* never */
	for (; plan->count < CL_ARRAY_LEN(c->steps) && c->steps[plan->count].act; plan->count++) {
		plan->steps[plan->count] = c->steps[plan->count];
		plan->steps[plan->count].at_ms += FROM_MS;
	}
}

static bool one(const struct calm_case *c)
{
	uint64_t entries;
	bool good;

	plan_of(c);
	sim.opt.calm = c->calm;
	sim.opt.calm.on = true;
	sim.opt.calm.count_ms = FROM_MS;
	sim.opt.calm.until_ms = FROM_MS + HOUR_MS;
	if (!sim_run()) {
		printf("%-48s violation: %s\n", c->what, sim.why);
		return false;
	}
	entries = sim.commit_max - sim.calm_first;
	good = entries <= c->most && (c->most == 0 || sim.calm_stuck);
	printf("%-48s %8llu %8u %8u%s\n", c->what, (unsigned long long)entries, c->most, sim.calm_stuck,
	       entries > c->most ? "  TOO MANY" : good ? "" : "  IT DID NOT HAPPEN");
	return good;
}

int sim_calm(void)
{
	unsigned bad = 0;

	printf("%-48s %8s %8s %8s\n", "what stays wrong for an hour", "entries", "at most", "tries");
	for (unsigned i = 0; i < CL_ARRAY_LEN(cases); i++)
		bad += !one(&cases[i]);
	memset(&sim.opt.calm, 0, sizeof(sim.opt.calm));
	return bad != 0;
}
