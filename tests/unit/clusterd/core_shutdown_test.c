/* SPDX-License-Identifier: GPL-2.0-or-later */
/* clusterd/core/node/shutdown.c, and when power.c spares a node. */
#include "tests/unit/clusterd/core_flow.h"

#include <errno.h>

#include "tests/unit/unit.h"

static struct core_node *host;

/* Three nodes; "web" runs on `host`, which has a working fence device. */
static void cluster_with_bmc(void)
{
	struct core_command *cmd;

	flow_cluster();
	host = &st.nodes[flow_web()->node];
	cmd = flow_cmd(CORE_CMD_DEVICE_ADD, "");
	cmd->device = (struct core_device_config){ .name = "bmc",
						   .agent = "fence_ipmilan",
						   .level = 1,
						   .timeout_ms = 20000,
						   .nodes = CORE_NODE_BIT(host->id) };
	CU_ASSERT_EQUAL(flow_apply(cmd), 0);
	while (flow_result(CORE_FX_POWER_TEST, 0, CL_DONE, 0, 1))
		;
	CU_ASSERT_TRUE(core_power_can(&st, host->id));
}

static int pause_node(const struct core_node *n, bool drain, bool shutdown)
{
	struct core_command *cmd = flow_cmd(CORE_CMD_NODE_PAUSE, n->name);

	cmd->drain = drain;
	cmd->shutdown = shutdown;
	return flow_apply(cmd);
}

static void host_leaves(void)
{
	core_nodes rest = st.members & (core_nodes)~CORE_NODE_BIT(host->id);

	flow_members(rest, rest);
}

static bool powers_off(void)
{
	return flow_effect(CORE_FX_POWER_OFF, 0) != NULL;
}

static void reboot(void)
{
	cluster_with_bmc();
	CU_ASSERT_EQUAL(pause_node(host, true, true), 0);
	flow_settle(0);
	CU_ASSERT_EQUAL(host->state, CORE_NODE_PAUSED);
	host_leaves();
	CU_ASSERT_FALSE(powers_off());
	flow_settle(CORE_FX_POWER_OFF);
	CU_ASSERT_EQUAL(host->proof, CORE_PROOF_PR);
	CU_ASSERT_FALSE(powers_off());
	flow_return(host->id, 77);
	CU_ASSERT_EQUAL(host->state, CORE_NODE_UP);
	CU_ASSERT_EQUAL(flow_web()->node, host->id);
	/* The announcement was for the previous boot. */
	host_leaves();
	CU_ASSERT_TRUE(powers_off());
}

static void paused_by_an_operator(void)
{
	cluster_with_bmc();
	pause_node(host, true, false);
	flow_settle(0);
	host_leaves();
	flow_answer(CORE_FX_FENCE, 0, CL_FAILED, ENOKEY);
	flow_tick(3600000);
	CU_ASSERT_FALSE(powers_off());
	flow_return(host->id, 77);
	pause_node(host, true, true);
	host_leaves();
	flow_return(host->id, 78);
	CU_ASSERT_EQUAL(host->state, CORE_NODE_PAUSED);
}

static void power_off_without_other_proof(void)
{
	cluster_with_bmc();
	pause_node(host, false, true);
	host_leaves();
	flow_answer(CORE_FX_FENCE, 0, CL_FAILED, ENOKEY);
	flow_tick(590000);
	CU_ASSERT_FALSE(powers_off());
	flow_tick(20000);
	CU_ASSERT_TRUE(powers_off());

	/* An empty node that announced nothing. */
	cluster_with_bmc();
	pause_node(host, true, false);
	flow_settle(0);
	flow_apply(flow_cmd(CORE_CMD_NODE_RESUME, host->name));
	host_leaves();
	flow_answer(CORE_FX_FENCE, 0, CL_FAILED, ENOKEY);
	CU_ASSERT_FALSE(powers_off());
	flow_tick(st.timing.takeover_ms + 1000);
	CU_ASSERT_TRUE(powers_off());
}

static void slow_guest(void)
{
	cluster_with_bmc();
	flow_vm_set("web", CORE_SET_PRIORITY,
		    &(struct core_vm_policy){ .priority = CORE_PRIORITY_NONE });
	pause_node(host, false, true);
	CU_ASSERT_EQUAL(flow_web()->state, CORE_VM_STOPPING);
	CU_ASSERT_TRUE(flow_web()->run);
	flow_lose(host->id);
	flow_settle(0);
	CU_ASSERT_EQUAL(flow_web()->state, CORE_VM_RUNNING);
}

static void migration_in_progress(void)
{
	uint64_t job;

	cluster_with_bmc();
	pause_node(host, true, false);
	flow_settle(CORE_FX_VM_MIGRATE);
	pause_node(host, true, true);
	CU_ASSERT_EQUAL(flow_web()->state, CORE_VM_LIVE);
	pause_node(host, false, true);
	job = ans.job;
	flow_settle(CORE_FX_VM_STOP);
	CU_ASSERT_EQUAL(flow_web()->cause.reason, CORE_WHY_SHUTDOWN_GUEST);
	CU_ASSERT_EQUAL(core_job_find(&st, job)->state, CORE_JOB_RUNNING);
	flow_settle(0);
	CU_ASSERT_EQUAL(core_job_find(&st, job)->state, CORE_JOB_DONE);
	CU_ASSERT_EQUAL(flow_web()->state, CORE_VM_RUNNING);
}

static void all_nodes(void)
{
	struct core_command *cmd;
	uint64_t job;

	cluster_with_bmc();
	cmd = flow_cmd(CORE_CMD_SERVICE_ADD, "");
	cmd->service = (struct core_service_config){ .name = "ip",
						     .agent = "ocf:heartbeat:IPaddr2",
						     .start_ms = 20000,
						     .stop_ms = 20000,
						     .monitor_ms = 20000,
						     .every_ms = 10000 };
	CU_ASSERT_EQUAL_FATAL(flow_apply(cmd), 0);
	flow_settle(0);
	for (uint8_t id = 1; id <= 3; id++)
		if (id != host->id)
			pause_node(&st.nodes[id], true, true);
	flow_settle(0);
	pause_node(host, true, true);
	job = ans.job;
	flow_settle(0);
	CU_ASSERT_EQUAL(core_job_find(&st, job)->state, CORE_JOB_DONE);
	CU_ASSERT_EQUAL(flow_web()->state, CORE_VM_WAITING);
	CU_ASSERT_EQUAL(core_service_find(&st, "ip")->state, CORE_SERVICE_WAITING);
	host_leaves();
	flow_return(host->id, 77);
	flow_tick(st.timing.takeover_ms);
	flow_settle(0);
	CU_ASSERT_EQUAL(flow_web()->state, CORE_VM_RUNNING);
	CU_ASSERT_EQUAL(core_service_find(&st, "ip")->state, CORE_SERVICE_RUNNING);
}

static void older_level(void)
{
	cluster_with_bmc();
	st.level = CORE_LEVEL_R3 - 1;
	CU_ASSERT_EQUAL(pause_node(host, true, true), -EOPNOTSUPP);
	pause_node(host, true, false);
	flow_settle(0);
	host_leaves();
	CU_ASSERT_TRUE(powers_off());
}

UNIT_MAIN("core shutdown", { "reboot", reboot }, { "paused by an operator", paused_by_an_operator },
	  { "power off without other proof", power_off_without_other_proof },
	  { "slow guest", slow_guest }, { "migration in progress", migration_in_progress },
	  { "all nodes", all_nodes }, { "older level", older_level })
