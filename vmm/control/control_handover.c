/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A VM goes to a new vmm on the same host.  Both use the same memory, so only one may ever run it:
 *
 *   old   descriptors ─> CONFIG ─> (ACCEPT) ─ pause ─ state, END ─> (READY) ─ COMMIT ─> ends
 *   new                   makes the machine                loads              opens the disks, runs
 *
 * The new vmm runs only after COMMIT, and the old one never again once it has written that.  After any failure or time-out
 * before, the old one goes on and the new one ends.
 */
#include "vmm/control/control_int.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "common/cl_tcp.h"
#include "common/cl_time.h"
#include "vmm/disks/arrival.h"
#include "vmm/error.h"
#include "vmm/handover.h"
#include "vmm/migration/migrant_kvm.h"
#include "vmm/vmm.h"

#define START_MS 90000 /* for the new vmm to make its machine; the guest runs meanwhile */
#define LOAD_MS	 10000 /* ... to load the state; the guest stands still */
#define COMMIT	 'C'

static bool hook_may_switch(void *arg)
{
	struct vmm_control *c = arg;

	cl_socket_timeout_set(c->job.fd, LOAD_MS);
	return !atomic_load(&c->cancel);
}

/* A guest that has shut down or panicked meanwhile must not come back to life. */
static bool may_commit(struct vmm *vm)
{
	bool may;

	pthread_mutex_lock(&vm->run_lock);
	may = !vm->quit && !vm->crashed && !vm->resetting;
	pthread_mutex_unlock(&vm->run_lock);
	return may;
}

int vmm_job_hand_over(struct vmm_control *c, char **ret_error)
{
	const struct vmm_send_hooks hooks = { .arg = c, .may_switch = hook_may_switch };
	const char commit = COMMIT;
	struct vmm_link link;
	int r;

	cl_socket_timeout_set(c->job.fd, START_MS);
	vmm_link_stream(&link, c->job.fd);
	r = vmm_handover_send(c->vm, c->job.fd);
	if (r < 0)
		return vmm_error(ret_error, -r, "the new vmm exited: %s", strerror(-r));
	r = vmm_send_in_place(vmm_migrant_port(c->migrant), &link, &hooks, ret_error);
	if (r < 0)
		return r;
	r = may_commit(c->vm) ? link.write(&link, &commit, 1) : -ECANCELED;
	if (r == 0)
		return 0;
	vmm_migrant_resume(c->migrant);
	return vmm_error(ret_error, -r, "%s", r == -ECANCELED ? "the guest has stopped" : "the new vmm exited");
}

int vmm_job_take_over(struct vmm_control *c, char **ret_error)
{
	const struct vmm_recv_params live = { .live = true };
	struct vmm_link link;
	uint64_t open_ns, now_ns;
	char word = 0;
	int r = vmm_disks_prepare(c->vm, ret_error);

	if (r == 0) /* the previous vmm ended any merge before it sent its descriptors */
		vmm_arrival_pin(c->vm);
	vmm_link_stream(&link, c->job.fd);
	r = r ? r : vmm_recv(vmm_migrant_port(c->migrant), &link, &live, &c->received, ret_error);
	if (r < 0)
		return r;
	if (link.read(&link, &word, 1) < 0 || word != COMMIT)
		return vmm_error(ret_error, ECANCELED, "the previous vmm keeps the VM");
	open_ns = cl_now_ns();
	vmm_arrival_defer(c->vm);
	r = vmm_disks_open(c->vm, c->vm->config->generation, ret_error);
	if (r < 0)
		return r;
	vmm_net_own(c->vm);
	vmm_migrant_resume(c->migrant);
	now_ns = cl_now_ns();
	pthread_mutex_lock(&c->lock);
	c->opened_us = (now_ns - open_ns) / 1000;
	c->stopped_us = (c->received.age_ns + now_ns - c->received.end_ns) / 1000;
	c->phase = MOVE_DONE;
	pthread_mutex_unlock(&c->lock);
	cl_notice("VM %s: taken over; the guest was paused for %llu us: state %llu, loading %llu, opening disks %llu", c->vm->config->name,
		  (unsigned long long)c->stopped_us, (unsigned long long)(c->received.age_ns / 1000),
		  (unsigned long long)c->received.load_us, (unsigned long long)c->opened_us);
	return 0;
}
