/* SPDX-License-Identifier: GPL-2.0-or-later */
/* clusterd/core/node/power.c and device.c: what a power off proves, and when none is ordered. */
#include "tests/unit/clusterd/core_flow.h"

#include <errno.h>

#include "tests/unit/unit.h"

static uint8_t host;

static struct core_command *device_cmd(const char *name, const char *parameters, core_nodes nodes)
{
	struct core_command *cmd = flow_cmd(CORE_CMD_DEVICE_ADD, "");

	strcpy(cmd->device.name, name);
	strcpy(cmd->device.agent, "fence_ipmilan");
	strcpy(cmd->device.parameters, parameters);
	cmd->device.level = 1;
	cmd->device.timeout_ms = 20000;
	cmd->device.nodes = nodes;
	return cmd;
}

/* Answers all tests that are out; power: 1 on, 2 off. */
static void tests_answer(uint64_t power)
{
	const struct core_effect *fx;

	for (unsigned n = 0; n < 50 && (fx = flow_effect(CORE_FX_POWER_TEST, 0)); n++) {
		struct core_command *cmd = flow_cmd(CORE_CMD_RESULT, "");

		cmd->result.id = fx->id;
		cmd->result.outcome = CL_DONE;
		cmd->result.values[0] = power;
		flow_apply(cmd);
	}
}

/* The VM's node has a device that has seen it on, and is lost. */
static void lose_host(uint64_t power)
{
	flow_cluster();
	host = flow_web()->node;
	CU_ASSERT_EQUAL(flow_apply(device_cmd("bmc", "ip=10.0.0.1\n", CORE_NODE_BIT(host))), 0);
	CU_ASSERT_PTR_NOT_NULL(flow_effect(CORE_FX_POWER_TEST, 0));
	tests_answer(power);
	flow_members(7 & ~CORE_NODE_BIT(host), 7 & ~CORE_NODE_BIT(host));
	CU_ASSERT_EQUAL(st.nodes[host].state, CORE_NODE_FENCING);
	CU_ASSERT_PTR_NOT_NULL(flow_effect(CORE_FX_FENCE, 0));
}

static void off_ends_the_hold(void)
{
	lose_host(1);
	flow_answer(CORE_FX_FENCE, 0, CL_DONE, 0);
	flow_settle(CORE_FX_POWER_OFF);
	CU_ASSERT_EQUAL(st.nodes[host].proof, CORE_PROOF_PR);
	CU_ASSERT_EQUAL(flow_web()->state, CORE_VM_WAITING);
	CU_ASSERT_TRUE(flow_answer(CORE_FX_POWER_OFF, 0, CL_DONE, 0));
	flow_settle(0);
	CU_ASSERT_EQUAL(flow_web()->state, CORE_VM_RUNNING);
	CU_ASSERT_NOT_EQUAL(flow_web()->node, host);
}

/* Its key is not there, so that its LUNs prove nothing; after the off its VMs only wait. */
static void off_proves(void)
{
	lose_host(1);
	flow_answer(CORE_FX_FENCE, 0, CL_FAILED, ENOKEY);
	CU_ASSERT_EQUAL(st.nodes[host].state, CORE_NODE_FENCING);
	flow_answer(CORE_FX_POWER_OFF, 0, CL_DONE, 0);
	CU_ASSERT_EQUAL(st.nodes[host].state, CORE_NODE_FENCING);
	/* Nothing could abort what the node had sent to the LUN, so that has time to end. */
	CU_ASSERT_TRUE(flow_answer(CORE_FX_FENCE, 0, CL_FAILED, ENOKEY));
	CU_ASSERT_EQUAL(st.nodes[host].state, CORE_NODE_FENCING);
	flow_tick(st.timing.takeover_ms + 1000);
	CU_ASSERT_EQUAL(st.nodes[host].proof, CORE_PROOF_POWER);
	flow_settle(0);
	CU_ASSERT_EQUAL(flow_web()->state, CORE_VM_RUNNING);
	CU_ASSERT_PTR_NULL(flow_effect(CORE_FX_POWER_OFF, 0));
}

static void no_proof(void)
{
	uint8_t first;

	lose_host(1);
	for (unsigned i = 0; i < 6; i++) {
		first = flow_effect(CORE_FX_POWER_OFF, 0)->node;
		flow_answer(CORE_FX_POWER_OFF, 0, i % 2 ? CL_UNKNOWN : CL_FAILED, EIO);
		CU_ASSERT_PTR_NULL(flow_effect(CORE_FX_POWER_OFF, 0));
		flow_tick(60000);
		CU_ASSERT_EQUAL(st.nodes[host].state, CORE_NODE_FENCING);
		CU_ASSERT_NOT_EQUAL(flow_effect(CORE_FX_POWER_OFF, 0)->node, first);
	}
	/* A device that says "off" for a node that runs is never asked to do it. */
	lose_host(2);
	CU_ASSERT_PTR_NULL(flow_effect(CORE_FX_POWER_OFF, 0));
	CU_ASSERT_FALSE(core_power_can(&st, host));
}

static void not_when_it_is_back(void)
{
	uint64_t id;
	struct core_command *cmd;

	lose_host(1);
	id = flow_effect(CORE_FX_POWER_OFF, 0)->id;
	flow_members(7, 7);
	flow_hello(host, host);
	CU_ASSERT_PTR_NULL(flow_effect(CORE_FX_POWER_OFF, 0));
	flow_settle(CORE_FX_POWER_TEST);
	CU_ASSERT_EQUAL(st.nodes[host].state, CORE_NODE_UP);
	/* The answer comes late, and the next incarnation is lost just then. */
	flow_members(7 & ~CORE_NODE_BIT(host), 7 & ~CORE_NODE_BIT(host));
	cmd = flow_cmd(CORE_CMD_RESULT, "");
	cmd->result.id = id;
	cmd->result.outcome = CL_DONE;
	flow_apply(cmd);
	CU_ASSERT_EQUAL(st.nodes[host].state, CORE_NODE_FENCING);
	CU_ASSERT_FALSE(st.power[host].off);
	/* Perhaps the late order took it down: another one at once would come late, too. */
	CU_ASSERT_PTR_NULL(flow_effect(CORE_FX_POWER_OFF, 0));
	flow_tick(61000);
	CU_ASSERT_PTR_NOT_NULL(flow_effect(CORE_FX_POWER_OFF, 0));
}

/* It is asked just when the node has died, before anybody knows: its "off" is right, and it is still used. */
static void off_before_the_loss_is_known(void)
{
	flow_cluster();
	host = flow_web()->node;
	flow_apply(device_cmd("bmc", "ip=10.0.0.1\n", CORE_NODE_BIT(host)));
	tests_answer(1);
	flow_apply(flow_cmd(CORE_CMD_DEVICE_TEST, "bmc"));
	tests_answer(2);
	CU_ASSERT_TRUE(core_power_can(&st, host));
	flow_members(7 & ~CORE_NODE_BIT(host), 7 & ~CORE_NODE_BIT(host));
	CU_ASSERT_PTR_NOT_NULL(flow_effect(CORE_FX_POWER_OFF, 0));
	/* Where the node is there all the same, the device is not to be trusted. */
	flow_cluster();
	flow_apply(device_cmd("bmc", "ip=10.0.0.1\n", CORE_NODE_BIT(host)));
	tests_answer(1);
	flow_apply(flow_cmd(CORE_CMD_DEVICE_TEST, "bmc"));
	tests_answer(2);
	flow_tick(st.timing.takeover_ms);
	tests_answer(2);
	CU_ASSERT_FALSE(core_power_can(&st, host));
}

/* An operator has host powered off; it is alive and says so. The job. */
static uint64_t ordered_off(void)
{
	uint64_t job;

	flow_cluster();
	host = flow_web()->node;
	CU_ASSERT_EQUAL(flow_apply(flow_cmd(CORE_CMD_NODE_FENCE, st.nodes[host].name)), -ENODEV);
	flow_apply(device_cmd("bmc", "ip=10.0.0.1\n", CORE_NODE_BIT(host)));
	tests_answer(1);
	CU_ASSERT_EQUAL(flow_apply(flow_cmd(CORE_CMD_NODE_FENCE, st.nodes[host].name)), 0);
	job = ans.job;
	flow_hello(host, host);
	flow_settle(CORE_FX_POWER_OFF);
	return job;
}

static void an_operator_asks(void)
{
	uint64_t job = ordered_off();

	/* It is not let in before its power was off. */
	CU_ASSERT_TRUE(st.nodes[host].over);
	CU_ASSERT_NOT_EQUAL(st.nodes[host].state, CORE_NODE_JOINING);
	CU_ASSERT_TRUE(flow_answer(CORE_FX_POWER_OFF, 0, CL_DONE, 0));
	CU_ASSERT_EQUAL(core_job_find(&st, job)->state, CORE_JOB_DONE);
}

/* The node is back, and nobody else is up: the order does not keep the last one out that can run VMs (seed 6246139). */
static void nobody_is_left_to_do_it(void)
{
	uint64_t job = ordered_off();

	for (uint8_t id = 1; id <= 3; id++)
		if (id != host)
			st.nodes[id].state = CORE_NODE_DOWN, st.nodes[id].seen = false;
	flow_tick(1000);
	CU_ASSERT_EQUAL(core_job_find(&st, job)->state, CORE_JOB_FAILED);
	CU_ASSERT_EQUAL(st.nodes[host].state, CORE_NODE_JOINING);
}

static void devices(void)
{
	struct core_command *cmd;

	flow_cluster();
	CU_ASSERT_EQUAL(flow_apply(device_cmd("a", "ip=1\n", 1)), 0);
	CU_ASSERT_EQUAL(flow_apply(device_cmd("a", "ip=2\n", 2)), -EEXIST);
	CU_ASSERT_EQUAL(flow_apply(device_cmd("b", "ip=1\n", 2)), -EINVAL); /* the same plug */
	CU_ASSERT_EQUAL(flow_apply(device_cmd("b", "ip=2\n", 1 << 9)), -ENOENT);
	CU_ASSERT_EQUAL(flow_apply(device_cmd("b", "ip=2\n", 6)), -EINVAL); /* two nodes, no plugs */
	cmd = device_cmd("b", "ip=2\n", 6);
	strcpy(cmd->device.plugs[1], "1");
	strcpy(cmd->device.plugs[2], "2");
	cmd->device.level = 10;
	CU_ASSERT_EQUAL(flow_apply(cmd), -EBADMSG);
	cmd->device.level = 9;
	CU_ASSERT_EQUAL(flow_apply(cmd), 0);
	CU_ASSERT_EQUAL(flow_apply(flow_cmd(CORE_CMD_DEVICE_REMOVE, "a")), 0);
	CU_ASSERT_EQUAL(flow_apply(flow_cmd(CORE_CMD_DEVICE_REMOVE, "a")), -ENOENT);
	CU_ASSERT_EQUAL(flow_apply(flow_cmd(CORE_CMD_DEVICE_TEST, "b")), 0);
	uint64_t job = ans.job;

	tests_answer(1);
	CU_ASSERT_EQUAL(core_job_find(&st, job)->state, CORE_JOB_DONE);
}

/* Before its level the state's bytes are what they were. */
static void old_snapshots(void)
{
	static uint8_t before[1 << 20], after[1 << 20];
	static struct core_state copy;
	long len;

	lose_host(1);
	len = core_snapshot_encode(&st, after, sizeof(after));
	CU_ASSERT_EQUAL(core_snapshot_decode(&copy, after, (size_t)len), 0);
	CU_ASSERT_EQUAL(copy.device_count, 1);
	CU_ASSERT_TRUE(core_power_can(&copy, host));
	st.level = CORE_LEVEL_R1;
	len = core_snapshot_encode(&st, before, sizeof(before));
	memset(st.devices, 0, sizeof(st.devices));
	memset(st.power, 0, sizeof(st.power));
	st.device_count = 0;
	CU_ASSERT_EQUAL(core_snapshot_encode(&st, after, sizeof(after)), len);
	CU_ASSERT_EQUAL(memcmp(before, after, (size_t)len), 0);
	CU_ASSERT_EQUAL(flow_apply(device_cmd("c", "ip=3\n", 1)), -EOPNOTSUPP);
}

UNIT_MAIN("core_power", { "a power off ends the hold", off_ends_the_hold }, { "a power off proves", off_proves },
	  { "what is no proof", no_proof }, { "a node that is back", not_when_it_is_back },
	  { "off before the loss is known", off_before_the_loss_is_known }, { "an operator asks", an_operator_asks },
	  { "... and no other node is left", nobody_is_left_to_do_it }, { "devices", devices }, { "old snapshots", old_snapshots })
