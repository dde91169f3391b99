/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Dynamic memory: how much of a node a VM may use while it runs; memory.c says how. */
#ifndef CLUSTERD_CORE_MEMORY_H
#define CLUSTERD_CORE_MEMORY_H

#include <stdbool.h>
#include <stdint.h>

#define CORE_MEMORY_STEP   16u  /* MiB: what is granted is a multiple of it */
#define CORE_MEMORY_WAIT_MS 30000u /* for other guests to give back what they do not need */
#define CORE_MEMORY_BUFFER 20u  /* per cent, as the next */
#define CORE_MEMORY_BUFFER_MAX 2000u
#define CORE_MEMORY_WEIGHT 50u
#define CORE_MEMORY_WEIGHT_MAX 100u
#define CORE_MEMORY_MIB_MIN 64u
#define CORE_MEMORY_MIB_MAX (1u << 20)

struct core_answer;
struct core_command;
struct core_room;
struct core_state;
struct core_vm;

/* The least and the most that it may have while it runs, by its policy; the same if its memory is fixed. */
uint32_t core_memory_min(const struct core_vm *vm);
uint32_t core_memory_max(const struct core_vm *vm);
/* What it counts where it is; where it is nowhere, what it needs to boot. */
uint32_t core_memory_mib(const struct core_vm *vm);
/* The VM boots: it has its startup memory, or paged, the least; and finds room for the most. */
void core_memory_boot(const struct core_state *st, struct core_vm *vm, bool paged);
/* A node for a restart that finds its startup memory nowhere, but the least; 0: none, or it is not time for that yet. */
uint8_t core_memory_place(const struct core_state *st, struct core_room *room, const struct core_vm *vm);
/* That time is near. */
bool core_memory_waits(const struct core_state *st, const struct core_vm *vm);
/* The most that it could be granted now, at least what it has. */
uint32_t core_memory_most(const struct core_state *st, const struct core_vm *vm);
void core_op_vm_memory(struct core_state *st, struct core_vm *vm, const struct core_command *cmd, struct core_answer *ans);

#endif
