/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pause, resume, save, reboot and reset of a VM.  From CORE_LEVEL_R3 on. */
#ifndef CLUSTERD_CORE_VM_POWER_H
#define CLUSTERD_CORE_VM_POWER_H

#include <stdbool.h>
#include <stdint.h>

/* The numbers are in log entries. */
enum core_vm_action {
	CORE_ACTION_PAUSE,
	CORE_ACTION_RESUME,
	CORE_ACTION_SAVE,
	CORE_ACTION_REBOOT,
	CORE_ACTION_RESET,
	CORE_ACTIONS,
};

enum core_suspend_step {
	CORE_SUSPEND_NONE,
	CORE_SUSPEND_PAUSING,
	CORE_SUSPEND_PAUSED,
	CORE_SUSPEND_RESUMING,
};

struct core_suspend {
	uint8_t step; /* enum core_suspend_step */
	uint64_t job, retry_ms, wrong_ms;
};

struct core_reboot {
	bool active;
	bool hard; /* `vm reset` */
	uint64_t job;
};

enum core_save_step {
	CORE_SAVE_NONE,
	CORE_SAVE_WRITING, /* meaningful only in state QUICK */
	CORE_SAVE_KEPT,	   /* meaningful only while core_vm.saved is set */
	CORE_SAVE_DISCARDING,
};

struct core_save {
	uint8_t step; /* enum core_save_step */
	uint64_t retry_ms, wrong_ms;
};

struct core_vm_power {
	struct core_suspend suspend;
	struct core_reboot reboot;
	struct core_save save;
	uint64_t off_ms; /* cluster time at which a stop becomes a power-off; 0: none */
};

struct coder;
struct core_answer;
struct core_cause;
struct core_command;
struct core_effect;
struct core_result;
struct core_state;
struct core_vm;

/* vm_power.c */
/* The action of a request such as "vm-pause"; CORE_ACTIONS: none. */
uint8_t core_vm_action_find(const char *request);
const char *core_vm_action_name(uint8_t action);
void core_op_vm_power(struct core_state *st, struct core_vm *vm, const struct core_command *cmd,
		      struct core_answer *ans);

/* suspend.c */
void core_suspend_reconcile(struct core_state *st, struct core_vm *vm);
void core_suspend_result(struct core_state *st, struct core_vm *vm, const struct core_effect *fx,
			 const struct core_result *result);
void core_suspend_code(struct coder *c, struct core_vm *vm);

/* reboot.c */
void core_reboot_reconcile(struct core_state *st, struct core_vm *vm);
void core_reboot_code(struct coder *c, struct core_vm *vm);

/* save.c */
/* Leaves a VM that has an unused image and no vmm stopped and saved, and ends its jobs. */
void core_save_keep(struct core_state *st, struct core_vm *vm, const struct core_cause *cause);
/* Invalidates the saved state at once; the file is deleted afterwards. */
void core_save_discard(struct core_state *st, struct core_vm *vm);
void core_save_reconcile(struct core_state *st, struct core_vm *vm);
void core_save_result(struct core_state *st, struct core_vm *vm, const struct core_effect *fx,
		      const struct core_result *result);
void core_save_code(struct coder *c, struct core_vm *vm);

#endif
