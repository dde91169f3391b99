/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which slot of which volume holds a VM's sanlock lease (docs/design/fencing.md#sanlock).
 *
 * Below CORE_LEVEL_R3 the slot is the VM's index. From that level on each volume numbers its own
 * slots. A VM gets one before it first needs its lease, and keeps it while it is stopped. No two
 * VMs that may have a process share a slot. The node checks that the slot fits on the LUN.
 */
#ifndef CLUSTERD_CORE_CAPACITY_LEASE_SLOT_H
#define CLUSTERD_CORE_CAPACITY_LEASE_SLOT_H

#include "clusterd/core/core.h"

/* csv_leasemap_count() for logical blocks of 4096 and 512 bytes */
#define CORE_LEASE_SLOTS_4K  99u
#define CORE_LEASE_SLOTS_512 597u

/* The volume of the first disk that is on one, or CORE_NONE. */
uint16_t core_lease_volume(const struct core_vm *vm);
uint16_t core_lease_slot(const struct core_state *st, uint16_t index);
/* Call when an effect of this kind is created for the VM, before `copies` changes. */
void core_lease_slot_assign(struct core_state *st, uint16_t index, enum core_effect_kind kind);

#endif
