/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How long the guest runs between two checkpoints.
 *
 * A pause costs a computing guest its speed, so that guest runs for several times the pause.  A
 * guest that waits for its client's next request loses nothing in a pause, and a longer run would
 * only delay its reply.  The CPU time of the busiest vCPU tells the two apart.
 */
#ifndef VMM_TOLERANCE_PACE_H
#define VMM_TOLERANCE_PACE_H

#include <stdint.h>

#define VMM_PACE_MIN_MS	 5u   /* from one checkpoint to the next, while output waits */
#define VMM_PACE_IDLE_MS 500u /* without output */

/* The time from the end of a pause to the next checkpoint.  busy_ns is the CPU time since that end.
 * The result grows with busy_ns, so the caller asks again when the time has passed. */
uint64_t vmm_pace_run_ns(uint64_t pause_ns, uint64_t busy_ns);

/* The time between checkpoints for which no output waits.  They refresh the display, test the
 * standby, and release disk writes of which no client has learned yet.  They become rarer if the
 * previous one took long, up to its acknowledgement. */
uint64_t vmm_pace_idle_ns(uint64_t cycle_ns);

#endif
