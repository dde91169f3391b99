/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Convergence of pre-copy (see precopy.h).
 *
 * A pass that leaves over 60 % of what it sent throttles the guest to half the bandwidth.  Once no more throttling is possible, a pass
 * that leaves over 75 % is a stall.  Stalls first lengthen the target, if that is allowed, and then end the migration.  A pass too short
 * to measure (under 64 KiB or 1 ms) does not change the bandwidth: it would show the latency of one call.
 */
#include "vmm/migration/precopy.h"

#define MEASURE_MIN_BYTES (64u << 10)
#define MEASURE_MIN_US	  1000u
#define WORTH_A_PASS_US	  5000u
#define WORTH_THROTTLING_US 50000u /* throttling itself stops the guest for almost as long */
#define THROTTLE_ABOVE_PCT 60u
#define STALL_ABOVE_PCT	  75u
#define STALLED_PLAIN_US  5000000u  /* one stall of this length is no accident */
#define STALLED_MAX_US	  30000000u /* the guest hardly runs meanwhile */
#define SAMPLE_TARGETS	  4u	    /* a sample must last so many times the target */

/* The target is met, or missed only by the commit while throttling cannot make up for that. */
static bool good_enough(const struct vmm_precopy *p)
{
	bool throttling_helps = !p->no_throttle && p->round < p->rounds_max &&
				p->state_us + p->fixed_us + p->commit_us < p->downtime_us / 2;

	return p->est_downtime_us <= p->downtime_us + (throttling_helps ? 0 : p->commit_us);
}

static uint64_t transfer_us(const struct vmm_precopy *p, uint64_t bytes)
{
	uint64_t kib_s = p->bandwidth_bps >> 10;

	return (bytes >> 10) * 1000000 / (kib_s ? kib_s : 1);
}

static enum vmm_precopy_verdict give_up(struct vmm_precopy *p)
{
	p->exhausted = true;
	return VMM_PRECOPY_GIVE_UP;
}

/* The guest's writes are taken to be proportional to its running time.  One pass, which may be an outlier, at most quarters that time. */
static void throttle(struct vmm_precopy *p, uint64_t sent_bytes)
{
	const uint64_t before_pct = 100 - p->throttle_pct;
	uint64_t runs_pct = before_pct * sent_bytes / (2 * p->pending_bytes);

	if (runs_pct < before_pct / 4)
		runs_pct = before_pct / 4;
	p->throttle_pct = 100 - runs_pct > VMM_PRECOPY_THROTTLE_MAX ? VMM_PRECOPY_THROTTLE_MAX : (uint32_t)(100 - runs_pct);
}

/* The pass has met the target.  A guest that is throttled already is throttled further, as long as that shortens its pause. */
static enum vmm_precopy_verdict shorten(struct vmm_precopy *p, uint64_t sent_bytes, uint64_t memory_us)
{
	if (memory_us <= WORTH_A_PASS_US || p->round >= p->rounds_max)
		return VMM_PRECOPY_SWITCH;
	if (p->pending_bytes <= sent_bytes / 2)
		return VMM_PRECOPY_AGAIN;
	/* Half of the passes stay in reserve, in case a later one misses the target again. */
	if (!p->throttle_pct || p->throttle_pct == VMM_PRECOPY_THROTTLE_MAX || memory_us <= WORTH_THROTTLING_US || p->round > p->rounds_max / 2)
		return VMM_PRECOPY_SWITCH;
	throttle(p, sent_bytes / 2);
	return VMM_PRECOPY_AGAIN;
}

/* The pass has missed the target. */
static enum vmm_precopy_verdict escalate(struct vmm_precopy *p, uint64_t sent_bytes, uint64_t elapsed_us)
{
	const bool last = p->round >= p->rounds_max;
	bool stuck;

	if (!p->no_throttle && p->throttle_pct < VMM_PRECOPY_THROTTLE_MAX) {
		if (!p->state_bound && p->pending_bytes * 100 > sent_bytes * THROTTLE_ABOVE_PCT)
			throttle(p, sent_bytes);
	} else if (!p->state_bound && p->pending_bytes * 100 > sent_bytes * STALL_ABOVE_PCT) {
		p->stalls++;
		p->stalled_us += elapsed_us;
	} else {
		p->stalls = 0;
		p->stalled_us = 0;
	}
	stuck = p->stalls >= VMM_PRECOPY_STALLS_PLAIN || (p->no_throttle && p->stalled_us >= STALLED_PLAIN_US);
	if (!stuck && !last)
		return VMM_PRECOPY_AGAIN;
	if (p->downtime_max_us > p->downtime_us)
		p->downtime_us = p->downtime_max_us;
	if (p->est_downtime_us <= p->downtime_us + p->commit_us)
		return VMM_PRECOPY_SWITCH;
	if (p->switch_anyway)
		return last ? VMM_PRECOPY_SWITCH : VMM_PRECOPY_AGAIN;
	return last || p->no_throttle || p->stalled_us >= STALLED_MAX_US ? give_up(p) : VMM_PRECOPY_AGAIN;
}

/* A steady guest dirties distinct pages at least as fast in a short time as in a long one.  So no pass shorter than the sample gains. */
enum vmm_precopy_verdict vmm_precopy_sample(struct vmm_precopy *p, uint64_t done_bytes, uint64_t elapsed_us, uint64_t dirty_bytes)
{
	p->bandwidth_bps = done_bytes * 1000 / elapsed_us * 1000;
	p->dirty_bps = dirty_bytes * 1000 / elapsed_us * 1000;
	if (!p->no_throttle || p->switch_anyway || p->downtime_max_us > p->downtime_us || dirty_bytes < done_bytes ||
	    elapsed_us < SAMPLE_TARGETS * p->downtime_us)
		return VMM_PRECOPY_AGAIN;
	p->pending_bytes = dirty_bytes;
	p->est_downtime_us = transfer_us(p, dirty_bytes);
	return give_up(p);
}

/* The later passes form a geometric series. */
uint64_t vmm_precopy_eta_us(const struct vmm_precopy *p, uint64_t done_bytes, uint64_t left_bytes)
{
	uint64_t left_pct;

	if (!p->bandwidth_bps || p->stalls)
		return 0;
	left_pct = p->dirty_bps * 100 / p->bandwidth_bps;
	if (!p->no_throttle && left_pct > THROTTLE_ABOVE_PCT)
		left_pct = 50;
	if (left_pct > STALL_ABOVE_PCT)
		return 0;
	return transfer_us(p, left_bytes + (done_bytes + left_bytes) * left_pct / (100 - left_pct));
}

enum vmm_precopy_verdict vmm_precopy_round(struct vmm_precopy *p, uint64_t sent_bytes,
					   uint64_t elapsed_us, uint64_t pending_bytes)
{
	uint64_t us = elapsed_us ? elapsed_us : 1, memory_us, constant_us;

	if (!p->round++)
		p->bandwidth_bps = 0; /* the sample's, which counts zero pages */
	if (sent_bytes >= MEASURE_MIN_BYTES && elapsed_us >= MEASURE_MIN_US) {
		uint64_t now_bps = sent_bytes * 1000 / us * 1000;

		p->bandwidth_bps = p->bandwidth_bps ? (p->bandwidth_bps + now_bps) / 2 : now_bps;
	} else if (sent_bytes >= MEASURE_MIN_BYTES) {
		/* Too short to time, so the link carries at least this much. */
		uint64_t least_bps = sent_bytes * 1000 / MEASURE_MIN_US * 1000;

		if (p->bandwidth_bps < least_bps)
			p->bandwidth_bps = least_bps;
	}
	p->dirty_bps = pending_bytes * 1000 / us * 1000;
	p->pending_bytes = pending_bytes;
	memory_us = transfer_us(p, pending_bytes);
	p->est_downtime_us = memory_us + p->state_us + p->fixed_us + p->commit_us;
	if (good_enough(p))
		return shorten(p, sent_bytes, memory_us);
	constant_us = p->state_us + p->fixed_us;
	if (memory_us <= p->downtime_us / 2 || memory_us <= constant_us / 4)
		p->state_bound += p->downtime_us && constant_us >= p->downtime_us / 2;
	else
		p->state_bound = 0;
	if (p->state_bound >= VMM_PRECOPY_STATE_PASSES)
		return VMM_PRECOPY_SWITCH;
	return escalate(p, sent_bytes, elapsed_us);
}
