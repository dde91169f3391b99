/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * How far the moves of VMs are that this node sends or reads, as their vmms have it in their pages of counters
 * (common/cl_meters.h).  No vmm is asked anything, so none can keep anybody waiting.
 */
#ifndef CD_MOVES_H
#define CD_MOVES_H

#include <jansson.h>
#include <stdint.h>

struct cd;
struct cd_moves;
struct core_vm;

/* The node whose vmm sends or reads the VM's memory now, or copies a disk of it; 0: none does. */
uint8_t cd_moves_node(const struct core_vm *vm);

/* Loop thread: whose VM is on its way; free(). */
struct cd_moves *cd_moves_ask(const struct cd *cd);
/* Worker: {node, vms: [{name, pass, sent, left, rate, estimate?}], tolerance?} (docs/formats/join.md).  What cannot be read is not there. */
json_t *cd_moves_read(const struct cd_moves *ask);
/* Any thread: keeps the estimate of a vmm's event migration-progress for cd_moves_read().  NULL forgets it. */
void cd_moves_estimate_set(const char *vm, const json_t *event);
/* A new object with the known members of an estimate, which is untrusted; NULL for NULL. */
json_t *cd_moves_estimate_copy(const json_t *estimate);

#endif
