/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See numa_plan.h. */
#include "clusterd/cpu/numa_plan.h"

#include <string.h>

#define FULL_PERCENT 90u
#define IDLE_PERCENT 70u

static unsigned vcpus_of(const struct cd_numa_guest *guest, unsigned node)
{
	unsigned vcpus = 0;

	for (unsigned i = 0; i < guest->cpus; i++)
		vcpus += cd_numa_node_of_vcpu(guest, i) == node;
	return vcpus;
}

static unsigned mib_of(const struct cd_numa_guest *guest, unsigned node)
{
	return guest->boot_mib / guest->nodes + (node == guest->nodes - 1 ? guest->added_mib : 0);
}

void cd_numa_count(struct cd_numa_host *host, const struct cd_numa_binding *binding)
{
	const struct cd_numa_guest *guest = &binding->guest;

	for (unsigned i = 0; binding->placed && i < guest->nodes; i++) {
		host->nodes[binding->host_nodes[i]].used_vcpus += vcpus_of(guest, i);
		host->nodes[binding->host_nodes[i]].used_mib += mib_of(guest, i);
	}
	/* The kernel decides where an unbound VM's memory is; an even spread is the best guess. */
	for (unsigned id = 0; !binding->placed && id < CD_NUMA_HOST_MAX; id++)
		if (host->nodes[id].cpus)
			host->nodes[id].used_mib +=
				(guest->boot_mib + guest->added_mib) / host->usable;
}

/* Fewer vCPUs for each CPU, then more free memory. */
static bool is_emptier(const struct cd_numa_node *a, const struct cd_numa_node *b)
{
	if (a->used_vcpus * b->cpus != b->used_vcpus * a->cpus)
		return a->used_vcpus * b->cpus < b->used_vcpus * a->cpus;
	return a->mib - a->used_mib > b->mib - b->used_mib;
}

/* own_vcpus: of the same VM, by host node; a VM never competes with itself.  -1: none fits. */
static int node_find(const struct cd_numa_host *host, const unsigned *own_vcpus, unsigned vcpus,
		     unsigned mib)
{
	int best = -1;

	for (int id = 0; id < (int)CD_NUMA_HOST_MAX; id++) {
		const struct cd_numa_node *node = &host->nodes[id];

		if (node->cpus && own_vcpus[id] + vcpus <= node->cpus &&
		    node->used_mib + mib <= node->mib &&
		    (best < 0 || is_emptier(node, &host->nodes[best])))
			best = id;
	}
	return best;
}

static bool place(struct cd_numa_host host, const struct cd_numa_guest *guest, uint8_t *ret_nodes)
{
	unsigned own_vcpus[CD_NUMA_HOST_MAX] = { 0 };
	int id = node_find(&host, own_vcpus, guest->cpus, guest->boot_mib + guest->added_mib);

	if (id >= 0) {
		memset(ret_nodes, id, guest->nodes);
		return true;
	}
	for (unsigned i = 0; i < guest->nodes; i++) {
		id = node_find(&host, own_vcpus, vcpus_of(guest, i), mib_of(guest, i));
		if (id < 0)
			return false;
		ret_nodes[i] = (uint8_t)id;
		own_vcpus[id] += vcpus_of(guest, i);
		host.nodes[id].used_vcpus += vcpus_of(guest, i);
		host.nodes[id].used_mib += mib_of(guest, i);
	}
	return true;
}

struct cd_numa_binding cd_numa_choose(const struct cd_numa_host *host,
				      const struct cd_numa_guest *guest)
{
	struct cd_numa_binding binding = { .guest = *guest };

	binding.placed = !guest->off && place(*host, guest, binding.host_nodes);
	binding.state = cd_numa_state_now(host, &binding, 0);
	return binding;
}

uint64_t cd_numa_overloaded(const struct cd_numa_host *host,
			    const unsigned busy_percent[CD_NUMA_HOST_MAX])
{
	uint64_t overloaded = 0;
	bool idle = false;

	for (unsigned id = 0; id < CD_NUMA_HOST_MAX; id++) {
		const struct cd_numa_node *node = &host->nodes[id];

		idle |= node->cpus && busy_percent[id] <= IDLE_PERCENT;
		if (node->used_vcpus > node->cpus && busy_percent[id] >= FULL_PERCENT)
			overloaded |= 1ull << id;
	}
	return idle ? overloaded : 0;
}

enum cd_numa_state cd_numa_state_now(const struct cd_numa_host *host,
				     const struct cd_numa_binding *binding, uint64_t overloaded)
{
	unsigned own_vcpus[CD_NUMA_HOST_MAX] = { 0 };
	bool spilled = false;

	if (binding->guest.off)
		return CD_NUMA_OFF;
	if (!binding->placed) /* a VM that was started with `off` is placed by its next start */
		return binding->state == CD_NUMA_OFF ? CD_NUMA_OFF : CD_NUMA_NO_FIT;
	for (unsigned i = 0; i < binding->guest.nodes; i++) {
		const unsigned id = binding->host_nodes[i];

		own_vcpus[id] += vcpus_of(&binding->guest, i);
		if (own_vcpus[id] > host->nodes[id].cpus) /* after a hot-add */
			return CD_NUMA_NO_FIT;
		spilled |= overloaded >> id & 1;
	}
	return spilled ? CD_NUMA_SPILLED : CD_NUMA_BOUND;
}
