/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * When a pre-copy migration stops copying and switches over.
 *
 * After each pass the sender tells how much it sent, in what time, and how much is dirty now;
 * the answer is one of: another pass, the same with the guest held back more, switch over now,
 * or give up.  The downtime is estimated from three numbers that are kept apart:
 * memory (pending bytes / bandwidth), state (measured by a dry run) and fixed (round trip and
 * the peer's loading).  More passes shrink only the first.  So it switches over, since waiting gains
 * nothing, where memory alone would meet half the target or is small beside the others, and these
 * are still too long when measured again.
 *
 * The cluster's commit is a fourth number.  A guest that may be throttled is throttled for it, but no migration fails because of it.
 *
 * The target is the longest pause allowed, not the one aimed at: passes go on while each at least halves what is left.
 *
 * Pure: no I/O, no clock, no allocation.
 */
#ifndef VMM_MIGRATION_PRECOPY_H
#define VMM_MIGRATION_PRECOPY_H

#include <stdbool.h>
#include <stdint.h>

enum vmm_precopy_verdict {
	VMM_PRECOPY_AGAIN = 0,
	VMM_PRECOPY_SWITCH,
	VMM_PRECOPY_GIVE_UP,
};

struct vmm_precopy {
	/* set by the caller */
	uint64_t downtime_us; /* target */
	uint64_t downtime_max_us; /* becomes the target when throttling has failed, if it is longer */
	uint64_t state_us;
	uint64_t fixed_us;
	uint64_t commit_us;
	uint32_t rounds_max;
	bool switch_anyway; /* at rounds_max: switch beyond the target instead of giving up */
	bool no_throttle;   /* never hold the guest back: give up after some stalls */

	/* kept by vmm_precopy_round() */
	uint32_t round;
	uint32_t stalls; /* in a row, with no more throttling to add */
	uint64_t stalled_us; /* their duration */
	bool exhausted; /* the verdict was GIVE_UP */
	uint32_t state_bound; /* passes in a row after which only state and fixed time were too long */
	uint32_t throttle_pct; /* how much of its time the guest is held back */
	uint64_t bandwidth_bps; /* bytes a second, smoothed */
	uint64_t dirty_bps;
	uint64_t pending_bytes;
	uint64_t est_downtime_us;
};

#define VMM_PRECOPY_ROUNDS_DEFAULT 40u
#define VMM_PRECOPY_STATE_PASSES   3u
#define VMM_PRECOPY_STALLS_PLAIN   3u /* in a row: more passes will not help */
#define VMM_PRECOPY_THROTTLE_MAX   95u

/*
 * One pass ended: sent_bytes went out (zero pages do not count) in elapsed_us, and pending_bytes
 * are dirty now.
 */
enum vmm_precopy_verdict vmm_precopy_round(struct vmm_precopy *p, uint64_t sent_bytes,
					   uint64_t elapsed_us, uint64_t pending_bytes);
/* The first pass is still running: it has covered done_bytes, and the guest has dirtied dirty_bytes.  AGAIN or GIVE_UP. */
enum vmm_precopy_verdict vmm_precopy_sample(struct vmm_precopy *p, uint64_t done_bytes, uint64_t elapsed_us, uint64_t dirty_bytes);
/* The time until the switch-over, from this point of the current pass.  0: unknown, or the passes do not shrink. */
uint64_t vmm_precopy_eta_us(const struct vmm_precopy *p, uint64_t done_bytes, uint64_t left_bytes);

#endif
