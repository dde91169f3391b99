/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The worker's tasks for a repository's upkeep. Each prints one line, or fails with one. */
#ifndef PROTECT_UPKEEP_TASKS_H
#define PROTECT_UPKEEP_TASKS_H

#include <jansson.h>

/* The scheduled prune, or the scheduled extension of the object lock. */
int pr_prune_task(const char *name, const json_t *request);
int pr_verify_task(const char *name, const json_t *request);
/* `backup-target copy`; if scheduled, the request names a job. */
int pr_copy_task(const char *name, const json_t *request);

#endif
