/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A new VM like one that is there; clone.c says how. */
#ifndef CLUSTERD_CORE_CLONE_H
#define CLUSTERD_CORE_CLONE_H

#include <stdbool.h>
#include <stdint.h>

#define CORE_LINK_FILE 1u /* number of a linked clone's first overlay */

struct core_answer;
struct core_command;
struct core_state;
struct core_vm;

void core_op_vm_clone(struct core_state *st, struct core_vm *vm, const struct core_command *cmd,
		      struct core_answer *ans);

#endif
