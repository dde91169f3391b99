/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What is in progress on a VM, and which operations may begin meanwhile. */
#ifndef CLUSTERD_CORE_VM_CONFLICTS_H
#define CLUSTERD_CORE_VM_CONFLICTS_H

#include "clusterd/core/core.h"

enum core_activity {
	CORE_ACTIVITY_GROW = 1u << 0,
	CORE_ACTIVITY_LIMITS = 1u << 1,
	CORE_ACTIVITY_LAYERS = 1u << 2,	 /* the disks have layers that may need merging */
	CORE_ACTIVITY_DEVICES = 1u << 3, /* any step of attach.h */
	CORE_ACTIVITY_PAUSING = 1u << 4, /* or resuming */
	CORE_ACTIVITY_PAUSED = 1u << 5,
	CORE_ACTIVITY_REBOOT = 1u << 6, /* the old vmm may still exist */
	CORE_ACTIVITY_REBOOT_DOWN = 1u << 7,
	CORE_ACTIVITY_SAVING = 1u << 8,
	CORE_ACTIVITY_SAVED = 1u << 9,
	CORE_ACTIVITY_DISCARD = 1u << 10,
};

enum core_intent {
	CORE_INTENT_CHANGE = 1u << 0, /* disks, NICs, checkpoints, name, vmm or cluster */
	CORE_INTENT_MIGRATE = 1u << 1,
	CORE_INTENT_START = 1u << 2,
	CORE_INTENT_PAUSE = 1u << 3, /* or resume */
	CORE_INTENT_SAVE = 1u << 4,
	CORE_INTENT_REBOOT = 1u << 5,
	CORE_INTENT_RESET = 1u << 6,
};

/* A set of enum core_activity. */
unsigned core_vm_activities(const struct core_vm *vm);
/* NULL, or what prevents the operation, as text that follows the VM's name. */
const char *core_vm_conflict(const struct core_vm *vm, enum core_intent intent);
/* Refuses with EBUSY if there is a conflict. */
void core_vm_conflict_check(const struct core_vm *vm, enum core_intent intent,
			    struct core_answer *ans);

#endif
