/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Every few seconds each node looks at its VMs with dynamic memory.
 *
 *   timer -> worker: what do the guests use and need? -> the plan of each -> guests are asked, VM_MEMORY in the log
 *
 * Where there is too little for all, who has the highest weight is served first, of equals who lacks most; and what others do
 * not need is taken at once.
 */
#include "clusterd/balance/memory.h"

#include <stdlib.h>
#include <string.h>

#include "clusterd/balance/memory_plan.h"
#include "clusterd/core/core.h"
#include "clusterd/daemon.h"
#include "clusterd/host/host.h"
#include "clusterd/system/node_file.h"
#include "clusterd/system/paths.h"
#include "clusterd/vms/usage.h"
#include "clusterd/vms/vmproc.h"
#include "common/cl_log.h"
#include "common/cl_meters.h"

#define LOOK_MS	 5000u
#define CALL_MS	 5000
#define UNPAGE_MS 120000
#define AT_ONCE	 8u /* commands in the log after one look */
#define MIB	 (1ull << 20)

struct cd_memory {
	bool busy;
	uint64_t look_ms;
	struct {
		uint64_t generation, low_ms;
		uint64_t sure_seq; /* it was granted by that entry, and nothing was asked since: no other word is on its way */
	} vms[CORE_VMS_MAX];
};

struct look {
	struct cd_job job;
	struct cd *cd;
	bool tells; /* guests are asked; else looked at */
	unsigned n;
	struct looked {
		char name[CL_NAME_MAX];
		uint16_t vm;
		uint64_t generation, seq; /* seq: its grant_seq */
		uint32_t map, weight, lacks; /* lacks: per cent of its grant */
		bool known;
		struct cd_memory_vm plan;
		struct cd_memory_wish wish;
	} vms[];
};

struct cd_memory *cd_memory_new(void)
{
	return calloc(1, sizeof(struct cd_memory));
}

static uint32_t mib(uint64_t bytes)
{
	return bytes == UINT64_MAX ? CD_MEMORY_UNKNOWN : (uint32_t)((bytes + MIB - 1) / MIB);
}

/* ---- worker --------------------------------------------------------------------------------- */

static void one_look(struct looked *v)
{
	char path[CD_PATH_MAX];
	struct cl_meters m;

	cd_path(path, sizeof(path), CD_DIR_RUN, "vm/%s/" CL_METERS_FILE, v->name);
	v->known = cl_meters_read(path, &m) == 0 && m.memory.size >= v->map * MIB && m.memory.balloon <= v->map * MIB &&
		   m.memory.target <= v->map * MIB;
	if (!v->known)
		return;
	v->plan.limit = v->map - (uint32_t)(m.memory.target / MIB);
	v->plan.has = v->map - (uint32_t)(m.memory.balloon / MIB);
	v->plan.used = mib(m.memory.used);
	v->plan.paged = m.memory.paged != 0;
	v->plan.needs = mib(cd_usage_needed(&m.memory));
}

static void call(const struct looked *v, const char *verb, json_t *args, int timeout_ms)
{
	char *error = NULL;
	json_t *result = NULL;
	int rc = cd_vmproc_call(v->name, verb, args, timeout_ms, &result, &error);

	if (rc < 0)
		cl_info("VM %s: %s: %s", v->name, verb, error ? error : strerror(-rc));
	free(error);
	json_decref(result);
}

static void look_run(struct cd_job *job)
{
	struct look *look = (struct look *)job;

	for (unsigned i = 0; i < look->n; i++) {
		struct looked *v = &look->vms[i];

		if (!look->tells)
			one_look(v);
		else if (v->wish.limit)
			call(v, "memory", json_pack("{s:I}", "mib", (json_int_t)v->wish.limit), CALL_MS);
	}
	/* That may take long: all others have been told before. */
	for (unsigned i = 0; i < look->n; i++)
		if (look->vms[i].wish.unpage)
			call(&look->vms[i], "unpage", NULL, UNPAGE_MS);
}

/* ---- loop thread ---------------------------------------------------------------------------- */

static bool is_dynamic(const struct cd *cd, const struct core_vm *vm)
{
	return vm->state == CORE_VM_RUNNING && vm->node == cd->self->id && vm->grant_mib && vm->copies == CORE_NODE_BIT(vm->node) &&
	       (core_memory_min(vm) != core_memory_max(vm) || vm->grant_mib != vm->config.memory_mib);
}

/* Of any node: one of them may make room for it. */
static bool any_waits(const struct core_state *st)
{
	for (uint16_t i = 0; i < st->vm_count; i++)
		if (st->vms[i].state == CORE_VM_WAITING && st->vms[i].cause.reason == CORE_WHY_VM_NO_ROOM)
			return true;
	return false;
}

static void on_answer(struct cd *cd, void *arg, int err, const struct core_answer *answer)
{
	uint16_t i = (uint16_t)(uintptr_t)arg;
	const struct core_state *st = cd_state(cd);

	if (err) {
		cl_info("memory: %s", answer ? answer->text : strerror(-err));
		return;
	}
	cd->memory->vms[i].sure_seq = st ? st->vms[i].grant_seq : 0;
	cd->memory->look_ms = 0; /* its guest is told at once */
}

static void propose(struct cd *cd, const struct looked *v, uint32_t grant)
{
	struct core_command *cmd = calloc(1, sizeof(*cmd));

	if (!cmd)
		abort();
	cmd->kind = CORE_CMD_VM_MEMORY;
	memcpy(cmd->name, v->name, sizeof(cmd->name));
	cmd->generation = v->generation;
	cmd->seen_seq = v->seq;
	cmd->memory_mib = grant;
	cd->memory->vms[v->vm].sure_seq = 0;
	cd_host_command(cd, cmd, 0, on_answer, (void *)(uintptr_t)v->vm);
	free(cmd);
}

static int first_served(const void *a, const void *b)
{
	const struct looked *x = a, *y = b;

	if (x->weight != y->weight)
		return x->weight > y->weight ? -1 : 1;
	return x->lacks != y->lacks ? (x->lacks > y->lacks ? -1 : 1) : (int)x->vm - (int)y->vm;
}

/* Still the same copy, as the worker saw it. */
static bool is_current(const struct cd *cd, const struct looked *v)
{
	const struct core_state *st = cd_state(cd);

	return st && v->vm < st->vm_count && is_dynamic(cd, &st->vms[v->vm]) && st->vms[v->vm].generation == v->generation &&
	       st->vms[v->vm].grant_seq == v->seq;
}

/* More for those who lack it, as far as there is any.  True: not for all. */
static bool more(struct cd *cd, struct look *look, unsigned *left)
{
	const struct core_state *st = cd_state(cd);
	bool lacks = false;

	for (unsigned i = 0; i < look->n; i++) {
		const struct looked *v = &look->vms[i];
		uint32_t most;

		if (!is_current(cd, v) || v->wish.grant <= v->plan.grant)
			continue;
		most = core_memory_most(st, &st->vms[v->vm]);
		lacks = lacks || most < v->wish.grant;
		if (most > v->plan.grant && *left) {
			--*left;
			propose(cd, v, most < v->wish.grant ? most : v->wish.grant);
		}
	}
	return lacks;
}

static void plan_all(struct cd *cd, struct look *look, bool pressed)
{
	for (unsigned i = 0; i < look->n; i++) {
		struct looked *v = &look->vms[i];

		v->wish = (struct cd_memory_wish){ 0 };
		if (v->known && is_current(cd, v))
			v->wish = cd_memory_plan(&v->plan, cd_now_ms(), pressed);
		/* Who may have a word on its way that it has given memory back asks anew before it takes it. */
		if (v->wish.limit > v->plan.limit && !v->wish.grant && cd->memory->vms[v->vm].sure_seq != v->seq)
			v->wish = (struct cd_memory_wish){ .grant = v->plan.grant };
		v->lacks = v->wish.grant > v->plan.grant ? (v->wish.grant - v->plan.grant) * 100 / v->plan.grant : 0;
		cd->memory->vms[v->vm].low_ms = v->plan.low_ms;
	}
	qsort(look->vms, look->n, sizeof(look->vms[0]), first_served);
}

static void look_done(struct cd_job *job)
{
	struct look *look = (struct look *)job;
	struct cd *cd = look->cd;
	unsigned left = AT_ONCE, tells = 0;

	cd->memory->busy = false;
	if (look->tells || !cd_state(cd)) {
		free(look);
		return;
	}
	plan_all(cd, look, any_waits(cd_state(cd)));
	if (more(cd, look, &left))
		plan_all(cd, look, true);
	for (unsigned i = 0; i < look->n; i++) {
		const struct looked *v = &look->vms[i];

		if (v->wish.grant && v->wish.grant <= v->plan.grant && left) {
			left--;
			propose(cd, v, v->wish.grant);
		}
		tells += v->wish.limit || v->wish.unpage;
	}
	if (!tells) {
		free(look);
		return;
	}
	look->tells = cd->memory->busy = true;
	cd_pool_submit(cd->work, &look->job);
}

void cd_memory_keep(struct cd *cd)
{
	const struct core_state *st = cd_state(cd);
	struct cd_host_status status = cd_host_status(cd);
	struct cd_memory *m = cd->memory;
	struct look *look;

	if (m->busy || cd_now_ms() < m->look_ms || !st || !status.open || !status.safe)
		return;
	m->look_ms = cd_now_ms() + LOOK_MS;
	look = calloc(1, sizeof(*look) + (st->vm_count < CORE_REPORT_MAX ? st->vm_count : CORE_REPORT_MAX) * sizeof(look->vms[0]));
	if (!look)
		abort();
	look->job = (struct cd_job){ .run = look_run, .done = look_done };
	look->cd = cd;
	for (uint16_t i = 0; i < st->vm_count && look->n < CORE_REPORT_MAX; i++) {
		const struct core_vm *vm = &st->vms[i];
		struct looked *v = &look->vms[look->n];
		uint32_t max = core_memory_max(vm);

		if (!is_dynamic(cd, vm))
			continue;
		if (m->vms[i].generation != vm->generation)
			m->vms[i].low_ms = 0;
		m->vms[i].generation = vm->generation;
		memcpy(v->name, vm->config.name, sizeof(v->name));
		v->vm = i;
		v->generation = vm->generation;
		v->seq = vm->grant_seq;
		v->map = vm->map_mib;
		v->weight = vm->policy.memory_weight;
		v->plan = (struct cd_memory_vm){ .min = core_memory_min(vm),
						 .max = max < vm->map_mib ? max : vm->map_mib,
						 .buffer = vm->policy.memory_buffer,
						 .grant = vm->grant_mib,
						 .low_ms = m->vms[i].low_ms };
		look->n++;
	}
	if (!look->n) {
		free(look);
		return;
	}
	m->busy = true;
	cd_pool_submit(cd->work, &look->job);
}
