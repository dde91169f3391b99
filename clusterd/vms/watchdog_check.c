/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * watchdog-check: wdmd runs it every ten seconds, and lets the watchdog reset the node when it has failed for a minute.
 *
 * It fails while the node's lease is over and a VM has a vCPU that is not parked, and does not say that it is frozen: then the
 * vmm's guard does not run (docs/design/fencing.md#sanlock).  A vmm that merely does not answer is no reason: in a long
 * outage, one that is starting or exiting waits for its storage beside healthy frozen VMs.  Only VMs that hold a lease of sanlock's count, so
 * `cluster set --sanlock 0` turns it off.
 *
 * Never fails because it could not look: a reset ends every VM of the node, and no proof depends on this one.
 */
#include <stdio.h>
#include <stdlib.h>

#include "clusterd/system/exec.h"
#include "clusterd/vms/lease_page.h"
#include "clusterd/vms/presence.h"
#include "clusterd/vms/vcpu_activity.h"
#include "clusterd/vms/vmproc.h"

#define ASK_MS 3000

/* 1: the VM may be executing. */
static int vm_look(void *arg, const char *name)
{
	pid_t pid = cd_presence_process(name);
	json_t *status = NULL;
	char *error = NULL;
	bool frozen;
	int rc;

	if (pid <= 0 || cd_exec_look(pid, "vmm-lease") != 1 || !cd_vcpu_activity_has(arg, pid))
		return 0;
	rc = cd_vmproc_call(name, "status", NULL, ASK_MS, &status, &error);
	frozen = json_is_true(json_object_get(status, "frozen"));
	json_decref(status);
	free(error);
	if (frozen || (rc < 0 && cd_vmproc_own_trouble(rc)))
		return 0;
	fprintf(stderr, "the node's lease has expired, and VM %s is not frozen: the watchdog resets this node within a minute\n", name);
	return 1;
}

int main(void)
{
	static struct cd_vcpu_activity activity;

	if (cd_lease_page_holds() != 0)
		return EXIT_SUCCESS;
	cd_vcpu_activity_read(&activity);
	return cd_presence_each(vm_look, &activity) == 1 ? EXIT_FAILURE : EXIT_SUCCESS;
}
