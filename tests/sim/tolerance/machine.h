/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A machine of a few pages, and a connection in memory, for the checkpoint stream's tests. */
#ifndef TESTS_SIM_TOLERANCE_MACHINE_H
#define TESTS_SIM_TOLERANCE_MACHINE_H

#include "vmm/migration/mig_machine.h"
#include "vmm/tolerance/buffer.h"

#define TOY_PAGES 4u

struct toy {
	struct vmm_mig_machine port;
	uint64_t steps; /* the vCPU's state, with a hash of the memory */
	uint64_t dirty;
	_Alignas(64) uint64_t ram[TOY_PAGES][VMM_STREAM_PAGE_BYTES / sizeof(uint64_t)];
};

/* One end of the connection. */
struct toy_link {
	struct vmm_link link;
	struct vmm_buffer *in, out;
};

void toy_init(struct toy *toy);
/* Flips a bit in one of the page's 64 lines, or clears the page. */
void toy_step(struct toy *toy, unsigned page, unsigned line, bool clears);
/* False: the state and the memory are not of one moment. */
bool toy_load(struct toy *toy, const struct vmm_mig_state *state);
void toy_link_init(struct toy_link *l, struct vmm_buffer *in);

#endif
