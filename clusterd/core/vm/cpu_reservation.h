/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * CPU reservations, in per cent of one host CPU.  Placement admits a VM only where its reservation
 * fits.  The exception is a VM that would otherwise stay down after a failure: it starts where the
 * rest of its needs are met, and that node's reservations shrink in proportion
 * (clusterd/cpu/shares.h).
 */
#ifndef CLUSTERD_CORE_VM_CPU_RESERVATION_H
#define CLUSTERD_CORE_VM_CPU_RESERVATION_H

#include "clusterd/core/core.h"

struct core_room;

/* A tenth stays for the host and for VMs without a reservation. */
static inline uint32_t core_cpu_reservable(const struct core_node *n)
{
	return n->cpus * 90u;
}

static inline uint32_t core_cpu_unreserved(const struct core_node *n, uint32_t reserved)
{
	return reserved < core_cpu_reservable(n) ? core_cpu_reservable(n) - reserved : 0;
}

/* Refuses a higher reservation that a node of the VM cannot provide. */
void core_cpu_reservation_check(const struct core_state *st, const struct core_vm *vm,
				uint32_t reservation, struct core_answer *ans);
/* Only `vm start` waits for a reservation.  A reboot and the arrival from another site have tasks,
 * too. */
bool core_cpu_reservation_awaited(const struct core_state *st, const struct core_vm *vm);
/* Raises an event if the start of the VM, which room already counts, overcommits the node. */
void core_cpu_reservation_note(struct core_state *st, const struct core_room *room,
			       const struct core_vm *vm, uint8_t node);

#endif
