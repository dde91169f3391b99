/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A confined worker's only way to clusterd: a process that passes on what scope.h allows. */
#ifndef CD_TASK_RELAY_H
#define CD_TASK_RELAY_H

#include <jansson.h>

/* Forks the relay and redirects this process's clients to it.  It ends with the caller.  0 or
 * -errno. */
int cd_task_relay_start(const json_t *task);

#endif
