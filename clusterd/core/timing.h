/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Deadlines of a node's loss, and why they are safe.
 *
 * What must hold: a VM of a lost node does not *execute* any more when it may start elsewhere.  (The
 * disks are safe without any of this: fencing is proof, and comes first.  This keeps the network and
 * the clients from two of it.)  The lease sees to it, and needs nothing of the lost node but its vmm:
 *
 *   P   a proof: a beat was sent then that a majority has answered (beat.c)
 *   A   the newest moment at which one of a majority of the survivors had a beat of the node: never before P
 *       (docs/design/fencing.md#takeover-delay)
 *   L   the entry that says LOST is committed; who has spoken by then or soon after has said how long ago A was
 *
 *   second      lost node                             majority
 *   P           a beat is sent
 *   A >= P      answered: the vmms may run until P + lease
 *   >= P        clusterd stops, or is cut off, or all of the node stands still
 *   P + 7       corosync: no quorum                   corosync: node gone: LOST, fencing starts
 *   P + 7.3                                           PREEMPT AND ABORT answered: its disks refuse it
 *   P + 10      every vmm freezes itself (lease); clusterd kills them when it learns of the fence
 *   P + 12      ... and they are frozen (CORE_LEASE_STOP_MS)
 *   A + 12                                            takeover_ms: its VMs may start elsewhere
 *
 * Safe if     lease + CORE_LEASE_STOP_MS <= takeover_ms and lease + CORE_KILL_EXEC_MS <= takeover_ms, whatever the
 *             network's delays and timeouts: the lease is made from takeover_ms so that both hold.
 *
 * Only rates of clocks are compared: the lost node's CLOCK_BOOTTIME (where that may stand still with the
 * machine: the first of several clocks, common/cl_moment.h), the survivors' and the majority's cluster time, which
 * never runs ahead of a real clock (each TICK counts only what its proposer saw pass since the last one).
 *
 * Below CORE_LEVEL_R2, and until a majority has spoken, the hold is L + takeover_ms; L is always later than P.  There a
 * clusterd that is cut off had its VMs killed freeze_kill_ms after it was told.  Both sides of a split are told within
 * CORE_SKEW_MS of each other, so that nothing of the VM was left there at the takeover if
 *           freeze_kill_ms + CORE_KILL_EXEC_MS + CORE_SKEW_MS <= takeover_ms
 *           5000           + 2000              + 4000         <= 12000
 */
#ifndef CLUSTERD_CORE_TIMING_H
#define CLUSTERD_CORE_TIMING_H

#define CORE_FREEZE_KILL_MS 5000u
#define CORE_KILL_EXEC_MS   2000u
#define CORE_SKEW_MS	    4000u
#define CORE_TAKEOVER_MS    12000u
#define CORE_LEASE_STOP_MS  2000u  /* from the lease's end until the vmm's last instruction, at most */
/*
 * A lost node's services: their guard (services/guard) begins to stop them when the lease ends, and resets the node if that
 * takes longer than this.  So they start elsewhere so much later than VMs (docs/design/services.md#resources).
 */
#define CORE_SERVICE_STOP_MS 4000u
#define CORE_BEAT_MS	    1000u /* at most */
#define CORE_OPEN_MS	    1000u /* from corosync's word until the log is open again */
#define CORE_UNHEARD_MS	    10000u /* silence after which a member counts as gone: its lease is over, too */
#define CORE_FENCE_TRY_MS   60000u /* one PREEMPT AND ABORT on one LUN: scsi3pr's own time-out */
#define CORE_SILENT_MS	    60000u
#define CORE_RETRY_MS	    2000u
#define CORE_RETRY_MAX_MS   60000u /* what stays wrong is tried again no less often than this */
#define CORE_NEAR_MS	    30000u /* a retry further away than this is waited for with slow ticks */
#define CORE_TICK_MS	    500u   /* a TICK is proposed so often while something is near */
#define CORE_TICK_SLOW_MS   60000u /* ... and while what is waited for is hours away */
#define CORE_QUARANTINE_LOSSES	 3u
#define CORE_QUARANTINE_PERIOD_S 3600u
#define CORE_QUARANTINE_S	 7200u
#define CORE_STABLE_MS	    60000u /* a VM that ran so long has forgotten its failures */
#define CORE_STORAGE_MS                                                                            \
	30000u /* a LUN that does not answer a node so long, while it answers others ... */
#define CORE_STORAGE_SETTLE_MS                                                                     \
	15000u /* ... which have had this long to say that it does not: a second and a             \
		  command's time-out of the watch, and some */
#define CORE_RUNG_TRIES	    2u	   /* tries of a drain's rung that fail for other reasons */
#define CORE_RESTORE_TRIES  3u
#define CORE_PAUSE_MS	    300u   /* of a live migration, unless more is allowed */
#define CORE_DRAIN_AGAIN_MAX_MS 600000u /* ... no less often than this */
#define CORE_FAILBACK_WAIT_MS 120000u /* for volumes on a node that just came back, before its VMs stay where they are */
#define CORE_DRAIN_AGAIN_MS 60000u /* a VM that no rung could move is tried again */

#define CORE_KILLED_MS(t, level)                                                                   \
	((uint64_t)(t)->freeze_kill_ms + CORE_KILL_EXEC_MS + ((level) < CORE_LEVEL_R2 ? CORE_SKEW_MS : 0))
#define CORE_TIMING_SAFE(t, level) (CORE_KILLED_MS(t, level) <= (t)->takeover_ms)

/* takeover_ms as CORE_TIMING_SAFE() wants it leaves more than a few beats. */
#define CORE_LEASE_MS(t) ((uint64_t)(t)->takeover_ms - CORE_LEASE_STOP_MS)

/*
 * sanlock's io_timeout.  It pauses VMs when it could not renew a lockspace for eight times this: only after the cluster itself
 * has given the node's storage up.  It calls a host dead when that one's watchdog must have fired, a minute later.
 */
#define CORE_SANLOCK_IO_S(storage_ms)	 (((storage_ms) + CORE_STORAGE_SETTLE_MS + 7999u) / 8000u)
#define CORE_SANLOCK_FAIL_MS(storage_ms) (8000u * CORE_SANLOCK_IO_S(storage_ms))
#define CORE_WATCHDOG_MS		 60000u

#define CORE_HEARTBEAT_ALIVE_MS 2500u /* a node that has written nothing to a LUN for so long is dead, or has no storage */

/* Clocks' rates differ by at most one part in 512: so much more by one of them is surely as much by another. */
#define CORE_RATES_MS(ms) ((ms) / 512 + 1)

/* Ten beats in a lease, and one a second at least. */
#define CORE_BEAT_OF(lease_ms) ((lease_ms) / 10 < CORE_BEAT_MS ? (lease_ms) / 10 : CORE_BEAT_MS)

/*
 * The shortest lease with which nothing freezes on the nodes that are well while corosync makes up its mind: it must last until
 * the log is open again and a beat was answered, from up to two beats before.
 */
#define CORE_LEASE_FOR(detect_ms)                                                                  \
	((detect_ms) + CORE_OPEN_MS < 8 * CORE_BEAT_MS ? ((detect_ms) + CORE_OPEN_MS) * 5 / 4 :    \
							 (detect_ms) + CORE_OPEN_MS + 2 * CORE_BEAT_MS)
#define CORE_TAKEOVER_FOR(detect_ms) (CORE_LEASE_FOR(detect_ms) + CORE_LEASE_STOP_MS)

#endif
