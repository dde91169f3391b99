/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sends checkpoints of a running VM until that fails: decides when, and slows the guest down. */
#ifndef VMM_TOLERANCE_CYCLE_H
#define VMM_TOLERANCE_CYCLE_H

#include <stdatomic.h>

#include "vmm/migration/migrant_kvm.h"
#include "vmm/tolerance/hold.h"
#include "vmm/tolerance/picture.h"

#define VMM_CYCLE_DUE_BYTES (16u << 20) /* so much changed memory does not wait for output */

/* Averages over the last few seconds. */
struct vmm_cycle_figures {
	uint64_t checkpoints_per_s, bandwidth_bps;
	uint64_t latency_us; /* that output waits */
	uint64_t pause_us;   /* of each checkpoint */
	uint64_t slowed_pct; /* of the time, the guest waited for the link */
};

struct vmm_cycle_params {
	struct vmm_hold *hold;	     /* begun */
	struct vmm_picture *picture; /* held */
	struct vmm_migrant *migrant;
	int fd;
	unsigned silence_ms; /* the standby is then reported as lost */
	bool may_slow;	     /* false: an overloaded link or old output ends the cycle */
	const atomic_bool *cancel;
	/* Once, when the standby has a checkpoint. */
	void (*protected)(void *arg);
	/* Every two seconds, and when the guest falls silent or its output flows again. */
	void (*report)(void *arg, const struct vmm_cycle_figures *figures);
	void *arg;
};

/* Returns -errno and a malloc'ed reason; -ECANCELED also when the guest stops.  Output stays held.
 */
int vmm_cycle_run(const struct vmm_cycle_params *params, char **ret_error);

/* estimate.c: watches an unprotected guest for two seconds, and assumes a link of 10 Gbit/s. */
int vmm_cycle_estimate(struct vmm *vm, struct vmm_migrant *migrant,
		       struct vmm_cycle_figures *ret_figures);

#endif
