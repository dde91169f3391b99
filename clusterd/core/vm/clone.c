/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A new VM like one that is there, with copies of its disks.
 *
 * It is made as any other (disk.c), but that DISK_COPY fills its images from the other VM's, one after the other.  What is its own
 * (name, UUID, MACs, where its disks are) comes with the command; the rest is as the other VM has it.
 *
 * That one stays stopped, with the disks that it has, until the last copy is there: half of a copy would be from before, half from
 * after.  If the new VM is deleted first, or a copy fails, what was made of it goes as with any VM that could not be made.
 */
#include "clusterd/core/internal.h"

#include <errno.h>
#include <string.h>

#define REFUSE CORE_REFUSE

/* Disk by disk the same, but for where it is. */
static bool like(const struct core_state *st, const struct core_vm *vm, const struct core_command *cmd)
{
	const struct core_vm_config *have = &vm->config, *want = core_spec(&cmd->vm);

	for (uint8_t d = 0; d < have->disk_count && d < want->disk_count; d++)
		if (have->disks[d].size_bytes != want->disks[d].size_bytes || have->disks[d].readonly != want->disks[d].readonly ||
		    have->disks[d].role != want->disks[d].role ||
		    (have->disks[d].volume == CORE_NONE) != !cmd->volume_names[d][0])
			return false;
	return have->disk_count == want->disk_count;
}

void core_op_vm_clone(struct core_state *st, struct core_vm *vm, const struct core_command *cmd,
		      struct core_answer *ans)
{
	uint16_t number = (uint16_t)(core_vm_index(st, vm) + 1);
	struct core_vm *new;

	if (st->level < CORE_LEVEL_R2)
		REFUSE(ans, ENOTSUP, "the cluster's functional level is too low to clone a VM: clusterctl cluster level --raise");
	core_disks_rest(st, vm, "the disks can be copied", ans);
	core_raw_refuse_any(st, vm, "cannot be cloned", ans);
	if (ans->err)
		return;
	if (!like(st, vm, cmd))
		REFUSE(ans, ESTALE, "VM ", vm->config.name, ": the disks changed after the command was issued; nothing was changed, try again");
	core_op_vm_create(st, cmd, ans);
	if (ans->err)
		return;
	new = (struct core_vm *)core_vm_find(st, cmd->vm.name, NULL);
	new->policy = vm->policy;
	new->policy.manager = CORE_MANAGER_CLUSTER;
	new->policy.template = false;
	new->from = number;
}
