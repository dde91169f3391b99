/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See exports.h. No worker deletes its own checkpoint, so every kind of end takes this path. */
#include "clusterd/protect/exports.h"

#include <stdio.h>
#include <string.h>

#include "clusterd/core/protect/export.h"
#include "clusterd/core/vm/ops/conflicts.h"
#include "clusterd/daemon.h"
#include "clusterd/host/host.h"
#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "common/cl_time.h"

#define REFUSED_MS 30000u

static struct {
	unsigned proposals;
	uint64_t due_ms;
} exports;

static void answered(struct cd *cd, void *arg, int err, const struct core_answer *answer)
{
	exports.proposals--;
	if (!err)
		return;
	cl_warning("cannot delete the checkpoint of an NBD export: %s",
		   answer ? answer->text : strerror(-err));
	exports.due_ms = cl_now_ms() + REFUSED_MS;
}

static void checkpoint_delete(struct cd *cd, const struct core_vm *vm)
{
	CL_CLEANUP_FREE struct core_command *cmd = calloc(1, sizeof(*cmd));

	if (!cmd)
		return;
	cmd->kind = CORE_CMD_CHECKPOINT_DELETE;
	snprintf(cmd->name, sizeof(cmd->name), "%s", vm->config.name);
	snprintf(cmd->target, sizeof(cmd->target), "%s", core_export_checkpoint(vm));
	memcpy(cmd->uuid, vm->config.uuid, sizeof(cmd->uuid));
	exports.proposals++;
	cd_host_command(cd, cmd, 0, answered, NULL);
}

void cd_exports_keep(struct cd *cd)
{
	const struct core_state *st = cd_state(cd);
	const uint64_t wall_ms = cl_clock_ms(CLOCK_REALTIME);

	if (exports.proposals || cl_now_ms() < exports.due_ms)
		return;
	for (const struct core_vm *vm = st->vms; vm < st->vms + st->vm_count; vm++)
		if (core_export_is_over(st, vm, wall_ms) &&
		    (core_export_pins_disks(st, vm) || /* only an entry advances the core's clock */
		     !core_vm_conflict(st, vm, CORE_INTENT_CHECKPOINT_DELETE)))
			checkpoint_delete(cd, vm);
}
