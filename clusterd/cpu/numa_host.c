/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See numa_host.h. */
#include "clusterd/cpu/numa_host.h"

#include <linux/mempolicy.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"

#define NODE_DIRECTORY	 "/sys/devices/system/node/node%u"
#define KERNEL_NODES_MAX 1024u
#define HOST_PART	 16u /* one part in so many of a node's memory is left to the host */

/* Takes the kernel's format, such as "0-3,8". */
static void cpus_parse(char *list, cpu_set_t *ret_cpus)
{
	for (char *range = strsep(&list, ","); range; range = strsep(&list, ",")) {
		char *end;
		const unsigned long first = strtoul(range, &end, 10);
		const unsigned long last = *end == '-' ? strtoul(end + 1, NULL, 10) : first;

		for (unsigned long cpu = first; end != range && cpu <= last && cpu < CPU_SETSIZE;
		     cpu++)
			CPU_SET(cpu, ret_cpus);
	}
}

static void node_read(struct cd_numa_topology *topology, unsigned id)
{
	struct cd_numa_node *node = &topology->host.nodes[id];
	const char *total;
	char text[4096];

	(void)cl_attribute_read(text, sizeof(text), NODE_DIRECTORY "/meminfo", id);
	total = strstr(text, "MemTotal:");
	node->mib = total ? (unsigned)(strtoull(total + strlen("MemTotal:"), NULL, 10) >> 10) : 0;
	node->mib -= node->mib / HOST_PART;
	if (!node->mib || cl_attribute_read(text, sizeof(text), NODE_DIRECTORY "/cpulist", id) < 0)
		return;
	cpus_parse(text, &topology->cpus[id]);
	CPU_AND(&topology->cpus[id], &topology->cpus[id], &topology->all_cpus);
	node->cpus = (unsigned)CPU_COUNT(&topology->cpus[id]);
	topology->host.usable += node->cpus != 0;
}

void cd_numa_topology_read(struct cd_numa_topology *ret_topology)
{
	uint64_t allowed[KERNEL_NODES_MAX / 64] = { 0 };

	memset(ret_topology, 0, sizeof(*ret_topology));
	if (sched_getaffinity(0, sizeof(ret_topology->all_cpus), &ret_topology->all_cpus) < 0 ||
	    syscall(SYS_get_mempolicy, NULL, allowed, (unsigned long)KERNEL_NODES_MAX, NULL,
		    (unsigned long)MPOL_F_MEMS_ALLOWED) < 0)
		return;
	for (unsigned id = 0; id < CD_NUMA_HOST_MAX; id++)
		if (allowed[0] >> id & 1)
			node_read(ret_topology, id);
}

/* fields: "N user nice system idle iowait irq softirq steal ..." */
static void cpu_add(const struct cd_numa_topology *topology, char *fields,
		    struct cd_numa_times *times)
{
	const unsigned long cpu = strtoul(fields, &fields, 10);
	uint64_t idle = 0, total = 0;

	for (unsigned i = 0; i < 8; i++) {
		const uint64_t ticks = strtoull(fields, &fields, 10);

		total += ticks;
		idle += i == 3 || i == 4 ? ticks : 0;
	}
	for (unsigned id = 0; id < CD_NUMA_HOST_MAX; id++) {
		if (!CPU_ISSET(cpu, &topology->cpus[id]))
			continue;
		times->idle[id] += idle;
		times->total[id] += total;
	}
}

void cd_numa_busy_read(const struct cd_numa_topology *topology, struct cd_numa_times *times,
		       unsigned ret_percent[CD_NUMA_HOST_MAX])
{
	CL_CLEANUP_FREE char *text = NULL;
	struct cd_numa_times now = { 0 };

	if (cd_file_read("/proc/stat", 1u << 20, &text, NULL) == 0)
		for (char *line = strstr(text, "\ncpu"); line; line = strstr(line + 1, "\ncpu"))
			cpu_add(topology, line + strlen("\ncpu"), &now);
	for (unsigned id = 0; id < CD_NUMA_HOST_MAX; id++) {
		const uint64_t total = now.total[id] - times->total[id],
			       idle = now.idle[id] - times->idle[id];

		ret_percent[id] = idle < total ? (unsigned)((total - idle) * 100 / total) : 0;
	}
	*times = now;
}
