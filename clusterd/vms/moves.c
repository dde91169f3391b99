/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See moves.h. */
#include "clusterd/vms/moves.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/host/host.h"
#include "clusterd/system/node_file.h"
#include "clusterd/system/paths.h"
#include "clusterd/vms/primary.h"
#include "clusterd/vms/vms_int.h"
#include "common/cl_meters.h"
#include "common/cl_time.h"

#define STUCK_NS 3000000000ull /* without a new figure for so long nothing moves, whatever the rate was */

struct cd_moves {
	char node[CL_NAME_MAX];
	unsigned n;
	char vms[][CL_NAME_MAX];
};

uint8_t cd_moves_node(const struct core_vm *vm)
{
	const struct core_migration *m = &vm->migration;

	if (vm->op.step == CORE_STEP_MOVE && vm->op.move.stage == CORE_MOVE_MIRROR)
		return vm->op.move.node;
	return m->phase == CORE_MIG_COPY || m->phase == CORE_MIG_SAVE ? m->source : m->phase == CORE_MIG_RESTORE ? m->target : 0;
}

struct cd_moves *cd_moves_ask(const struct cd *cd)
{
	const struct core_state *st = cd_state(cd);
	struct cd_moves *ask = calloc(1, sizeof(*ask) + (st ? st->vm_count : 0) * sizeof(ask->vms[0]));

	if (!ask)
		abort();
	memcpy(ask->node, cd->self->name, sizeof(ask->node));
	for (uint16_t i = 0; st && i < st->vm_count; i++)
		if (st->vms[i].state != CORE_VM_UNUSED && cd_moves_node(&st->vms[i]) == cd->self->id)
			memcpy(ask->vms[ask->n++], st->vms[i].config.name, CL_NAME_MAX);
	return ask;
}

/* A vmm may lie: then its own figure is wrong, and still a number. */
static json_int_t number(uint64_t value)
{
	return (json_int_t)(value & INT64_MAX);
}

static pthread_mutex_t estimates_lock = PTHREAD_MUTEX_INITIALIZER;
static json_t *estimates; /* by VM name */

json_t *cd_moves_estimate_copy(const json_t *estimate)
{
	static const char *const keys[] = { "eta_ms", "est_downtime_ms", "dirty_bps", "throttle_pct" };
	json_t *copy = estimate ? json_object() : NULL;

	for (size_t i = 0; copy && i < CL_ARRAY_LEN(keys); i++)
		json_object_set_new(copy, keys[i], json_integer(number((uint64_t)json_integer_value(json_object_get(estimate, keys[i])))));
	return copy;
}

void cd_moves_estimate_set(const char *vm, const json_t *event)
{
	pthread_mutex_lock(&estimates_lock);
	if (!estimates)
		estimates = json_object();
	/* A vmm has no estimate before it has measured the bandwidth. */
	if (json_integer_value(json_object_get(event, "bandwidth_bps")))
		json_object_set_new(estimates, vm, cd_moves_estimate_copy(event));
	else
		json_object_del(estimates, vm);
	pthread_mutex_unlock(&estimates_lock);
}

static json_t *estimate_of(const char *vm)
{
	json_t *copy;

	pthread_mutex_lock(&estimates_lock);
	copy = cd_moves_estimate_copy(json_object_get(estimates, vm));
	pthread_mutex_unlock(&estimates_lock);
	return copy;
}

json_t *cd_moves_read(const struct cd_moves *ask)
{
	json_t *vms = json_array();

	for (unsigned i = 0; i < ask->n; i++) {
		char path[CD_PATH_MAX];
		struct cl_meters m;

		cd_path(path, sizeof(path), CD_DIR_RUN, "vm/%s/" CL_METERS_FILE, ask->vms[i]);
		if (cl_meters_read(path, &m) == 0 && m.move.pass)
			json_array_append_new(vms, json_pack("{s:s s:I s:I s:I s:I s:o*}", "name", ask->vms[i], "pass", number(m.move.pass),
							     "sent", number(m.move.sent_bytes), "left", number(m.move.left_bytes),
							     "rate", cl_now_ns() - m.move.at_ns < STUCK_NS ? number(m.move.rate_bps) : 0,
							     "estimate", estimate_of(ask->vms[i])));
	}
	return json_pack("{s:s s:o s:o*}", "node", ask->node, "vms", vms, "tolerance", cd_primary_figures());
}
