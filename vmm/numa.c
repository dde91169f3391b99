/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Gives each guest NUMA node's memory the host node that the configuration names.  The policy is a
 * preference, so a full host node makes the kernel use another, and never kill the VM.  It belongs
 * to the memfd, and so also holds for the pages that a migration's tunnel writes.  clusterd binds
 * the vCPU threads; the sandbox lets the vmm change neither.
 */
#include <errno.h>
#include <linux/mempolicy.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "common/cl_log.h"
#include "vmm/machine.h"
#include "vmm/vm_config.h"

static void prefer(const uint8_t *host, uint64_t len_bytes, unsigned node)
{
	const unsigned long mask = 1ul << node;

	/* mbind() reads maxnode - 1 bits of the mask. */
	if (syscall(SYS_mbind, host, len_bytes, (unsigned long)MPOL_PREFERRED, &mask,
		    8 * sizeof(mask) + 1, 0ul) < 0)
		cl_warning("guest memory is not bound to NUMA node %u: %s", node, strerror(errno));
}

void vmm_numa_bind(const struct vmm *vm)
{
	const struct vmm_mem_region *low = &vm->mem.regions[0], *dimms = vmm_mem_dimms(&vm->mem);
	const uint64_t ram_bytes = low->len_bytes + vmm_mem_high_bytes(&vm->mem);
	const struct vmm_topology *t = &vm->topology;

	if (!vm->config->bound)
		return;
	for (unsigned i = 0; i < t->nodes; i++) {
		const uint64_t from = vmm_topology_node_begins(t, ram_bytes, i);

		prefer(low->host + from, vmm_topology_node_begins(t, ram_bytes, i + 1) - from,
		       vm->config->host_nodes[i]);
	}
	if (dimms) /* the SRAT gives hot-added memory to the last node */
		prefer(dimms->host, dimms->len_bytes, vm->config->host_nodes[t->nodes - 1]);
}
