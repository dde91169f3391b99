/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The disks that a job does not back up, from CORE_LEVEL_R4 on. The job lists their serial numbers,
 * which follow from the VM's UUID and the disk's id. So an exclusion survives a rename, a move and
 * changes to other disks, and never passes to another VM of the same name.
 */
#ifndef CLUSTERD_CORE_PROTECT_EXCLUSIONS_H
#define CLUSTERD_CORE_PROTECT_EXCLUSIONS_H

#include "clusterd/core/core.h"

bool core_job_excludes(const struct core_protect *job, const struct core_vm_config *c,
		       uint8_t index);
/* CORE_PROTECT_EXCLUDE. Also forgets the disks that no longer exist. */
void core_job_exclude(struct core_state *st, const struct core_command *cmd,
		      struct core_answer *ans);

#endif
