/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A VM boots, or wakes with a checkpoint's memory.  It may be asked twice, and looks first what is there. */
#include <errno.h>
#include <poll.h>
#include <string.h>

#include "clusterd/effects/effect.h"
#include "clusterd/effects/effect_vm.h"
#include "clusterd/system/clock.h"
#include "clusterd/vms/vmproc.h"

#define START_MS 120000
#define VOLUME_AWAY_MS 60000 /* csvd restarts, or the volume changes its owner */
#define VOLUME_POLL_MS 200

/* A guest that wrote below a forgotten layer would lose that layer's data for good. */
static bool layers_known(struct cd_effect *fx)
{
	uint64_t end_ms = cd_now_ms() + VOLUME_AWAY_MS;

	for (uint8_t i = 0; i < fx->vm.disk_count; i++) {
		if (!core_disk_layered(&fx->vm.disks[i]) || fx->disk_raw[i])
			continue;
		while (!cd_effect_layers_known(fx, fx->disk_volumes[i], fx->vm.disks[i].path)) {
			if (fx->result.outcome == CL_FAILED || atomic_load(&fx->cancelled) || cd_now_ms() >= end_ms)
				return false;
			(void)poll(NULL, 0, VOLUME_POLL_MS);
		}
	}
	return true;
}

void cd_effect_vm_start(struct cd_effect *fx)
{
	static const char *const up[] = { "running", "stopped", "ready", NULL };
	struct cd_vm_status status;
	int rc = cd_effect_vmm_here(fx);

	if (rc < 0)
		return;
	if (rc && cd_effect_vmm_wait(fx, up, START_MS, &status) == 0 &&
	    strcmp(status.state, "running") == 0 && status.generation == fx->effect.generation) {
		if (status.unread)
			cd_memory_follow(fx);
		cd_effect_done(fx);
		return;
	}
	fx->lease.boots = true;
	if (!cd_effect_vmm_clear(fx) || !cd_effect_vmm_check(fx) || !layers_known(fx) || !cd_effect_vmm_lease(fx, false) ||
	    (fx->effect.term && cd_memory_wake(fx)))
		return;
	rc = cd_effect_vmm_spawn(fx, NULL, NULL);
	if (rc < 0) {
		if (cd_effect_vmm_clear(fx))
			cd_effect_failed(fx, -rc, "VM %s on node %s: %s: %s", fx->vm.name, fx->self,
				     cd_effect_vmm_path(), !fx->pci && fx->pci_problem[0] ? fx->pci_problem : strerror(-rc));
		return;
	}
	rc = cd_effect_vmm_wait(fx, up, START_MS, &status);
	if (rc == 0 && strcmp(status.state, "running") != 0)
		rc = -ESRCH;
	if (rc == 0)
		fx->firmware = cd_firmware_notes_take(core_spec(&fx->vm));
	if (rc < 0)
		cd_effect_vmm_fail(fx, -rc);
	else
		cd_effect_done(fx);
}
