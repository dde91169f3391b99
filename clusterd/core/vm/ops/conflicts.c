/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which operations each activity blocks.  Nothing blocks `vm stop`. */
#include "clusterd/core/vm/ops/conflicts.h"

#include "clusterd/core/protect/export.h"
#include "clusterd/core/internal.h"
#include "clusterd/core/vm/clone_source.h"
#include "clusterd/core/vm/disk_format.h"

#include <errno.h>

#define ORDERLY_POWER  (CORE_INTENT_PAUSE | CORE_INTENT_SAVE | CORE_INTENT_REBOOT)
#define DISK_CHANGES   (CORE_INTENT_CHANGE | CORE_INTENT_GROW | CORE_INTENT_MERGE)
#define CHANGE_OR_MOVE (DISK_CHANGES | CORE_INTENT_MIGRATE)
#define EXCLUSIVE                                                                                  \
	(CORE_INTENT_CHANGE | CORE_INTENT_MERGE | ORDERLY_POWER | CORE_INTENT_RESET |              \
	 CORE_INTENT_CHECKPOINT_DELETE)
#define ANYTHING (~0u)
#define GROWING	 (CORE_ACTIVITY_GROW | CORE_ACTIVITY_GROW_VHDX | CORE_ACTIVITY_GROW_NOTIFY)
#define ON_ONE_DISK                                                                                \
	(GROWING | CORE_ACTIVITY_DISK_CREATE | CORE_ACTIVITY_DISK_PLUG |                           \
	 CORE_ACTIVITY_DISK_DELETE | CORE_ACTIVITY_DISK_MOVE)
/* These end only by a command. */
#define LASTING (CORE_ACTIVITY_PAUSED | CORE_ACTIVITY_PAUSED_LOCAL | CORE_ACTIVITY_SAVED)
#define LATER	"; try again later"

static const struct conflict {
	enum core_activity activity;
	unsigned blocks;  /* enum core_intent */
	const char *text; /* follows the name of the VM or disk */
} conflicts[] = {
	{ CORE_ACTIVITY_GROW, CORE_INTENT_CHANGE | CORE_INTENT_MERGE | ORDERLY_POWER,
	  " is growing" LATER },
	{ CORE_ACTIVITY_DISK_CREATE, EXCLUSIVE | CORE_INTENT_START | CORE_INTENT_KEEP_DISKS,
	  " is being created" LATER },
	{ CORE_ACTIVITY_DISK_PLUG, EXCLUSIVE | CORE_INTENT_MIGRATE,
	  " is being attached or detached" LATER },
	{ CORE_ACTIVITY_DISK_DELETE, EXCLUSIVE, " is being removed" LATER },
	{ CORE_ACTIVITY_DISK_MOVE, ANYTHING, " is being moved" LATER ", or run `vm cancel`" },
	{ CORE_ACTIVITY_NICS, EXCLUSIVE | CORE_INTENT_MIGRATE,
	  ": the NICs are being changed" LATER },
	{ CORE_ACTIVITY_RENAME, EXCLUSIVE | CORE_INTENT_START | CORE_INTENT_DELETE,
	  " is being renamed" LATER },
	{ CORE_ACTIVITY_LAYER_CREATE, EXCLUSIVE | CORE_INTENT_START,
	  ": a checkpoint is being created" LATER },
	{ CORE_ACTIVITY_LAYER_SWITCH, EXCLUSIVE, ": a checkpoint is being created" LATER },
	{ CORE_ACTIVITY_LAYER_REMOVE, EXCLUSIVE & ~CORE_INTENT_RESET,
	  ": a checkpoint is being merged or deleted" LATER },
	{ CORE_ACTIVITY_PAUSING, CHANGE_OR_MOVE | ORDERLY_POWER,
	  " is being paused or resumed" LATER },
	{ CORE_ACTIVITY_PAUSED, DISK_CHANGES, " is paused; run `vm resume` first" },
	{ CORE_ACTIVITY_REBOOT, CHANGE_OR_MOVE | ORDERLY_POWER, " is rebooting" LATER },
	{ CORE_ACTIVITY_SAVING, ANYTHING, " is being saved" LATER },
	{ CORE_ACTIVITY_SAVED, DISK_CHANGES,
	  " is saved; run `vm start`, or discard the saved state with `vm stop --force`" },
	{ CORE_ACTIVITY_DISCARD, DISK_CHANGES | CORE_INTENT_START,
	  ": the saved state is being deleted" LATER },
	{ CORE_ACTIVITY_GROW_VHDX, CORE_INTENT_START, " is growing" LATER },
	{ CORE_ACTIVITY_GROW_NOTIFY, CORE_INTENT_MIGRATE,
	  ": the guest is being notified of the new size" LATER },
	{ CORE_ACTIVITY_OFFLINE_MERGE, CORE_INTENT_START, ": a checkpoint is being merged" LATER },
	{ CORE_ACTIVITY_CLONE_SOURCE, DISK_CHANGES | CORE_INTENT_START | CORE_INTENT_DELETE,
	  " is being cloned to VM " },
	{ CORE_ACTIVITY_LIVE_CLONE_SOURCE, DISK_CHANGES | CORE_INTENT_DELETE,
	  " is being cloned to VM " },
	{ CORE_ACTIVITY_EXPORTED, DISK_CHANGES | CORE_INTENT_CHECKPOINT_DELETE | CORE_INTENT_DELETE,
	  " has an NBD export" LATER ", or run `backup-export stop`" },
	{ CORE_ACTIVITY_PAUSED_LOCAL, CORE_INTENT_MIGRATE,
	  " is paused and has no disk on a volume; run `vm resume` first" },
};

static const unsigned step_activities[] = {
	[CORE_STEP_CREATE] = CORE_ACTIVITY_DISK_CREATE,
	[CORE_STEP_DELETE] = CORE_ACTIVITY_DISK_DELETE,
	[CORE_STEP_MOVE] = CORE_ACTIVITY_DISK_MOVE,
	[CORE_STEP_PLUG] = CORE_ACTIVITY_DISK_PLUG,
	[CORE_STEP_UNPLUG] = CORE_ACTIVITY_DISK_PLUG,
	[CORE_STEP_NETS] = CORE_ACTIVITY_NICS,
	[CORE_STEP_RENAME] = CORE_ACTIVITY_RENAME,
	[CORE_STEP_LAYER] = CORE_ACTIVITY_LAYER_CREATE,
	[CORE_STEP_MERGE] = CORE_ACTIVITY_LAYER_REMOVE,
	[CORE_STEP_DROP] = CORE_ACTIVITY_LAYER_REMOVE,
	[CORE_STEP_SWITCH] = CORE_ACTIVITY_LAYER_SWITCH,
	[CORE_STEP_REMAKE] = CORE_ACTIVITY_LAYER_CREATE,
};

static unsigned power_activities(const struct core_vm *vm)
{
	const struct core_vm_power *p = &vm->power;
	unsigned set = p->off_ms ? CORE_ACTIVITY_DEADLINE : 0;

	if (p->suspend.step)
		set |= p->suspend.step == CORE_SUSPEND_PAUSED ? CORE_ACTIVITY_PAUSED
							      : CORE_ACTIVITY_PAUSING;
	if (p->reboot.active)
		set |= vm->copies ? CORE_ACTIVITY_REBOOT : CORE_ACTIVITY_REBOOT_DOWN;
	if (p->save.step == CORE_SAVE_WRITING && vm->state == CORE_VM_QUICK)
		set |= CORE_ACTIVITY_SAVING;
	if (p->save.step == CORE_SAVE_KEPT && vm->saved)
		set |= CORE_ACTIVITY_SAVED;
	if (p->save.step == CORE_SAVE_DISCARDING)
		set |= CORE_ACTIVITY_DISCARD;
	return set;
}

unsigned core_vm_activities(const struct core_vm *vm)
{
	return (vm->grow.size_bytes ? CORE_ACTIVITY_GROW : 0) |
	       (vm->sharing.version ? CORE_ACTIVITY_SHARING : 0) |
	       (vm->limits.seq ? CORE_ACTIVITY_LIMITS : 0) |
	       (vm->layers.count ? CORE_ACTIVITY_LAYERS : 0) | step_activities[vm->op.step] |
	       power_activities(vm);
}

bool core_grow_rewrites(const struct core_state *st, const struct core_vm *vm)
{
	return st->level >= CORE_LEVEL_R3 && vm->grow.size_bytes && !vm->grow.there &&
	       (vm->layers.count || vm->grow.shrinks ||
		core_disk_format(vm->config.disks[vm->grow.disk].path) == CORE_DISK_FORMAT_VHDX);
}

static bool has_effect(const struct core_state *st, const struct core_vm *vm,
		       enum core_effect_kind kind)
{
	return core_effect_find((struct core_state *)st, kind, 0, CORE_NONE, core_vm_index(st, vm));
}

/* Evaluated only for the rows that block the intent, because some need a search. */
static bool derived(const struct core_state *st, const struct core_vm *vm,
		    enum core_activity activity)
{
	switch (activity) {
	case CORE_ACTIVITY_GROW_VHDX:
		return core_grow_rewrites(st, vm);
	case CORE_ACTIVITY_GROW_NOTIFY:
		return vm->grow.size_bytes && has_effect(st, vm, CORE_FX_DISK_TELL);
	case CORE_ACTIVITY_OFFLINE_MERGE:
		return vm->op.step == CORE_STEP_MERGE && !vm->op.files.live &&
		       has_effect(st, vm, CORE_FX_DISK_MERGE) && !CORE_MUTANT(274);
	case CORE_ACTIVITY_CLONE_SOURCE:
		return core_clone_of(st, vm) && !core_live_clone_of(st, vm) && !CORE_MUTANT(233);
	case CORE_ACTIVITY_LIVE_CLONE_SOURCE:
		return core_live_clone_of(st, vm) && !CORE_MUTANT(1601);
	case CORE_ACTIVITY_EXPORTED:
		return core_export_pins_disks(st, vm);
	case CORE_ACTIVITY_PAUSED_LOCAL:
		return vm->power.suspend.step &&
		       (!vm->config.disk_count || vm->config.disks[0].volume == CORE_NONE);
	default:
		return false;
	}
}

static const struct conflict *conflict_find(const struct core_state *st, const struct core_vm *vm,
					    enum core_intent intent)
{
	unsigned active = core_vm_activities(vm);

	/* A pause ends with the vmm, even before the next reconciliation. */
	if (!vm->copies && !vm->saved)
		active &= ~(unsigned)(CORE_ACTIVITY_PAUSED | CORE_ACTIVITY_PAUSING);
	if (CORE_MUTANT(261) && intent == CORE_INTENT_MIGRATE)
		active &= ~(unsigned)(CORE_ACTIVITY_DISK_PLUG | CORE_ACTIVITY_NICS);
	if (CORE_MUTANT(267) && intent == CORE_INTENT_START)
		active &= ~(unsigned)CORE_ACTIVITY_DISK_MOVE;
	if (CORE_MUTANT(501))
		active &= ~(unsigned)CORE_ACTIVITY_SAVED;
	for (size_t i = 0; i < CL_ARRAY_LEN(conflicts); i++)
		if (conflicts[i].blocks & intent &&
		    (active & conflicts[i].activity || derived(st, vm, conflicts[i].activity)))
			return &conflicts[i];
	return NULL;
}

bool core_vm_conflict(const struct core_state *st, const struct core_vm *vm,
		      enum core_intent intent)
{
	return conflict_find(st, vm, intent) != NULL;
}

static uint8_t busy_disk(const struct core_vm *vm, enum core_activity activity)
{
	if (activity & GROWING)
		return vm->grow.disk;
	if (vm->op.step == CORE_STEP_MOVE || vm->op.step == CORE_STEP_UNPLUG)
		return vm->op.disk;
	return vm->config.disk_count;
}

void core_vm_conflict_check(const struct core_state *st, const struct core_vm *vm,
			    enum core_intent intent, struct core_answer *ans)
{
	const struct conflict *c = conflict_find(st, vm, intent);

	if (c && c->activity & (CORE_ACTIVITY_LAYER_REMOVE | CORE_ACTIVITY_OFFLINE_MERGE) &&
	    vm->op.step == CORE_STEP_MERGE && st->level >= CORE_LEVEL_R4)
		CORE_REFUSE(ans, BUSY, "VM ", vm->config.name,
			    vm->merge.cancelled ? ": a cancelled merge is unfinished; see `why vm`"
						: c->text,
			    vm->merge.cancelled || (vm->op.files.live && vm->op.disk)
				    ? ""
				    : ", or run `vm cancel`");
	if (c && c->activity & ON_ONE_DISK)
		CORE_REFUSE(ans, BUSY, "VM ", vm->config.name, ": disk ",
			    vm->config.disks[busy_disk(vm, c->activity)].path, c->text);
	if (c && c->activity & (CORE_ACTIVITY_CLONE_SOURCE | CORE_ACTIVITY_LIVE_CLONE_SOURCE))
		CORE_REFUSE(ans, BUSY, "VM ", vm->config.name, c->text,
			    core_clone_of(st, vm)->config.name, LATER);
	if (c)
		CORE_REFUSE_AS(ans, c->activity & LASTING ? CL_REASON_WRONG_STATE : CL_REASON_BUSY,
			       "VM ", vm->config.name, c->text);
}
