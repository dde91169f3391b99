/* SPDX-License-Identifier: GPL-2.0-or-later */
/* On the worker: a layer of a disk goes into the one below (disks/merger.h). */
#include "vmm/control/control_int.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "common/cl_time.h"
#include "vmm/disks/merger.h"
#include "vmm/migration/migrant_kvm.h"
#include "vmm/vmm.h"

#define PAUSE_MS 10000

void vmm_job_merge(struct vmm_control *c)
{
	CL_CLEANUP_FREE char *path = cl_steal_ptr(c->job.files[0]);
	struct vmm_merger *merger = NULL;
	uint64_t begin_ms = 0;
	char *error = NULL;
	int r = vmm_merger_new(c->vm, c->job.disk, path, &c->cancel, &merger, &error);

	r = r ? r : vmm_merger_copy(merger, &error);
	if (r == 0) {
		begin_ms = cl_now_ms();
		r = vmm_migrant_pause(c->migrant, PAUSE_MS, &error);
	}
	if (r == 0) {
		r = vmm_merger_finish(merger, &error);
		vmm_migrant_resume(c->migrant);
	}
	vmm_merger_free(merger);
	if (r == 0)
		cl_notice("VM %s: %s merged; the guest was paused for %llu ms", c->vm->config->name, path,
			  (unsigned long long)(cl_now_ms() - begin_ms));
	else
		cl_warning("VM %s: %s: %s", c->vm->config->name, path, error ? error : strerror(-r));
	pthread_mutex_lock(&c->lock);
	if (r && r != -ECANCELED)
		c->merge_error = cl_steal_ptr(error);
	pthread_mutex_unlock(&c->lock);
	free(error);
}
