/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See shares.h. */
#include "clusterd/cpu/shares.h"

#include <sys/param.h>

/* Per cent of a CPU for each vCPU, whatever the weights: the vmm must still answer clusterd. */
#define FLOOR	   1u
#define BISECTIONS 50

/* rate: per cent of a CPU for each unit of weight. */
static double entitlement(const struct cd_share *vm, double rate)
{
	const unsigned reserved = MAX(MIN(vm->reservation, vm->vcpus * 100), vm->vcpus * FLOOR);

	return MAX(rate * vm->weight * vm->vcpus, (double)reserved);
}

/* The rate at which the entitlements fill the host; 0 if the reservations alone do. */
static double rate_find(const struct cd_share *vms, unsigned count, double capacity)
{
	double low = 0, high = capacity;

	for (unsigned step = 0; step < BISECTIONS; step++) {
		const double rate = (low + high) / 2;
		double sum = 0;

		for (unsigned i = 0; i < count; i++)
			sum += entitlement(&vms[i], rate);
		if (sum > capacity)
			high = rate;
		else
			low = rate;
	}
	return low;
}

void cd_shares_compute(struct cd_share *vms, unsigned count, unsigned host_cpus, unsigned top)
{
	const double rate = rate_find(vms, count, host_cpus * 100.0);
	double largest = FLOOR;

	for (unsigned i = 0; i < count; i++)
		largest = MAX(largest, entitlement(&vms[i], rate));
	for (unsigned i = 0; i < count; i++) {
		const unsigned twice = (unsigned)(entitlement(&vms[i], rate) / largest * top * 2);

		vms[i].cgroup_weight = MAX((twice + 1) / 2, 1u);
	}
}
