/* SPDX-License-Identifier: GPL-2.0-or-later */
/* VMs that Pacemaker manages: nothing is done with them that nobody asked for. */
#include "tests/unit/clusterd/core_flow.h"

#include <errno.h>

#include "tests/unit/unit.h"

/* "v" runs on node, as Pacemaker asked. */
static struct core_vm *managed(uint8_t node)
{
	flow_cluster();
	CU_ASSERT_EQUAL(flow_managed("v", 512, node), 0);
	CU_ASSERT_EQUAL(flow_vm("v")->state, CORE_VM_RUNNING);
	CU_ASSERT_EQUAL(flow_vm("v")->node, node);
	return (struct core_vm *)flow_vm("v");
}

static void node_dies(void)
{
	const struct core_vm *vm = managed(2);

	flow_lose(2);
	flow_settle(0);
	CU_ASSERT_EQUAL(vm->state, CORE_VM_STOPPED);
	CU_ASSERT_EQUAL(vm->copies, 0);
	CU_ASSERT_EQUAL(vm->cause.reason, CORE_WHY_VM_PACEMAKER);
}

static void drained(void)
{
	const struct core_vm *vm = managed(2);
	struct core_command *cmd = flow_cmd(CORE_CMD_NODE_PAUSE, "n2");

	cmd->drain = true;
	CU_ASSERT_EQUAL(flow_apply(cmd), 0);
	flow_settle(0);
	CU_ASSERT_EQUAL(vm->state, CORE_VM_RUNNING);
	CU_ASSERT_EQUAL(vm->node, 2);
	CU_ASSERT_EQUAL(vm->cause.reason, CORE_WHY_DRAIN_PACEMAKER);
	CU_ASSERT_EQUAL(st.nodes[2].state, CORE_NODE_DRAINING);
	/* Pacemaker moves it, and the drain ends. */
	cmd = flow_cmd(CORE_CMD_VM_MIGRATE, "v");
	strcpy(cmd->target, "n3");
	CU_ASSERT_EQUAL(flow_apply(cmd), 0);
	flow_settle(0);
	CU_ASSERT_EQUAL(vm->node, 3);
	CU_ASSERT_EQUAL(st.nodes[2].state, CORE_NODE_PAUSED);
}

static void older_levels(void)
{
	flow_cluster();
	CU_ASSERT_EQUAL(core_policy_fields(CORE_LEVEL_R1) & (CORE_SET_MANAGER | CORE_SET_TOGETHER), 0);
}

static void cut(void)
{
	flow_cluster();
	CU_ASSERT_EQUAL(flow_apply(flow_cmd(CORE_CMD_NODE_CUT, "n2")), 0);
	CU_ASSERT_TRUE(st.nodes[2].doomed);
	CU_ASSERT_EQUAL(st.nodes[2].cause.reason, CORE_WHY_FENCE_STARTED);
	CU_ASSERT_EQUAL(flow_apply(flow_cmd(CORE_CMD_NODE_CUT, "n2")), -EALREADY);
	flow_settle(0);
	st.level = CORE_LEVEL_R1;
	CU_ASSERT_EQUAL(flow_apply(flow_cmd(CORE_CMD_NODE_CUT, "n3")), -EOPNOTSUPP);
}

static int cut_for_pacemaker(const char *node)
{
	struct core_command *cmd = flow_cmd(CORE_CMD_NODE_CUT, node);

	cmd->keep_out = true;
	return flow_apply(cmd);
}

/* n2 says HELLO in its old boot, and has stopped what clusterd started. */
static void n2_returns(void)
{
	flow_return(2, 2);
	flow_tick(st.timing.takeover_ms + 1000);
	flow_settle(0);
}

static void kept_out(void)
{
	struct core_command *cmd;

	flow_cluster();
	flow_apply(flow_cmd(CORE_CMD_NODE_PAUSE, "n2"));
	CU_ASSERT_EQUAL(cut_for_pacemaker("n2"), 0);
	n2_returns();
	CU_ASSERT_EQUAL(st.nodes[2].state, CORE_NODE_DOWN);
	CU_ASSERT_EQUAL(st.nodes[2].cause.reason, CORE_WHY_KEPT_OUT);
	cmd = flow_cmd(CORE_CMD_NODE_RESUME, "n2");
	cmd->unfence = true;
	flow_apply(cmd);
	flow_settle(0);
	CU_ASSERT_EQUAL(st.nodes[2].state, CORE_NODE_PAUSED);

	/* Holdfast had evicted the node before Pacemaker asked. */
	flow_lose(2);
	CU_ASSERT_EQUAL(cut_for_pacemaker("n2"), 0);
	n2_returns();
	CU_ASSERT_EQUAL(st.nodes[2].state, CORE_NODE_DOWN);
	flow_return(2, 77);
	CU_ASSERT_EQUAL(st.nodes[2].state, CORE_NODE_PAUSED);
}

static void silent_node(void)
{
	flow_cluster();
	flow_members(5, 7);
	CU_ASSERT_EQUAL(st.nodes[2].state, CORE_NODE_SILENT);
	st.level = CORE_LEVEL_R3 - 1;
	CU_ASSERT_EQUAL(flow_apply(flow_cmd(CORE_CMD_NODE_CUT, "n2")), -EALREADY);
	st.level = CORE_LEVEL_R3;
	CU_ASSERT_EQUAL(cut_for_pacemaker("n2"), 0);
	CU_ASSERT_EQUAL(st.nodes[2].state, CORE_NODE_FENCING);
}

static int start_on(const char *node)
{
	struct core_command *cmd = flow_cmd(CORE_CMD_VM_START, "v");

	strcpy(cmd->target, node);
	return flow_apply(cmd);
}

static void second_start(void)
{
	const struct core_vm *vm = managed(2);
	uint64_t first;

	flow_members(5, 5);
	flow_settle(0);
	CU_ASSERT_EQUAL(start_on("n1"), 0);
	first = ans.job;
	CU_ASSERT_EQUAL(vm->state, CORE_VM_WAITING);
	CU_ASSERT_EQUAL(start_on("n3"), 0);
	CU_ASSERT_EQUAL(core_job_find(&st, first)->state, CORE_JOB_FAILED);
	flow_tick(st.timing.takeover_ms + 1000);
	CU_ASSERT_EQUAL(vm->state, CORE_VM_STARTING);
	CU_ASSERT_EQUAL(vm->node, 3);
	CU_ASSERT_EQUAL(start_on("n1"), -EBUSY);
}

UNIT_MAIN("core pacemaker", { "its node dies", node_dies }, { "its node is drained", drained }, { "older levels", older_levels },
	  { "node cut", cut }, { "kept out", kept_out }, { "a silent node", silent_node }, { "a second start", second_start })
