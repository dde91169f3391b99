/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The disks, NICs, checkpoint overlays, checkpoint descriptions and pending settings of all VMs
 * share one pool each, so a VM takes memory only for what it has. A VM points to its slice of each
 * pool. A slice of disks, NICs or overlays has one spare record after the counted ones.
 *
 * Pools have no gaps, so whether something fits does not depend on a node's history. Resizing a
 * slice moves other VMs' slices: keep no pointer into those across a change.
 */
#ifndef CLUSTERD_CORE_CAPACITY_POOLS_H
#define CLUSTERD_CORE_CAPACITY_POOLS_H

#include "clusterd/core/objects.h"

#define CORE_CLUSTER_DISKS_MAX	65536u
#define CORE_CLUSTER_LAYERS_MAX 65536u

#define CORE_CLUSTER_DESCRIPTIONS_MAX (16u << 20) /* bytes */
#define CORE_VM_DESCRIPTION_RECORDS   (CORE_DESCRIPTIONS_MAX / CORE_DESCRIPTION_RECORD)

/* Each VM may have a spare record and one that was admitted but is not counted yet. */
#define CORE_POOL_RECORDS(counted, per_vm) ((counted) + 2 * CORE_VMS_MAX + 2 * ((per_vm) + 1))

/* Record 0 of each pool stays zero, for VMs without a slice. */
struct core_pools {
	uint32_t used[CORE_POOLS];
	uint32_t slices[CORE_POOLS];
	struct core_disk disks[CORE_POOL_RECORDS(CORE_CLUSTER_DISKS_MAX, CORE_DISKS_MAX)];
	struct core_net nets[CORE_POOL_RECORDS(CORE_VMS_MAX * CORE_NETS_MAX, CORE_NETS_MAX)];
	struct core_layer layers[CORE_POOL_RECORDS(CORE_CLUSTER_LAYERS_MAX, CORE_LAYERS_MAX)];
	struct core_pending_values pending[CORE_VMS_MAX + 2];
	char descriptions[CORE_CLUSTER_DESCRIPTIONS_MAX / CORE_DESCRIPTION_RECORD +
			  CORE_VM_DESCRIPTION_RECORDS + 1][CORE_DESCRIPTION_RECORD];
};

struct core_state;

void core_pools_init(struct core_pools *pools);
/* Records of all VMs together, without the spare ones. */
uint32_t core_pool_count(const struct core_state *st, enum core_pool pool);
/* Call after changing a count of records, a description's size or pending. New records are zero. */
void core_vm_resize(struct core_state *st, struct core_vm *vm);
void core_vm_release(struct core_state *st, struct core_vm *vm);
/* Stores copies in the VM. The source must not be in the pools. */
void core_vm_config_put(struct core_state *st, struct core_vm *vm,
			const struct core_vm_config *config);
void core_vm_layers_put(struct core_state *st, struct core_vm *vm,
			const struct core_layers *layers);

/* A decoder fills the pools' free ends between these two calls. False: a pool is full. */
void core_vm_decode_begin(struct core_state *st, struct core_vm *vm);
bool core_vm_decode_end(struct core_state *st, struct core_vm *vm);

/* The only way to copy a state. Touches only the memory that is in use. */
void core_state_copy(struct core_state *to, const struct core_state *from);

#endif
