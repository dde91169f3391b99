/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A running VM that goes to another cluster, or comes from one (transfer.c, docs/design/migration.md#other-clusters). */
#ifndef CLUSTERD_CORE_VM_TRANSFER_H
#define CLUSTERD_CORE_VM_TRANSFER_H

#include <stdbool.h>
#include <stdint.h>

#include "common/cl_types.h"

/* With any step but NONE the VM does not start here. */
enum core_transfer_step {
	CORE_TRANSFER_NONE = 0,
	CORE_TRANSFER_COMING, /* its disks and memory are being written here */
	CORE_TRANSFER_WHOLE,  /* all of it is here; the other cluster may still run it */
	CORE_TRANSFER_LEFT,   /* it is the other cluster's */
};

struct core_transfer {
	uint8_t step;		   /* enum core_transfer_step */
	char cluster[CL_NAME_MAX]; /* the other one */
};

/* What a guest was given when it booted, beside its processor; as in struct core_vm. */
struct core_guest {
	uint8_t devices, numa;
	bool hyperv;
	uint32_t map_mib, grant_mib, reverts;
	uint8_t machine_version;
};

struct core_state;
struct core_vm;
struct core_command;
struct core_answer;

/* Makes the VM_EXPECT for another cluster, with this one's volumes and paths; or ans->err says why the VM cannot go. */
void core_transfer_offer(const struct core_state *st, const struct core_vm *vm, struct core_command *ret_cmd, struct core_answer *ans);

#endif
