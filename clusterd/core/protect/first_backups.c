/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See first_backups.h. */
#include "clusterd/core/protect/first_backups.h"

#include "clusterd/core/internal.h"
#include "clusterd/core/protect/syntax.h"

static bool is_first(const struct core_protect *p)
{
	return p->kind == CORE_PROTECT_BACKUP && p->state == CORE_PROTECT_COPYING && !p->point_ms;
}

static bool deduplicates(const struct core_state *st, const char *job_name)
{
	const struct core_protect *job = core_protect_find(st, CORE_PROTECT_JOB, job_name, NULL);
	const struct core_protect *target =
		job ? core_protect_find(st, CORE_PROTECT_TARGET, job->storage, NULL) : NULL;

	return target && core_repository_location(target->place);
}

const struct core_job *core_backup_awaited(const struct core_state *st, const struct core_job *task,
					   uint64_t wall_ms)
{
	const struct core_protect *own = st->protects, *end = own + st->protect_count;

	while (own < end && !(is_first(own) && own->session == task->id))
		own++;
	if (own == end || !deduplicates(st, own->other))
		return NULL;
	for (const struct core_protect *p = st->protects; p < end; p++) {
		const struct core_job *earlier;

		if (!is_first(p) || p->session >= task->id || !core_str_equal(p->other, own->other))
			continue;
		earlier = core_job_find(st, p->session);
		if (earlier && earlier->state == CORE_JOB_RUNNING &&
		    wall_ms < earlier->started_ms + CORE_FIRST_BACKUP_LEAD_MS)
			return earlier;
	}
	return NULL;
}
