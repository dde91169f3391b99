/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the log cannot say of a running VM: that it is frozen here, or its node is out of reach. */
#ifndef CD_VM_CONDITION_H
#define CD_VM_CONDITION_H

#include <jansson.h>

#include "clusterd/core/core.h"

#define CD_CONDITION_TEXT_MAX 200

struct cd;

enum cd_vm_condition { CD_VM_AS_LOGGED, CD_VM_FROZEN, CD_VM_UNREACHABLE };

/* ret_text has the cause, unless the result is CD_VM_AS_LOGGED. */
enum cd_vm_condition cd_vm_condition(struct cd *cd, const struct core_vm *vm,
				     char ret_text[CD_CONDITION_TEXT_MAX]);
/* Sets "frozen" or "unreachable" in the VM's JSON if either applies, and replaces its "reason". */
json_t *cd_vm_condition_add(struct cd *cd, const struct core_vm *vm, json_t *json);

#endif
