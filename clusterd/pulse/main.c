/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * pulsed: a process of its own, with real-time priority and locked memory, so that neither a
 * loaded host nor a stalled clusterd silences the node. clusterd starts it.
 */
#include <errno.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>

#include "clusterd/corosync/hurry_cmap.h"
#include "clusterd/pulse/pulsed.h"
#include "clusterd/system/clock.h"
#include "clusterd/system/paths.h"
#include "clusterd/system/thread.h"
#include "common/cl_lease.h"
#include "common/cl_log.h"

#define PRIORITY       2 /* above the guards of the vmms */
#define EXPIRE_MS      800u
#define TICK_DATAGRAMS 2000u /* a flood must not take a CPU at that priority */

static struct pulsed pulsed = { .lock = PTHREAD_MUTEX_INITIALIZER,
				.ticked = PTHREAD_COND_INITIALIZER };
static struct cl_clocks clocks;
static struct cl_lease *lease;
static uint64_t expire_before_ms; /* with the lock; 0: corosync's timer is left alone */

/* corosync's calls block, and may do so until the decision is out of date. */
static void *corosync_run(void *arg)
{
	struct cd_ring_watch watch = { 0 };
	struct pulsed *d = arg;

	pthread_mutex_lock(&d->lock);
	for (;;) {
		const uint64_t now_ms = cd_now_ms(), before_ms = expire_before_ms;
		const core_nodes heard = d->pulse.view.heard, suspects = d->pulse.view.suspects;
		const bool wanted = pulse_ring_is_wanted(&d->pulse, now_ms);
		bool seen;

		expire_before_ms = 0;
		pthread_mutex_unlock(&d->lock);
		if (before_ms) {
			const char *outcome = cd_corosync_timer_expire(before_ms);

			cl_notice("suspected nodes (bit 0 is node 1): %#x; %s", suspects, outcome);
		}
		seen = wanted && cd_ring_watch_read(&watch, heard);
		if (!wanted)
			cd_ring_watch_close(&watch);
		pthread_mutex_lock(&d->lock);
		if (seen)
			pulse_ring_seen(&d->pulse, now_ms, watch.joins, watch.commits);
		if (!expire_before_ms)
			pthread_cond_wait(&d->ticked, &d->lock);
	}
	return NULL;
}

/* False: this node no longer needs pulsed. */
static bool tick(struct pulsed *d)
{
	struct cl_moment now;
	bool clocks_read;

	pthread_mutex_lock(&d->lock);
	/* The terms first: a fence that they name must precede this moment. */
	pulse_config_read(d->page, &d->config);
	clocks_read = cl_clocks_read(&clocks, clocks.may_stop, clocks.may_stop, &now);
	pulse_terms_set(&d->pulse, now.boot_ms, &d->config.terms);
	if (clocks_read && pulse_tick(&d->pulse, &now, cl_lease_short(lease)))
		expire_before_ms = now.boot_ms + EXPIRE_MS;
	pulsed_send(d, now.boot_ms);
	pulse_view_write(d->page, &d->pulse.view);
	pthread_mutex_unlock(&d->lock);
	pthread_cond_broadcast(&d->ticked);
	return d->config.terms.self != 0;
}

static void receive_until(struct pulsed *d, uint64_t until_ms)
{
	struct pollfd fds[] = { { d->sockets[0], POLLIN, 0 }, { d->sockets[1], POLLIN, 0 } };
	unsigned left = TICK_DATAGRAMS;

	for (uint64_t now_ms; (now_ms = cd_now_ms()) < until_ms;) {
		if (poll(fds, left ? CL_ARRAY_LEN(fds) : 0, (int)(until_ms - now_ms)) <= 0)
			continue;
		pthread_mutex_lock(&d->lock);
		for (unsigned i = 0; i < CL_ARRAY_LEN(fds); i++)
			while (fds[i].revents && left && pulsed_receive(d, fds[i].fd))
				left--;
		pthread_mutex_unlock(&d->lock);
	}
}

static void require(int rc, const char *what)
{
	if (rc == 0)
		return;
	cl_error("%s: %s", what, strerror(-rc));
	exit(EXIT_FAILURE);
}

int main(int argc, char **argv)
{
	struct pulse_view before;
	char path[CD_PATH_MAX];

	if (argc != 1 || flock(PULSE_LOCK_FD, LOCK_EX | LOCK_NB) < 0) {
		(void)fputs(
			"pulsed takes no arguments and is started by clusterd; see clusterd(8)\n",
			stderr);
		return 2;
	}
	cl_log_init("pulsed", CL_LOG_INFO);
	cd_path(path, sizeof(path), CD_DIR_RUN, "lease");
	require(cl_lease_create(path, &lease), path);
	require(pulse_page_open(&pulsed.page), "the page shared with clusterd");
	require(pulsed_sockets_open(&pulsed), "UDP port 7405");
	cl_clocks_open(&clocks);
	pulse_view_read(pulsed.page, &before);
	pulse_init(&pulsed.pulse, cd_now_ms(), &before);
	if (sched_setscheduler(0, SCHED_FIFO, &(struct sched_param){ .sched_priority = PRIORITY }) <
	    0)
		cl_warning("no real-time priority: %s", strerror(errno));
	require(pulsed_probes_start(&pulsed), "the threads for the LUNs");
	require(cd_thread_start(corosync_run, &pulsed, PULSED_STACK_BYTES),
		"the thread for corosync");
	if (mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT) < 0)
		cl_warning("memory may be swapped out: %s", strerror(errno));
	while (tick(&pulsed))
		receive_until(&pulsed, cd_now_ms() + PULSE_MS);
	return EXIT_SUCCESS;
}
