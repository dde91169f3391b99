/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Puts the journal and the output queue between a machine's devices and the world. */
#ifndef VMM_TOLERANCE_HOLD_H
#define VMM_TOLERANCE_HOLD_H

#include "vmm/tolerance/outputs.h"

struct vmm;

enum vmm_hold_need { VMM_NEEDS_CHECKPOINT = 1u << 0, VMM_NEEDS_TRIM = 1u << 1 };

/* Guarded by dev_lock while it is vm->hold. */
struct vmm_hold {
	struct vmm *vm;
	struct vmm_journal journal;
	struct vmm_outputs outputs;
	int run_fd;  /* eventfd: causes a round of the I/O thread */
	int need_fd; /* eventfd: `needs` has changed, or the hold has ended */
	struct vmm_io_item *item;
	unsigned needs; /* enum vmm_hold_need */
};

/* These take dev_lock.  NULL: see errno. */
struct vmm_hold *vmm_hold_new(struct vmm *vm);
/* Does nothing to a hold that could not end: the disks may still use its memory. */
void vmm_hold_free(struct vmm_hold *h);

/* The VM is paused.  From here on its output waits, and so does the guest's shutdown or reset. */
void vmm_hold_begin(struct vmm_hold *h);
/*
 * Only when the log says that no other vmm can continue this guest: writes and delivers everything.
 * -ECANCELED: the VM has stopped first.  Blocking.
 */
int vmm_hold_end(struct vmm_hold *h);

#endif
