/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See unapplied.h. */
#include "clusterd/system/unapplied.h"

#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

static const char *const names[CD_UNAPPLIED_KINDS] = {
	[CD_UNAPPLIED_CGROUP] = "the cgroup",
	[CD_UNAPPLIED_MEMORY_MAX] = "the memory limit (memory.max)",
	[CD_UNAPPLIED_TASKS_MAX] = "the process limit (pids.max)",
	[CD_UNAPPLIED_OOM_SCORE] = "the OOM score",
	[CD_UNAPPLIED_CPU] = "the CPU weight, reservation or limit (cgroup v2, cpu controller)",
	[CD_UNAPPLIED_AFFINITY] = "the NUMA binding (CPU affinity)",
};
static atomic_int outcomes[CD_UNAPPLIED_KINDS];

void cd_unapplied_note(enum cd_unapplied setting, int rc)
{
	outcomes[setting] = rc;
}

int cd_unapplied_text(enum cd_unapplied setting, char *out, size_t cap_bytes)
{
	const int rc = outcomes[setting];

	if (rc < 0)
		(void)snprintf(out, cap_bytes, "%s of a VM or worker could not be set: %s",
			       names[setting], strerror(-rc));
	return rc;
}
