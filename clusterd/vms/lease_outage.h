/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * For vmm-lease: keeps a VM alive while sanlock cannot renew its lockspace
 * (docs/design/fencing.md#sanlock).
 */
#ifndef CD_LEASE_OUTAGE_H
#define CD_LEASE_OUTAGE_H

#include <limits.h>
#include <stdbool.h>
#include <sys/types.h>

/* While the lease device's path with this suffix exists, the log lets VMs run without their leases.
 */
#define CD_LEASE_WAIVER ".waived"

struct sanlk_resource;

struct cd_lease_outage {
	int sock;			 /* registered with sanlock */
	pid_t vmm;			 /* target of signals, as for kill() */
	char control[PATH_MAX];		 /* the vmm's control socket */
	struct sanlk_resource *released; /* with its version; NULL: no outage is in progress */
	bool frozen, waived;
	bool stopped;	 /* the vmm was sent SIGSTOP */
	bool reacquired; /* only the vmm's confirmation is missing */
};

/* Pauses the VM, then releases its lease.  False: there is no lease to resume with; kill the VM. */
bool cd_lease_outage_begin(struct cd_lease_outage *outage);
/*
 * One attempt to reacquire the lease and resume the VM; on success outage->released is NULL.
 * False: another host has held the lease in the meantime; kill the VM.
 */
bool cd_lease_outage_retry(struct cd_lease_outage *outage);

#endif
