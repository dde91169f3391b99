/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A disk of a VM becomes larger; grow.c says how. */
#ifndef CLUSTERD_CORE_GROW_H
#define CLUSTERD_CORE_GROW_H

#include <stdbool.h>
#include <stdint.h>

#define CORE_DISK_UNIT 4096u	  /* sizes of images are multiples of it */
#define CORE_DISK_MAX  (1ull << 46)

/* Of a VM: one disk at a time. */
struct core_grow {
	uint64_t size_bytes; /* what it is to have; 0: none grows */
	uint8_t disk;
	bool there; /* its file has that size; the guest may not know yet */
	bool shrinks, force;
	uint64_t job;
	uint64_t retry_ms, wrong_ms;
};

struct core_answer;
struct core_command;
struct core_effect;
struct core_result;
struct core_state;
struct core_vm;
struct core_vm_config;

/*
 * The number of a VM's disk by "VOLUME/PATH", or by the path alone if only one has it.  disk_count: it has none of that name, or
 * several.
 */
uint8_t core_disk_find(const struct core_state *st, const struct core_vm_config *c, const char *name);
/* Refuses: it has no such disk, but these. */
void core_disk_none(const struct core_state *st, const struct core_vm *vm, const char *name, struct core_answer *ans);
/* Whether the command can be done, or is under way already. */
void core_disk_grow_check(const struct core_state *st, const struct core_vm *vm, const struct core_command *cmd, struct core_answer *ans);
void core_op_disk_grow(struct core_state *st, struct core_vm *vm, const struct core_command *cmd,
		       struct core_answer *ans);
void core_grow_result(struct core_state *st, struct core_vm *vm, const struct core_effect *fx,
		      const struct core_result *result);
void core_grow_reconcile(struct core_state *st, struct core_vm *vm);

#endif
