/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `vm restore --instant` (docs/design/backup.md#instant-restore). */
#ifndef PROTECT_INSTANT_H
#define PROTECT_INSTANT_H

#include "protect/worker/worker.h"

/* begin.c: the task, which defines the VM on incomplete disks and starts it. */
int pr_instant_begin(const char *name, const json_t *request);
/* steer.c: the role `instant`, for as long as this node has a vmm of that VM. */
int pr_instant_steer(const char *name);

#endif
