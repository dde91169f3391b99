/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A VM in the log entries and snapshots of functional levels 2 and 8. Frozen: never extend it. */
#ifndef CLUSTERD_CORE_COMPAT_VM_POSITIONAL_H
#define CLUSTERD_CORE_COMPAT_VM_POSITIONAL_H

#include "clusterd/core/coder.h"
#include "clusterd/core/core.h"

void core_positional_command_code(struct coder *c, struct core_command *cmd);
void core_positional_grow_code(struct coder *c, struct core_grow *g);
void core_positional_limits_code(struct coder *c, struct core_limits *l);
void core_positional_op_code(struct coder *c, struct core_vm *vm);
void core_positional_settings_code(struct coder *c, struct core_vm *vm, uint32_t level);

#endif
