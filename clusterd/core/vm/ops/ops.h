/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Operations on a VM that outlast one log entry.  The table of their kinds is in ops.c. */
#ifndef CLUSTERD_CORE_VM_OPS_H
#define CLUSTERD_CORE_VM_OPS_H

#include "clusterd/core/coder.h"
#include "clusterd/core/core.h"

/* False: cmd would begin an operation and is refused in ans.  vm is NULL unless cmd->name is a VM.
 */
bool core_ops_check(const struct core_state *st, const struct core_vm *vm,
		    const struct core_command *cmd, struct core_answer *ans);
void core_ops_reconcile(struct core_state *st, struct core_vm *vm);
/* False: the effect belongs to no active operation. */
bool core_ops_result(struct core_state *st, struct core_vm *vm, const struct core_effect *fx,
		     const struct core_result *result);
/* False: no active operation supports cancellation.  Otherwise ans has the outcome. */
bool core_ops_cancel(struct core_vm *vm, struct core_answer *ans);
/* Whether the operation in vm->op will be undone if its task is marked as cancelled now. */
bool core_ops_undoable(const struct core_vm *vm);
/* The cluster time of the earliest future retry; 0: none. */
uint64_t core_ops_retry_ms(const struct core_state *st, const struct core_vm *vm);
/* The operations' part of a snapshot, from CORE_LEVEL_R3 on. */
void core_ops_code(struct coder *c, struct core_vm *vm);

#endif
