/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The standby of a fault-tolerant VM, as the log has it. */
#ifndef CLUSTERD_CORE_TOLERANCE_STATE_H
#define CLUSTERD_CORE_TOLERANCE_STATE_H

#include <stdbool.h>
#include <stdint.h>

/* The two modes differ when the link cannot keep up. */
enum core_tolerance {
	CORE_TOLERANCE_OFF,
	CORE_TOLERANCE_ON,	    /* the guest slows down */
	CORE_TOLERANCE_BEST_EFFORT, /* the VM loses its standby */
};

#define CORE_SET_TOLERANCE (1ull << 29)

enum core_standby_phase {
	CORE_STANDBY_NONE,
	CORE_STANDBY_STARTING,
	CORE_STANDBY_COPYING,
	CORE_STANDBY_PROTECTED, /* only now may the standby take over */
};

struct core_standby {
	bool used;     /* false: all else is zero */
	uint8_t phase; /* enum core_standby_phase */
	uint8_t node;  /* of this standby or the last one, like the next four */
	uint8_t mode;  /* enum core_tolerance */
	uint16_t port;
	uint64_t generation;
	uint64_t track_seq;

	uint16_t leftovers;	     /* nodes that may still have a discarded standby */
	bool releasing;		     /* the primary may still hold output for one */
	uint64_t retry_ms, wrong_ms; /* of the effects for those two */

	uint8_t failures; /* in a row */
	uint64_t next_ms; /* no new standby before; while protected: when `failures` is cleared */
	uint64_t since_wall_ms; /* protected, or unprotected */
};

#endif
