/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See effect_watch.h.  A cancellation is repeated, because it can overtake the effect's request. */
#include "clusterd/effects/effect_watch.h"

#include <stdlib.h>
#include <string.h>

#include "clusterd/daemon.h"
#include "clusterd/effects/effect.h"
#include "clusterd/host/host.h"
#include "clusterd/vms/vmproc.h"
#include "clusterd/volumes/csvd.h"
#include "common/cl_cleanup.h"

#define ROUND_MS 1000u
#define CALL_MS	 5000

struct query {
	struct cd_job job;
	struct cd *cd;
	struct core_effect effect;
	uint64_t task;
	char vm[CL_NAME_MAX];
	bool cancel;
	unsigned percent; /* of the effect's file */
};

static struct {
	struct cd_pool *pool; /* the effects may occupy every other thread */
	unsigned queries;
	uint64_t next_ms;
} watch;

static void query_run(struct cd_job *job)
{
	struct query *q = (struct query *)job;
	CL_CLEANUP_FREE char *error = NULL;
	json_auto_t *result = NULL;

	if (q->effect.kind == CORE_FX_VM_SAVE)
		(void)cd_vmproc_call(q->vm, "save-cancel", NULL, CALL_MS, &result, &error);
	else
		(void)cd_csvd_call("file-poll",
				   json_pack("{s:I s:b}", "tag", (json_int_t)q->effect.id, "cancel",
					     q->cancel),
				   CALL_MS, &result, &error);
	q->percent = (unsigned)json_integer_value(json_object_get(result, "percent"));
}

/* A new VM and a checkpoint write one file for each disk; each disk counts the same. */
static uint8_t task_percent(const struct core_vm *vm, const struct query *q)
{
	if (q->effect.kind == CORE_FX_DISK_GROW || q->effect.disk >= vm->config.disk_count)
		return (uint8_t)q->percent;
	return (uint8_t)((100u * q->effect.disk + q->percent) / vm->config.disk_count);
}

static void reported(struct cd *cd, void *arg, int err, const struct core_answer *answer)
{
	watch.queries--;
}

static void query_done(struct cd_job *job)
{
	CL_CLEANUP_FREE struct query *q = (struct query *)job;
	const struct core_state *st = cd_state(q->cd);
	const struct core_job *task = core_effect_task(st, &q->effect);
	CL_CLEANUP_FREE struct core_command *cmd = NULL;
	uint8_t percent;

	watch.queries--;
	if (!q->percent || !task || task->id != q->task || task->parts > 1)
		return;
	percent = task_percent(&st->vms[q->effect.vm], q);
	cmd = percent > task->progress ? calloc(1, sizeof(*cmd)) : NULL;
	if (!cmd)
		return;
	cmd->kind = CORE_CMD_TASK;
	cmd->task = (struct core_task_command){ .id = task->id,
						.action = CORE_TASK_PROGRESS,
						.progress = percent };
	watch.queries++;
	cd_host_command(q->cd, cmd, 0, reported, NULL);
}

static void merge_report(struct cd *cd, struct cd_effect *fx)
{
	CL_CLEANUP_FREE struct core_command *cmd =
		cd_merge_watch_poll(&fx->merge, cd_state(cd), &fx->effect);

	if (!cmd)
		return;
	watch.queries++;
	cd_host_command(cd, cmd, 0, reported, NULL);
}

bool cd_effect_watch_due(void)
{
	if (watch.queries || cd_now_ms() < watch.next_ms)
		return false;
	watch.next_ms = cd_now_ms() + ROUND_MS;
	return true;
}

void cd_effect_watch(struct cd *cd, struct cd_effect *fx)
{
	const struct core_job *task = core_effect_task(cd_state(cd), &fx->effect);
	bool cancel = core_effect_interrupted(cd_state(cd), &fx->effect);
	uint8_t kind = fx->effect.kind;
	struct query *q;

	atomic_store(&fx->interrupted, cancel);
	if (cancel &&
	    kind == CORE_FX_DISK_COPY) /* ends as one that is no longer wanted, with FAILED */
		atomic_store(&fx->cancelled, true);
	if (fx->merge.page && !atomic_load(&fx->cancelled))
		merge_report(cd, fx);
	if (kind == CORE_FX_DISK_MERGE || kind == CORE_FX_VM_MERGE || kind == CORE_FX_DISK_COPY)
		return; /* their threads read the flag */
	if (!cancel && (!task || task->parts > 1 || kind == CORE_FX_VM_SAVE))
		return;
	if (!watch.pool && cd_pool_new(cd->calls, 1, &watch.pool) < 0)
		return;
	q = malloc(sizeof(*q));
	if (!q)
		return;
	*q = (struct query){ .job = { .run = query_run, .done = query_done },
			     .cd = cd,
			     .effect = fx->effect,
			     .task = task ? task->id : 0,
			     .cancel = cancel };
	memcpy(q->vm, fx->vm.name, sizeof(q->vm));
	watch.queries++;
	cd_pool_submit(watch.pool, &q->job);
}
