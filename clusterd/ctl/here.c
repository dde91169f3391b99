/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `vm here`: whether a process of a VM is on this node, and its end, without clusterd.  For a resource agent that must not guess
 * while clusterd does not answer: what it does not know it would have to fence.
 */
#include <errno.h>
#include <poll.h>
#include <string.h>

#include "clusterd/ctl/ctl.h"
#include "clusterd/vms/presence.h"
#include "common/cl_time.h"

#define LOOK_MS 100

int ctl_vm_here(struct ctl *ctl)
{
	const char *name = ctl->argv[0];
	uint64_t end = cl_now_ms() + (uint64_t)ctl->timeout_s * 1000;
	int here, rc;

	if (!cl_name_valid(name))
		return ctl_usage_error(ctl, "invalid VM name");
	here = cd_presence_look(name);
	rc = here == 1 && ctl->kill ? cd_presence_kill(name) : 0;
	while (rc == 0 && ctl->kill && here == 1 && cl_now_ms() < end) {
		poll(NULL, 0, LOOK_MS);
		here = cd_presence_look(name);
	}
	if (here < 0 || rc < 0)
		return ctl_error(ctl, CTL_TIMEOUT, "EIO", "VM %s: cannot check for a process on this node: %s", name,
				 strerror(here < 0 ? -here : -rc));
	if (ctl->kill && here)
		return ctl_error(ctl, CTL_TIMEOUT, "ETIMEDOUT", "VM %s: the process on this node has not exited yet", name);
	if (ctl->json)
		(void)ctl_json(json_pack("{s:b}", "here", here));
	else
		printf("VM %s: %s process is running on this node\n", name, here ? "a" : "no");
	return here || ctl->kill ? CTL_OK : CTL_FAILED;
}
