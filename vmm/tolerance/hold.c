/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See hold.h. */
#include "vmm/tolerance/hold.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "common/cl_log.h"
#include "common/cl_time.h"
#include "vmm/machine.h"

#define LOOK_MS 20

static void needs_update(struct vmm_hold *h)
{
	const unsigned before = h->needs;

	h->needs = vmm_journal_needs_trim(&h->journal) ? VMM_NEEDS_TRIM : 0;
	/* New output would queue behind waiting writes, and a checkpoint would delay their trims.
	 */
	if ((h->outputs.sent < h->outputs.tail || vmm_journal_needs_checkpoint(&h->journal)) &&
	    !vmm_journal_is_waiting(&h->journal))
		h->needs |= VMM_NEEDS_CHECKPOINT;
	if (h->needs & ~before)
		(void)eventfd_write(h->need_fd, 1);
}

static int on_request(void *arg, struct vmm_disk *disk, struct vmm_disk_req *req)
{
	struct vmm *vm = arg;
	struct vmm_journal *j = &vm->hold->journal;
	const bool was_answered = !j->unanswered;
	const int rc = vmm_journal_submit(j, disk, req);

	vm->host.disks_held |= vmm_journal_is_full(j);
	if (was_answered && j->unanswered)
		(void)eventfd_write(vm->hold->run_fd, 1);
	return rc;
}

/* A UART has no queue in which its bytes could stay, so the vCPUs wait too. */
static void streams_hold(struct vmm *vm, bool on)
{
	if (on != vm->host.streams_held)
		vmm_vcpus_congest(vm, on);
	vm->host.streams_held = on;
}

static int on_output(void *arg, const struct vmm_output *output)
{
	struct vmm_hold *h = ((struct vmm *)arg)->hold;
	const int rc = vmm_outputs_add(&h->outputs, &h->journal, output, cl_now_ns());

	streams_hold(h->vm, vmm_outputs_congested(&h->outputs));
	needs_update(h);
	return rc;
}

static void queues_kick(struct vmm *vm)
{
	for (unsigned i = 0; i < vm->n_devs; i++)
		for (unsigned q = 0; !vm->devs[i]->timed && q < vm->devs[i]->n_notify; q++)
			vmm_dev_kick(vm->devs[i], q);
}

static void gate_advance(struct vmm_hold *h)
{
	if (h->gate == VMM_GATE_DRAINING && !vmm_devices_in_flight(h->vm)) {
		h->gate = VMM_GATE_DRAINED;
		(void)eventfd_write(h->need_fd, 1);
	} else if (h->gate == VMM_GATE_WRITING && h->journal.done >= h->gate_barrier) {
		h->gate = VMM_GATE_OPEN;
	}
}

static void after_round(struct vmm *vm)
{
	struct vmm_hold *h = vm->hold;
	struct vmm_journal *j = &h->journal;
	const uint64_t head = h->outputs.head;
	bool held, congested, ended;

	vmm_journal_run(j);
	if (j->error) {
		if (vmm_state_get(vm) != VMM_STOPPED)
			cl_error("VM %s: a disk write failed after the guest had seen it succeed: "
				 "%s",
				 vm->config->name, strerror(-j->error));
		vmm_stop(vm, VMM_EXIT_ERROR);
		return;
	}
	vmm_outputs_run(&h->outputs, j, cl_now_ns());
	needs_update(h);
	gate_advance(h);
	ended = j->alone && vmm_journal_is_empty(j) && h->outputs.head == h->outputs.tail;
	/* A guest that kept writing would never let the journal drain. */
	held = j->alone ? !ended : vmm_journal_is_full(j) || h->gate != VMM_GATE_OPEN;
	congested = vmm_outputs_congested(&h->outputs);
	if ((vm->host.disks_held && !held) || (vm->host.streams_held && !congested) ||
	    (h->outputs.refused && h->outputs.head != head)) {
		h->outputs.refused = false;
		queues_kick(vm);
	}
	vm->host.disks_held = held;
	streams_hold(vm, congested);
	if (!ended)
		return;
	vm->host.disk_request = NULL;
	vm->host.output = NULL;
	vm->hold_run = NULL;
	vm->hold = NULL;
	(void)eventfd_write(h->need_fd, 1);
}

/* Edge-triggered, and after_round() follows. */
static void on_run(void *arg, uint32_t events)
{
}

struct vmm_hold *vmm_hold_new(struct vmm *vm)
{
	struct vmm_hold *h = calloc(1, sizeof(*h));
	int rc;

	if (!h)
		return NULL;
	h->vm = vm;
	vmm_journal_init(&h->journal, &vm->host, vm->disks, vm->n_disks);
	h->outputs.ring_bytes = VMM_OUTPUTS_BYTES;
	h->outputs.ring = malloc(VMM_OUTPUTS_BYTES);
	h->run_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	h->need_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	rc = h->outputs.ring && h->run_fd >= 0 && h->need_fd >= 0 ? 0 : -errno;
	pthread_mutex_lock(&vm->dev_lock);
	rc = rc ? rc : vmm_io_add(vm->io, h->run_fd, EPOLLIN | EPOLLET, on_run, h, &h->item);
	pthread_mutex_unlock(&vm->dev_lock);
	if (rc == 0)
		return h;
	vmm_hold_free(h);
	errno = -rc;
	return NULL;
}

static bool is_active(const struct vmm_hold *h)
{
	bool active;

	pthread_mutex_lock(&h->vm->dev_lock);
	active = h->vm->hold == h;
	pthread_mutex_unlock(&h->vm->dev_lock);
	return active;
}

void vmm_hold_free(struct vmm_hold *h)
{
	if (!h || is_active(h))
		return;
	pthread_mutex_lock(&h->vm->dev_lock);
	vmm_io_del(h->item);
	pthread_mutex_unlock(&h->vm->dev_lock);
	if (h->run_fd >= 0)
		close(h->run_fd);
	if (h->need_fd >= 0)
		close(h->need_fd);
	vmm_journal_fini(&h->journal);
	free(h->outputs.ring);
	free(h);
}

void vmm_hold_begin(struct vmm_hold *h)
{
	struct vmm *vm = h->vm;

	vmm_guest_stops_defer(vm, true);
	pthread_mutex_lock(&vm->dev_lock);
	vm->hold = h;
	vm->hold_run = after_round;
	vm->host.disk_request = on_request;
	vm->host.output = on_output;
	pthread_mutex_unlock(&vm->dev_lock);
}

void vmm_hold_attempted(struct vmm_hold *h, bool taken)
{
	if (!taken) {
		h->gate = VMM_GATE_DRAINING;
		h->vm->host.disks_held = true;
	} else if (h->gate == VMM_GATE_DRAINED) {
		h->gate = VMM_GATE_WRITING;
		h->gate_barrier = h->journal.barrier;
	}
}

void vmm_hold_cut_off(struct vmm_hold *h)
{
	pthread_mutex_lock(&h->vm->dev_lock);
	h->gate = VMM_GATE_OPEN;
	h->cut_off = true;
	pthread_mutex_unlock(&h->vm->dev_lock);
	(void)eventfd_write(h->run_fd, 1);
}

static enum vmm_held_for held_for(const struct vmm_hold *h)
{
	const struct vmm_journal *j = &h->journal;
	const struct vmm_outputs *o = &h->outputs;

	if (h->vm->devs_frozen)
		return VMM_HELD_FOR_LEASE;
	/* Even with an empty queue: the guest's next output would not leave. */
	if (h->cut_off && !j->alone)
		return VMM_HELD_FOR_CLUSTER;
	if (o->head == o->tail)
		return VMM_HELD_FOR_NOTHING;
	/* No checkpoint is taken while the journal waits for the disks. */
	if (j->alone || o->head < o->released || (j->in_flight && vmm_journal_is_waiting(j)))
		return VMM_HELD_FOR_WRITES;
	return h->gate == VMM_GATE_DRAINING ? VMM_HELD_FOR_READS : VMM_HELD_FOR_STANDBY;
}

struct vmm_held vmm_hold_oldest(struct vmm *vm)
{
	struct vmm_held held = { 0 };

	pthread_mutex_lock(&vm->dev_lock);
	if (vm->hold) {
		const uint64_t queued_ns = vmm_outputs_oldest_ns(&vm->hold->outputs);

		held.age_ms = queued_ns ? (cl_now_ns() - queued_ns) / 1000000 : 0;
		held.cause = held_for(vm->hold);
	}
	pthread_mutex_unlock(&vm->dev_lock);
	return held;
}

int vmm_hold_end(struct vmm_hold *h, unsigned timeout_ms)
{
	const uint64_t begin_ms = cl_now_ms();
	eventfd_t count;

	pthread_mutex_lock(&h->vm->dev_lock);
	h->journal.alone = true;
	pthread_mutex_unlock(&h->vm->dev_lock);
	while (is_active(h)) {
		if (vmm_state_get(h->vm) == VMM_STOPPED)
			return -ECANCELED;
		if (timeout_ms && cl_now_ms() - begin_ms >= timeout_ms)
			return -ETIMEDOUT;
		(void)eventfd_write(h->run_fd, 1); /* the node may have its lease again */
		(void)poll(&(struct pollfd){ .fd = h->need_fd, .events = POLLIN }, 1, LOOK_MS);
		(void)eventfd_read(h->need_fd, &count);
	}
	vmm_guest_stops_defer(h->vm, false);
	return 0;
}
