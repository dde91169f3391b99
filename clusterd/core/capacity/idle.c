/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See idle.h. */
#include "clusterd/core/capacity/idle.h"

#include <string.h>

#include "clusterd/core/internal.h"
#include "clusterd/core/vm/ops/conflicts.h"
#include "clusterd/core/vm/ops/ops.h"
#include "clusterd/core/vm/place.h"

static bool has_overlay_to_merge(const struct core_layers *layers)
{
	for (uint8_t i = 0; i < layers->count; i++)
		if (!layers->list[i].name[0] && i != layers->current)
			return true;
	return false;
}

static bool runs_undisturbed(const struct core_state *st, const struct core_vm *vm)
{
	uint8_t node = st->nodes[vm->node].state;

	return vm->run && vm->copies == CORE_NODE_BIT(vm->node) && !vm->home && !vm->avoid &&
	       !vm->restart && !vm->force && !vm->doubt && !core_drain_cause(vm->cause.reason) &&
	       !core_evacuate_wanted(st, vm) && (node == CORE_NODE_UP || node == CORE_NODE_PAUSED);
}

/* True only if core_vm_reconcile() does nothing now or later, until the VM is woken. */
static bool has_nothing_to_do(const struct core_state *st, const struct core_vm *vm)
{
	bool down = (vm->state == CORE_VM_STOPPED && !vm->run) || vm->state == CORE_VM_FAILED;

	if (vm->state == CORE_VM_UNUSED)
		return true;
	if (down ? vm->copies || vm->pending.set || vm->pending.policy_set
		 : vm->state != CORE_VM_RUNNING || !runs_undisturbed(st, vm))
		return false;
	return !vm->job && !vm->standby.used && !vm->cleanup_job && !core_vm_paused(vm) &&
	       vm->retry_ms <= st->now_ms && vm->hold_until_ms <= st->now_ms &&
	       vm->doubt_ms <= st->now_ms &&
	       !(core_vm_activities(vm) & ~(unsigned)CORE_ACTIVITY_LAYERS) &&
	       !has_overlay_to_merge(&vm->layers) && !core_ops_retry_ms(st, vm) &&
	       !core_restart_counts(st, vm);
}

static struct core_vm_summary summary_of(const struct core_state *st, const struct core_vm *vm)
{
	struct core_vm_summary summary = core_vm_summarize(st, vm);
	const struct core_disk *disks = vm->config.disks;

	if (!summary.used)
		return summary;
	summary.keys = core_key_bits(core_key_of(CORE_KEY_VM, vm->config.name));
	for (uint8_t i = 0; i < core_disks_held(vm); i++)
		summary.keys |=
			core_key_bits(core_key_of(CORE_KEY_DISK + disks[i].volume, disks[i].path));
	return summary;
}

void core_idle_update(struct core_state *st)
{
	CORE_EACH_BUSY_VM(st, i)
	{
		if (!has_nothing_to_do(st, &st->vms[i]))
			continue;
		st->summaries[i] = summary_of(st, &st->vms[i]);
		st->idle[i / 64] |= 1ull << i % 64;
	}
}

const struct core_vm *core_idle_stale(const struct core_state *st)
{
	for (uint16_t i = 0; i < st->vm_count; i++) {
		const struct core_vm_summary *kept = &st->summaries[i];
		const struct core_vm *vm = &st->vms[i];
		struct core_vm_summary now;

		if (!core_vm_is_idle(st, i))
			continue;
		now = summary_of(st, vm);
		now.digest = kept->digest ? core_vm_digest(st, vm) : 0;
		if (!has_nothing_to_do(st, vm) || memcmp(&now, kept, sizeof(now)) != 0)
			return vm;
	}
	return NULL;
}

static void named_wake(struct core_state *st, const char *name)
{
	const struct core_vm *vm = name[0] ? core_vm_find(st, name, NULL) : NULL;

	if (vm && !CORE_MUTANT(531))
		core_vm_wake(st, vm);
}

void core_command_wake(struct core_state *st, const struct core_command *cmd)
{
	const char *name = core_command_name(cmd->kind);

	/* A result wakes the VM of its effect. */
	if (cmd->kind == CORE_CMD_TICK || cmd->kind == CORE_CMD_RESULT ||
	    cmd->kind == CORE_CMD_BATCH_PART)
		return;
	if (!strncmp(name, "vm-", 3) ||
	    (cmd->kind == CORE_CMD_TASK && cmd->task.action != CORE_TASK_CANCEL)) {
		named_wake(st, cmd->name);
		named_wake(st, cmd->vm.name);
	} else if (cmd->kind == CORE_CMD_HELLO ||
		   (core_command_of_operator(cmd->kind) && strncmp(name, "resource-", 9) != 0)) {
		core_vms_wake(st);
	}
}
