/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Moves that the cluster makes by itself, for a drain and to bring a VM home: which are possible now. */
#ifndef CLUSTERD_CORE_MOVES_H
#define CLUSTERD_CORE_MOVES_H

#include "clusterd/core/core.h"

/* Migrations that are under way, by node. */
struct core_moves {
	uint8_t out[CL_NODES_MAX + 1];
	uint8_t in[CL_NODES_MAX + 1];
};

void core_moves_count(const struct core_state *st, struct core_moves *moves);
/* Nodes that take in as many as they may. */
core_nodes core_moves_full(const struct core_state *st, const struct core_moves *moves);
/* It runs at one node, should run, and does not wait for another try. */
bool core_vm_movable(const struct core_state *st, const struct core_vm *vm);
/* The rung to try now, passing over what cannot be. */
uint8_t core_rung_next(const struct core_vm *vm);
/* The last one that the VM's policy allows. */
uint8_t core_rung_last(const struct core_vm *vm);
/*
 * Not 0: the current live migration covers the later live rungs in its own stream.  It may throttle, and then pause for so long.
 * If that fails too, VM_MIGRATE fails with ETIME and this number as its first value.  An older vmm tries only its own rung.
 */
uint32_t core_rung_escalate_ms(const struct core_state *st, const struct core_vm *vm);

#endif
