/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Restore tests and daily reports, while proposals of several nodes arrive late and repeatedly. */
#include "clusterd/core/protect/runs.h"
#include "tests/sim/protect/site_flow.h"
#include "tests/sim/protect/volume.h"

static struct core_command *proposal(uint8_t what, const char *name)
{
	struct core_command *cmd = flow_cmd(CORE_CMD_PROTECT, name);

	core_protect_init(&cmd->protect, CORE_PROTECT_TEST, name, "nightly");
	cmd->level = what;
	cmd->node = (uint8_t)(1 + pick(3));
	return cmd;
}

/* Returns the task, or 0. seen: the last run that the proposer knows of. */
static uint64_t test_start(const char *name, uint64_t seen)
{
	struct core_command *cmd = proposal(CORE_PROTECT_RUN, name);

	cmd->generation = CORE_WORK_RESTORE_TEST;
	cmd->protect.session = seen;
	return flow_apply(cmd) ? 0 : ans.job;
}

static void test_end(uint64_t task)
{
	struct core_command *cmd = flow_cmd(CORE_CMD_TASK, "");

	cmd->task =
		(struct core_task_command){ .id = task,
					    .action = pick(2) ? CORE_TASK_DONE : CORE_TASK_FAILED,
					    .node = core_job_find(site, task)->node };
	flow_apply(cmd);
}

static int test_place(const char *name, uint8_t mode, uint64_t task)
{
	struct core_command *cmd = flow_vm_cmd(name, 64);

	cmd->kind = CORE_CMD_VM_PLACE;
	cmd->level = mode;
	cmd->adopt = true;
	cmd->vm.uuid[0] = mode == CORE_PLACE_NEW;
	core_protect_init(&cmd->protect, CORE_PROTECT_INCOMING, name, CORE_RESTORE_TEST);
	cmd->protect.session = task;
	return flow_apply(cmd);
}

/* One step stops a test VM, and the next deletes it. */
static void clean_up(const char *name)
{
	for (unsigned step = 0; step < 2; step++) {
		flow_apply(proposal(CORE_PROTECT_TEST_END, name));
		flow_settle(0);
	}
}

static uint64_t test_play(uint64_t last)
{
	const uint64_t task = test_start("web", last);
	struct core_command *cmd;

	expect(task && !test_place("test", CORE_PLACE_NEW, task), "a test does not start");
	if (wrong)
		return 0;
	flow_settle(0);
	expect(!core_vm_is_unprotected(site, flow_vm("test")), "a test VM counts as unprotected");
	cmd = flow_cmd(CORE_CMD_VM_RENAME, "test");
	memcpy(cmd->target, "mine", 5);
	expect(flow_apply(cmd) != 0, "a user adopts a VM that will be deleted");
	if (pick(2))
		flow_apply(flow_cmd(CORE_CMD_VM_START, "test"));
	flow_settle(0);
	test_place("web", CORE_PLACE_REPLACE, task);
	if (pick(2))
		test_end(task);
	clean_up("web");
	clean_up("test");
	expect(flow_vm("web"), "a test has deleted a user's VM");
	expect(!flow_vm("test") && !core_restore_tests(site), "a test VM remains");
	expect(test_place("test", CORE_PLACE_NEW, task) != 0, "a test that has ended gets a VM");
	expect(!test_start("web", last), "a late proposal repeats a test");
	return task;
}

/* Another node may still be at the day before. */
static void reports_play(void)
{
	for (uint64_t day = 100; day < 104; day++) {
		const uint64_t events = site->trace_total;

		for (unsigned i = 0; i < 4; i++) {
			struct core_command *cmd = proposal(CORE_PROTECT_DAILY_REPORT, "demo");

			cmd->generation = day - (i ? pick(2) : 0);
			flow_apply(cmd);
		}
		expect(site->trace_total == events + 1, "a day has no report, or several");
	}
}

void recurring_run(void)
{
	uint64_t last = 0;

	site = &sites[0];
	flow_cluster();
	flow_apply(flow_cmd(CORE_CMD_VM_STOP, "web"));
	flow_settle(0);
	for (unsigned round = 0; round < 4 && !wrong; round++)
		last = test_play(last);
	expect(test_start("a", 0) && test_start("b", 0) && !test_start("c", 0),
	       "the number of simultaneous tests is not limited to two");
	reports_play();
}
