/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Counts the checkpoints that a running guest would cause, and their bytes.  See cycle.h. */
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "common/cl_meters.h"
#include "common/cl_time.h"
#include "vmm/machine.h"
#include "vmm/tolerance/cycle.h"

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

static int sample(struct vmm *vm, const struct vmm_mig_machine *m, uint64_t *dirty,
		  struct vmm_cycle_figures *f)
{
	const struct activity first = activity_read(vm);
	const uint64_t begin_ms = cl_now_ms();
	uint64_t taken_ms = begin_ms, checkpoints = 0, memory_bytes = 0, bytes;
	struct activity taken = first;

	while (!checkpoints || taken_ms - begin_ms < SAMPLE_MS) {
		int r;

		(void)poll(NULL, 0, VMM_CYCLE_MIN_MS);
		r = m->log_fetch(m->arg, dirty);
		bytes = vmm_mig_count(dirty, m->pages) * VMM_STREAM_PAGE_BYTES;
		if (!r && activity_read(vm).frames == taken.frames && bytes < VMM_CYCLE_DUE_BYTES &&
		    cl_now_ms() - taken_ms < VMM_CYCLE_IDLE_MS)
			continue;
		r = r ? r : m->log_clear(m->arg, 0, m->pages, dirty);
		if (r)
			return r;
		memset(dirty, 0, vmm_mig_words(m->pages) * sizeof(*dirty));
		memory_bytes += bytes + (uint64_t)vm->n_vcpus * VCPU_STATE_BYTES;
		checkpoints++;
		taken = activity_read(vm);
		taken_ms = cl_now_ms();
	}
	bytes = memory_bytes + taken.written_bytes - first.written_bytes;
	f->checkpoints_per_s = (checkpoints * 1000 + SAMPLE_MS / 2) / (taken_ms - begin_ms);
	f->bandwidth_bps = bytes * 1000 / (taken_ms - begin_ms);
	f->pause_us = memory_bytes / checkpoints / COPY_BYTES_PER_US +
		      (uint64_t)vm->n_vcpus * VCPU_STATE_US;
	f->latency_us = VMM_CYCLE_MIN_MS * 1000 / 2 + f->pause_us +
			bytes / checkpoints / LINK_BYTES_PER_US + ROUND_TRIP_US;
	f->slowed_pct = 100 - MIN(LINK_BYTES_PER_US * 100000000ull / (f->bandwidth_bps + 1), 100);
	return 0;
}

int vmm_cycle_estimate(struct vmm *vm, struct vmm_migrant *migrant,
		       struct vmm_cycle_figures *ret_figures)
{
	const struct vmm_mig_machine *m = vmm_migrant_port(migrant);
	uint64_t *dirty = calloc(vmm_mig_words(m->pages), sizeof(*dirty));
	int r;

	if (!dirty)
		return -ENOMEM;
	r = m->log_start(m->arg);
	r = r ? r : sample(vm, m, dirty, ret_figures);
	m->log_stop(m->arg);
	free(dirty);
	return r;
}
