/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See routines.h. */
#include "clusterd/protect/routines.h"

#include <string.h>

#include "clusterd/daemon.h"
#include "clusterd/host/host.h"
#include "clusterd/protect/proposals.h"
#include "clusterd/protect/upkeep_schedule.h"
#include "common/cl_cleanup.h"

#define CLOCK_SKEW_MS 900000u

/* A time in the future is that of a clock that was wrong. */
static uint64_t started_ms(const struct cd_routine_turn *turn)
{
	return turn->last && turn->last->started_ms < turn->now_ms + CLOCK_SKEW_MS
		       ? turn->last->started_ms
		       : 0;
}

/* An NBD target has exports only for VMs. */
bool cd_job_has_configuration(const struct core_state *st, const struct core_protect *job)
{
	const struct core_protect *target =
		core_protect_find(st, CORE_PROTECT_TARGET, job->storage, NULL);

	return st->level >= CORE_LEVEL_R4 && !job->no_configuration && target &&
	       strncmp(target->place, "nbd", 3) != 0;
}

static uint64_t configuration_due_ms(const struct cd_routine_turn *turn)
{
	return cd_routine_at(turn, turn->subject->place);
}

static const struct cd_routine routines[] = {
	{ "prune", CORE_WORK_PRUNE, CORE_PROTECT_TARGET, "prune", cd_upkeep_prune_due_ms, 6 * 3600,
	  cd_target_is_pruned },
	{ "object-lock", CORE_WORK_PRUNE, CORE_PROTECT_TARGET, "object-lock", cd_upkeep_lock_due_ms,
	  CD_RETRY_S, cd_target_has_object_lock },
	{ "verify", CORE_WORK_CHECK, CORE_PROTECT_TARGET, "backup-target-verify",
	  cd_upkeep_verify_due_ms, 24 * 3600, cd_target_is_repository },
	{ "copy", CORE_WORK_COPY, CORE_PROTECT_JOB, "backup-target-copy", cd_upkeep_copy_due_ms,
	  CD_RETRY_S, cd_job_has_copy },
	{ "configuration", CORE_WORK_CONFIGURATION, CORE_PROTECT_JOB, "backup-job-run",
	  configuration_due_ms, CD_RETRY_S, cd_job_has_configuration },
	{ 0 },
};

const struct cd_routine *cd_routine_find(const char *name)
{
	for (const struct cd_routine *r = routines; r->name; r++)
		if (!strcmp(r->name, name))
			return r;
	return NULL;
}

bool cd_run_is_due(const struct cd_routine_turn *turn, uint64_t due_ms, uint32_t retry_s)
{
	const struct core_protect *last = turn->last;

	if (!due_ms || due_ms > turn->now_ms || (last && last->state == CORE_PROTECT_COPYING))
		return false;
	if (!last || started_ms(turn) < due_ms)
		return true;
	if (last->state == CORE_PROTECT_WAITING)
		retry_s = CD_RETRY_S;
	return last->state != CORE_PROTECT_OK && retry_s &&
	       turn->now_ms >= last->reported_ms + 1000ull * retry_s;
}

/* Not every node has the CA's key. */
static uint8_t ca_holder(const struct core_state *st, uint8_t preferred)
{
	for (uint8_t id = 1; id <= CL_NODES_MAX && !st->nodes[preferred].certs.ca_key; id++)
		if (st->nodes[id].certs.ca_key && st->nodes[id].state == CORE_NODE_UP)
			return id;
	return preferred;
}

struct core_command *cd_run_command(const struct cd *cd, const struct core_protect *key,
				    uint8_t work, const json_t *request)
{
	const struct core_protect *last =
		core_protect_find(cd_state(cd), key->kind, key->name, key->other);
	CL_CLEANUP_FREE struct core_command *cmd = cd_protect_command(cd, CORE_PROTECT_RUN, key);

	cmd->protect.session = last ? last->session : 0;
	cmd->generation = work;
	if (work == CORE_WORK_CONFIGURATION)
		cmd->node = ca_holder(cd_state(cd), cmd->node);
	if (json_dumpb(request, cmd->text, sizeof(cmd->text) - 1, JSON_COMPACT) >=
	    sizeof(cmd->text))
		return NULL;
	return cl_steal_ptr(cmd);
}

static bool applies(const struct core_state *st, const struct cd_routine *r,
		    const struct core_protect *subject)
{
	return subject && subject->kind == r->kind && (!r->applies || r->applies(st, subject));
}

static void routine_keep(struct cd *cd, const struct cd_routine *r,
			 const struct core_protect *subject, uint64_t now_ms)
{
	const struct core_state *st = cd_state(cd);
	const struct cd_routine_turn turn = {
		.st = st,
		.subject = subject,
		.last = core_protect_find(st, CORE_PROTECT_ROUTINE, subject->name, r->name),
		.now_ms = now_ms,
	};
	json_auto_t *request = NULL;
	struct core_protect key;

	if (!cd_run_is_due(&turn, r->due_ms(&turn), r->retry_s))
		return;
	request = json_pack("{s:s s:s s:b}", "do", r->verb, "name", subject->name, "scheduled", 1);
	core_protect_init(&key, CORE_PROTECT_ROUTINE, subject->name, r->name);
	cd_keeper_submit(cd, cd_run_command(cd, &key, r->work, request));
}

void cd_routines_keep(struct cd *cd, const struct core_protect *p, uint64_t now_ms)
{
	const struct core_state *st = cd_state(cd);
	const struct cd_routine *r;

	if (st->level < CORE_LEVEL_R4)
		return;
	for (r = routines; r->name; r++)
		if (applies(st, r, p))
			routine_keep(cd, r, p, now_ms);
	r = p->kind == CORE_PROTECT_ROUTINE ? cd_routine_find(p->other) : NULL;
	if (r && p->state != CORE_PROTECT_COPYING &&
	    !applies(st, r, core_protect_find(st, r->kind, p->name, NULL)))
		cd_keeper_propose(cd, CORE_PROTECT_DELETE, p);
}
