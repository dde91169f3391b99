/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Puts the journal and the output queue between a machine's devices and the world. */
#ifndef VMM_TOLERANCE_HOLD_H
#define VMM_TOLERANCE_HOLD_H

#include "vmm/tolerance/outputs.h"

struct vmm;

enum vmm_hold_need { VMM_NEEDS_CHECKPOINT = 1u << 0, VMM_NEEDS_TRIM = 1u << 1 };

/*
 * No controller can save an unfinished read, and a guest with a slow disk always has one.  After a
 * checkpoint has failed for that reason, the controllers leave new requests in the guest's queues:
 *
 *   OPEN --> DRAINING <--> DRAINED --> WRITING --> OPEN
 *
 *   DRAINING  reads are in flight; the guest runs
 *   DRAINED   the reads have completed, and the checkpoint is due at once
 *   WRITING   the checkpoint is taken.  Its output waits for the guest's flushed writes, which
 *             must not queue on the storage behind the next reads
 */
enum vmm_hold_gate { VMM_GATE_OPEN, VMM_GATE_DRAINING, VMM_GATE_DRAINED, VMM_GATE_WRITING };

/* What the oldest output waits for. */
enum vmm_held_for {
	VMM_HELD_FOR_NOTHING,
	VMM_HELD_FOR_READS,   /* its checkpoint cannot be taken */
	VMM_HELD_FOR_STANDBY, /* its checkpoint is not acknowledged */
	VMM_HELD_FOR_WRITES,  /* that the guest had flushed */
	VMM_HELD_FOR_LEASE,   /* the VM is frozen */
	VMM_HELD_FOR_CLUSTER, /* checkpoints have ended, and the log still has the standby */
};

#define VMM_HELD_SILENT_MS 1000u /* from this age on, the guest is reported as silent */

struct vmm_held {
	uint64_t age_ms; /* of the oldest output; 0 if there is none */
	enum vmm_held_for cause;
};

/* Guarded by dev_lock while it is vm->hold. */
struct vmm_hold {
	struct vmm *vm;
	struct vmm_journal journal;
	struct vmm_outputs outputs;
	int run_fd;  /* eventfd: causes a round of the I/O thread */
	int need_fd; /* eventfd: `needs` has changed, the reads have drained, or the hold has ended
		      */
	struct vmm_io_item *item;
	unsigned needs; /* enum vmm_hold_need */
	enum vmm_hold_gate gate;
	uint64_t gate_barrier; /* WRITING ends when this entry of the journal is done */
	bool cut_off;	       /* no further checkpoint follows */
};

/* These take dev_lock.  NULL: see errno. */
struct vmm_hold *vmm_hold_new(struct vmm *vm);
/* Does nothing to a hold that could not end: the disks may still use its memory. */
void vmm_hold_free(struct vmm_hold *h);

/* The VM is paused.  From here on its output waits, and so does the guest's shutdown or reset. */
void vmm_hold_begin(struct vmm_hold *h);
/* After each attempt at a checkpoint.  dev_lock held. */
void vmm_hold_attempted(struct vmm_hold *h, bool taken);
/* After the last checkpoint.  Output stays held, and the guest may read again. */
void vmm_hold_cut_off(struct vmm_hold *h);
/* All zero for a VM without a hold. */
struct vmm_held vmm_hold_oldest(struct vmm *vm);
/*
 * Only when the log says that no other vmm can continue this guest: writes and delivers everything.
 * -ECANCELED: the VM has stopped first.  -ETIMEDOUT: not yet, call again; timeout_ms 0: no limit.
 */
int vmm_hold_end(struct vmm_hold *h, unsigned timeout_ms);

#endif
