/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Each VM reserves more than half of what a node can reserve, so a failover often overcommits.
 *
 *   P7  only an operator's `vm start` waits for a CPU reservation
 */
#include "tests/sim/reservation.h"

#include "clusterd/core/vm/place.h"

#define RESERVATION_PERCENT 200u /* a node has four CPUs */

static bool plays(void)
{
	return sim.plan.plays & PLAN_PLAYS_RESERVATIONS;
}

void sim_reservation_create(struct core_command *cmd)
{
	if (!plays())
		return;
	cmd->set |= CORE_SET_CPU_RESERVATION;
	cmd->policy.cpu_reservation = RESERVATION_PERCENT;
}

bool sim_reservation_strands(const struct core_state *st, const struct core_vm *vm)
{
	const struct core_job *task = core_job_find(st, vm->job);

	return plays() && vm->state == CORE_VM_WAITING && task &&
	       task->command == CORE_CMD_VM_START;
}

void sim_reservation_trace(const struct core_state *st, const struct core_trace *trace)
{
	static struct core_room room;
	const struct core_vm *vm;
	uint8_t node;

	/* After a later entry, the state no longer shows why the VM waited. */
	if (!plays() || trace->cause.reason != CORE_WHY_VM_NO_ROOM || trace->seq != st->applied_seq)
		return;
	vm = core_vm_find(st, trace->name, NULL);
	if (!vm || vm->state != CORE_VM_WAITING || sim_reservation_strands(st, vm))
		return;
	core_room_fill(st, &room);
	if (core_room_place(st, &room, (uint16_t)(vm - st->vms), 0))
		return; /* another VM has made room in the same entry */
	room.unreserved = true;
	node = core_room_place(st, &room, (uint16_t)(vm - st->vms), 0);
	if (node)
		sim_fail("P7: %s stays down for its CPU reservation, and node %u could run it",
			 trace->name, node);
}
