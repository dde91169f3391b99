/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See cycle.h. */
#include "vmm/tolerance/cycle.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <sys/socket.h>

#include "common/cl_time.h"
#include "vmm/machine.h"
#include "vmm/migration/explain.h"
#include "vmm/tolerance/checkpoint.h"
#include "vmm/tolerance/pace.h"

#define MS		 1000000ull
#define WATCH_MS	 10u /* between two looks at the dirty log */
#define READS_MS	 10 /* the vCPUs wait so long for reads; slower ones drain behind the gate */
#define DRAINED_MS	 100 /* ... and for requests that pass no gate, such as UEFI variables */
#define MESSAGE_SILENCES 15u /* for a standby that accepts a few bytes at a time */
#define REPORT_MS	 2000u
#define VIEWED_MS	 5000u	     /* after a viewer's input, the display is updated ... */
#define PICTURE_MS	 40u	     /* ... this often */
#define WRITE_BYTES	 (64u << 10) /* smaller sections are sent together */
#define SLOWED_MAX_PCT	 25u
#define HELD_MAX_MS	 2000u /* for best-effort, like the previous one */

struct totals {
	uint64_t checkpoints, bytes, pause_ns, cycle_ns, slowed_ns;
};

struct cycle {
	struct vmm_link link; /* first */
	const struct vmm_cycle_params *params;
	struct vmm_hold *hold;
	struct vmm *vm;
	struct vmm_checkpoint checkpoint;
	struct vmm_buffer unsent;
	uint64_t watched_ns, taken_ns, message_ns, answered_ns, reported_ns;
	struct {
		uint64_t length_ns, end_ns;
		uint64_t cpu_ns[CL_VM_CPUS_MAX]; /* each vCPU's clock */
	} pause;				 /* the latest */
	uint64_t attempt_ns; /* the first attempt at the next checkpoint; 0: there was none */
	uint64_t cycle_ns;  /* of the latest checkpoint, from that attempt to its acknowledgement */
	uint64_t slowed_ns; /* since when the vCPUs are held; 0: they are not */
	struct totals totals;
	uint64_t excused_ms; /* when output last waited for something other than a checkpoint */
	bool protected, silent;
	const char *given_up; /* why best-effort has ended the cycle */
};

static void guest_slow(struct cycle *c, bool on)
{
	if (on == (c->slowed_ns != 0))
		return;
	vmm_vcpus_hold(c->vm, on);
	c->totals.slowed_ns += on ? 0 : cl_now_ns() - c->slowed_ns;
	c->slowed_ns = on ? cl_now_ns() : 0;
}

static struct vmm_cycle_figures figures_take(struct cycle *c, uint64_t held_ms)
{
	const uint64_t now_ns = cl_now_ns(), ms = (now_ns - c->reported_ns) / MS + 1;
	const struct totals t = c->totals;
	const uint64_t checkpoints = MAX(t.checkpoints, 1);
	const uint64_t slowed_ns = t.slowed_ns + (c->slowed_ns ? now_ns - c->slowed_ns : 0);
	struct vmm_outputs *o = &c->hold->outputs;
	struct vmm_cycle_figures figures = {
		.checkpoints_per_s = MAX((t.checkpoints * 1000 + ms / 2) / ms, t.checkpoints != 0),
		.bandwidth_bps = t.bytes * 1000 / ms,
		.pause_us = t.pause_ns / checkpoints / 1000,
		.slowed_pct = MIN(slowed_ns / MS * 100 / ms, 100),
	};

	pthread_mutex_lock(&c->vm->dev_lock);
	figures.latency_us = o->delivered ? o->delay_ns / o->delivered / 1000
					  : MAX(t.cycle_ns / checkpoints / 1000, held_ms * 1000);
	o->delivered = o->delay_ns = 0;
	pthread_mutex_unlock(&c->vm->dev_lock);
	c->totals = (struct totals){ 0 };
	c->reported_ns = now_ns;
	c->slowed_ns = c->slowed_ns ? now_ns : 0;
	return figures;
}

#define OVERLOAD_TEXT                                                                              \
	"the guest changes its memory or disks faster than the link carries the changes"

/*
 * Why output is too old, or NULL.  Time in which the end of the standby would release nothing does
 * not count: output follows the guest's flushed writes and needs the lease in any case.
 */
static const char *delay_text(struct cycle *c, struct vmm_held held)
{
	const uint64_t now_ms = cl_now_ms();

	if (held.cause == VMM_HELD_FOR_WRITES || held.cause == VMM_HELD_FOR_LEASE)
		c->excused_ms = now_ms;
	if (MIN(held.age_ms, now_ms - c->excused_ms) < HELD_MAX_MS)
		return NULL;
	return held.cause == VMM_HELD_FOR_READS
		       ? "output was held for 2 s, because slow disk reads delayed its checkpoint"
		       : "output was held for 2 s: the standby is slow, or " OVERLOAD_TEXT;
}

/* Also in the middle of a checkpoint, so the figures are never those of better times. */
static int report(struct cycle *c)
{
	const struct vmm_held held = vmm_hold_oldest(c->vm);
	const bool due = cl_now_ns() - c->reported_ns >= REPORT_MS * MS;
	const bool silent = held.age_ms >= VMM_HELD_SILENT_MS;
	const char *excess = delay_text(c, held);

	if (due || silent != c->silent) {
		const struct vmm_cycle_figures figures = figures_take(c, held.age_ms);

		c->params->report(c->params->arg, &figures);
		if (due && c->protected && figures.slowed_pct > SLOWED_MAX_PCT)
			excess = OVERLOAD_TEXT;
	}
	c->silent = silent;
	c->given_up = c->params->may_slow ? NULL : excess;
	return c->given_up ? -ETIME : 0;
}

/* Called during every wait.  A guest that is too far ahead stops, which bounds a checkpoint's size.
 */
static int watch(struct cycle *c)
{
	struct vmm_changes *changes = &c->checkpoint.changes;
	int r;

	if (atomic_load(c->params->cancel) || vmm_guest_has_stopped(c->vm))
		return -ECANCELED;
	if (cl_now_ns() - c->watched_ns < WATCH_MS * MS)
		return 0;
	pthread_mutex_lock(&c->vm->dev_lock);
	if (!c->slowed_ns && vmm_journal_waits_for_link(&c->hold->journal))
		c->totals.slowed_ns += cl_now_ns() - c->watched_ns;
	pthread_mutex_unlock(&c->vm->dev_lock);
	r = vmm_changes_collect(changes);
	c->watched_ns = cl_now_ns();
	guest_slow(c, changes->pending_bytes >= 2 * VMM_CYCLE_DUE_BYTES);
	return r ? r : report(c);
}

static int transfer(struct cycle *c, short direction, uint8_t *bytes, size_t len_bytes)
{
	const int fd = c->params->fd;
	uint64_t progress_ns = cl_now_ns();
	int r = 0;

	while (len_bytes && !r) {
		const uint64_t now_ns = cl_now_ns();
		const ssize_t n = direction == POLLIN
					  ? recv(fd, bytes, len_bytes, MSG_DONTWAIT)
					  : send(fd, bytes, len_bytes, MSG_DONTWAIT | MSG_NOSIGNAL);

		if (n > 0) {
			bytes += n;
			len_bytes -= (size_t)n;
			progress_ns = now_ns;
		} else if (n == 0 || (errno != EAGAIN && errno != EINTR)) {
			return -EPIPE;
		} else if (now_ns - progress_ns > c->params->silence_ms * MS ||
			   now_ns - c->message_ns > MS * MESSAGE_SILENCES * c->params->silence_ms) {
			return -ETIMEDOUT;
		} else {
			(void)poll(&(struct pollfd){ .fd = fd, .events = direction }, 1, WATCH_MS);
		}
		r = len_bytes || direction == POLLOUT ? watch(c) : 0;
	}
	return r;
}

static int unsent_flush(struct cycle *c)
{
	const int r = transfer(c, POLLOUT, c->unsent.bytes, c->unsent.len_bytes);

	c->totals.bytes += c->unsent.len_bytes;
	vmm_buffer_clear(&c->unsent);
	return r;
}

static int link_write(struct vmm_link *link, const void *buf, size_t len_bytes)
{
	struct cycle *c = (struct cycle *)link;
	const int r = c->unsent.link.write(&c->unsent.link, buf, len_bytes);

	return r || c->unsent.len_bytes < WRITE_BYTES ? r : unsent_flush(c);
}

static int link_read(struct vmm_link *link, void *buf, size_t len_bytes)
{
	return transfer((struct cycle *)link, POLLIN, buf, len_bytes);
}

/* Sends the message that was begun, and releases what its acknowledgement covers. */
static int exchange(struct cycle *c, char **ret_error)
{
	int r;

	c->message_ns = cl_now_ns();
	r = vmm_checkpoint_send(&c->checkpoint);
	r = r ? r : unsent_flush(c);
	r = r ? r : vmm_checkpoint_await(&c->checkpoint, ret_error);
	if (r)
		return r;
	pthread_mutex_lock(&c->vm->dev_lock);
	vmm_checkpoint_release(&c->checkpoint);
	c->hold->needs = 0; /* until the I/O thread has looked again */
	pthread_mutex_unlock(&c->vm->dev_lock);
	c->answered_ns = cl_now_ns();
	(void)eventfd_write(c->hold->run_fd, 1);
	return 0;
}

static void pause_end(struct cycle *c, uint64_t begin_ns)
{
	for (unsigned i = 0; i < c->vm->n_vcpus; i++)
		c->pause.cpu_ns[i] = cl_clock_ns(c->vm->vcpus[i].cpu_clock);
	/* Before the vCPUs wake up: one of them may take this thread's CPU. */
	c->pause.end_ns = cl_now_ns();
	vmm_standstill_end(c->vm);
	c->pause.length_ns = c->pause.end_ns - begin_ns;
	c->totals.pause_ns += c->pause.length_ns;
}

static uint64_t next_pause_ns(const struct cycle *c)
{
	uint64_t busy_ns = 0;

	for (unsigned i = 0; i < c->vm->n_vcpus; i++) {
		const uint64_t cpu_ns = cl_clock_ns(c->vm->vcpus[i].cpu_clock);

		if (cpu_ns > c->pause.cpu_ns[i] + busy_ns)
			busy_ns = cpu_ns - c->pause.cpu_ns[i];
	}
	return c->pause.end_ns + vmm_pace_run_ns(c->pause.length_ns, busy_ns);
}

static int checkpoint_send(struct cycle *c, int wait_ms, char **ret_error)
{
	const uint64_t begin_ns = cl_now_ns();
	const bool idle = vmm_standstill_begin(c->vm, wait_ms);
	/* A guest that has stopped would continue behind its power-off on the standby. */
	int r = vmm_guest_has_stopped(c->vm) ? -ECANCELED : 0;

	if (!r && idle) {
		vmm_picture_take(c->params->picture);
		r = vmm_migrant_clock(c->params->migrant);
		r = r ? r : vmm_checkpoint_take(&c->checkpoint, ret_error);
	}
	vmm_hold_attempted(c->hold, idle);
	pause_end(c, begin_ns);
	c->attempt_ns = c->attempt_ns ? c->attempt_ns : begin_ns;
	if (r || !idle)
		return r;
	c->taken_ns = c->watched_ns = cl_now_ns();
	guest_slow(c, false);
	r = exchange(c, ret_error);
	if (r)
		return r;
	vmm_picture_release(c->params->picture, &c->checkpoint.changes);
	c->totals.checkpoints++;
	c->cycle_ns = cl_now_ns() - c->attempt_ns;
	c->totals.cycle_ns += c->cycle_ns;
	c->attempt_ns = 0;
	if (!c->protected) {
		/* The first checkpoint has what the copy left, and is not typical. */
		(void)figures_take(c, 0);
		c->protected = true;
		c->params->protected(c->params->arg);
	}
	return 0;
}

/* The standby sends nothing between messages, so input means that the connection has ended. */
static int rest(const struct cycle *c, uint64_t ms)
{
	struct pollfd p[] = { { .fd = c->hold->need_fd, .events = POLLIN },
			      { .fd = c->params->fd, .events = POLLIN } };
	eventfd_t count;

	if (poll(p, CL_ARRAY_LEN(p), (int)MIN(ms, WATCH_MS)) > 0 && p[0].revents)
		(void)eventfd_read(c->hold->need_fd, &count);
	return p[1].revents ? -EPIPE : 0;
}

/* dev_lock held. */
static uint64_t idle_ns(const struct cycle *c)
{
	const uint64_t input_ms = c->vm->machine->viewer_input_ms;

	return input_ms && cl_now_ms() - input_ms < VIEWED_MS ? PICTURE_MS * MS
							      : vmm_pace_idle_ns(c->cycle_ns);
}

static int step(struct cycle *c, char **ret_error)
{
	const uint64_t now_ns = cl_now_ns();
	uint64_t due_ns;
	enum vmm_hold_gate gate;
	bool wanted, trim;

	pthread_mutex_lock(&c->vm->dev_lock);
	wanted = c->hold->needs & VMM_NEEDS_CHECKPOINT ||
		 c->checkpoint.changes.pending_bytes >= VMM_CYCLE_DUE_BYTES ||
		 now_ns - c->taken_ns >= idle_ns(c);
	/* A database overwrites one block many times, and each time needs a trim.  With a
	 * checkpoint between the trims, one reply would wait for dozens of checkpoints. */
	if (vmm_journal_is_waiting(&c->hold->journal))
		wanted = c->slowed_ns || now_ns - c->answered_ns >= VMM_PACE_IDLE_MS * MS;
	gate = c->hold->gate;
	trim = c->hold->needs & VMM_NEEDS_TRIM;
	if (trim)
		vmm_checkpoint_trim(&c->checkpoint);
	pthread_mutex_unlock(&c->vm->dev_lock);
	if (trim)
		return exchange(c, ret_error);
	if (gate == VMM_GATE_DRAINED)
		return checkpoint_send(c, DRAINED_MS, ret_error);
	if (!wanted || gate == VMM_GATE_DRAINING)
		return rest(c, WATCH_MS);
	due_ns = next_pause_ns(c);
	if (now_ns >= due_ns || c->slowed_ns)
		return checkpoint_send(c, READS_MS, ret_error);
	return rest(c, (due_ns - now_ns + MS - 1) / MS);
}

static const char *failure_text(int r)
{
	switch (r) {
	case -EPIPE:
		return "the connection to the standby has ended";
	case -ETIMEDOUT:
		return "the standby does not answer";
	case -EBADMSG:
		return "the standby's answer is invalid";
	case -EMSGSIZE:
		return OVERLOAD_TEXT;
	default:
		return strerror(-r);
	}
}

int vmm_cycle_run(const struct vmm_cycle_params *params, char **ret_error)
{
	struct cycle c = { .link = { .read = link_read, .write = link_write },
			   .params = params,
			   .hold = params->hold,
			   .vm = params->hold->vm,
			   .watched_ns = cl_now_ns(),
			   .reported_ns = cl_now_ns() };
	int r;

	vmm_buffer_init(&c.unsent);
	r = vmm_checkpoint_init(&c.checkpoint, vmm_migrant_port(params->migrant), &c.link,
				VMM_CHANGES_CACHE_PAGES, &c.hold->journal, &c.hold->outputs);
	while (!r) {
		r = watch(&c);
		r = r ? r : step(&c, ret_error);
	}
	guest_slow(&c, false);
	vmm_hold_cut_off(c.hold);
	vmm_checkpoint_fini(&c.checkpoint);
	free(c.unsent.bytes);
	vmm_mig_explain(ret_error, "%s", c.given_up ? c.given_up : failure_text(r));
	return r;
}
