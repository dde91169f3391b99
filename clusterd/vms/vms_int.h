/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the files of vms/ keep for the daemon. */
#ifndef CD_VMS_INT_H
#define CD_VMS_INT_H

#include <stdbool.h>

#include "clusterd/daemon.h"
#include "clusterd/vms/freezes.h"
#include "common/cl_types.h"

struct cd_bridge {
	char name[CL_NAME_MAX];
	uint64_t frames, moved_ms; /* that came in from outside, and when the last was seen */
	uint64_t read_ms;	   /* clients_ms of the check that last found a port with a carrier */
};

struct cd_vms {
	struct cd_lease *lease;		/* lease.c */
	struct cd_vm_monitor *monitors; /* monitor_vmm.c */
	struct cd_freezes freezes;	/* freezes.c */
	/* clients.c */
	struct cd_bridge *bridges;
	size_t bridge_count;
	bool clients_reach;
	uint64_t clients_ms; /* when it is looked at next */
};

#endif
