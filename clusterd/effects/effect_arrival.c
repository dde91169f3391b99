/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See effect_arrival.h. */
#include "clusterd/effects/effect_arrival.h"

#include "clusterd/effects/effect.h"
#include "clusterd/effects/effect_vm.h"
#include "clusterd/vms/arrival_socket.h"
#include "common/cl_cleanup.h"
#include "common/cl_tcp.h"

#define CALL_MS	 15000
#define START_MS 120000

static int receiver_connect(const struct cd_effect *fx)
{
	struct sockaddr_un address;
	CL_CLEANUP_CLOSE int fd = cd_arrival_socket(fx->vm.name, &address);
	struct cl_ctl_call call = { .verb = "receive", .fd = fd, .timeout_ms = CALL_MS };
	CL_CLEANUP_FREE char *error = NULL;
	json_auto_t *result = NULL;

	if (fd < 0)
		return -errno;
	cl_socket_timeout_set(fd, CALL_MS);
	if (connect(fd, (const struct sockaddr *)&address, sizeof(address)) < 0)
		return -errno;
	call.args = json_pack("{s:s s:b}", "peer", fx->self, "disks", 0);
	return cd_vmproc_call_fd(fx->vm.name, &call, &result, &error);
}

void cd_effect_vm_arrival(struct cd_effect *fx)
{
	static const char *const up[] = { "incoming", NULL };
	struct cd_vm_status status;
	int rc;

	if (!cd_effect_vmm_clear(fx) || !cd_effect_vmm_check(fx) || !cd_effect_vmm_lease(fx, true))
		return;
	fx->migrates = true; /* csvd then gives the vmm no disk before the resume */
	rc = cd_effect_vmm_spawn(fx, "--incoming", NULL);
	rc = rc < 0 ? rc : cd_effect_vmm_wait(fx, up, START_MS, &status);
	rc = rc < 0 ? rc : receiver_connect(fx);
	if (rc < 0)
		cd_effect_vmm_fail(fx, -rc);
	else
		cd_effect_done(fx);
}
