/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The control thread: makes the control socket, passes events on, and runs the main loop. */
#include "vmm/control/control_int.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "common/cl_time.h"
#include "vmm/control/agent.h"
#include "vmm/control/reboot.h"
#include "vmm/cpu/guard.h"
#include "vmm/error.h"
#include "vmm/migration/migrant_kvm.h"
#include "vmm/sandbox/rundir.h"
#include "vmm/vm_config.h"
#include "vmm/vmm.h"

#define ANNOUNCE_ROUNDS	  5u
#define ANNOUNCE_FIRST_MS 50
#define ANNOUNCE_STEP_MS  100
#define LIFETIME_MIN_MS	  3000u

static void on_state(void *arg, enum vmm_state state, const char *reason)
{
	struct vmm_control *c = arg;

	cl_ctl_event(c->server, json_pack("{s:s, s:s, s:s}", "event", "state", "state",
					  vmm_state_name(state), "reason", reason ? reason : ""));
	if (state == VMM_RUNNING)
		vmm_firmware_announce(c);
}

static void on_frozen(void *arg, bool frozen, const char *reason)
{
	struct vmm_control *c = arg;

	cl_ctl_event(c->server, json_pack("{s:s, s:b, s:s}", "event", "lease", "frozen", frozen,
					  "reason", reason));
}

static void on_waits(void *arg, const char *what)
{
	struct vmm_control *c = arg;

	pthread_mutex_lock(&c->lock);
	snprintf(c->waits, sizeof(c->waits), "%s", what ? what : "");
	pthread_mutex_unlock(&c->lock);
	cl_ctl_event(c->server, json_pack("{s:s, s:b, s:s}", "event", "waits", "waits", what != NULL,
					  "reason", what ? what : ""));
}

/* What else is under way does not wait for it: the VM then starts anew by the cluster. */
static void reboot_begin(struct vmm_control *c)
{
	if (vmm_job_in_the_way(c) != JOB_NONE) {
		vmm_stop(c->vm, VMM_EXIT_GUEST_RESET);
		return;
	}
	vmm_job_join(c);
	c->job = (struct job){ .kind = JOB_REBOOT, .fd = -1 };
	vmm_job_start(c);
}

/* Of a panic others are told: nothing is done about it here. */
static void guest_news(struct vmm_control *c)
{
	uint64_t n;
	bool crashed, resetting, reboots;

	if (read(c->vm->news_fd, &n, sizeof(n)) < 0)
		return;
	pthread_mutex_lock(&c->vm->run_lock);
	crashed = c->vm->crashed;
	resetting = c->vm->resetting;
	reboots = c->vm->reboots;
	pthread_mutex_unlock(&c->vm->run_lock);
	if (resetting) {
		c->exit_waits = !reboots;
		if (reboots)
			reboot_begin(c);
		return;
	}
	cl_notice("VM %s: the guest panicked%s", c->vm->config->name, crashed ? "" : "; starting the crash kernel");
	cl_ctl_event(c->server, json_pack("{s:s s:b}", "event", "guest-panic", "dumps", !crashed));
}

static void on_fault(void *arg, enum vmm_fault fault, unsigned disk, const char *text)
{
	struct vmm_control *c = arg;

	if (fault == VMM_FAULT_ERROR) {
		cl_ctl_event(c->server, json_pack("{s:s, s:i, s:s}", "event", "disk-error", "disk",
						  (int)disk, "reason", text));
		return;
	}
	if (c->storage_wait != (fault == VMM_FAULT_STORAGE)) {
		c->storage_wait = fault == VMM_FAULT_STORAGE;
		/* From one pause straight into the other: the guest has not resumed. */
		if (fault != VMM_FAULT_NO_SPACE)
			cl_ctl_event(c->server, json_pack("{s:s, s:b, s:s}", "event", "storage", "paused", c->storage_wait,
							  "reason", c->storage_wait ? text : "the storage is back"));
		c->no_space = false;
	}
	if (c->no_space == (fault == VMM_FAULT_NO_SPACE))
		return;
	c->no_space = fault == VMM_FAULT_NO_SPACE;
	cl_ctl_event(c->server,
		     json_pack("{s:s, s:b, s:s}", "event", "space", "paused", c->no_space, "reason",
			       c->no_space ? text : "free space is available again"));
}

int vmm_control_new(const struct vmm_control_params *params, struct vmm_control **ret_control,
		    char **ret_error)
{
	const struct vmm_config *config = params->vm->config;
	struct vmm_control *c = calloc(1, sizeof(*c));
	CL_CLEANUP_CLOSE int socket_fd = -1;
	int r;

	if (!c)
		return -ENOMEM;
	c->vm = params->vm;
	c->signal_fd = params->signal_fd;
	c->restore.fd = c->restore.end_fd = c->job_fd = c->announce_fd = c->link_fd = c->incoming_fd = -1;
	pthread_mutex_init(&c->lock, NULL);
	pthread_cond_init(&c->wake, NULL);
	pthread_cond_init(&c->worker_turn, NULL);
	c->first_fd = params->take_over_fd;
	c->first = params->restore_path ? JOB_RESTORE : params->incoming ? JOB_INCOMING : c->first_fd >= 0 ? JOB_TAKE_OVER : JOB_START;
	vmm_boot_begin(c);
	r = vmm_migrant_new(params->vm, "", &c->migrant, ret_error);
	if (r)
		goto fail;
	vmm_primary_init(&c->primary, c->vm, c->migrant, vmm_primary_notify, c);
	r = c->first == JOB_RESTORE ? vmm_restore_open(c, params->restore_path, ret_error) : 0;
	if (r)
		goto fail;
	c->job_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	c->announce_fd = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
	if (c->job_fd < 0 || c->announce_fd < 0) {
		r = -errno;
		goto fail;
	}
	socket_fd = vmm_rundir_socket(c->vm->run_dir, "control.sock");
	r = socket_fd < 0 ? socket_fd
			  : cl_ctl_server_listening(socket_fd, vmm_control_request, c, &c->server);
	if (r) {
		vmm_error(ret_error, -r, "control socket %s/control.sock: %s", config->run_dir,
			  strerror(-r));
		goto fail;
	}
	(void)cl_steal_fd(&socket_fd);
	r = vmm_agent_new(c->vm, c->server, &c->agent);
	if (r)
		goto fail;
	c->vm->on_state_arg = c;
	c->vm->on_state = on_state;
	c->vm->on_frozen = on_frozen;
	c->vm->on_waits = on_waits;
	*ret_control = c;
	return 0;
fail:
	if (!*ret_error)
		*ret_error = strdup(strerror(-r));
	vmm_control_free(c);
	return r;
}

/* Rounds of the announcement at 50, 150, 350, 650 and 1050 ms after the start. */
static void announce_arm(struct vmm_control *c, unsigned ms)
{
	struct itimerspec t = { .it_value = { .tv_sec = ms / 1000,
					      .tv_nsec = ms % 1000 * 1000000l } };

	(void)timerfd_settime(c->announce_fd, 0, &t, NULL);
}

/* A round that cannot be sent is tried again: a device may hold its lock while it waits for a page of the saved file. */
static void announce_round(struct vmm_control *c)
{
	if (!vmm_net_announce(c->vm) || c->announce_left-- == ANNOUNCE_ROUNDS)
		announce_arm(c, ANNOUNCE_FIRST_MS);
	else if (c->announce_left)
		announce_arm(c, (ANNOUNCE_ROUNDS - c->announce_left) * ANNOUNCE_STEP_MS);
}

static void announce(struct vmm_control *c)
{
	uint64_t n;

	if (read(c->announce_fd, &n, sizeof(n)) > 0 && c->announce_left)
		announce_round(c);
}

static void job_done(struct vmm_control *c)
{
	bool announce_now;
	uint64_t n;

	if (read(c->job_fd, &n, sizeof(n)) < 0)
		return;
	pthread_mutex_lock(&c->lock);
	announce_now = c->must_announce;
	c->must_announce = false;
	pthread_mutex_unlock(&c->lock);
	if (announce_now) {
		c->announce_left = ANNOUNCE_ROUNDS;
		announce_round(c);
	}
}

/* Starts closing the disk images after the guest has powered off. True if the job was started. */
static bool close_begin(struct vmm_control *c)
{
	if (c->storage_wait || c->no_space || vmm_job_in_the_way(c) != JOB_NONE)
		return false;
	vmm_job_join(c);
	c->job = (struct job){ .kind = JOB_CLOSE, .fd = -1 };
	vmm_job_start(c);
	return true;
}

static void clock_tell(struct vmm_control *c, int64_t *told_s)
{
	const int64_t offset_s = vmm_clock_offset_s(c->vm);

	if (offset_s != *told_s)
		cl_ctl_event(c->server, json_pack("{s:s s:I}", "event", "clock", "clock_offset_s", (json_int_t)offset_s));
	*told_s = offset_s;
}

/*
 * Ends the vmm for a reset that needs a new one, but not in its first seconds: clusterd would miss the exit event, and report a
 * failed start.  The boot watch ticks after every reset, so this is called again.
 */
static void reset_exit(struct vmm_control *c)
{
	if (c->exit_waits && cl_now_ms() - c->vm->started_ms >= LIFETIME_MIN_MS)
		vmm_stop(c->vm, VMM_EXIT_GUEST_RESET);
}

int vmm_control_run(struct vmm_control *c)
{
	struct pollfd p[] = { { .fd = cl_ctl_server_fd(c->server), .events = POLLIN },
			       { .fd = c->vm->exit_fd, .events = POLLIN },
			       { .fd = c->job_fd, .events = POLLIN },
			       { .fd = c->announce_fd, .events = POLLIN },
			       { .fd = c->signal_fd, .events = POLLIN },
			       { .fd = vmm_faults_fd(c->vm), .events = POLLIN },
			       { .fd = vmm_agent_line_poll(c->agent), .events = POLLIN },
			       { .fd = vmm_agent_timer_poll(c->agent), .events = POLLIN },
			       { .fd = c->vm->news_fd, .events = POLLIN },
			       { .fd = c->vm->wake_fd, .events = POLLIN } };
	const int clock_look_ms = vmm_config_has_pc_clocks(c->vm->config) ? 2000 : -1;
	int64_t clock_s = vmm_clock_offset_s(c->vm);
	enum vmm_exit_reason reason;
	int code;

	c->job = (struct job){ .kind = c->first, .fd = c->first_fd };
	vmm_job_start(c);
	for (;;) {
		const int boot_ms = vmm_boot_service(c);

		reset_exit(c);
		if (poll(p, CL_ARRAY_LEN(p), boot_ms < 0 ? clock_look_ms : boot_ms) < 0 && errno != EINTR) {
			cl_error("poll: %s", strerror(errno));
			vmm_stop(c->vm, VMM_EXIT_ERROR);
		}
		clock_tell(c, &clock_s);
		if (p[0].revents)
			cl_ctl_server_service(c->server);
		if (p[2].revents)
			job_done(c);
		if (p[3].revents)
			announce(c);
		if (p[5].revents)
			vmm_faults_take(c->vm, on_fault, c);
		if (p[6].revents || p[7].revents)
			vmm_agent_service(c->agent);
		if (p[8].revents)
			guest_news(c);
		if (p[9].revents)
			(void)!read(p[9].fd, &(uint64_t){ 0 }, sizeof(uint64_t));
		if (c->vm->config->slots)
			vmm_reservations_announce(c);
		if (p[4].revents) {
			p[4].fd = -1;
			vmm_stop(c->vm, VMM_EXIT_QUIT);
			break;
		}
		if (p[1].revents)
			break;
	}
	pthread_mutex_lock(&c->vm->run_lock);
	reason = c->vm->exit_reason;
	pthread_mutex_unlock(&c->vm->run_lock);
	code = reason == VMM_EXIT_FENCED ? 2 : reason == VMM_EXIT_ERROR || c->failed ? 1 : 0;
	vmm_boot_report(c);
	/* A disk may block the close. The reason is sent first, or the shutdown would count as a crash. */
	if (reason != VMM_EXIT_GUEST_SHUTDOWN || !close_begin(c))
		vmm_worker_end(c, code);
	cl_ctl_event(c->server, json_pack("{s:s, s:s}", "event", "exit", "reason",
					  vmm_exit_reason_name(reason)));
	cl_notice("VM %s: exiting (%s)", c->vm->config->name, vmm_exit_reason_name(reason));
	vmm_worker_end(c, code);
	return code;
}

void vmm_control_free(struct vmm_control *c)
{
	if (!c)
		return;
	vmm_restore_fini(&c->restore);
	vmm_hold_free(c->replay);
	vmm_guard_stop(c->vm->guard);
	c->vm->on_state = NULL;
	c->vm->on_frozen = NULL;
	c->vm->on_waits = NULL;
	vmm_agent_free(c->agent);
	cl_ctl_server_free(c->server);
	vmm_reboot_free(c->reboot);
	vmm_migrant_free(c->migrant);
	for (int *fd = (int[]){ c->incoming_fd, c->job_fd, c->announce_fd, -2 };
	     *fd != -2; fd++)
		if (*fd >= 0)
			close(*fd);
	free(c->error);
	free(c->merge_error);
	pthread_cond_destroy(&c->wake);
	pthread_cond_destroy(&c->worker_turn);
	pthread_mutex_destroy(&c->lock);
	free(c);
}
