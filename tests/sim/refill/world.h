/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A guest, an incomplete disk and a worker around vmm/disks/refill.c. A sector is one byte. The
 * disk gives its requests no order, and the worker sends any block at any time, in pieces.
 */
#ifndef TESTS_SIM_REFILL_WORLD_H
#define TESTS_SIM_REFILL_WORLD_H

#include <stddef.h>
#include <stdint.h>

struct refill_counts {
	unsigned long requests, stores, connections, crashes;
};

extern struct refill_counts refill_counts;

/* Both return the violation, or NULL. */
const char *refill_world_run(unsigned long seed);
/* These bytes take the worker's place. They must not change what the guest has written. */
const char *refill_world_feed(unsigned long seed, const uint8_t *data, size_t len_bytes);

#endif
