/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The virtual hardware that a checkpoint records: vCPUs, memory, NICs, and options that need a
 * restart. */
#ifndef CLUSTERD_CORE_VM_SETTINGS_RECORDED_H
#define CLUSTERD_CORE_VM_SETTINGS_RECORDED_H

#include "clusterd/core/core.h"

/* As the guest sees it, without pending changes. Records nothing if it does not fit. */
void core_recorded_take(const struct core_state *st, const struct core_vm *vm,
			struct core_layer *layer);
/* Only what the checkpoint has recorded; the rest is zero. False: it has no settings. */
bool core_recorded_hardware(const struct core_layer *layer, struct core_vm_spec *ret);
void core_recorded_check(const struct core_state *st, const struct core_vm *vm,
			 const struct core_layer *layer, struct core_answer *ans);
/* For a stopped VM; checks first. */
void core_recorded_restore(struct core_state *st, struct core_vm *vm,
			   const struct core_layer *layer, struct core_answer *ans);

#endif
