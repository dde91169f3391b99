/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the files of the operations supply to the table in ops.c, and what they share. */
#ifndef CLUSTERD_CORE_VM_KINDS_H
#define CLUSTERD_CORE_VM_KINDS_H

#include "clusterd/core/coder.h"
#include "clusterd/core/internal.h"

/* Refuses in ans, or leaves ans unchanged.  vm is NULL for a command that has no VM yet. */
typedef void core_op_check_fn(const struct core_state *st, const struct core_vm *vm,
			      const struct core_command *cmd, struct core_answer *ans);

core_op_check_fn core_attach_check;
core_op_check_fn core_checkpoint_check;
core_op_check_fn core_deadline_check;
core_op_check_fn core_disk_move_check;
core_op_check_fn core_rename_check;
core_op_check_fn core_vm_power_check;

void core_attach_undo(struct core_vm *vm);
void core_layers_undo(struct core_vm *vm);

/* encoding.c */
void core_grow_code(struct coder *c, struct core_vm *vm);
void core_limits_code(struct coder *c, struct core_vm *vm);
/* The part of struct core_vm_op that all its kinds have; the step selects one of the following. */
void core_step_code(struct coder *c, struct core_vm *vm);
void core_step_files_code(struct coder *c, struct core_vm *vm);
void core_step_nics_code(struct coder *c, struct core_vm *vm);
void core_step_disk_code(struct coder *c, struct core_vm *vm);

/* deadline.c */
void core_deadline_reconcile(struct core_state *st, struct core_vm *vm);
void core_deadline_code(struct coder *c, struct core_vm *vm);

#endif
