/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which nodes the owner of a volume may serve each VM's images to, from the log's state: csvd's
 * verb `vms`.
 */
#ifndef CD_GRANTS_H
#define CD_GRANTS_H

#include <jansson.h>
#include <stdint.h>

#include "clusterd/core/core.h"

/*
 * The highest generation with which the node may open the VM's disks; 0: it may not.  A node where
 * a process of the VM may exist (see copies) keeps its generation; the target of a migration gets
 * its own.
 */
uint64_t cd_grants_generation(const struct core_vm *vm, uint8_t node);
/* False if that is 0 for every node. */
bool cd_grants_any(const struct core_vm *vm);
/*
 * So many of config.disks may be opened where the VM runs: one that comes is behind the VM's own, and so is the file that a disk moves
 * to, or comes from.
 */
uint8_t cd_grants_disks(const struct core_vm *vm);
/*
 * {seq, vms: [{vm, disks, holders: [{node, generation}]}]} of the VMs that some node holds; NULL:
 * no memory.
 */
json_t *cd_grants_json(const struct core_state *st, uint16_t volume);

/* ---- grants_push.c, on the loop's thread ---- */
struct cd;
/* After each change of the state: sends csvd the new table of each volume that this node owns. */
void cd_grants_changed(struct cd *cd);
/* From the timer: repeats what did not reach csvd. */
void cd_grants_retry(struct cd *cd);

#endif
