/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Operations on disks, NICs, checkpoints and names in snapshots, from CORE_LEVEL_R3 on. */
#include "clusterd/core/vm/ops/kinds.h"
#include "clusterd/core/vm/settings/tagged.h"

void core_grow_code(struct coder *c, struct core_vm *vm)
{
	struct core_grow *grow = &vm->grow;

	code_u64(c, &grow->size_bytes);
	if (!grow->size_bytes)
		return;
	code_limit8(c, &grow->disk, CORE_DISKS_MAX - 1);
	code_bool(c, &grow->there);
	code_bool(c, &grow->shrinks);
	code_bool(c, &grow->force);
	code_u64(c, &grow->job);
	code_u64(c, &grow->retry_ms);
	code_u64(c, &grow->wrong_ms);
}

void core_limits_code(struct coder *c, struct core_vm *vm)
{
	code_u64(c, &vm->limits.seq);
	if (!vm->limits.seq)
		return;
	code_u64(c, &vm->limits.retry_ms);
	code_u64(c, &vm->limits.wrong_ms);
}

void core_step_code(struct coder *c, struct core_vm *vm)
{
	struct core_vm_op *op = &vm->op;

	code_limit8(c, &op->step, CORE_STEP_REMAKE);
	if (!op->step)
		return;
	code_limit8(c, &op->disk, CORE_DISKS_MAX);
	code_bool(c, &op->again);
	code_bool(c, &op->keep);
	code_u64(c, &op->generation);
	code_u64(c, &op->job);
	code_u64(c, &op->retry_ms);
	code_u64(c, &op->wrong_ms);
}

void core_step_files_code(struct coder *c, struct core_vm *vm)
{
	code_limit8(c, &vm->op.files.layer, CORE_LAYERS_MAX);
	code_bool(c, &vm->op.files.live);
	CODE_STR(c, vm->op.files.name);
}

void core_step_nics_code(struct coder *c, struct core_vm *vm)
{
	struct core_op_nics *nics = &vm->op.nics;

	code_limit8(c, &nics->net_count, CORE_NETS_MAX);
	for (uint8_t i = 0; i < nics->net_count; i++) {
		core_tagged_code(c, CORE_SCOPE_NIC, &nics->nets[i], CORE_ALL_FIELDS);
		code_bool(c, &nics->nets[i].bay);
	}
}

void core_step_disk_code(struct coder *c, struct core_vm *vm)
{
	struct core_disk *disk = &vm->config.disks[vm->config.disk_count];
	struct core_op_move *move = &vm->op.move;

	if (!core_op_holds_disk(vm->op.step))
		return;
	core_tagged_code(c, CORE_SCOPE_DISK, disk, CORE_ALL_FIELDS);
	code_limit16(c, &disk->volume, CORE_VOLUMES_MAX - 1);
	code_bool(c, &disk->created);
	code_limit8(c, &disk->bay, CORE_BAYS);
	code_bool(c, &move->cancel);
	code_bool(c, &move->moved);
	code_limit8(c, &move->stage, CORE_MOVE_TELL);
	code_limit8(c, &move->node, CL_NODES_MAX);
	code_u32(c, &move->mbps);
	code_bool(c, &move->converts);
	code_u64(c, &move->size_bytes);
}
