/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The vmm that receives a guest's memory in a planned failover, from CORE_LEVEL_R4 on. */
#ifndef CLUSTERD_CORE_PROTECT_ARRIVAL_H
#define CLUSTERD_CORE_PROTECT_ARRIVAL_H

#include "clusterd/core/core.h"

/* CORE_PROTECT_ARRIVE. EHOSTDOWN: the receiver's node cannot run the VM; another node may. */
void core_arrival_begin(struct core_state *st, const struct core_command *cmd,
			struct core_answer *ans);
/* False: the effect is not the start of such a vmm. */
bool core_arrival_result(struct core_state *st, struct core_vm *vm, const struct core_effect *fx,
			 const struct core_result *result);
/* The vmm, if there is one, will never be resumed. `why` ends the task of its start. */
void core_arrival_end(struct core_state *st, struct core_vm *vm, const char *why);
/* For a stopped VM. True: its vmm is still wanted. */
bool core_arrival_reconcile(struct core_state *st, struct core_vm *vm);
/* The end of VM_CLAIM. `arrival` is the VM's former enum core_arrival. Returns the task. */
uint64_t core_arrival_claim(struct core_state *st, struct core_vm *vm, uint8_t arrival,
			    struct core_cause cause);

#endif
