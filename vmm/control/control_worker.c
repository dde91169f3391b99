/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The worker: a thread that does one job at a time for the control thread.  The jobs are in
 * control_jobs.c.
 */
#include "vmm/control/control_int.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "common/cl_time.h"
#include "vmm/error.h"
#include "vmm/vfio/vfio.h"
#include "vmm/vm_config.h"
#include "vmm/vmm.h"

#define PROMOTE_MS 5000u /* for a standby to load its last checkpoint */
#define END_WAIT_S 10
#define GIVE_WAY_MS 5000

enum job_kind vmm_job_running(struct vmm_control *c)
{
	enum job_kind kind;

	pthread_mutex_lock(&c->lock);
	kind = c->running;
	pthread_mutex_unlock(&c->lock);
	return kind;
}

static bool gives_way(enum job_kind kind)
{
	return kind == JOB_TRANSFER || kind == JOB_MERGE;
}

enum job_kind vmm_job_in_the_way(struct vmm_control *c)
{
	uint64_t end_ms = cl_now_ms() + GIVE_WAY_MS;

	while (gives_way(vmm_job_running(c)) && cl_now_ms() < end_ms) {
		atomic_store(&c->cancel, true);
		(void)poll(NULL, 0, 1);
	}
	return vmm_job_running(c);
}

const char *vmm_job_name(enum job_kind kind)
{
	static const char *const names[] = { "nothing",	    "the start",
					     "the restore", "an incoming migration",
					     "a pause",	    "a resume",
					     "a save",	    "a migration",
					     "a disk resize", "a reboot",
					     "reading memory from the paging file",
					     "a device hotplug", "a device removal", "a checkpoint", "a disk move",
					     "a hand-over", "a take-over", "a checkpoint merge",
					     "a move to another cluster", "closing the disks", "a hardware change" };

	return names[kind];
}

void vmm_job_start(struct vmm_control *c)
{
	pthread_mutex_lock(&c->lock);
	c->running = c->job.kind;
	atomic_store(&c->cancel, false);
	c->worker_go = c->worker_busy = true;
	pthread_cond_broadcast(&c->worker_turn);
	pthread_mutex_unlock(&c->lock);
}

void vmm_job_join(struct vmm_control *c)
{
	pthread_mutex_lock(&c->lock);
	while (c->worker_busy)
		pthread_cond_wait(&c->worker_turn, &c->lock);
	pthread_mutex_unlock(&c->lock);
}

/* A paused guest could not release its virtual functions for a save. */
static void job_run_with_functions(struct vmm_control *c)
{
	CL_CLEANUP_FREE char *ignored = NULL, *error = NULL;

	if (c->job.kind == JOB_PAUSE)
		(void)vmm_vfio_detach(c->vm, &ignored);
	vmm_job_run(c);
	if (vmm_state_get(c->vm) == VMM_RUNNING && vmm_vfio_attach(c->vm, &error) < 0 && error)
		cl_warning("VM %s: %s", c->vm->config->name, error);
}

static void *worker_main(void *arg)
{
	struct vmm_control *c = arg;

	pthread_setname_np(pthread_self(), "vmm-worker");
	if (c->vm->confine)
		c->vm->confine(VMM_THREAD_WORKER);
	pthread_mutex_lock(&c->lock);
	for (;;) {
		while (!c->worker_go && !c->worker_end)
			pthread_cond_wait(&c->worker_turn, &c->lock);
		if (!c->worker_go)
			break;
		c->worker_go = false;
		pthread_mutex_unlock(&c->lock);
		if (!vmm_job_keeps_standby(&c->job) && !vmm_primary_yield(&c->primary, vmm_job_name(c->job.kind)))
			c->job.kind = JOB_NONE; /* the vmm exits, and the disks lack some of the guest's writes */
		(c->vm->config->n_pci ? job_run_with_functions : vmm_job_run)(c);
		pthread_mutex_lock(&c->lock);
		c->worker_busy = false;
		pthread_cond_broadcast(&c->worker_turn);
	}
	pthread_mutex_unlock(&c->lock);
	return NULL;
}

int vmm_control_start(struct vmm_control *c, char **ret_error)
{
	sigset_t all, old;
	int r;

	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &old);
	r = vmm_restore_serve(c);
	r = r ? r : pthread_create(&c->worker, NULL, worker_main, c);
	pthread_sigmask(SIG_SETMASK, &old, NULL);
	if (r)
		return vmm_error(ret_error, r, "cannot create a thread: %s", strerror(r));
	c->worker_made = true;
	return 0;
}

void vmm_job_link_shutdown(struct vmm_control *c)
{
	if (c->link_fd >= 0)
		(void)shutdown(c->link_fd, SHUT_RDWR);
}

void vmm_worker_end(struct vmm_control *c, int code)
{
	struct pollfd p = { .fd = c->job_fd, .events = POLLIN };
	uint64_t one;

	if (!c->worker_made)
		return;
	pthread_mutex_lock(&c->lock);
	if (c->outcome == OUTCOME_NONE)
		c->outcome = OUTCOME_QUIT;
	atomic_store(&c->cancel, true);
	vmm_job_link_shutdown(c);
	pthread_cond_broadcast(&c->wake);
	pthread_mutex_unlock(&c->lock);
	if (!vmm_primary_end(&c->primary, END_WAIT_S * 1000)) {
		cl_warning("VM %s: a disk blocks the copy to the standby; exiting without waiting", c->vm->config->name);
		_exit(code ? code : 1);
	}
	for (int s = 0; s < END_WAIT_S && vmm_job_running(c) != JOB_NONE; s++)
		if (poll(&p, 1, 1000) > 0 && read(c->job_fd, &one, sizeof(one)) < 0)
			cl_debug("eventfd: %s", strerror(errno));
	if (vmm_job_running(c) != JOB_NONE) {
		cl_warning("VM %s: a disk or peer blocks %s; exiting without waiting",
			   c->vm->config->name, vmm_job_name(vmm_job_running(c)));
		_exit(code ? code : 1);
	}
	pthread_mutex_lock(&c->lock);
	c->worker_end = true;
	pthread_cond_broadcast(&c->worker_turn);
	pthread_mutex_unlock(&c->lock);
	pthread_join(c->worker, NULL);
	c->worker_made = false;
}

void vmm_standby_promote(struct vmm_control *c)
{
	const uint64_t end_ms = cl_now_ms() + PROMOTE_MS;

	pthread_mutex_lock(&c->lock);
	vmm_job_link_shutdown(c);
	pthread_mutex_unlock(&c->lock);
	while (vmm_state_get(c->vm) == VMM_STANDBY && cl_now_ms() < end_ms)
		(void)poll(NULL, 0, 1);
}
