/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Operators' commands: CORE_VERB(kind, name, fields, function).  fields are what the entry has, in the order of the
 * CORE_HAS_ flags; what only one command has is in command.c.  The function carries it out:
 *
 *   .run   on the cluster
 *   .node  on the node that the command names, which exists
 *   .vm    on the VM that the command names, which exists
 *   .service  on the resource that the command names, which exists
 *
 * command.c takes names and fields from here, operator.c the functions.
 */
#ifndef CORE_VERB
#define CORE_VERB(kind, name, fields, ...)
#endif
CORE_VERB(INIT, "init", 0, .run = op_init)
CORE_VERB(CLUSTER_SET, "cluster-set", CORE_HAS_SETS, .run = op_cluster_set)
CORE_VERB(CLUSTER_DISARM, "cluster-disarm", CORE_HAS_TEXT, .run = op_disarm)
CORE_VERB(CLUSTER_ARM, "cluster-arm", CORE_HAS_TEXT, .run = op_arm)
CORE_VERB(CLUSTER_LEVEL, "cluster-level", 0, .run = op_level)
CORE_VERB(CLUSTER_RENAME, "cluster-rename", CORE_HAS_NAME, .run = op_rename)
CORE_VERB(CLUSTER_REKEY, "cluster-rekey", 0, .run = core_op_rekey)
CORE_VERB(WITNESS_SET, "witness-set", CORE_HAS_TEXT, .run = core_op_witness_set)
CORE_VERB(WITNESS_REMOVE, "witness-remove", 0, .run = core_op_witness_remove)
CORE_VERB(DEVICE_ADD, "fence-device-add", 0, .run = core_op_device_add)
CORE_VERB(DEVICE_REMOVE, "fence-device-remove", CORE_HAS_NAME, .run = core_op_device_remove)
CORE_VERB(DEVICE_TEST, "fence-device-test", CORE_HAS_NAME, .run = core_op_device_test)
CORE_VERB(NODE_FENCE, "node-fence", CORE_HAS_NAME | CORE_HAS_INCARNATION, .node = core_op_node_fence)
CORE_VERB(NODE_CUT, "node-cut", CORE_HAS_NAME | CORE_HAS_INCARNATION, .node = core_op_node_cut)
CORE_VERB(NOTIFY_ADD, "notify-add", CORE_HAS_TEXT, .run = core_op_notify_add)
CORE_VERB(NOTIFY_REMOVE, "notify-remove", 0, .run = core_op_notify_remove)
CORE_VERB(QUORUM_FORCED, "quorum-force", CORE_HAS_TEXT, .run = core_op_quorum_forced)
CORE_VERB(TASK, "task", CORE_HAS_NAME | CORE_HAS_TEXT, .run = core_op_task)
CORE_VERB(TOKEN_CREATE, "token-create", CORE_HAS_NAME, .run = core_op_token_create)
CORE_VERB(TOKEN_REVOKE, "token-revoke", CORE_HAS_NAME, .run = core_op_token_revoke)
CORE_VERB(BATCH_PART, "batch-part", 0, .run = core_batch_part)
CORE_VERB(BATCH_APPLY, "batch-apply", 0, .run = op_batch_apply)
CORE_VERB(NODE_ADD, "node-add", 0, .run = op_node_add)
CORE_VERB(NODE_PAUSE, "node-pause", CORE_HAS_NAME | CORE_HAS_DRAIN, .node = op_node_pause)
CORE_VERB(NODE_RESUME, "node-resume", CORE_HAS_NAME | CORE_HAS_FAILBACK, .node = op_node_resume)
CORE_VERB(NODE_CONFIRM, "node-confirm-dead", CORE_HAS_NAME | CORE_HAS_TEXT, .node = op_node_confirm)
CORE_VERB(NODE_REMOVE, "node-remove", CORE_HAS_NAME | CORE_HAS_INCARNATION,
	  .node = core_op_node_remove)
CORE_VERB(NODE_LEAVE, "node-leave", CORE_HAS_NAME | CORE_HAS_INCARNATION, .node = op_node_leave)
CORE_VERB(NODE_ADDRESS, "node-address", CORE_HAS_NAME, .node = core_op_node_address)
CORE_VERB(VOLUME_ADD, "volume-add", CORE_HAS_NAME | CORE_HAS_LUN | CORE_HAS_FORCE,
	  .run = op_volume_add)
CORE_VERB(VOLUME_MOVE, "volume-move", CORE_HAS_NAME | CORE_HAS_TARGET, .run = op_volume_move)
CORE_VERB(VOLUME_REMOVE, "volume-remove", CORE_HAS_NAME | CORE_HAS_FORCE, .run = core_op_volume_remove)
CORE_VERB(VOLUME_GROW, "volume-grow", CORE_HAS_NAME, .run = core_op_volume_grow)
CORE_VERB(VOLUME_MODE, "volume-mode", CORE_HAS_NAME | CORE_HAS_TEXT, .run = core_op_volume_mode)
CORE_VERB(VM_CREATE, "vm-create", CORE_HAS_VM | CORE_HAS_ADOPT | CORE_HAS_POLICY,
	  .run = core_op_vm_create)
CORE_VERB(VM_CHANGE, "vm-change", CORE_HAS_VM, .run = core_op_vm_change)
CORE_VERB(VM_SET, "vm-set", CORE_HAS_NAME | CORE_HAS_POLICY, .vm = core_op_vm_set)
CORE_VERB(VM_START, "vm-start", CORE_HAS_NAME | CORE_HAS_TARGET | CORE_HAS_FORCE,
	  .vm = core_op_vm_start)
CORE_VERB(VM_STOP, "vm-stop", CORE_HAS_NAME | CORE_HAS_FORCE, .vm = core_op_vm_stop)
CORE_VERB(VM_STOP_TIMED, "vm-stop-timed", CORE_HAS_NAME, .vm = core_op_vm_stop)
CORE_VERB(VM_POWER, "vm-power", CORE_HAS_NAME, .vm = core_op_vm_power)
CORE_VERB(VM_DELETE, "vm-delete", CORE_HAS_NAME, .vm = core_op_vm_delete)
CORE_VERB(VM_MIGRATE, "vm-migrate", CORE_HAS_NAME | CORE_HAS_TARGET | CORE_HAS_METHOD,
	  .vm = core_op_vm_migrate)
CORE_VERB(VM_CANCEL, "vm-cancel", CORE_HAS_NAME, .vm = core_op_vm_cancel)
CORE_VERB(SERVICE_ADD, "resource-add", 0, .run = core_op_service_add)
CORE_VERB(SERVICE_REMOVE, "resource-remove", CORE_HAS_NAME, .service = core_op_service_remove)
CORE_VERB(SERVICE_START, "resource-start", CORE_HAS_NAME, .service = core_op_service_start)
CORE_VERB(SERVICE_STOP, "resource-stop", CORE_HAS_NAME, .service = core_op_service_stop)
CORE_VERB(SERVICE_MOVE, "resource-move", CORE_HAS_NAME | CORE_HAS_TARGET, .service = core_op_service_move)
CORE_VERB(DISK_GROW, "vm-disk-grow", CORE_HAS_NAME, .vm = core_op_disk_grow)
CORE_VERB(SERVICE_SET, "resource-set", 0, .run = core_op_service_set)
CORE_VERB(VM_MEMORY, "vm-memory", CORE_HAS_NAME, .vm = core_op_vm_memory)
CORE_VERB(DISK_ADD, "vm-disk-add", CORE_HAS_VM, .run = core_op_disk_add)
CORE_VERB(DISK_REMOVE, "vm-disk-remove", CORE_HAS_NAME, .vm = core_op_disk_remove)
CORE_VERB(VM_MEDIA, "vm-media", CORE_HAS_NAME | CORE_HAS_TEXT | CORE_HAS_VM, .vm = core_op_vm_media)
CORE_VERB(VM_CLONE, "vm-clone", CORE_HAS_NAME | CORE_HAS_VM, .vm = core_op_vm_clone)
CORE_VERB(VM_RENAME, "vm-rename", CORE_HAS_NAME | CORE_HAS_TARGET, .vm = core_op_vm_rename)
CORE_VERB(DISK_SHRINK, "vm-disk-shrink", CORE_HAS_NAME, .vm = core_op_disk_grow)
CORE_VERB(DISK_CONVERT, "vm-disk-convert", CORE_HAS_NAME, .vm = core_op_disk_move)
CORE_VERB(DISK_RESERVE, "vm-disk-reserve", CORE_HAS_NAME, .vm = core_op_disk_reserve)
CORE_VERB(VM_CLOCK, "vm-clock", CORE_HAS_NAME, .vm = core_op_vm_clock)
CORE_VERB(VOLUME_SPACE, "volume-space", CORE_HAS_NAME, .run = core_op_volume_space)
CORE_VERB(DISK_MOVE, "vm-move-disk", CORE_HAS_NAME, .vm = core_op_disk_move)
CORE_VERB(VM_MACHINE, "vm-machine", CORE_HAS_VM | CORE_HAS_POLICY, .run = core_op_vm_machine)
CORE_VERB(DISK_LIMIT, "vm-disk-limit", CORE_HAS_NAME, .vm = core_op_disk_limit)
CORE_VERB(CHECKPOINT_CREATE, "vm-checkpoint-create", CORE_HAS_NAME | CORE_HAS_TARGET, .vm = core_op_checkpoint_create)
CORE_VERB(CHECKPOINT_APPLY, "vm-checkpoint-apply", CORE_HAS_NAME | CORE_HAS_TARGET, .vm = core_op_checkpoint_apply)
CORE_VERB(CHECKPOINT_DELETE, "vm-checkpoint-delete", CORE_HAS_NAME | CORE_HAS_TARGET, .vm = core_op_checkpoint_delete)
CORE_VERB(VM_UPDATE, "vm-update", CORE_HAS_NAME, .vm = core_op_vm_update)
CORE_VERB(VM_EXPECT, "vm-expect", CORE_HAS_TARGET | CORE_HAS_VM | CORE_HAS_POLICY, .run = core_op_vm_expect)
CORE_VERB(VM_WHOLE, "vm-whole", CORE_HAS_NAME, .vm = core_op_vm_whole)
CORE_VERB(VM_LEAVE, "vm-leave", CORE_HAS_NAME | CORE_HAS_TARGET, .vm = core_op_vm_leave)
CORE_VERB(VM_CLAIM, "vm-claim", CORE_HAS_NAME, .vm = core_op_vm_claim)
CORE_VERB(NET_DEFINE, "network-define", CORE_HAS_NAME | CORE_HAS_FORCE, .run = core_op_net_define)
CORE_VERB(NET_DELETE, "network-delete", CORE_HAS_NAME, .run = core_op_net_delete)
CORE_VERB(NET_REPORT, "network-report", CORE_HAS_NAME | CORE_HAS_TEXT, .run = core_op_net_report)
CORE_VERB(PROTECT, "vm-protect", CORE_HAS_NAME | CORE_HAS_FORCE | CORE_HAS_TEXT, .run = core_op_protect)
CORE_VERB(VM_PLACE, "vm-place", CORE_HAS_VM | CORE_HAS_POLICY, .run = core_op_vm_place)
