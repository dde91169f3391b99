/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See cpu_reservation.h. */
#include "clusterd/core/vm/cpu_reservation.h"

#include "clusterd/core/internal.h"
#include "clusterd/core/vm/place.h"

void core_cpu_reservation_check(const struct core_state *st, const struct core_vm *vm,
				uint32_t reservation, struct core_answer *ans)
{
	struct core_room room;
	struct core_text t;

	if (reservation <= vm->policy.cpu_reservation)
		return;
	core_room_fill(st, &room);
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++) {
		uint32_t available;

		if (!(room.at[core_vm_index(st, vm)] & CORE_NODE_BIT(id)))
			continue;
		available = core_cpu_unreserved(&st->nodes[id],
						room.reserved[id] - vm->policy.cpu_reservation);
		if (reservation <= available)
			continue;
		core_answer_refuse(ans, CL_REASON_NO_CAPACITY);
		core_text_init(&t, ans->text, sizeof(ans->text));
		core_text_add(&t, "VM ");
		core_text_add(&t, vm->config.name);
		core_text_add(&t, ": a CPU reservation of ");
		core_text_u64(&t, reservation);
		core_text_add(&t, "% does not fit on node ");
		core_text_add(&t, st->nodes[id].name);
		core_text_add(&t, "; allowed there: up to ");
		core_text_u64(&t, available);
		core_text_add(&t, "%");
		return;
	}
}

bool core_cpu_reservation_awaited(const struct core_state *st, const struct core_vm *vm)
{
	const struct core_job *task = core_job_find(st, vm->job);

	return CORE_MUTANT(1195) || (task && task->command == CORE_CMD_VM_START && !vm->prefer);
}

void core_cpu_reservation_note(struct core_state *st, const struct core_room *room,
			       const struct core_vm *vm, uint8_t node)
{
	const uint32_t reservable = core_cpu_reservable(&st->nodes[node]);

	if (vm->policy.cpu_reservation && room->reserved[node] > reservable)
		core_vm_trace(st, vm, CORE_WHY_VM_UNRESERVED, node, room->reserved[node],
			      reservable);
}
