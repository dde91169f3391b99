/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Recurring tasks other than a VM's backup: routines and restore tests, from CORE_LEVEL_R4 on.
 * One record holds the last run. It changes in the entries that start and end the task, so a run
 * is neither repeated nor forgotten when another node takes over the schedules.
 *
 *   COPYING  the task `session` runs since started_ms
 *   OK       the task has succeeded at point_ms
 *   ERROR    the task has failed at reported_ms; with a `warning`, a test was inconclusive
 *   WAITING  the task was interrupted, which says nothing about the backups
 */
#ifndef CLUSTERD_CORE_PROTECT_RUNS_H
#define CLUSTERD_CORE_PROTECT_RUNS_H

#include "clusterd/core/core.h"

#define CORE_RESTORE_TESTS_MAX 2u
#define CORE_RESTORE_TEST      "restore-test" /* the tag and the switch of a test VM */
#define CORE_REPORT_ROUTINE    "report"

/* run_start.c: CORE_PROTECT_RUN. The command's `session` is that of the run before, or 0. */
void core_run_start(struct core_state *st, const struct core_command *cmd, struct core_answer *ans);

/* runs.c */
/* The record of that task while the task runs, or NULL. */
struct core_protect *core_run_of(const struct core_state *st, uint64_t task);
/* Records the result of a task that has ended. */
void core_run_end(struct core_state *st, const struct core_job *task);
/* Records that the task will have no result. */
void core_run_interrupt(struct core_state *st, const struct core_job *task, const char *why);
void core_daily_report(struct core_state *st, const struct core_command *cmd,
		       struct core_answer *ans);
/* day: local days since 1970. */
bool core_daily_report_is_due(const struct core_state *st, uint64_t day);
/* Tests that run, or whose VM still exists. */
unsigned core_restore_tests(const struct core_state *st);

/* test_vms.c: a VM gets its test_task when a restore test or a drill creates it, and never later.
 */
/* CORE_PROTECT_TEST_END: ends the test, and takes the next step in deleting its VM. */
void core_test_vm_end(struct core_state *st, const struct core_command *cmd,
		      struct core_answer *ans);

#endif
