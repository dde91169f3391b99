/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Hardware changes that wait for a VM's next cold start. Migrations and saved VMs are rebuilt from
 * vm->config, so that stays as the guest knows it for as long as the guest's memory exists.
 */
#ifndef CLUSTERD_CORE_VM_SETTINGS_PENDING_H
#define CLUSTERD_CORE_VM_SETTINGS_PENDING_H

#include "clusterd/core/coder.h"
#include "clusterd/core/core.h"

/* `set` is of enum core_machine_field. */
void core_hardware_copy(struct core_vm_config *to, const struct core_vm_config *from, uint32_t set);
uint32_t core_hardware_differences(const struct core_vm_config *a, const struct core_vm_config *b);

/* The configuration with the pending changes. */
struct core_vm_config *core_pending_config(const struct core_vm *vm, struct core_vm_spec *ret_spec);
/* Replaces the pending changes by those that lead to `wanted`. */
void core_pending_set(struct core_state *st, struct core_vm *vm,
		      const struct core_vm_config *wanted);
/* Call after the policy has changed: notes the settings that the guest gets only at a restart. */
void core_pending_policy_note(struct core_state *st, struct core_vm *vm,
			      const struct core_vm_policy *before);
/* Sets those in `policy` to the values that the guest started with. */
void core_pending_policy_undo(const struct core_vm *vm, struct core_vm_policy *policy);
/* Applies the pending changes if the VM has no guest. Runs before each attempt to start the VM. */
void core_pending_reconcile(struct core_state *st, struct core_vm *vm);
void core_pending_code(struct coder *c, struct core_pending *pending);

#endif
