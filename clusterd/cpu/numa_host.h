/* SPDX-License-Identifier: GPL-2.0-or-later */
/* This host's NUMA nodes, as far as clusterd and its children may use them.  Any thread. */
#ifndef CD_CPU_NUMA_HOST_H
#define CD_CPU_NUMA_HOST_H

#include <sched.h>

#include "clusterd/cpu/numa_plan.h"

struct cd_numa_topology {
	struct cd_numa_host host; /* with nothing in use */
	cpu_set_t cpus[CD_NUMA_HOST_MAX], all_cpus;
};

/* Counters in clock ticks, by host node. */
struct cd_numa_times {
	uint64_t idle[CD_NUMA_HOST_MAX], total[CD_NUMA_HOST_MAX];
};

void cd_numa_topology_read(struct cd_numa_topology *ret_topology);
/* How busy each node has been since the last call with these times. */
void cd_numa_busy_read(const struct cd_numa_topology *topology, struct cd_numa_times *times,
		       unsigned ret_percent[CD_NUMA_HOST_MAX]);

#endif
