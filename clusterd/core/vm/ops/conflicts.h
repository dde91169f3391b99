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
	CORE_ACTIVITY_DEADLINE = 1u << 19, /* a stop becomes a power-off at a set time */
	CORE_ACTIVITY_SHARING = 1u << 25,  /* the VM has shared disks */
	/* These depend on effects or other VMs, and are not in core_vm_activities(). */
	CORE_ACTIVITY_GROW_VHDX = 1u << 20,
	CORE_ACTIVITY_GROW_NOTIFY = 1u << 21,
	CORE_ACTIVITY_OFFLINE_MERGE = 1u << 22,
	CORE_ACTIVITY_CLONE_SOURCE = 1u << 23,
	CORE_ACTIVITY_PAUSED_LOCAL = 1u << 24, /* paused, with no volume for the saved state */
	CORE_ACTIVITY_EXPORTED = 1u << 26,
	CORE_ACTIVITY_LIVE_CLONE_SOURCE = 1u << 27, /* in place of CLONE_SOURCE */
	/* The activities of struct core_vm_op, which exclude each other. */
	CORE_ACTIVITY_STEPS = CORE_ACTIVITY_DISK_CREATE | CORE_ACTIVITY_DISK_PLUG |
			      CORE_ACTIVITY_DISK_DELETE | CORE_ACTIVITY_DISK_MOVE |
			      CORE_ACTIVITY_NICS | CORE_ACTIVITY_RENAME |
			      CORE_ACTIVITY_LAYER_CREATE | CORE_ACTIVITY_LAYER_SWITCH |
			      CORE_ACTIVITY_LAYER_REMOVE,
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
	CORE_INTENT_KEEP_DISKS = 1u << 10, /* of a VM that is deleted */
	CORE_INTENT_CHECKPOINT_DELETE = 1u << 11,
};

/* A set of enum core_activity. */
unsigned core_vm_activities(const struct core_vm *vm);
/* The metadata of a growing VHDX are being rewritten. */
bool core_grow_rewrites(const struct core_state *st, const struct core_vm *vm);
bool core_vm_conflict(const struct core_state *st, const struct core_vm *vm,
		      enum core_intent intent);
/* Refuses with EBUSY if there is a conflict. */
void core_vm_conflict_check(const struct core_state *st, const struct core_vm *vm,
			    enum core_intent intent, struct core_answer *ans);

#endif
