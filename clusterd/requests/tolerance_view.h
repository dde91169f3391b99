/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fault tolerance in replies: the state of a VM, and the plan for turning the setting on. */
#ifndef CD_TOLERANCE_VIEW_H
#define CD_TOLERANCE_VIEW_H

#include <jansson.h>

#include "clusterd/core/core.h"

/* Takes over figures, which may be NULL.  JSON null for a VM without the setting, or a stopped one.
 */
json_t *cd_tolerance_json(const struct core_state *st, const struct core_vm *vm, json_t *figures);
/* Adds to a plan's item.  st and vm are the plan's result; answer is the estimate, or NULL. */
void cd_tolerance_plan_add(json_t *item, const struct core_state *st, const struct core_vm *vm,
			   const json_t *answer);
/* Why the cluster's votes defeat the VM's setting, also while the VM is stopped; or NULL. */
const char *cd_tolerance_warning(const struct core_state *st, const struct core_vm *vm);

#endif
