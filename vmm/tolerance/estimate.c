/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Counts the checkpoints that a running guest would cause, and their bytes.  See cycle.h. */
#include <poll.h>
#include <sys/param.h>

#include "common/cl_meters.h"
#include "common/cl_time.h"
#include "vmm/machine.h"
#include "vmm/tolerance/changes.h"
#include "vmm/tolerance/cycle.h"
#include "vmm/tolerance/pace.h"

#define SAMPLE_MS	  2000u
#define LINK_BYTES_PER_US 1100u /* 10 Gbit/s, less headers */
#define COPY_BYTES_PER_US 2500u
#define VCPU_STATE_BYTES  12000u
#define VCPU_STATE_US	  150u
#define ROUND_TRIP_US	  500u /* through both tunnels */

struct activity {
	uint64_t frames, written_bytes;
};

static struct activity activity_read(struct vmm *vm)
{
	const struct cl_meters *meters = vm->machine->meters;
	struct activity a = { 0 };

	pthread_mutex_lock(&vm->dev_lock);
	for (unsigned i = 0; i < vm->machine->n_nics; i++)
		a.frames += CL_METERS_NET(meters, i)[CL_METER_OUT].count;
	for (unsigned i = 0; i < vm->n_disks; i++)
		a.written_bytes += CL_METERS_DISK(meters, i)[CL_METER_WRITE].bytes;
	pthread_mutex_unlock(&vm->dev_lock);
	return a;
}

static int bytes_count(struct vmm_link *link, const void *buf, size_t len_bytes)
{
	link->written_bytes += len_bytes;
	return 0;
}

/* The pages are encoded as for a standby.  The guest keeps running meanwhile. */
static int sample(struct vmm *vm, struct vmm_changes *changes, struct vmm_cycle_figures *f)
{
	const struct activity first = activity_read(vm);
	const uint64_t begin_ms = cl_now_ms();
	uint64_t taken_ms = begin_ms, checkpoints = 0, copied_bytes = 0, bytes;
	struct activity taken = first;

	while (!checkpoints || taken_ms - begin_ms < SAMPLE_MS) {
		int r;

		(void)poll(NULL, 0, VMM_PACE_MIN_MS);
		r = vmm_changes_collect(changes);
		if (!r && activity_read(vm).frames == taken.frames &&
		    changes->pending_bytes < VMM_CYCLE_DUE_BYTES &&
		    cl_now_ms() - taken_ms < VMM_PACE_IDLE_MS)
			continue;
		r = r ? r : vmm_changes_take(changes);
		r = r ? r : vmm_changes_send(changes);
		if (r)
			return r;
		copied_bytes += changes->data.len_bytes;
		checkpoints++;
		taken = activity_read(vm);
		taken_ms = cl_now_ms();
	}
	bytes = changes->sender->link->written_bytes +
		checkpoints * vm->n_vcpus * VCPU_STATE_BYTES + taken.written_bytes -
		first.written_bytes;
	f->checkpoints_per_s = (checkpoints * 1000 + SAMPLE_MS / 2) / (taken_ms - begin_ms);
	f->bandwidth_bps = bytes * 1000 / (taken_ms - begin_ms);
	f->pause_us = copied_bytes / checkpoints / COPY_BYTES_PER_US +
		      (uint64_t)vm->n_vcpus * VCPU_STATE_US;
	f->latency_us = VMM_PACE_MIN_MS * 1000 / 2 + f->pause_us +
			bytes / checkpoints / LINK_BYTES_PER_US + ROUND_TRIP_US;
	f->slowed_pct = 100 - MIN(LINK_BYTES_PER_US * 100000000ull / (f->bandwidth_bps + 1), 100);
	return 0;
}

int vmm_cycle_estimate(struct vmm *vm, struct vmm_migrant *migrant,
		       struct vmm_cycle_figures *ret_figures)
{
	const struct vmm_mig_machine *m = vmm_migrant_port(migrant);
	struct vmm_link link = { .write = bytes_count };
	struct vmm_send_stats stats = { 0 };
	struct sender sender = { .m = m, .link = &link, .stats = &stats };
	struct vmm_changes changes = { 0 };
	int r = vmm_sender_init(&sender);

	r = r ? r : vmm_changes_init(&changes, &sender, VMM_CHANGES_CACHE_PAGES);
	r = r ? r : m->log_start(m->arg);
	r = r ? r : sample(vm, &changes, ret_figures);
	m->log_stop(m->arg);
	vmm_changes_fini(&changes);
	vmm_sender_fini(&sender);
	return r;
}
