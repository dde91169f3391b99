/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Frames and console bytes that wait for their checkpoint, in the guest's order.  An output also
 * waits for the writes that the guest had flushed before it: a client that sees a reply may rely on
 * those writes even if both nodes fail.
 *
 * The queue is a ring, because a vCPU thread may not allocate memory.  The caller holds dev_lock.
 */
#ifndef VMM_TOLERANCE_OUTPUTS_H
#define VMM_TOLERANCE_OUTPUTS_H

#include "vmm/tolerance/journal.h"

#define VMM_OUTPUTS_BYTES (12u << 20)

struct vmm_outputs {
	uint8_t *ring; /* borrowed, and aligned as by malloc() */
	size_t ring_bytes;
	uint64_t head, released, sent, tail; /* bytes ever queued; they rise in this order */
	uint64_t delivered, delay_ns;	     /* totals */
	bool refused;			     /* a frame waits in the guest's queue */
};

/* -EAGAIN: the queue is full.  Frames leave a third of it to the consoles and the agent. */
int vmm_outputs_add(struct vmm_outputs *o, const struct vmm_journal *j,
		    const struct vmm_output *output, uint64_t now_ns);
/* The consoles and the agent must wait, because their bytes cannot be refused or dropped. */
bool vmm_outputs_congested(const struct vmm_outputs *o);
/* When the oldest output that has not left was queued; 0: there is none. */
uint64_t vmm_outputs_oldest_ns(const struct vmm_outputs *o);
/* Delivers what is released and no longer waits for the disks. */
void vmm_outputs_run(struct vmm_outputs *o, const struct vmm_journal *j, uint64_t now_ns);

#endif
