/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which object a command means.
 *
 * Operators give names.  A command may wait for a majority, and by then the name may belong to
 * something else: a node that was off has booted and was lost again, a VM was deleted and created
 * anew.  Where that would do harm, the command also carries the identity of the object that had the
 * name when the clusterd that took the command looked; if that object no longer exists, the command
 * is refused.
 *
 *   node confirm-dead, remove, fence, leave   the node's incarnation
 *   vm delete, clone, move-disk, disk grow, limit, remove  the VM's UUID
 *   vm checkpoint apply, delete, set; vm claim  the VM's UUID
 *
 * All other commands (start, stop, migrate, pause, resume) act on whatever has the name.  Nothing
 * is lost by that, and the next command undoes it.
 */
#include "clusterd/core/internal.h"

#include <string.h>

enum { MEANS_NOTHING, MEANS_NODE, MEANS_VM };

static int means(uint8_t kind)
{
	switch (kind) {
	case CORE_CMD_NODE_CONFIRM:
	case CORE_CMD_NODE_REMOVE:
	case CORE_CMD_NODE_FENCE:
	case CORE_CMD_NODE_CUT:
	case CORE_CMD_NODE_LEAVE:
		return MEANS_NODE;
	case CORE_CMD_VM_DELETE:
	case CORE_CMD_DISK_GROW:
	case CORE_CMD_DISK_LIMIT:
	case CORE_CMD_DISK_REMOVE:
	case CORE_CMD_DISK_SHRINK:
	case CORE_CMD_DISK_SIZE:
	case CORE_CMD_DISK_CONVERT:
	case CORE_CMD_DISK_MOVE:
	case CORE_CMD_VM_CLONE:
	case CORE_CMD_CHECKPOINT_APPLY:
	case CORE_CMD_CHECKPOINT_DELETE:
	case CORE_CMD_CHECKPOINT_SET:
	case CORE_CMD_VM_WHOLE:
	case CORE_CMD_VM_LEAVE:
	case CORE_CMD_VM_CLAIM:
		return MEANS_VM;
	}
	return MEANS_NOTHING;
}

void core_command_mean(const struct core_state *st, struct core_command *cmd)
{
	const struct core_node *n;
	const struct core_vm *vm;

	if (st->level < CORE_LEVEL_R2)
		return;
	switch (means(cmd->kind)) {
	case MEANS_NODE:
		n = core_node_find(st, cmd->name);
		cmd->incarnation = n ? n->incarnation : 0;
		break;
	case MEANS_VM:
		vm = core_vm_find(st, cmd->name, NULL);
		if (vm)
			memcpy(cmd->uuid, vm->config.uuid, sizeof(cmd->uuid));
		break;
	}
}

void core_meant_check(const struct core_state *st, const struct core_command *cmd,
		      struct core_answer *ans)
{
	const struct core_node *n;
	const struct core_vm *vm;

	if (st->level < CORE_LEVEL_R2 || CORE_MUTANT(74))
		return;
	switch (means(cmd->kind)) {
	case MEANS_NODE:
		n = core_node_find(st, cmd->name);
		if (n && n->incarnation != cmd->incarnation)
			CORE_REFUSE(ans, STALE, "node ", n->name,
				    " rejoined after this command was issued: nothing was "
				    "changed; check the node's state first");
		break;
	case MEANS_VM:
		vm = core_vm_find(st, cmd->name, NULL);
		if (vm && memcmp(vm->config.uuid, cmd->uuid, sizeof(cmd->uuid)) != 0)
			CORE_REFUSE(ans, STALE, "VM ", cmd->name,
				    " was re-created after this command was issued: nothing "
				    "was changed; check the VM's state first");
		break;
	}
}
