/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The one table of recurring tasks of targets and jobs. core/protect/runs.h records their runs. */
#ifndef CD_PROTECT_ROUTINES_H
#define CD_PROTECT_ROUTINES_H

#include <jansson.h>

#include "clusterd/core/protect/runs.h"

struct cd;

#define CD_RETRY_S 900u

struct cd_routine_turn {
	const struct core_state *st;
	const struct core_protect *subject; /* the target or job */
	const struct core_protect *last;    /* the record of the last run, or NULL */
	uint64_t now_ms;
};

struct cd_routine {
	const char *name;
	uint8_t work;	  /* enum core_work */
	uint8_t kind;	  /* of the subject: CORE_PROTECT_TARGET or CORE_PROTECT_JOB */
	const char *verb; /* the task gets {"do": verb, "name": the subject, "scheduled": true} */
	/* A run is due unless one has started since the returned time. 0: not scheduled. */
	uint64_t (*due_ms)(const struct cd_routine_turn *turn);
	uint32_t retry_s; /* after a failure; 0: when the next run is due */
	/* False: the subject has no such task, so a record of one is deleted. NULL: true. */
	bool (*applies)(const struct core_state *st, const struct core_protect *subject);
};

/* Two ways to write due_ms(). */
uint64_t cd_routine_every(const struct cd_routine_turn *turn, uint32_t period_s);
uint64_t cd_routine_at(const struct cd_routine_turn *turn, const char *schedule);

const struct cd_routine *cd_routine_find(const char *name);
/* An interrupted run is repeated after CD_RETRY_S. */
bool cd_run_is_due(const struct cd_routine_turn *turn, uint64_t due_ms, uint32_t retry_s);
/* Starts the run that `key` names; free() it. NULL: the request is too long. */
struct core_command *cd_run_command(const struct cd *cd, const struct core_protect *key,
				    uint8_t work, const json_t *request);
bool cd_job_has_configuration(const struct core_state *st, const struct core_protect *job);
/* For each target, job and record of a routine, on the node that keeps the schedules. */
void cd_routines_keep(struct cd *cd, const struct core_protect *p, uint64_t now_ms);

#endif
