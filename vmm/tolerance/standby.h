/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The standby's half of the checkpoint stream.  A checkpoint is staged and checked completely
 * before any of it is applied, so memory, `state` and the journal always belong to one checkpoint.
 * The state is loaded only after the stream's end.  All input is untrusted.
 */
#ifndef VMM_TOLERANCE_STANDBY_H
#define VMM_TOLERANCE_STANDBY_H

#include "vmm/tolerance/checkpoint.h"

struct vmm_standby {
	const struct vmm_mig_machine *m;
	struct vmm_journal *journal;
	struct vmm_stream stream, replies;
	struct vmm_mig_state state;
	uint64_t checkpoints; /* applied; 0: the machine must not run */
	/* The message under way: each section's struct vmm_section, then its payload. */
	struct vmm_buffer staged;
	uint64_t staged_writes, staged_cost;
	unsigned staged_pieces;
};

void vmm_standby_init(struct vmm_standby *s, const struct vmm_mig_machine *m,
		      struct vmm_journal *journal);
void vmm_standby_fini(struct vmm_standby *s);
/*
 * Reads, acknowledges and applies one message.  After -errno the stream has ended and nothing has
 * changed; stream.why explains -EBADMSG.  Blocking.
 */
int vmm_standby_receive(struct vmm_standby *s, struct vmm_link *link);

#endif
