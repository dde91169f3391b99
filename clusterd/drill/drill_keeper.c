/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Starts scheduled drills and this node's agent, and reports changes of its firmware. */
#include <string.h>
#include <time.h>

#include "clusterd/daemon.h"
#include "clusterd/drill/drill.h"
#include "clusterd/host/host.h"
#include "clusterd/protect/calendar.h"
#include "clusterd/protect/keeper.h"
#include "clusterd/system/meters.h"
#include "clusterd/system/node_file.h"
#include "clusterd/system/paths.h"
#include "clusterd/system/unconfined.h"
#include "clusterd/tasks/workers.h"
#include "common/cl_cleanup.h"
#include "common/cl_time.h"

#define PASS_MS		  1000u
#define AGENT_START_MS	  10000u
#define FIRMWARE_MS	  600000u
#define FIRMWARE_RETRY_MS 20000u
#define SCHEDULE_MS	  10000u

static struct keeper {
	struct cd_job job;
	struct cd *cd;
	bool busy, runs; /* while busy, the next four are the worker's */
	json_t *luns;	 /* not NULL: the firmware is read */
	uint64_t digest, agent_ms;
	bool is_tidy;
	uint64_t pass_ms, firmware_ms, schedule_ms, task;
} keeper;

json_t *cd_drill_journal(void)
{
	struct cd_measured downtime;
	char path[CD_PATH_MAX];

	cd_path(path, sizeof(path), CD_DIR_STATE, CD_DRILL_JOURNAL);
	cd_histogram_get(CD_HISTOGRAM_DOWNTIME, &downtime);
	return json_pack("{s:b s:o* s:I s:I s:I}", "ok", 1, "journal",
			 json_load_file(path, 0, NULL), "now_ms",
			 (json_int_t)cl_clock_ms(CLOCK_REALTIME), "arrivals",
			 (json_int_t)downtime.count, "downtime_us", (json_int_t)downtime.sum_us);
}

static void agent_keep(void)
{
	char path[CD_PATH_MAX], program[CD_PATH_MAX];
	CL_CLEANUP_CLOSE int fd = -1;

	cd_path(path, sizeof(path), CD_DIR_RUN, CD_DRILL_LOCK);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (cl_now_ms() < keeper.agent_ms || (fd >= 0 && cd_worker_is_alive(fd)))
		return;
	keeper.is_tidy = !keeper.runs;
	if (!keeper.runs) { /* the node was away when the drill ended */
		cd_path(path, sizeof(path), CD_DIR_STATE, CD_DRILL_JOURNAL);
		(void)unlink(path);
		return;
	}
	keeper.agent_ms = cl_now_ms() + AGENT_START_MS;
	cd_path_program(program, sizeof(program), "drill-agent");
	cd_path(path, sizeof(path), CD_DIR_RUN, "drill-agent.log");
	(void)cd_unconfined_start((const char *[]){ program, NULL }, "the drill's agent", path);
}

static void job_run(struct cd_job *job)
{
	json_auto_t *inventory = NULL;

	agent_keep();
	inventory = keeper.luns ? cd_inventory_read("", "", keeper.luns) : NULL;
	/* A LUN that is away would look like a change. */
	keeper.digest = json_is_true(json_object_get(inventory, "complete"))
				? cd_inventory_digest(inventory)
				: 0;
}

static void job_done(struct cd_job *job)
{
	struct cd *cd = keeper.cd;
	const bool known = keeper.digest == cd_state(cd)->drill.firmware[cd->self->id];

	keeper.busy = false;
	if (!keeper.luns)
		return;
	json_decref(cl_steal_ptr(keeper.luns));
	keeper.firmware_ms =
		cl_now_ms() + (keeper.digest && known ? FIRMWARE_MS : FIRMWARE_RETRY_MS);
	if (keeper.digest && !known) {
		struct core_command *cmd = cd_drill_command(cd, CORE_DRILL_FIRMWARE);

		cmd->generation = keeper.digest;
		cd_keeper_submit(cd, cmd);
	}
}

/* A time in the future is that of a clock that was wrong. */
static void schedule_keep(struct cd *cd)
{
	const struct core_drill *d = &cd_state(cd)->drill;
	const time_t now = time(NULL), due = cd_calendar_due(d->schedule, now);
	const time_t last = (time_t)(d->scheduled_ms / 1000);
	struct core_command *cmd;

	keeper.schedule_ms = cl_now_ms() + SCHEDULE_MS;
	if (due <= 0 || (due <= last && last < now + 86400))
		return;
	cmd = cd_drill_command(cd, CORE_DRILL_START_DUE);
	cmd->generation = 1000 * (uint64_t)due;
	cd_keeper_submit(cd, cmd);
}

void cd_drill_keep(struct cd *cd)
{
	const struct core_state *st = cd_state(cd);
	const uint64_t now_ms = cl_now_ms();
	const bool runs = st->drill.state == CORE_DRILL_RUNNING;

	if (keeper.busy || now_ms < keeper.pass_ms || !cd_host_status(cd).open)
		return;
	keeper.pass_ms = now_ms + PASS_MS;
	if (st->drill.schedule[0] && !runs && now_ms >= keeper.schedule_ms &&
	    cd_protect_runner(st, NULL) == cd->self->id)
		schedule_keep(cd);
	if (st->drill.task != keeper.task)
		keeper.firmware_ms = keeper.agent_ms = 0;
	keeper.task = st->drill.task;
	if (!keeper.task || (!runs && keeper.is_tidy && now_ms < keeper.firmware_ms))
		return;
	keeper.job = (struct cd_job){ .run = job_run, .done = job_done };
	keeper.cd = cd;
	keeper.busy = true;
	keeper.runs = runs;
	keeper.luns = now_ms >= keeper.firmware_ms ? cd_inventory_luns(st) : NULL;
	cd_pool_submit(cd->work, &keeper.job);
}
