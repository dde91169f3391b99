/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See keeper.h. Decides which long-lived workers this node needs; tasks/workers.h runs them. */
#include "clusterd/daemon.h"
#include "clusterd/host/host.h"
#include "clusterd/protect/exports.h"
#include "clusterd/protect/keeper.h"
#include "clusterd/tasks/workers.h"
#include "clusterd/volumes/change_maps.h"
#include "common/cl_time.h"

#define PASS_MS 500u
#define MAPS_MS 3000u

static struct {
	uint64_t pass_ms, maps_ms;
} roles;

uint8_t cd_protect_runner(const struct core_state *st, const struct core_vm *vm)
{
	if (vm && vm->copies)
		return vm->node;
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (st->nodes[id].state >= CORE_NODE_UP && st->nodes[id].state <= CORE_NODE_PAUSED)
			return id;
	return 0;
}

static bool has_record(const struct core_state *st, const char *vm)
{
	return core_protect_find(st, CORE_PROTECT_OUTGOING, vm, NULL) ||
	       core_protect_find(st, CORE_PROTECT_INCOMING, vm, NULL) ||
	       core_protect_find(st, CORE_PROTECT_BACKUP, vm, NULL);
}

static bool is_tracked(const struct core_state *st, const struct core_vm *vm)
{
	return vm->track_kept || has_record(st, vm->config.name);
}

bool cd_protect_tracks(const struct core_state *st, const char *vm)
{
	const struct core_vm *found = core_vm_find(st, vm, NULL);

	return found ? is_tracked(st, found) : has_record(st, vm);
}

/* A map that nothing reads is ended, and one on a volume that the disks have left is moved. */
static void maps_keep(struct cd *cd)
{
	const struct core_state *st = cd_state(cd);

	for (const struct core_vm *vm = st->vms; vm < st->vms + st->vm_count; vm++)
		if (vm->track_seq && cd_protect_runner(st, vm) == cd->self->id &&
		    (core_track_stranded(vm) || !is_tracked(st, vm)))
			cd_worker_ensure(cd, "track", vm->config.name, "");
}

static bool has_vmm_here(const struct cd *cd, const char *name)
{
	const struct core_vm *vm = core_vm_find(cd_state(cd), name, NULL);

	return vm && vm->copies & CORE_NODE_BIT(cd->self->id);
}

void cd_protect_roles_keep(struct cd *cd)
{
	const struct core_state *st = cd_state(cd);
	const uint64_t now_ms = cl_now_ms();

	if (now_ms < roles.pass_ms)
		return;
	roles.pass_ms = now_ms + PASS_MS;
	for (const struct core_protect *p = st->protects; p < st->protects + st->protect_count;
	     p++) {
		const struct core_vm *vm =
			core_protect_sends(p) ? core_vm_find(st, p->name, NULL) : NULL;

		if (p->kind == CORE_PROTECT_RESTORE && has_vmm_here(cd, p->name))
			cd_worker_ensure(cd, "instant", p->name, "");
		if (p->kind == CORE_PROTECT_PEER)
			cd_worker_ensure(cd, "listen", "", "");
		if (vm && !vm->transfer.step && cd_protect_runner(st, vm) == cd->self->id)
			cd_worker_ensure(cd, "send", p->name, p->other);
	}
	if (cd_protect_runner(st, NULL) == cd->self->id)
		cd_exports_keep(cd);
	maps_keep(cd);
	if (now_ms >= roles.maps_ms) {
		roles.maps_ms = now_ms + MAPS_MS;
		cd_change_maps_sweep(cd);
	}
}
