/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which VMs may be executing guest code, according to the kernel.  Asks no vmm. */
#ifndef CD_VCPU_ACTIVITY_H
#define CD_VCPU_ACTIVITY_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "clusterd/vms/vmproc.h"

/* The PID namespaces that have a vCPU thread which is not parked.  Each VM has its own. */
struct cd_vcpu_activity {
	ino_t namespaces[CD_VMPROCS_MAX];
	size_t count;
};

/* Needs root.  A thread that cannot be examined is left out. */
void cd_vcpu_activity_read(struct cd_vcpu_activity *ret_activity);
/* pid: any process of the VM. */
bool cd_vcpu_activity_has(const struct cd_vcpu_activity *activity, pid_t pid);

#endif
