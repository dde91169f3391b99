/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A drill whose worker tries anything at any time, among operators who start VMs and nodes that
 * fail.  Whatever the worker does, the core must keep it away from other VMs.
 */
#include <stdio.h>

#include "clusterd/core/internal.h"
#include "clusterd/core/protect/runs.h"
#include "tests/sim/protect/site_flow.h"
#include "tests/sim/protect/volume.h"

static struct world {
	bool consent, idle, has_witnessless_pair;
	unsigned names, boots;
	uint8_t lost;
} world;

static struct core_command *drill_cmd(uint8_t what)
{
	const struct core_job *task = core_job_find(site, st.drill.task);
	struct core_command *cmd = flow_cmd(CORE_CMD_DRILL, "demo");

	cmd->level = what;
	cmd->node = task && task->state == CORE_JOB_RUNNING ? task->node : 2;
	cmd->generation = st.drill.task;
	return cmd;
}

static void drill_start(void)
{
	struct core_command *cmd = drill_cmd(CORE_DRILL_START);
	const bool consent = pick(4), idle = pick(4);

	cmd->drill.options.steps = 1u << CORE_DRILL_EVICT;
	cmd->drill.options.idle[0] = idle;
	cmd->force = consent;
	if (flow_apply(cmd))
		return;
	world.consent = consent;
	world.idle = idle;
}

static void order_give(uint8_t what)
{
	struct core_command *cmd = drill_cmd(what);

	cmd->drill.item.step = CORE_DRILL_EVICT;
	(void)snprintf(cmd->drill.item.node, CL_NAME_MAX, "n%u", 1 + pick(2));
	flow_apply(cmd);
}

static void result_give(uint8_t step, uint8_t finding)
{
	struct core_command *cmd = drill_cmd(CORE_DRILL_RESULT);

	cmd->drill.item.step = step;
	cmd->drill.item.finding = finding;
	cmd->drill.item.figures[CORE_FIGURE_WRITES] = pick(8);
	(void)snprintf(cmd->drill.item.node, CL_NAME_MAX, "n%u", 1 + pick(3));
	flow_apply(cmd);
}

static void drill_end(void)
{
	const struct core_job *task = core_job_find(site, st.drill.task);
	struct core_command *cmd;

	if (st.drill.state != CORE_DRILL_RUNNING || !task)
		return;
	result_give(CORE_DRILL_CHECKER, CORE_FOUND_NONE);
	result_give(CORE_DRILL_EVICT, CORE_FOUND_NONE);
	for (unsigned step = 0; step <= CORE_DRILL_EVICT; step += CORE_DRILL_EVICT) {
		cmd = drill_cmd(CORE_DRILL_FINISH);
		cmd->drill.item.step = (uint8_t)step;
		flow_apply(cmd);
	}
	cmd = flow_cmd(CORE_CMD_TASK, "");
	cmd->task = (struct core_task_command){ .id = task->id,
						.action = CORE_TASK_DONE,
						.node = task->node };
	flow_apply(cmd);
	for (unsigned i = 0; st.drill.state == CORE_DRILL_PASSED && i < st.drill.item_count; i++)
		expect(st.drill_items[i].finding == CORE_FOUND_NONE &&
			       st.drill_items[i].figures[CORE_FIGURE_WRITES],
		       "a drill passes with an item that was not tested");
}

/* A user creates a VM between the worker's claim and its own creation. */
static void guest_create(void)
{
	struct core_command *cmd = drill_cmd(CORE_DRILL_CLAIM);
	char name[CL_NAME_MAX];

	(void)snprintf(name, sizeof(name), "drill-%u", ++world.names);
	memcpy(cmd->name, name, sizeof(name));
	if (flow_apply(cmd))
		return;
	flow_apply(flow_vm_cmd("drill-mine", 64));
	flow_create(flow_vm_cmd(name, 64));
	expect(flow_vm("drill-mine") && !flow_vm("drill-mine")->test_task,
	       "a user's VM has become a guest");
	flow_apply(flow_cmd(CORE_CMD_VM_DELETE, "drill-mine"));
}

/* As the keeper does once the drill has ended. */
static void guests_reap(void)
{
	for (uint16_t i = 0; st.drill.state != CORE_DRILL_RUNNING && i < st.vm_count; i++) {
		struct core_command *cmd = flow_cmd(CORE_CMD_PROTECT, st.vms[i].config.name);

		core_protect_init(&cmd->protect, CORE_PROTECT_TEST, cmd->name, "");
		cmd->level = CORE_PROTECT_TEST_END;
		cmd->node = 2;
		if (st.vms[i].state != CORE_VM_UNUSED)
			flow_apply(cmd);
	}
}

static void node_toggle(void)
{
	if (world.lost) {
		flow_return(world.lost, (uint8_t)(10 + ++world.boots));
		world.lost = 0;
	} else if (!world.has_witnessless_pair) {
		world.lost = (uint8_t)(1 + pick(3));
		flow_lose(world.lost);
	}
}

static void invariants_check(void)
{
	const struct core_job *task = core_job_find(site, st.drill.task);

	expect(flow_web(), "a drill has deleted a user's VM");
	if (st.drill.state == CORE_DRILL_RUNNING)
		expect(task && task->state == CORE_JOB_RUNNING && core_node_ok(site, task->node),
		       "a drill has no worker");
	if (wrong || !core_drill_disrupts(site))
		return;
	expect(!flow_web()->copies, "a user's VM runs during a disruptive step");
	expect(world.consent, "a disruptive step runs without consent");
	expect(world.idle, "a disruptive step runs on a LUN with other data");
	expect(!world.has_witnessless_pair, "a step takes a node that the quorum needs");
}

static void act(void)
{
	const unsigned what = pick(20);

	if (what < 2)
		drill_start();
	else if (what < 10)
		order_give(what < 6 ? CORE_DRILL_PREPARE : CORE_DRILL_GO);
	else if (what < 11)
		result_give(CORE_DRILL_EVICT, pick(2) ? CORE_FOUND_NONE : CORE_FOUND_REFUSED);
	else if (what < 15)
		flow_apply(flow_cmd(what < 13 ? CORE_CMD_VM_START : CORE_CMD_VM_STOP, "web"));
	else if (what < 16)
		guest_create();
	else if (what < 17)
		drill_end();
	else if (what < 18 || world.lost)
		node_toggle();
}

void drill_run(void)
{
	site = &sites[0];
	world = (struct world){ .has_witnessless_pair = !pick(8) };
	flow_cluster();
	st.nodes[3].voter = !world.has_witnessless_pair;
	for (unsigned turn = 0; turn < 150 && !wrong; turn++) {
		act();
		invariants_check();
		guests_reap();
		flow_settle(0);
		invariants_check();
	}
	expect(wrong || flow_snapshot(&sites[1]) == 0, "the snapshot does not keep the drill");
}
