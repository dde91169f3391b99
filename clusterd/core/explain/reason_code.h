/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Stable names of the reasons, for scripts and tests. The texts may change between releases. */
#ifndef CORE_REASON_CODE_H
#define CORE_REASON_CODE_H

#include "clusterd/core/core.h"

/* The name in reasons.h, such as "VM_STARTED"; "" if the reason is absent or unknown. */
const char *core_reason_code(const struct core_cause *cause);

/* The code of the reason for the object's current state; "" if there is no such object. */
const char *core_why_code(const struct core_state *st, enum core_object object, const char *name);

#endif
