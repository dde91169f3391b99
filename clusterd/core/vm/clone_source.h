/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a clone in progress (clone.c) and its source need to know of each other. */
#ifndef CLUSTERD_CORE_VM_CLONE_SOURCE_H
#define CLUSTERD_CORE_VM_CLONE_SOURCE_H

#include "clusterd/core/core.h"

/* The VM that is being created from vm, or NULL. */
const struct core_vm *core_clone_of(const struct core_state *st, const struct core_vm *vm);
/* The same, if vm was running when the clone began. */
const struct core_vm *core_live_clone_of(const struct core_state *st, const struct core_vm *vm);
/* For a decoded VM: false if it clones a running VM whose disks do not match its own. */
bool core_clone_source_fits(const struct core_state *st, const struct core_vm *vm);
/* The source's layer whose contents the clone gets. */
uint8_t core_clone_layer(const struct core_state *st, const struct core_vm *clone);
/* The node that copies this disk. */
uint8_t core_clone_node(const struct core_state *st, const struct core_vm *clone, uint8_t disk);

#endif
