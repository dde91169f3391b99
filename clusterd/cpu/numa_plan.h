/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which host NUMA nodes a guest's nodes get, and when its vCPUs must leave them.  Pure. */
#ifndef CD_CPU_NUMA_PLAN_H
#define CD_CPU_NUMA_PLAN_H

#include "clusterd/cpu/numa_guest.h"

#define CD_NUMA_HOST_MAX 64u

enum cd_numa_state {
	CD_NUMA_BOUND,
	CD_NUMA_OFF,	 /* by the VM's setting */
	CD_NUMA_NO_FIT,	 /* the host's nodes are too small or too full */
	CD_NUMA_SPILLED, /* a host node is overloaded while another is idle */
	CD_NUMA_STATES,
};

struct cd_numa_binding {
	struct cd_numa_guest guest;
	unsigned state;	 /* enum cd_numa_state, of the vCPUs */
	unsigned placed; /* the memory prefers host_nodes, for the life of the vmm */
	uint8_t host_nodes[CORE_NUMA_MAX];
};

/* By the kernel's number.  A node without CPUs or without memory has cpus 0, and is not used. */
struct cd_numa_host {
	unsigned usable;
	struct cd_numa_node {
		unsigned cpus, mib;
		unsigned used_vcpus, used_mib;
	} nodes[CD_NUMA_HOST_MAX];
};

/* Adds a VM to the use of the host's nodes. */
void cd_numa_count(struct cd_numa_host *host, const struct cd_numa_binding *binding);
/* One host node for the whole VM, or else one for each guest node, or else none. */
struct cd_numa_binding cd_numa_choose(const struct cd_numa_host *host,
				      const struct cd_numa_guest *guest);
/* The set of host nodes that have a queue of vCPUs while another node has idle CPUs. */
uint64_t cd_numa_overloaded(const struct cd_numa_host *host,
			    const unsigned busy_percent[CD_NUMA_HOST_MAX]);
/* The state that a VM should have now, with binding->guest up to date. */
enum cd_numa_state cd_numa_state_now(const struct cd_numa_host *host,
				     const struct cd_numa_binding *binding, uint64_t overloaded);

#endif
