/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What is wrong with this host.  Reads only.  root: "", or a directory that stands for /. */
#ifndef CD_HEALTH_CHECKS_H
#define CD_HEALTH_CHECKS_H

#include <jansson.h>
#include <stdint.h>

/* The host's memory. */
uint32_t cd_health_memory_mib(void);

/*
 * {connections, iscsi, memory, settings}, each a list of sentences.  A sentence has no figure that
 * changes by itself, because each new text is an entry of the log and a notification.  Worker.
 */
json_t *cd_health_check(const char *root);

#endif
