/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How much room there is on the disk of this node's own state: looked at every few seconds, told to the replica. */
#include <stdlib.h>

#include "clusterd/host/host_int.h"
#include "clusterd/system/paths.h"
#include "common/cl_log.h"

struct space_job {
	struct cd_job job;
	struct cd *cd;
	enum core_space before;
	struct cd_space space;
	int rc;
};

static void space_run(struct cd_job *base)
{
	struct space_job *job = (struct space_job *)base;

	job->rc = cd_space_look(cd_path_dir(CD_DIR_STATE), job->before, &job->space);
}

static void space_done(struct cd_job *base)
{
	struct space_job *job = (struct space_job *)base;
	struct cd *cd = job->cd;

	cd->host->space_ms = cd_now_ms() + CD_SPACE_EVERY_MS;
	if (job->rc == 0) {
		if (job->space.space != cd->host->space.space)
			cl_notice("%s: %s: %u %% used, %u MiB free", cd_path_dir(CD_DIR_STATE),
				  job->space.space == CORE_SPACE_NONE ? "no free space" :
				  job->space.space == CORE_SPACE_LOW  ? "nearly full" :
									"free space is available again",
				  job->space.used_percent, job->space.free_mib);
		cd->host->space = job->space;
		if (cd->host->replica)
			replica_space(cd->host->replica, cd_now_ms(), cd->host->space.space,
				      cd->host->space.used_percent, cd->host->space.free_mib);
	}
	free(job);
}

void cd_host_space_keep(struct cd *cd)
{
	struct space_job *job;

	if ((!cd->host->member && !cd->host->no_room) || cd_now_ms() < cd->host->space_ms)
		return;
	job = calloc(1, sizeof(*job));
	if (!job)
		return;
	cd->host->space_ms = UINT64_MAX;
	job->cd = cd;
	job->job = (struct cd_job){ .run = space_run, .done = space_done };
	job->before = cd->host->space.space;
	cd_pool_submit(cd->work, &job->job);
}
