/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The disks and the clients of a fault-tolerant guest, and the oracle.  A block is one word: the
 * guest's step that wrote it.  Requests complete in any order, and a node's failure may lose
 * whatever no flush has covered, as with the block table of a thin disk.
 */
#ifndef TESTS_SIM_TOLERANCE_WORLD_H
#define TESTS_SIM_TOLERANCE_WORLD_H

#include "vmm/dev.h"

#define DISKS  2u
#define BLOCKS 12u
#define STEPS  600u
#define QUEUE  128u

struct contents {
	uint64_t blocks[DISKS][BLOCKS];
};

extern struct world {
	uint64_t random;
	const char *violation;

	/* After each step of the guest: what it has written, and what it has seen flushed. */
	struct contents written[STEPS + 1], flushed[STEPS + 1];
	struct contents promised; /* the least that a restart must find */
	uint64_t heard;		  /* the step of the last output that a client has */

	struct vmm_disk disks[DISKS];
	struct contents visible, durable;
	struct queued {
		struct vmm_disk_req *req;
		unsigned disk;
		uint64_t before[BLOCKS]; /* visible at the submission */
	} queue[QUEUE];
	unsigned queued;
} world;

void world_init(unsigned long seed);
unsigned below(unsigned n);
void expect(bool holds, const char *otherwise);
/* Completes one request, if there is any. */
void disks_step(void);
/* The writer has failed, and is fenced. */
void disks_crash(void);
vmm_output_fn client_receive;

#endif
