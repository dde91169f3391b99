/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The virtual sizes of disks, and the memory for their block tables.
 *
 * size_bytes tells the cluster to create a file, so an image that existed has none. From
 * CORE_LEVEL_R4 on, a node measures such an image and records virtual_bytes. That figure serves
 * only overcommitment and placement, and is no part of the configuration.
 */
#ifndef CLUSTERD_CORE_DISK_SIZE_H
#define CLUSTERD_CORE_DISK_SIZE_H

#include "clusterd/core/core.h"

/* 0: not measured yet. */
static inline uint64_t core_disk_bytes(const struct core_disk *disk)
{
	return disk->virtual_bytes > disk->size_bytes ? disk->virtual_bytes : disk->size_bytes;
}

/* The disk's size matters, and only its file can tell. */
bool core_disk_is_unmeasured(const struct core_disk *disk);
/* Records a new size, unless size_bytes says it. Ignores a size that is out of range. */
void core_disk_resized(const struct core_state *st, struct core_disk *disk, uint64_t bytes);
void core_op_disk_size(struct core_state *st, struct core_vm *vm, const struct core_command *cmd,
		       struct core_answer *ans);
/* What the VM's vmm may use for block tables, with a growth or a new disk that is in progress. */
uint32_t core_tables_mib(const struct core_vm *vm);

/* The part of that which placement counts. */
static inline uint32_t core_tables_placed_mib(const struct core_state *st, const struct core_vm *vm)
{
	return st->level >= CORE_LEVEL_R4 ? core_tables_mib(vm) : 0;
}

#endif
