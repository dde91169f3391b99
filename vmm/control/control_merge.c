/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `merge`: a layer of a disk goes into the one below (disks/merger.h).  The verb is asked again and again: it begins the job, says
 * that it is under way, tells of its failure once, or says that the disk has no such layer any more.
 */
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
		cl_notice("VM %s: %s is merged; its guest stood still for %llu ms", c->vm->config->name, path,
			  (unsigned long long)(cl_now_ms() - begin_ms));
	else
		cl_warning("VM %s: %s: %s", c->vm->config->name, path, error ? error : strerror(-r));
	pthread_mutex_lock(&c->lock);
	if (r && r != -ECANCELED)
		c->merge_error = cl_steal_ptr(error);
	pthread_mutex_unlock(&c->lock);
	free(error);
}

void vmm_do_merge(struct vmm_control *c, struct cl_ctl_request req, const json_t *msg)
{
	const char *path = json_string_value(json_object_get(msg, "file"));
	json_int_t disk = json_integer_value(json_object_get(msg, "disk"));
	enum job_kind running = vmm_job_running(c);
	CL_CLEANUP_FREE char *error = NULL;
	bool there = true;

	if (!path || disk < 0 || disk >= (json_int_t)c->vm->n_disks) {
		cl_ctl_reply_error(c->server, req, EINVAL, "merge needs \"disk\" (0 to %d) and \"file\"", (int)c->vm->n_disks - 1);
		return;
	}
	if (running != JOB_MERGE && (running != JOB_NONE || vmm_state_get(c->vm) != VMM_RUNNING)) {
		cl_ctl_reply_error(c->server, req, EBUSY, "VM %s: merge is allowed when it runs and nothing else is under way", c->vm->config->name);
		return;
	}
	if (running == JOB_NONE) {
		vmm_job_join(c);
		error = cl_steal_ptr(c->merge_error);
		pthread_mutex_lock(&c->vm->dev_lock);
		there = vmm_layer_find(c->vm, (unsigned)disk, path);
		pthread_mutex_unlock(&c->vm->dev_lock);
	}
	if (there && error) {
		cl_ctl_reply_error(c->server, req, EIO, "VM %s: %s", c->vm->config->name, error);
		return;
	}
	if (there && running == JOB_NONE) {
		c->job = (struct job){ .kind = JOB_MERGE, .fd = -1, .disk = (unsigned)disk, .files = { strdup(path) } };
		if (c->job.files[0])
			vmm_job_start(c);
	}
	cl_ctl_reply(c->server, req, json_pack("{s:b}", "done", !there));
}
