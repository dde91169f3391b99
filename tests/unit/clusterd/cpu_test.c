/* SPDX-License-Identifier: GPL-2.0-or-later */
/* clusterd/cpu/shares.c and numa_plan.c */
#include "clusterd/cpu/numa_plan.h"
#include "clusterd/cpu/shares.h"
#include "tests/unit/unit.h"

/* Per cent of a CPU that the first VM gets while all are busy. */
static unsigned first_gets(struct cd_share *vms, unsigned count, unsigned host_cpus)
{
	unsigned sum = 0;

	cd_shares_compute(vms, count, host_cpus, 1000);
	for (unsigned i = 0; i < count; i++) {
		CU_ASSERT_TRUE(vms[i].cgroup_weight >= 1 && vms[i].cgroup_weight <= 1000);
		sum += vms[i].cgroup_weight;
	}
	return sum ? (vms[0].cgroup_weight * host_cpus * 100 + sum / 2) / sum : 0;
}

static void shares(void)
{
	static const struct {
		struct cd_share vms[2];
		unsigned host_cpus, percent;
	} rows[] = {
		{ { { 1, 1, 0, 0 }, { 1, 3, 0, 0 } }, 1, 25 },
		{ { { 1, 100, 0, 0 }, { 3, 100, 0, 0 } }, 2, 50 },    /* a weight is per vCPU */
		{ { { 2, 1, 150, 0 }, { 8, 10000, 0, 0 } }, 4, 150 }, /* the reservation wins */
		{ { { 2, 100, 50, 0 }, { 2, 100, 0, 0 } }, 2, 100 },  /* ... only if it is more */
		{ { { 1, 1, 300, 0 }, { 4, 100, 0, 0 } }, 4, 100 }, /* ... than the vCPUs can use */
		{ { { 4, 100, 300, 0 }, { 4, 9, 100, 0 } }, 2, 150 }, /* overcommitted */
		{ { { 1, 1, 0, 0 }, { 64, 10000, 0, 0 } }, 1, 1 },    /* nobody starves */
	};

	for (unsigned i = 0; i < CL_ARRAY_LEN(rows); i++) {
		struct cd_share vms[] = { rows[i].vms[0], rows[i].vms[1] };

		CU_ASSERT_EQUAL(first_gets(vms, 2, rows[i].host_cpus), rows[i].percent);
	}
}

/* Node 1 has memory only. */
static struct cd_numa_host host_new(void)
{
	return (struct cd_numa_host){
		.usable = 2,
		.nodes = { { .cpus = 8, .mib = 1000 }, { .mib = 9000 }, { .cpus = 8, .mib = 1000 } }
	};
}

static struct cd_numa_binding add(struct cd_numa_host *host, unsigned nodes, unsigned cpus,
				  unsigned mib)
{
	const struct cd_numa_binding binding = cd_numa_choose(
		host,
		&(struct cd_numa_guest){
			.nodes = nodes, .possible_cpus = 2 * cpus, .cpus = cpus, .boot_mib = mib });

	cd_numa_count(host, &binding);
	return binding;
}

static void small_vms_alternate(void)
{
	struct cd_numa_host host = host_new();
	struct cd_numa_binding b = add(&host, 2, 4, 400);

	CU_ASSERT_TRUE(b.state == CD_NUMA_BOUND && b.host_nodes[0] == 0 && b.host_nodes[1] == 0);
	CU_ASSERT_EQUAL(add(&host, 1, 2, 900).host_nodes[0], 2);
	CU_ASSERT_EQUAL(add(&host, 1, 1, 200).host_nodes[0],
			0); /* node 2 has fewer vCPUs, but is full */
	b = add(&host, 1, 1, 450);
	CU_ASSERT_TRUE(b.state == CD_NUMA_NO_FIT && !b.placed);
	CU_ASSERT_EQUAL(host.nodes[0].used_mib, 825);
}

static void large_vms(void)
{
	struct cd_numa_guest guest = {
		.nodes = 2, .possible_cpus = 16, .cpus = 16, .boot_mib = 200
	};
	struct cd_numa_host host = host_new();
	struct cd_numa_binding b = cd_numa_choose(&host, &guest);

	CU_ASSERT_TRUE(b.state == CD_NUMA_BOUND && b.host_nodes[0] == 0 && b.host_nodes[1] == 2);
	guest.added_mib = 901;
	CU_ASSERT_EQUAL(cd_numa_choose(&host, &guest).state, CD_NUMA_NO_FIT);
	guest.off = true;
	CU_ASSERT_EQUAL(cd_numa_choose(&host, &guest).state, CD_NUMA_OFF);
	CU_ASSERT_EQUAL(add(&host, 1, 9, 100).state,
			CD_NUMA_NO_FIT); /* bound, it would lose a CPU */
}

static void vcpus_are_released(void)
{
	struct cd_numa_host host = host_new();
	struct cd_numa_binding b = add(&host, 1, 8, 100);
	unsigned busy[CD_NUMA_HOST_MAX] = { 100, 0, 10 };

	CU_ASSERT_EQUAL(cd_numa_overloaded(&host, busy), 0); /* each vCPU has a CPU */
	host.nodes[0].used_vcpus++;
	CU_ASSERT_EQUAL(cd_numa_overloaded(&host, busy), 1);
	busy[2] = 95;
	CU_ASSERT_EQUAL(cd_numa_overloaded(&host, busy), 0);
	CU_ASSERT_EQUAL(cd_numa_state_now(&host, &b, 1), CD_NUMA_SPILLED);
	CU_ASSERT_EQUAL(cd_numa_state_now(&host, &b, 4), CD_NUMA_BOUND);
	b.guest.cpus++;
	CU_ASSERT_EQUAL(cd_numa_state_now(&host, &b, 0), CD_NUMA_NO_FIT);
	b.guest.off = true;
	CU_ASSERT_EQUAL(cd_numa_state_now(&host, &b, 0), CD_NUMA_OFF);
}

UNIT_MAIN("cpu", { "shares", shares }, { "small VMs alternate", small_vms_alternate },
	  { "large VMs", large_vms }, { "vCPUs are released", vcpus_are_released })
