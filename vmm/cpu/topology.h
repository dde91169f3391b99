/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which processors of a guest are together: each node has as many packages, one by default, and an equal
 * part of the memory.  A package's APIC ids begin at a power of two, as on hardware, so they may have gaps.
 */
#ifndef VMM_TOPOLOGY_H
#define VMM_TOPOLOGY_H

#include <stdbool.h>
#include <stdint.h>

#define VMM_NODES_MAX 8u

struct vmm_topology {
	unsigned cpus;
	unsigned nodes; /* divides cpus */
	unsigned sockets; /* a multiple of nodes; 0: as many */
	bool smt; /* a core has two threads */
};

static inline unsigned vmm_topology_sockets(const struct vmm_topology *t)
{
	return t->sockets ? t->sockets : t->nodes;
}

static inline bool vmm_topology_ok(const struct vmm_topology *t)
{
	return t->cpus && t->nodes && t->nodes <= VMM_NODES_MAX && t->sockets % t->nodes == 0 &&
	       t->cpus % (vmm_topology_sockets(t) << t->smt) == 0;
}

/* The vCPUs of a package. */
static inline unsigned vmm_topology_cores(const struct vmm_topology *t)
{
	return t->cpus / vmm_topology_sockets(t);
}

/* Bits of an APIC id that number the cores of a package. */
static inline unsigned vmm_topology_shift(const struct vmm_topology *t)
{
	unsigned shift = 0;

	while (1u << shift < vmm_topology_cores(t))
		shift++;
	return shift;
}

static inline unsigned vmm_topology_node(const struct vmm_topology *t, unsigned cpu)
{
	return cpu / (t->cpus / t->nodes);
}

/* Where the memory of that node begins, in bytes of all RAM: equal parts, of whole huge pages. */
static inline uint64_t vmm_topology_node_begins(const struct vmm_topology *t, uint64_t ram_bytes, unsigned node)
{
	const uint64_t align_bytes = 2u << 20;

	return node >= t->nodes ? ram_bytes : ram_bytes / t->nodes * node / align_bytes * align_bytes;
}

static inline unsigned vmm_topology_apic(const struct vmm_topology *t, unsigned cpu)
{
	return cpu / vmm_topology_cores(t) << vmm_topology_shift(t) | cpu % vmm_topology_cores(t);
}

#endif
