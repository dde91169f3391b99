/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * VM_UPDATE: starts a successor beside a VM's vmm and connects the two, which decide between themselves who has the VM
 * (vmm/control/control_handover.c).  Whichever is left gets the VM's run folder.  That needs nothing that we remember, so a
 * clusterd that was restarted finishes it.
 */
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "clusterd/effects/effect.h"
#include "clusterd/effects/effect_vm.h"
#include "clusterd/system/clock.h"
#include "clusterd/vms/successor.h"
#include "common/cl_cleanup.h"

#define CALL_MS	     15000
#define HAND_OVER_MS 120000 /* more than the old vmm waits for the new one */
#define RUN_MS	     120000

/* The old vmm's answer: 0, or -errno and why. */
static int hand_over(struct cd_effect *fx, char **ret_error)
{
	CL_CLEANUP_CLOSE int ours = -1;
	json_t *result = NULL;
	int pair[2], rc;

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0)
		return -errno;
	ours = pair[0];
	rc = cd_effect_vmm_successor(fx, pair[1]);
	close(pair[1]);
	if (rc == 0)
		rc = cd_vmproc_call_fd(fx->vm.name, &(struct cl_ctl_call){ .verb = "hand-over", .fd = ours, .timeout_ms = HAND_OVER_MS },
				       &result, ret_error);
	json_decref(result);
	return rc;
}

/* Of the vmm that is left: 1 it is the new one and runs, 0 it is the old one or there is none; else the result is set. */
static int left(struct cd_effect *fx, char *words, size_t cap_bytes)
{
	static const char *const up[] = { "running", "paused", NULL };
	struct cd_vm_status status;
	int rc = cd_successor_settle(fx->vm.name, &fx->cancelled, words, cap_bytes);

	if (rc == 0)
		rc = cd_effect_vmm_wait(fx, up, RUN_MS, &status);
	if (rc == -ESRCH)
		return 0;
	if (rc < 0) {
		cd_effect_unknown(fx, "VM %s on node %s: cannot determine which vmm runs the VM: %s", fx->vm.name, fx->self, strerror(-rc));
		return rc;
	}
	fx->result.values[0] = status.downtime_us;
	return status.generation == fx->effect.generation;
}

void cd_effect_vm_update(struct cd_effect *fx)
{
	CL_CLEANUP_FREE char *error = NULL;
	char words[CORE_TEXT_MAX] = "";
	int rc = 0, is_new = left(fx, words, sizeof(words));

	if (is_new == 0) {
		if (!cd_effect_vmm_check(fx))
			return;
		rc = cd_vmproc_same(fx->vm.name, fx->effect.term, CALL_MS);
		rc = rc < 0 ? rc : hand_over(fx, &error);
		is_new = left(fx, words, sizeof(words));
	}
	if (is_new > 0)
		cd_effect_done(fx);
	else if (is_new == 0 && rc == -EBUSY) /* perhaps with a hand-over that was asked before */
		cd_effect_unknown(fx, "node %s: %.140s", fx->self, error ? error : strerror(-rc));
	else if (is_new == 0 && rc == -EOPNOTSUPP)
		cd_effect_failed(fx, -rc, "the running vmm does not support live update; migrate the VM instead");
	else if (is_new == 0)
		cd_effect_failed(fx, rc ? -rc : EIO, "%.180s", rc == -EPIPE && words[0] ? words : error ? error : words[0] ? words : strerror(rc ? -rc : ESRCH));
}
