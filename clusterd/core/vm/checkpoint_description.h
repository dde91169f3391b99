/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The descriptions of checkpoints, from CORE_LEVEL_R5 on.
 *
 * A VM's descriptions lie one after another in its slice of a pool (capacity/pools.h), in the order
 * of its layers, each with its NUL.  A checkpoint without a description therefore takes no space.
 * The limit for a VM lets all its descriptions travel in one log entry, and the limit for the
 * cluster is a quarter of a snapshot.
 */
#ifndef CLUSTERD_CORE_VM_CHECKPOINT_DESCRIPTION_H
#define CLUSTERD_CORE_VM_CHECKPOINT_DESCRIPTION_H

#include "clusterd/core/core.h"

/* UTF-8 that fits CORE_DESCRIPTION_MAX, with no control characters but newlines and tabs. */
bool core_description_valid(const char *text);
/* "" if the layer has none.  The pointer is valid until a pool is resized. */
const char *core_description_of(const struct core_layers *l, uint8_t at);
/* For layers outside the state.  False, and nothing is changed: the VM's limit is exceeded. */
bool core_description_put(struct core_layers *l, uint8_t at, const char *text);
/* Refuses a text that core_description_set() cannot store. */
void core_description_check(const struct core_state *st, const struct core_vm *vm, uint8_t at,
			    const char *text, struct core_answer *ans);
/* Refuses new VMs whose descriptions take more records than the cluster has left. */
void core_descriptions_fit_check(const struct core_state *st, uint32_t records, const char *vm,
				 struct core_answer *ans);
void core_description_set(struct core_state *st, struct core_vm *vm, uint8_t at, const char *text);
/* Follows core_layers_code(). */
void core_descriptions_code(struct coder *c, struct core_layers *l);

#endif
