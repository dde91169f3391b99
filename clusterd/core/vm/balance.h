/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * VMs that move so that no node has too much to do while another has little.  Who moves is found beside the log, from what
 * VMs use (forecast/loads.h); here is what the log has of it: that a move was one of these, why, and how it ended.
 */
#ifndef CLUSTERD_CORE_BALANCE_H
#define CLUSTERD_CORE_BALANCE_H

#include <stdbool.h>
#include <stdint.h>

/* What nodes have too much or too little of. */
enum core_load {
	CORE_LOAD_NONE = 0,
	CORE_LOAD_CPU,
	CORE_LOAD_MEMORY,
	CORE_LOADS,
};

/* Why a VM moves: how much its node uses, and how much the one that takes it. */
struct core_uneven {
	uint8_t what; /* enum core_load; NONE: it does not move for this */
	uint8_t from, to; /* per cent, before the move; what is above 255 is 255 */
};

struct core_balance {
	bool moving; /* the VM is on its way */
	bool failed; /* ... and did not arrive, the last time */
	uint8_t source, target;
	uint16_t vm;
	struct core_uneven why;
	uint32_t moves, failures; /* since the cluster knows of it */
};

#endif
