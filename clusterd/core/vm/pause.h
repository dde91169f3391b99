/* SPDX-License-Identifier: GPL-2.0-or-later */
/* VMs that their vmm has paused for storage; see pause.c.  From CORE_LEVEL_R3 on. */
#ifndef CLUSTERD_CORE_PAUSE_H
#define CLUSTERD_CORE_PAUSE_H

#include <stdbool.h>
#include <stdint.h>

#define CORE_DRAIN_PAUSED_MS 120000u /* how long a drain waits for storage or free space */

struct core_pause {
	uint8_t trouble;     /* CORE_TROUBLE_NO_SPACE or CORE_TROUBLE_STORAGE; 0: not paused */
	uint64_t generation; /* of the vmm that reported the pause */
	uint64_t since_ms;
};

struct coder;
struct core_command;
struct core_node;
struct core_state;
struct core_vm;

/* Why the VM's current vmm has paused the guest (enum core_trouble); 0: it has not.  In moves.c. */
uint8_t core_vm_paused(const struct core_vm *vm);
/* Records a VM_TROUBLE entry of the VM's current vmm.  True: the entry needs no further handling.
 */
bool core_pause_report(struct core_state *st, struct core_vm *vm, const struct core_command *cmd);
/* Applies storage-limit-s. */
void core_pause_reconcile(struct core_state *st, struct core_vm *vm);
/* For a draining node: handles VMs and volumes that cannot leave because of their storage. */
void core_pause_drain(struct core_state *st, struct core_node *n);
/* The tick interval that the deadlines above need; 0: none is pending. */
uint32_t core_pause_timer_ms(const struct core_state *st);
void core_pause_code(struct coder *c, struct core_pause *pause);

#endif
