/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See media.h. The steps are those of attach.c. */
#include "clusterd/core/vm/settings/media.h"

#include <string.h>

#include "clusterd/core/internal.h"
#include "clusterd/core/vm/clone_source.h"
#include "clusterd/core/vm/settings/device_count.h"
#include "clusterd/core/vm/settings/pending.h"

static bool replaces(const struct core_medium *wanted, const struct core_disk *disk)
{
	if (core_disk_cdrom(disk->role) && (disk->slot > 1 || wanted->disk.slot > 1) &&
	    disk->slot != wanted->disk.slot)
		return false;
	return core_media_bit(disk->role) == core_media_bit(wanted->disk.role) &&
	       (disk->role || (disk->readonly && disk->volume != CORE_NONE &&
			       core_str_equal(disk->path, wanted->replaces)));
}

/* A seed that Holdfast wrote is named NAME-seed*, and is deleted when it is replaced. */
static bool is_own_seed(const struct core_vm_config *c, const struct core_disk *disk)
{
	size_t len = strlen(c->name);

	return !disk->role && memcmp(disk->path, c->name, len) == 0 &&
	       memcmp(disk->path + len, "-seed", 5) == 0;
}

/* The index of the disk that `wanted` replaces; disk_count if there is none. */
static uint8_t replaced(const struct core_vm_config *c, const struct core_medium *wanted)
{
	uint8_t i = 0;

	while (i < c->disk_count && !replaces(wanted, &c->disks[i]))
		i++;
	return i;
}

static bool same_file(const struct core_state *st, const struct core_vm_config *c,
		      const struct core_medium *wanted)
{
	uint8_t old = replaced(c, wanted);

	return old < c->disk_count && core_str_equal(c->disks[old].path, wanted->disk.path) &&
	       c->disks[old].volume == core_volume_named(st, wanted->volume);
}

static bool unchanged(const struct core_state *st, const struct core_vm_config *c,
		      const struct core_medium *wanted)
{
	uint8_t old = replaced(c, wanted);

	if (old == c->disk_count || !wanted->disk.path[0])
		return old == c->disk_count && !wanted->disk.path[0];
	return wanted->disk.role == CORE_DISK_NVRAM ||
	       (same_file(st, c, wanted) && c->disks[old].role == wanted->disk.role);
}

/* `c` is a copy of the configuration. The VM must be valid after each of the two steps. */
static void change_check(const struct core_state *st, const struct core_vm *vm,
			 struct core_vm_config *c, const struct core_medium *wanted,
			 struct core_answer *ans)
{
	uint16_t volume = core_volume_named(st, wanted->volume);
	uint8_t old = replaced(c, wanted);

	if (old < c->disk_count) {
		c->disks[old] = c->disks[--c->disk_count];
		core_vm_sane(st, c, ans);
		if (!old && !ans->err)
			core_raw_refuse_any(st, vm, "needs the VM's first disk", ans);
	}
	if (ans->err || !wanted->disk.path[0])
		return;
	if (!same_file(st, &vm->config, wanted))
		core_disk_check(st, c->name, wanted->volume, &wanted->disk, ans);
	if (!ans->err)
		core_raw_refuse(st, c->name, volume, "cannot hold a CD, a seed or UEFI variables",
				ans);
	if (!ans->err)
		core_device_count_check(st->level, c, &wanted->disk, ans);
	if (ans->err)
		return;
	c->disks[c->disk_count++] = wanted->disk;
	if (core_maximum_check(st->level, CORE_MAX_CLUSTER_DISKS,
			       core_pool_count(st, CORE_POOL_DISKS) + 1, "VM", c->name, ans))
		core_vm_sane(st, c, ans);
}

static void forget(struct core_state *st, struct core_vm *vm, const struct core_medium *medium)
{
	vm->pending.media &= (uint8_t)~(1u << core_medium_slot(medium));
	core_vm_resize(st, vm);
}

/* Detaches the old disk, or else attaches the new one. */
static void step_begin(struct core_state *st, struct core_vm *vm, const struct core_medium *wanted,
		       uint64_t job)
{
	uint8_t old = replaced(&vm->config, wanted);

	if (old == vm->config.disk_count || !wanted->disk.path[0])
		forget(st, vm, wanted);
	if (old < vm->config.disk_count && !wanted->disk.role)
		vm->config.disks[old].created = is_own_seed(&vm->config, &vm->config.disks[old]);
	if (old < vm->config.disk_count)
		core_detach_begin(vm, old, core_disk_cdrom(wanted->disk.role));
	else
		core_attach_begin(st, vm, wanted->volume, &wanted->disk);
	vm->op.job = job;
	core_attach_reconcile(st, vm);
}

static void command_check(const struct core_vm *vm, const struct core_command *cmd,
			  struct core_answer *ans)
{
	if (cmd->vm.disk_count != 1 || !(cmd->vm.disks[0].role || cmd->vm.disks[0].readonly))
		CORE_REFUSE(ans, INVALID, "VM ", cmd->name,
			    ": expected a CD, a seed or UEFI variables");
	if (vm->state == CORE_VM_CREATING || vm->state == CORE_VM_DELETING)
		CORE_REFUSE(ans, WRONG_STATE, "VM ", cmd->name, " is ",
			    core_vm_state_name(vm->state));
	if (vm->layers.count && cmd->vm.disks[0].role == CORE_DISK_NVRAM)
		CORE_REFUSE(ans, HAS_CHECKPOINTS, "VM ", cmd->name,
			    " has checkpoints; delete them before changing the firmware");
}

static void remember(struct core_state *st, struct core_vm *vm, const struct core_medium *wanted)
{
	vm->pending.media |= (uint8_t)(1u << core_medium_slot(wanted));
	core_vm_resize(st, vm);
	vm->pending.values->media[core_medium_slot(wanted)] = *wanted;
}

/* The drives of a VM with a guest OS take a CD at once. */
static void drive_check(const struct core_state *st, const struct core_vm *vm,
			struct core_medium *wanted, struct core_answer *ans)
{
	wanted->disk.slot += !wanted->disk.slot;
	core_disks_free(st, vm, "the CD can be changed", ans);
	if (!ans->err && replaced(&vm->config, wanted) < vm->config.disk_count)
		core_unplug_check(st, vm, replaced(&vm->config, wanted), ans);
}

void core_op_vm_media(struct core_state *st, struct core_vm *vm, const struct core_command *cmd,
		      struct core_answer *ans)
{
	struct core_medium wanted = { .disk = cmd->vm.disks[0] };
	static const char *const names[] = { "CD", "firmware", "cloud-init" };
	enum core_media_slot slot = core_medium_slot(&wanted);
	bool attach = wanted.disk.path[0], now;
	struct core_vm_spec copy;

	core_str_copy(wanted.volume, sizeof(wanted.volume), cmd->volume_names[0]);
	core_str_copy(wanted.replaces, sizeof(wanted.replaces), cmd->text);
	wanted.disk.volume = 0;
	now = core_vm_rests(vm) && !vm->saved &&
	      !(attach && replaced(&vm->config, &wanted) < vm->config.disk_count);
	command_check(vm, cmd, ans);
	if (!ans->err && slot == CORE_MEDIA_CD && vm->config.os) {
		drive_check(st, vm, &wanted, ans);
		now = true;
	}
	if (!ans->err && (now || vm->op.step || vm->transfer.step))
		core_disks_busy(st, vm, ans);
	if (ans->err)
		return;
	if (unchanged(st, &vm->config, &wanted)) {
		forget(st, vm, &wanted);
		core_text_join(ans->text, sizeof(ans->text), "VM ", cmd->name, " keeps its ",
			       names[slot], " setting", NULL);
		return;
	}
	change_check(st, vm,
		     now ? core_spec_copy(&copy, &vm->config) : core_pending_config(vm, &copy),
		     &wanted, ans);
	if (ans->err)
		return;
	remember(st, vm, &wanted);
	if (now) {
		ans->job = core_job_new(st, attach ? CORE_CMD_DISK_ADD : CORE_CMD_DISK_REMOVE,
					CORE_OBJECT_VM, core_vm_index(st, vm), cmd->name);
		step_begin(st, vm, &wanted, ans->job);
		return;
	}
	core_trace_add(st, CORE_OBJECT_VM, cmd->name, vm->state, vm->state,
		       core_cause(CORE_WHY_PENDING_SET, 0, 0, 0));
	core_text_join(ans->text, sizeof(ans->text), "VM ", cmd->name, ": the ", names[slot],
		       " change is pending until the next cold start", NULL);
}

static void next_apply(struct core_state *st, struct core_vm *vm)
{
	struct core_medium wanted = vm->pending.values->media[__builtin_ctz(vm->pending.media)];
	struct core_cause cause = core_cause(CORE_WHY_PENDING_DISCARDED, 0, 0, 0);
	struct core_answer answer = { 0 };
	struct core_vm_spec copy;

	if (unchanged(st, &vm->config, &wanted)) {
		forget(st, vm, &wanted);
		return;
	}
	change_check(st, vm, core_spec_copy(&copy, &vm->config), &wanted, &answer);
	if (!answer.err) {
		step_begin(st, vm, &wanted, 0);
		return;
	}
	forget(st, vm, &wanted);
	core_str_copy(cause.text, sizeof(cause.text), answer.text);
	core_trace_add(st, CORE_OBJECT_VM, vm->config.name, vm->state, vm->state, cause);
}

static bool start_is_planned(const struct core_vm *vm)
{
	return vm->job || vm->cause.reason == CORE_WHY_VM_RESET ||
	       vm->cause.reason == CORE_WHY_PENDING_WAIT;
}

bool core_media_apply(struct core_state *st, struct core_vm *vm)
{
	bool due = vm->pending.media && start_is_planned(vm) &&
		   !(vm->layers.count && vm->pending.media & core_media_bit(CORE_DISK_NVRAM)) &&
		   !vm->grow.size_bytes && !vm->transfer.step && !core_live_clone_of(st, vm);

	while (due && vm->pending.media && !vm->op.step)
		next_apply(st, vm);
	if (!core_op_holds_disk(vm->op.step) || st->level < CORE_LEVEL_R3 || CORE_MUTANT(562))
		return false;
	if (!(vm->op.step == CORE_STEP_CREATE &&
	      (vm->config.disks[vm->config.disk_count].role || vm->layers.count)) &&
	    !(vm->op.step == CORE_STEP_DELETE && due && vm->pending.media))
		return false;
	core_vm_why(vm, CORE_WHY_PENDING_WAIT, 0, 0);
	return true;
}
