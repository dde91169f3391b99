/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A machine of a few pages, and a connection in memory, for the checkpoint stream's tests. */
#ifndef TESTS_SIM_TOLERANCE_MACHINE_H
#define TESTS_SIM_TOLERANCE_MACHINE_H

#include "vmm/migration/mig_machine.h"
#include "vmm/tolerance/buffer.h"

#define TOY_PAGES 4u

struct toy {
	struct vmm_mig_machine port;
	uint64_t steps; /* the vCPU's state; equals the sum of the pages' first words */
	uint64_t dirty;
	_Alignas(64) uint64_t ram[TOY_PAGES][VMM_STREAM_PAGE_BYTES / sizeof(uint64_t)];
};

/* The standby's end: reads `in`, and writes `replies`. */
struct toy_link {
	struct vmm_link link;
	struct vmm_buffer *in, replies;
};

void toy_init(struct toy *toy);
void toy_step(struct toy *toy, unsigned page);
/* False: the state and the memory are not of one moment. */
bool toy_load(struct toy *toy, const struct vmm_mig_state *state);
void toy_link_init(struct toy_link *l, struct vmm_buffer *in);

#endif
