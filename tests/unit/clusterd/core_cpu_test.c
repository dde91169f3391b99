/* SPDX-License-Identifier: GPL-2.0-or-later */
/* CPU reservations and NUMA nodes in placement.  Each node has 4 CPUs, so 360% can be reserved. */
#include <errno.h>

#include "clusterd/core/internal.h"
#include "clusterd/core/vm/place.h"
#include "tests/unit/clusterd/core_reasons.h"
#include "tests/unit/unit.h"

static int set(const char *name, uint64_t fields, struct core_vm_policy policy)
{
	struct core_command *cmd = flow_cmd(CORE_CMD_VM_SET, name);

	cmd->set = fields;
	cmd->policy = policy;
	return flow_apply(cmd);
}

static int reserve(const char *name, uint16_t percent)
{
	return set(name, CORE_SET_CPU_RESERVATION,
		   (struct core_vm_policy){ .cpu_reservation = percent });
}

static void create(const char *name, uint16_t cpus, uint16_t reservation)
{
	struct core_command *cmd = flow_vm_cmd(name, 256);

	cmd->vm.cpus = cpus;
	CU_ASSERT_EQUAL(flow_apply(cmd), 0);
	flow_settle(0);
	CU_ASSERT_EQUAL(reserve(name, reservation), 0);
}

/* node 0: any. */
static int send(uint8_t kind, const char *name, uint8_t node)
{
	struct core_command *cmd = flow_cmd(kind, name);

	core_str_copy(cmd->target, sizeof(cmd->target), node ? st.nodes[node].name : "");
	return flow_apply(cmd);
}

static uint8_t start(const char *name, uint8_t node)
{
	CU_ASSERT_EQUAL(send(CORE_CMD_VM_START, name, node), 0);
	flow_settle(0);
	return flow_vm(name)->state == CORE_VM_RUNNING ? flow_vm(name)->node : 0;
}

static bool why_has(const char *name, const char *fact)
{
	static char why[32768];

	return core_why(&st, CORE_OBJECT_VM, name, why, sizeof(why)) == 0 && strstr(why, fact);
}

static void cluster(void)
{
	flow_cluster_stopped();
	for (unsigned id = 1; id <= 3; id++)
		st.nodes[id].cpus = 4;
}

/* a, b and c run on nodes 1, 2 and 3, which have 60% left each. */
static void full_cluster(void)
{
	cluster();
	for (uint8_t id = 1; id <= 3; id++) {
		const char name[] = { (char)('a' + id - 1), 0 };

		create(name, 4, 300);
		CU_ASSERT_EQUAL(start(name, id), id);
	}
}

static void start_is_admitted(void)
{
	full_cluster();
	create("d", 1, 61);
	CU_ASSERT_TRUE(flow_refused(send(CORE_CMD_VM_START, "d", 2), CL_REASON_NO_CAPACITY, "60%"));
	CU_ASSERT_EQUAL(start("d", 0), 0);
	CU_ASSERT_EQUAL(flow_vm("d")->cause.reason, CORE_WHY_VM_NO_ROOM);
	CU_ASSERT_TRUE(why_has("d", "61%") && why_has("d", "60%"));
	CU_ASSERT_EQUAL(reserve("b", 299), 0);
	flow_settle(0);
	CU_ASSERT_EQUAL(flow_vm("d")->state, CORE_VM_RUNNING);
	CU_ASSERT_EQUAL(flow_vm("d")->node, 2);
}

static void change_is_admitted(void)
{
	full_cluster();
	CU_ASSERT_TRUE(flow_refused(reserve("a", 361), CL_REASON_NO_CAPACITY, "360%"));
	CU_ASSERT_EQUAL(reserve("a", 360), 0);
	CU_ASSERT_EQUAL(set("a", CORE_SET_CPU_LIMIT, (struct core_vm_policy){ .cpu_limit = 359 }),
			-EINVAL);
	CU_ASSERT_EQUAL(set("a", CORE_SET_CPU_LIMIT, (struct core_vm_policy){ .cpu_limit = 360 }),
			0);
	CU_ASSERT_EQUAL(set("a", CORE_SET_CPU_WEIGHT, (struct core_vm_policy){ 0 }), -EINVAL);
	st.level = CORE_LEVEL_R4;
	CU_ASSERT_EQUAL(reserve("web", 10), -EINVAL);
}

static void moves_are_admitted(void)
{
	struct core_command *cmd;
	struct core_spare spare;

	full_cluster();
	CU_ASSERT_TRUE(
		flow_refused(send(CORE_CMD_VM_MIGRATE, "a", 2), CL_REASON_NO_CAPACITY, "300%"));
	core_spare(&st, CORE_NONE, 1, &spare);
	CU_ASSERT_EQUAL(spare.losses, 0);
	CU_ASSERT_EQUAL(spare.limit, CORE_SPARE_ROOM);
	cmd = flow_cmd(CORE_CMD_NODE_PAUSE, "n1");
	cmd->drain = true;
	CU_ASSERT_EQUAL(flow_apply(cmd), 0);
	flow_settle(0);
	CU_ASSERT_EQUAL(flow_vm("a")->node, 1);
	CU_ASSERT_EQUAL(flow_vm("a")->cause.reason, CORE_WHY_DRAIN_NO_TARGET);
	CU_ASSERT_TRUE(why_has("a", "300%"));
	st.nodes[1].shutdown = CORE_SHUTDOWN_DRAIN;
	flow_tick(1000);
	CU_ASSERT_EQUAL(flow_vm("a")->state, CORE_VM_LIVE);
}

static void failover_does_not_wait(void)
{
	uint8_t node;

	full_cluster();
	flow_lose(1);
	flow_settle(0);
	node = flow_vm("a")->node;
	CU_ASSERT_EQUAL_FATAL(flow_vm("a")->state, CORE_VM_RUNNING);
	CU_ASSERT_TRUE(why_shows(CORE_OBJECT_VM, "a", CORE_WHY_VM_UNRESERVED, "600"));
	CU_ASSERT_TRUE(why_has(node == 2 ? "b" : "c", "600%"));
	CU_ASSERT_FALSE(why_has(node == 2 ? "c" : "b", "600%"));
	/* Nor does a guest stay down that resets on the overcommitted node. */
	flow_exit(flow_vm("a"), CORE_EXIT_RESET);
	flow_tick(60000);
	flow_settle(0);
	CU_ASSERT_EQUAL(flow_vm("a")->state, CORE_VM_RUNNING);
	CU_ASSERT_EQUAL(reserve("a", 200), 0);
}

/* The other site has already given the VM up. */
static void arrival_does_not_wait(void)
{
	struct core_vm *vm;

	full_cluster();
	create("d", 1, 61);
	vm = &st.vms[core_vm_index(&st, flow_vm("d"))];
	vm->transfer.step = CORE_TRANSFER_WHOLE;
	vm->transfer.arrival = CORE_ARRIVAL_ENDED;
	CU_ASSERT_EQUAL(send(CORE_CMD_VM_CLAIM, "d", 0), 0);
	flow_settle(0);
	CU_ASSERT_EQUAL(vm->state, CORE_VM_RUNNING);
}

static void failover_prefers_a_fit(void)
{
	full_cluster();
	CU_ASSERT_EQUAL(reserve("c", 0), 0);
	CU_ASSERT_EQUAL(set("a", CORE_SET_PREFERRED, (struct core_vm_policy){ .preferred = { 2 } }),
			0);
	flow_lose(1);
	flow_settle(0);
	CU_ASSERT_EQUAL(flow_vm("a")->node, 3);
	CU_ASSERT_FALSE(why_shows(CORE_OBJECT_VM, "a", CORE_WHY_VM_UNRESERVED, ""));
}

static void one_numa_node_is_preferred(void)
{
	static struct core_state copy;

	cluster();
	for (uint8_t id = 1; id <= 3; id++) {
		struct core_command *cmd = flow_cmd(CORE_CMD_NODE_HEALTH, "0.11");

		cmd->node = id;
		cmd->memory_mib = 4096;
		cmd->level = id == 3 ? 1 : 2;
		CU_ASSERT_EQUAL(flow_apply(cmd), 0);
	}
	CU_ASSERT_EQUAL(start("web", 3), 3);
	create("wide", 3, 0);
	create("narrow", 2, 0);
	CU_ASSERT_EQUAL(core_place(&st, flow_vm("wide"), 0), 3);
	CU_ASSERT_EQUAL(core_place(&st, flow_vm("wide"), CORE_NODE_BIT(3)), 1);
	CU_ASSERT_EQUAL(core_place(&st, flow_vm("narrow"), 0), 1);
	CU_ASSERT_EQUAL(
		set("wide", CORE_SET_NUMA_BINDING, (struct core_vm_policy){ .numa_unbound = true }),
		0);
	CU_ASSERT_EQUAL(core_place(&st, flow_vm("wide"), 0), 1);
	CU_ASSERT_EQUAL(flow_snapshot(&copy), 0);
	CU_ASSERT_EQUAL(copy.nodes[1].numa_nodes, 2);
}

UNIT_MAIN("core CPU", { "a start is admitted", start_is_admitted },
	  { "a change is admitted", change_is_admitted },
	  { "migrations, drains and spare capacity", moves_are_admitted },
	  { "a failover does not wait", failover_does_not_wait },
	  { "nor does an arrival from another site", arrival_does_not_wait },
	  { "a failover prefers a node where it fits", failover_prefers_a_fit },
	  { "one NUMA node is preferred", one_numa_node_is_preferred })
