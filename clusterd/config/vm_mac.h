/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The MAC address of a VM's network device: as given, or made when none was. */
#ifndef CD_VM_MAC_H
#define CD_VM_MAC_H

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "clusterd/core/core.h"
#include "common/cl_types.h"
#include "common/cl_units.h"

/* 52:54:00 and three bytes of a hash of the cluster, the VM's name and the device's number. */
static inline void cd_vm_mac_make(const uint8_t cluster[CL_UUID_BYTES], const char *vm, unsigned index,
				  uint8_t out[6])
{
	uint64_t hash = cl_hash64(index + 1, cluster, CL_UUID_BYTES);

	hash = cl_hash64(hash, vm, strlen(vm));
	out[0] = 0x52;
	out[1] = 0x54;
	out[2] = 0x00;
	out[3] = (uint8_t)(hash >> 16);
	out[4] = (uint8_t)(hash >> 8);
	out[5] = (uint8_t)hash;
}

/* An address that no other VM of st has: the 24 generated bits may collide. */
static inline void cd_vm_mac_unused(const struct core_state *st, const uint8_t cluster[CL_UUID_BYTES], const char *vm,
				    unsigned index, uint8_t out[6])
{
	for (unsigned try = 0; try < 16; try++) {
		cd_vm_mac_make(cluster, vm, index + CORE_NETS_MAX * try, out);
		if (!core_mac_holder(st, out, vm))
			return;
	}
}

/* As cl_mac_parse(); false for anything else, and for a group address. */
static inline bool cd_vm_mac_parse(const char *text, uint8_t out[6])
{
	return cl_mac_parse(text, out) == 0 && !(out[0] & 1);
}

#endif
