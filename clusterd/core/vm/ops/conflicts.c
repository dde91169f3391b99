/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which operations each activity blocks.  Rules between two disk operations depend on the disk
 * and the step, and are in core_disks_busy().  Nothing blocks `vm stop`.
 */
#include "clusterd/core/vm/ops/conflicts.h"

#include "clusterd/core/internal.h"

#include <errno.h>

#define ORDERLY_POWER  (CORE_INTENT_PAUSE | CORE_INTENT_SAVE | CORE_INTENT_REBOOT)
#define CHANGE_OR_MOVE (CORE_INTENT_CHANGE | CORE_INTENT_MIGRATE)

static const struct {
	enum core_activity activity;
	unsigned blocks; /* enum core_intent */
	const char *text;
} conflicts[] = {
	{ CORE_ACTIVITY_GROW, ORDERLY_POWER, " has a disk that is growing; try again later" },
	{ CORE_ACTIVITY_DEVICES, ORDERLY_POWER | CORE_INTENT_RESET,
	  " has a disk, NIC or checkpoint operation in progress; try again later" },
	{ CORE_ACTIVITY_PAUSING, CHANGE_OR_MOVE | ORDERLY_POWER,
	  " is being paused or resumed; try again later" },
	{ CORE_ACTIVITY_PAUSED, CHANGE_OR_MOVE, " is paused; run `vm resume` first" },
	{ CORE_ACTIVITY_REBOOT, CHANGE_OR_MOVE | ORDERLY_POWER, " is rebooting; try again later" },
	{ CORE_ACTIVITY_SAVING, CHANGE_OR_MOVE | ORDERLY_POWER | CORE_INTENT_START,
	  " is being saved; try again later" },
	{ CORE_ACTIVITY_SAVED, CORE_INTENT_CHANGE,
	  " is saved; run `vm start`, or discard the saved state with `vm stop --force`" },
	{ CORE_ACTIVITY_DISCARD, CORE_INTENT_CHANGE | CORE_INTENT_START,
	  " has a saved state that is being deleted; try again later" },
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
	       (vm->layers.count ? CORE_ACTIVITY_LAYERS : 0) |
	       (vm->attach.step ? CORE_ACTIVITY_DEVICES : 0) | power_activities(vm);
}

const char *core_vm_conflict(const struct core_vm *vm, enum core_intent intent)
{
	unsigned active = core_vm_activities(vm);

	/* A pause ends with the vmm, even before the next reconciliation. */
	if (!vm->copies || CORE_MUTANT(502))
		active &= ~(unsigned)(CORE_ACTIVITY_PAUSED | CORE_ACTIVITY_PAUSING);
	if (CORE_MUTANT(501))
		active &= ~(unsigned)CORE_ACTIVITY_SAVED;
	for (size_t i = 0; i < CL_ARRAY_LEN(conflicts); i++)
		if (active & conflicts[i].activity && conflicts[i].blocks & intent)
			return conflicts[i].text;
	return NULL;
}

void core_vm_conflict_check(const struct core_vm *vm, enum core_intent intent,
			    struct core_answer *ans)
{
	const char *text = core_vm_conflict(vm, intent);

	if (text)
		CORE_REFUSE(ans, EBUSY, "VM ", vm->config.name, text);
}
