/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Proposes a command after a worker has found free names for the files that clusterd has named. */
#include <stdlib.h>

#include "clusterd/requests/request.h"
#include "clusterd/system/free_name.h"

struct naming {
	struct cd_job job;
	struct cd *cd;
	struct cd_ipc_call *call;
	struct core_command *cmd;
	bool generated[CORE_DISKS_MAX], plan;
};

static void naming_run(struct cd_job *job)
{
	struct naming *n = (struct naming *)job;
	struct core_vm_config *vm = core_spec(&n->cmd->vm);

	for (uint8_t i = 0; i < vm->disk_count; i++)
		if (n->generated[i])
			cd_free_name_choose(n->cmd->volume_names[i], vm, vm->disks[i].path);
}

static void naming_done(struct cd_job *job)
{
	struct naming *n = (struct naming *)job;

	if (n->plan)
		cd_request_plan(n->cd, n->call, n->cmd);
	else
		cd_request_propose(n->cd, n->call, n->cmd);
	free(n->cmd);
	free(n);
}

void cd_request_propose_generated(struct cd *cd, struct cd_ipc_call *call, struct core_command *cmd,
				  const bool generated[CORE_DISKS_MAX], bool plan)
{
	struct naming *n = malloc(sizeof(*n));

	if (!n)
		abort();
	*n = (struct naming){ .job = { .run = naming_run, .done = naming_done },
			      .cd = cd,
			      .call = call,
			      .cmd = cmd,
			      .plan = plan };
	/* A client's text becomes part of a path only if it names a volume; the core refuses
	 * others. */
	for (uint8_t i = 0; i < cmd->vm.disk_count; i++)
		n->generated[i] =
			generated[i] && core_volume_find(cd_state(cd), cmd->volume_names[i], NULL);
	cd_pool_submit(cd->work, &n->job);
}
