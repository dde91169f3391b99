/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An NBD export, while its node is cut off and users delete checkpoints. No checkpoint may go while
 * the worker has its lease, and the export's own must go in the end.
 */
#include "clusterd/core/protect/export.h"
#include "tests/sim/protect/site_flow.h"
#include "tests/sim/protect/volume.h"

#define POINT	  CORE_EXPORT_PREFIX "10809-1-1"
#define NOTICE_MS 30000u /* at most, until a node that is cut off knows that it has no quorum */

static bool checkpoint_change(uint8_t kind, const char *name)
{
	struct core_command *cmd = flow_cmd(kind, "web");
	bool done;

	memcpy(cmd->target, name, strlen(name) + 1);
	done = flow_apply(cmd) == 0;
	flow_settle(0);
	return done;
}

static uint64_t task_act(uint8_t what, uint64_t id, uint8_t node)
{
	struct core_command *cmd = flow_cmd(CORE_CMD_TASK, id ? "" : "web");

	cmd->task = (struct core_task_command){
		.id = id, .action = what, .work = id ? 0 : CORE_WORK_NBD_EXPORT, .node = node
	};
	return flow_apply(cmd) ? 0 : ans.job;
}

/* A user, or clusterd's keeper. */
static bool somebody_deletes(void)
{
	if (pick(2))
		return checkpoint_change(CORE_CMD_CHECKPOINT_DELETE, pick(2) ? POINT : "older");
	return core_export_is_over(site, flow_vm("web"), flow_wall_ms) &&
	       checkpoint_change(CORE_CMD_CHECKPOINT_DELETE, POINT);
}

static void time_pass(uint64_t duration_ms, uint64_t lease_end_ms)
{
	for (const uint64_t end_ms = flow_wall_ms + duration_ms; flow_wall_ms < end_ms;
	     flow_wall_ms += 1 + pick(8000))
		expect(!somebody_deletes() || flow_wall_ms >= lease_end_ms,
		       "a merge changes what an export still sends");
}

void exports_run(void)
{
	uint64_t task, lease_end_ms = 0;
	uint8_t node;

	site = &sites[0];
	flow_wall_ms = 1ul << 40;
	flow_cluster();
	node = flow_vm("web")->node;
	checkpoint_change(CORE_CMD_CHECKPOINT_CREATE, "older");
	task = task_act(CORE_TASK_START, 0, node);
	expect(task && checkpoint_change(CORE_CMD_CHECKPOINT_CREATE, POINT),
	       "an export does not start");
	if (pick(2))
		task_act(CORE_TASK_CANCEL, task, node);
	time_pass(pick(20000), UINT64_MAX);
	if (pick(3)) {
		lease_end_ms = flow_wall_ms + pick(NOTICE_MS) + CORE_EXPORT_LEASE_MS;
		flow_lose(node);
		flow_settle(0);
		time_pass(pick(20000), lease_end_ms);
		if (pick(2))
			flow_return(node, 9);
	} else {
		task_act(CORE_TASK_FAILED, task, node);
	}
	time_pass(2ul * CORE_EXPORT_GRACE_MS, lease_end_ms);
	expect(!core_export_checkpoint(flow_vm("web")), "an export's checkpoint remains");
}
