/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A job's first backups to a repository take turns. VMs from one image have the same chunks, and
 * backups that run at the same time would each send and store them.
 */
#ifndef CLUSTERD_CORE_PROTECT_FIRST_BACKUPS_H
#define CLUSTERD_CORE_PROTECT_FIRST_BACKUPS_H

#include "clusterd/core/core.h"

/* Enough for an operating system. A huge or hanging backup delays the others no longer. */
#define CORE_FIRST_BACKUP_LEAD_MS 3600000u

/* An earlier task that must end before the worker of this one starts, or NULL. */
const struct core_job *core_backup_awaited(const struct core_state *st, const struct core_job *task,
					   uint64_t wall_ms);

#endif
