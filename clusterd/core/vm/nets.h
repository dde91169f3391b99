/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A VM's networks, and what becomes of them while it runs; nets.c. */
#ifndef CLUSTERD_CORE_NETS_H
#define CLUSTERD_CORE_NETS_H

#include <stdbool.h>
#include <stdint.h>

#include "common/cl_types.h"

#define CORE_NETS_MAX 16u
#define CORE_VMM_NETS_MAX 4u /* of a running VM without slots */
#define CORE_NETS_R2 2u /* below CORE_LEVEL_R3 */
/* A machine that starts with this many NICs has no hotplug slot for another. */
#define CORE_NETS_OF_MACHINE(version) ((version) >= 3 ? CORE_VMM_NETS_MAX : CORE_NETS_R2)

#define CORE_NIC_REFERENCE_MAX 32u

enum core_mirror { CORE_MIRROR_NONE, CORE_MIRROR_SOURCE, CORE_MIRROR_DESTINATION };

struct core_net {
	char network[CL_NAME_MAX];
	uint8_t mac[6];
	/* From CORE_LEVEL_R2 on. */
	uint16_t mtu;	/* the guest is told; 0: nothing */
	uint8_t queues; /* each way; 0: by the VM's processors */
	uint8_t model;	/* enum core_nic_model; from CORE_LEVEL_R3 on */
	uint8_t slot;	/* from 1 (settings/slots.h) */
	bool bay;	/* of a VM that runs: it has come since it was started */
	/* Its switch port (settings/fields.h); from CORE_LEVEL_R3 on. */
	uint8_t link_down, unprotected, mirror;
	uint16_t vlan;
	uint32_t max_mbit, min_mbit;
	char trunk[48], guards[24], addresses[128], acl[CORE_NIC_REFERENCE_MAX], vf[CORE_NIC_REFERENCE_MAX];
	char macs[128]; /* from CORE_LEVEL_R4 on */
};

struct core_answer;
struct core_effect;
struct core_result;
struct core_state;
struct core_vm;
struct core_vm_config;

/* ans->err: a VM that runs cannot have want's networks instead of its own before it is stopped. */
void core_nets_check(const struct core_state *st, const struct core_vm *vm, const struct core_vm_config *want,
		     struct core_answer *ans);
void core_nets_change(struct core_state *st, struct core_vm *vm, const struct core_vm_config *want,
		      struct core_answer *ans);
void core_nets_result(struct core_state *st, struct core_vm *vm, const struct core_effect *fx,
		      const struct core_result *result);
void core_nets_reconcile(struct core_state *st, struct core_vm *vm);

#endif
