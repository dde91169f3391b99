/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What is in progress on a VM, and which operations may begin meanwhile. */
#ifndef CLUSTERD_CORE_VM_CONFLICTS_H
#define CLUSTERD_CORE_VM_CONFLICTS_H

#include "clusterd/core/core.h"

enum core_activity {
	CORE_ACTIVITY_GROW = 1u << 0,
	CORE_ACTIVITY_LIMITS = 1u << 1,
	CORE_ACTIVITY_LAYERS = 1u << 2, /* the disks have layers that may need merging */
	CORE_ACTIVITY_DISK_CREATE = 1u << 3,
	CORE_ACTIVITY_DISK_PLUG = 1u << 4, /* or unplug */
	CORE_ACTIVITY_DISK_DELETE = 1u << 5,
	CORE_ACTIVITY_DISK_MOVE = 1u << 6,
	CORE_ACTIVITY_NICS = 1u << 7,
	CORE_ACTIVITY_RENAME = 1u << 8,
	CORE_ACTIVITY_LAYER_CREATE = 1u << 9,
	CORE_ACTIVITY_LAYER_SWITCH = 1u << 10,
	CORE_ACTIVITY_LAYER_REMOVE = 1u << 11, /* merge or delete */
	CORE_ACTIVITY_PAUSING = 1u << 12,      /* or resuming */
	CORE_ACTIVITY_PAUSED = 1u << 13,
	CORE_ACTIVITY_REBOOT = 1u << 14, /* the old vmm may still exist */
	CORE_ACTIVITY_REBOOT_DOWN = 1u << 15,
	CORE_ACTIVITY_SAVING = 1u << 16,
	CORE_ACTIVITY_SAVED = 1u << 17,
	CORE_ACTIVITY_DISCARD = 1u << 18,
};

enum core_intent {
	CORE_INTENT_CHANGE = 1u << 0, /* disks, NICs, checkpoints, name, vmm or cluster */
	CORE_INTENT_MIGRATE = 1u << 1,
	CORE_INTENT_START = 1u << 2,
	CORE_INTENT_PAUSE = 1u << 3, /* or resume */
	CORE_INTENT_SAVE = 1u << 4,
	CORE_INTENT_REBOOT = 1u << 5,
	CORE_INTENT_RESET = 1u << 6,
	CORE_INTENT_GROW = 1u << 7,
	CORE_INTENT_MERGE = 1u << 8, /* of unnamed layers, in the background */
	CORE_INTENT_DELETE = 1u << 9,
};

/* A set of enum core_activity. */
unsigned core_vm_activities(const struct core_vm *vm);
bool core_vm_conflict(const struct core_vm *vm, enum core_intent intent);
/* Refuses with EBUSY if there is a conflict. */
void core_vm_conflict_check(const struct core_vm *vm, enum core_intent intent,
			    struct core_answer *ans);

#endif
