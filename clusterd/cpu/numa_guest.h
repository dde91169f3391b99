/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What NUMA binding needs to know of a VM. */
#ifndef CD_CPU_NUMA_GUEST_H
#define CD_CPU_NUMA_GUEST_H

#include "clusterd/core/core.h"
#include "clusterd/core/vm/settings/platform.h"

/* The guest's nodes divide possible_cpus and boot_mib equally.  The last node has added_mib. */
struct cd_numa_guest {
	unsigned nodes, possible_cpus, cpus;
	unsigned boot_mib, added_mib;
	unsigned off;
};

static inline struct cd_numa_guest cd_numa_guest_of(const struct core_vm *vm)
{
	const unsigned mib = core_memory_mib(vm),
		       added_mib = vm->config.added_mib < mib ? vm->config.added_mib : 0;

	return (struct cd_numa_guest){ .nodes = vm->numa ? vm->numa : 1,
				       .possible_cpus = core_cpus_possible(&vm->config),
				       .cpus = vm->config.cpus,
				       .boot_mib = mib - added_mib,
				       .added_mib = added_mib,
				       .off = vm->policy.numa_unbound };
}

static inline unsigned cd_numa_node_of_vcpu(const struct cd_numa_guest *guest, unsigned vcpu)
{
	return vcpu * guest->nodes / guest->possible_cpus;
}

#endif
