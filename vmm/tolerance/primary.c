/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See primary.h. */
#include "vmm/tolerance/primary.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "common/cl_tcp.h"
#include "common/cl_time.h"
#include "vmm/vmm.h"

#define COPY_STALL_MS 30000
#define REPEAT_MS     1000u

void vmm_primary_init(struct vmm_primary *p, struct vmm *vm, struct vmm_migrant *migrant,
		      void (*notify)(void *arg), void *arg)
{
	*p = (struct vmm_primary){ .vm = vm, .migrant = migrant, .notify = notify, .arg = arg };
	pthread_mutex_init(&p->lock, NULL);
	pthread_cond_init(&p->changed, NULL);
}

struct vmm_primary_status vmm_primary_status(struct vmm_primary *p)
{
	struct vmm_primary_status status;

	pthread_mutex_lock(&p->lock);
	status = p->status;
	pthread_mutex_unlock(&p->lock);
	/* Only then: during a lazy restore, the control thread must not wait for dev_lock. */
	if (status.has_figures)
		status.held = vmm_hold_oldest(p->vm);
	if (status.state > VMM_PRIMARY_PROTECTED)
		status.figures.latency_us = status.held.age_ms * 1000;
	return status;
}

/* Ends the copy or the checkpoints.  The first reason stays.  lock held. */
static void interrupt(struct vmm_primary *p, const char *reason, bool planned)
{
	if (p->status.state != VMM_PRIMARY_NONE && !atomic_exchange(&p->cancel, true)) {
		(void)snprintf(p->status.reason, sizeof(p->status.reason), "%s", reason);
		p->status.planned = planned;
		(void)shutdown(p->fd, SHUT_RDWR);
	}
	pthread_cond_broadcast(&p->changed);
}

static void on_progress(void *arg, const struct vmm_send_stats *stats)
{
}

/* The guest is about to be paused. */
static bool may_switch(void *arg)
{
	struct vmm_primary *p = arg;

	cl_socket_timeout_set(p->fd, (int)p->silence_ms);
	return !atomic_load(&p->cancel);
}

static void on_protected(void *arg)
{
	struct vmm_primary *p = arg;

	pthread_mutex_lock(&p->lock);
	p->since_ms = cl_now_ms();
	p->status.state = VMM_PRIMARY_PROTECTED;
	p->status.has_figures = false;
	pthread_mutex_unlock(&p->lock);
	p->notify(p->arg);
}

static void on_report(void *arg, const struct vmm_cycle_figures *figures)
{
	struct vmm_primary *p = arg;

	pthread_mutex_lock(&p->lock);
	p->status.figures = *figures;
	p->status.has_figures = true;
	if (p->status.state == VMM_PRIMARY_PROTECTED)
		p->status.protected_ms = cl_now_ms() - p->since_ms;
	pthread_mutex_unlock(&p->lock);
	p->notify(p->arg);
}

/*
 * True: the standby has all memory, the disks have all earlier writes, and output is held.  The
 * guest continues in any case: the log accepts a standby only after this vmm has reported
 * PROTECTED.
 */
static bool copy(struct vmm_primary *p, struct vmm_hold *hold, char **ret_error)
{
	const struct vmm_mig_machine *m = vmm_migrant_port(p->migrant);
	const struct vmm_send_hooks hooks = { .arg = p,
					      .progress = on_progress,
					      .switched = on_progress,
					      .may_switch = may_switch,
					      .may_end = may_switch,
					      .cancel = &p->cancel };
	struct vmm_send_stats stats = { 0 };
	enum vmm_send_result result;
	struct vmm_link link;

	cl_socket_timeout_set(p->fd, COPY_STALL_MS);
	vmm_link_stream(&link, p->fd);
	result = vmm_send_live(m, &link, &p->send, &hooks, &stats, ret_error);
	if (result == VMM_SEND_READY) {
		vmm_hold_begin(hold);
		vmm_picture_hold(&p->picture);
	}
	if (result != VMM_SEND_FAILED)
		m->resume(m->arg);
	if (result == VMM_SEND_UNKNOWN)
		m->log_stop(m->arg);
	return result == VMM_SEND_READY;
}

/* False: the VM has stopped first.  lock held. */
static bool release_await(struct vmm_primary *p)
{
	const uint64_t begin_ms = cl_now_ms();

	if (p->status.state != VMM_PRIMARY_PROTECTED)
		return true;
	p->status.state = VMM_PRIMARY_WAITING;
	while (p->released < p->status.standby && vmm_state_get(p->vm) != VMM_STOPPED) {
		const struct timespec until = cl_now_after_ms(REPEAT_MS);

		p->status.waiting_ms = cl_now_ms() - begin_ms;
		pthread_mutex_unlock(&p->lock);
		p->notify(p->arg);
		pthread_mutex_lock(&p->lock);
		if (p->released < p->status.standby)
			(void)pthread_cond_clockwait(&p->changed, &p->lock, CLOCK_MONOTONIC,
						     &until);
	}
	return p->released >= p->status.standby;
}

/* False: the VM has stopped first. */
static bool output_release(struct vmm_primary *p, struct vmm_hold *hold)
{
	int r;

	pthread_mutex_lock(&p->lock);
	p->status.state = VMM_PRIMARY_RELEASING;
	pthread_mutex_unlock(&p->lock);
	while ((r = vmm_hold_end(hold, REPEAT_MS)) == -ETIMEDOUT)
		p->notify(p->arg);
	pthread_mutex_lock(&p->lock);
	p->status.has_figures = false;
	pthread_mutex_unlock(&p->lock);
	p->notify(p->arg);
	return r == 0;
}

/* False: output is still held. */
static bool protect(struct vmm_primary *p, struct vmm_hold *hold, char **ret_error)
{
	const struct vmm_mig_machine *m = vmm_migrant_port(p->migrant);
	const struct vmm_cycle_params params = { .hold = hold,
						 .picture = &p->picture,
						 .migrant = p->migrant,
						 .fd = p->fd,
						 .silence_ms = p->silence_ms,
						 .may_slow = !p->send.no_throttle,
						 .cancel = &p->cancel,
						 .protected = on_protected,
						 .report = on_report,
						 .arg = p };
	const int r = vmm_cycle_run(&params, ret_error);
	bool released;

	pthread_mutex_lock(&p->lock);
	if (r == -ECANCELED)
		interrupt(p, "the guest's shutdown or reboot", true);
	else
		interrupt(p, *ret_error ? *ret_error : strerror(-r), false);
	p->status.figures = (struct vmm_cycle_figures){ 0 };
	p->status.has_figures = true;
	released = release_await(p);
	pthread_mutex_unlock(&p->lock);
	if (!released || !output_release(p, hold))
		return false;
	vmm_picture_unhold(&p->picture);
	/* Last: without the dirty log, the kernel sends frames past the queue. */
	m->log_stop(m->arg);
	return true;
}

static void *primary_main(void *arg)
{
	struct vmm_primary *p = arg;
	struct vmm_hold *hold = vmm_hold_new(p->vm);
	CL_CLEANUP_FREE char *error = NULL;
	bool complete = true;

	pthread_setname_np(pthread_self(), "vmm-primary");
	if (vmm_picture_init(&p->picture, p->vm) == 0 && hold && copy(p, hold, &error))
		complete = protect(p, hold, &error);
	vmm_picture_fini(&p->picture);
	vmm_hold_free(hold);

	pthread_mutex_lock(&p->lock);
	interrupt(p, error ? error : "out of memory or file descriptors", false);
	cl_notice("VM %s: the standby has ended: %s", p->vm->config->name, p->status.reason);
	close(p->fd);
	p->incomplete = !complete;
	p->status.has_figures = false;
	p->status.state = VMM_PRIMARY_NONE;
	pthread_mutex_unlock(&p->lock);
	return NULL;
}

void vmm_primary_release(struct vmm_primary *p, uint64_t standby)
{
	pthread_mutex_lock(&p->lock);
	if (standby > p->released)
		p->released = standby;
	if (standby >= p->status.standby)
		interrupt(p, "the cluster has discarded the standby", true);
	pthread_mutex_unlock(&p->lock);
}

bool vmm_primary_yield(struct vmm_primary *p, const char *purpose)
{
	bool complete;

	pthread_mutex_lock(&p->lock);
	interrupt(p, purpose, true);
	while (p->status.state != VMM_PRIMARY_NONE)
		pthread_cond_wait(&p->changed, &p->lock);
	complete = !p->incomplete;
	pthread_mutex_unlock(&p->lock);
	return complete;
}

int vmm_primary_begin(struct vmm_primary *p, uint64_t standby, int fd,
		      const struct vmm_send_params *send, unsigned silence_ms)
{
	pthread_t thread;
	int r = -ESTALE;

	if (standby <= vmm_primary_status(p).standby)
		return r;
	/* The log has one standby at a time. */
	vmm_primary_release(p, standby - 1);
	if (!vmm_primary_yield(p, "a new standby"))
		return -ECANCELED;
	pthread_mutex_lock(&p->lock);
	if (standby > p->released) {
		p->fd = fd;
		p->send = *send;
		p->silence_ms = silence_ms;
		atomic_store(&p->cancel, false);
		r = -pthread_create(&thread, NULL, primary_main, p);
	}
	if (r == 0) {
		p->status = (struct vmm_primary_status){ .state = VMM_PRIMARY_COPYING,
							 .standby = standby };
		pthread_detach(thread);
	}
	pthread_mutex_unlock(&p->lock);
	return r;
}

bool vmm_primary_end(struct vmm_primary *p, unsigned timeout_ms)
{
	const struct timespec until = cl_now_after_ms(timeout_ms);
	int r = 0;

	pthread_mutex_lock(&p->lock);
	interrupt(p, "the vmm exits", true);
	while (p->status.state != VMM_PRIMARY_NONE && !r)
		r = pthread_cond_clockwait(&p->changed, &p->lock, CLOCK_MONOTONIC, &until);
	pthread_mutex_unlock(&p->lock);
	return r == 0;
}
