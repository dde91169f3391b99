/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which operations each activity blocks.  Nothing blocks `vm stop`.  Rules that depend on another
 * VM, a disk format or a pending effect are in the operation's own check.
 */
#include "clusterd/core/vm/ops/conflicts.h"

#include "clusterd/core/internal.h"

#include <errno.h>

#define ORDERLY_POWER  (CORE_INTENT_PAUSE | CORE_INTENT_SAVE | CORE_INTENT_REBOOT)
#define DISK_CHANGES   (CORE_INTENT_CHANGE | CORE_INTENT_GROW | CORE_INTENT_MERGE)
#define CHANGE_OR_MOVE (DISK_CHANGES | CORE_INTENT_MIGRATE)
#define EXCLUSIVE      (CORE_INTENT_CHANGE | CORE_INTENT_MERGE | ORDERLY_POWER | CORE_INTENT_RESET)
#define ANYTHING       (~0u)
#define ON_ONE_DISK                                                                                \
	(CORE_ACTIVITY_GROW | CORE_ACTIVITY_DISK_CREATE | CORE_ACTIVITY_DISK_PLUG |                \
	 CORE_ACTIVITY_DISK_DELETE | CORE_ACTIVITY_DISK_MOVE)
#define LATER "; try again later"

static const struct conflict {
	enum core_activity activity;
	unsigned blocks;  /* enum core_intent */
	const char *text; /* follows the name of the VM or disk */
} conflicts[] = {
	{ CORE_ACTIVITY_GROW, CORE_INTENT_CHANGE | ORDERLY_POWER, " is growing" LATER },
	{ CORE_ACTIVITY_DISK_CREATE, EXCLUSIVE | CORE_INTENT_START, " is being created" LATER },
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
	{ CORE_ACTIVITY_PAUSED, CHANGE_OR_MOVE, " is paused; run `vm resume` first" },
	{ CORE_ACTIVITY_REBOOT, CHANGE_OR_MOVE | ORDERLY_POWER, " is rebooting" LATER },
	{ CORE_ACTIVITY_SAVING, ANYTHING, " is being saved" LATER },
	{ CORE_ACTIVITY_SAVED, DISK_CHANGES,
	  " is saved; run `vm start`, or discard the saved state with `vm stop --force`" },
	{ CORE_ACTIVITY_DISCARD, DISK_CHANGES | CORE_INTENT_START,
	  ": the saved state is being deleted" LATER },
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
	unsigned set = 0;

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
	       (vm->limits.seq ? CORE_ACTIVITY_LIMITS : 0) |
	       (vm->layers.count ? CORE_ACTIVITY_LAYERS : 0) | step_activities[vm->op.step] |
	       power_activities(vm);
}

static const struct conflict *conflict_find(const struct core_vm *vm, enum core_intent intent)
{
	unsigned active = core_vm_activities(vm);

	/* A pause ends with the vmm, even before the next reconciliation. */
	if (!vm->copies || CORE_MUTANT(502))
		active &= ~(unsigned)(CORE_ACTIVITY_PAUSED | CORE_ACTIVITY_PAUSING);
	if (CORE_MUTANT(261) && intent == CORE_INTENT_MIGRATE)
		active &= ~(unsigned)(CORE_ACTIVITY_DISK_PLUG | CORE_ACTIVITY_NICS);
	if (CORE_MUTANT(267) && intent == CORE_INTENT_START)
		active &= ~(unsigned)CORE_ACTIVITY_DISK_MOVE;
	if (CORE_MUTANT(501))
		active &= ~(unsigned)CORE_ACTIVITY_SAVED;
	for (size_t i = 0; i < CL_ARRAY_LEN(conflicts); i++)
		if (active & conflicts[i].activity && conflicts[i].blocks & intent)
			return &conflicts[i];
	return NULL;
}

bool core_vm_conflict(const struct core_vm *vm, enum core_intent intent)
{
	return conflict_find(vm, intent) != NULL;
}

static uint8_t busy_disk(const struct core_vm *vm, enum core_activity activity)
{
	if (activity == CORE_ACTIVITY_GROW)
		return vm->grow.disk;
	if (vm->op.step == CORE_STEP_MOVE || vm->op.step == CORE_STEP_UNPLUG)
		return vm->op.disk;
	return vm->config.disk_count;
}

void core_vm_conflict_check(const struct core_vm *vm, enum core_intent intent,
			    struct core_answer *ans)
{
	const struct conflict *c = conflict_find(vm, intent);

	if (c && c->activity & ON_ONE_DISK)
		CORE_REFUSE(ans, EBUSY, "VM ", vm->config.name, ": disk ",
			    vm->config.disks[busy_disk(vm, c->activity)].path, c->text);
	if (c)
		CORE_REFUSE(ans, EBUSY, "VM ", vm->config.name, c->text);
}
