/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * When corosync's timer is expired for the suspects. Each step waits for the corosyncs of all
 * survivors, because one that misses the new ring can take longer than its lease to rejoin.
 *
 *   all READY --expire the token--> all GATHERING --expire the consensus--> a ring without suspects
 */
#include <sys/param.h>

#include "clusterd/core/mutant.h"
#include "clusterd/pulse/pulse.h"

#define REST_MS 60000u /* after a hurry that evicted nobody */

/* Both pulsed and corosync have real-time priority, so long polling can starve a slow node. */
bool pulse_ring_is_wanted(const struct pulse *p, uint64_t now_ms)
{
	const uint32_t for_ms = MIN(p->terms.grace_ms, PULSE_WATCH_MS);

	return pulse_silent(p, now_ms, PULSE_MISSING_MS, for_ms) & p->terms.hurried;
}

void pulse_ring_seen(struct pulse *p, uint64_t begun_ms, uint64_t joins, uint64_t commits)
{
	struct pulse_ring *ring = &p->ring;

	if (!ring->seen_ms)
		*ring = (struct pulse_ring){ .joins = joins, .commits = commits };
	ring->seen_ms = begun_ms;
	if (commits != ring->commits)
		ring->state = PULSE_RING_UNKNOWN;
	else
		ring->state = joins == ring->joins ? PULSE_RING_READY : PULSE_RING_GATHERING;
}

/* All peers are suspects, or are heard and have their corosync in this state. */
static bool survivors_are(const struct pulse *p, enum pulse_ring_state state)
{
	const core_nodes unheard = p->terms.peers & ~p->view.heard;

	for (unsigned set = p->view.heard; set && !CORE_MUTANT(718); set &= set - 1)
		if (p->peers[__builtin_ctz(set) + 1].ring != state)
			return false;
	return p->ring.state == state && unheard && !(unheard & ~(p->suspects & p->terms.hurried));
}

static bool hurry_begin(struct pulse *p, uint64_t now_ms)
{
	p->hurrying = false;
	p->view.suspects = 0;
	if (p->accused || !pulse_is_lowest(p, 0) || !survivors_are(p, PULSE_RING_READY))
		return false;
	p->hurrying = p->gathering = true;
	p->hurried_ms = now_ms;
	p->accused = p->view.suspects = p->suspects & p->terms.hurried;
	p->view.grace_until_ms = now_ms + p->terms.grace_ms;
	p->view.counts.hurries++;
	return true;
}

bool pulse_hurry(struct pulse *p, uint64_t now_ms)
{
	if (!pulse_ring_is_wanted(p, now_ms))
		p->ring.seen_ms = 0;
	if (now_ms - p->ring.seen_ms >= PULSE_MISSING_MS)
		p->ring.state = PULSE_RING_UNKNOWN;
	p->accused &= now_ms - p->hurried_ms < REST_MS ? p->terms.peers : 0;
	if (now_ms >= p->view.grace_until_ms)
		return hurry_begin(p, now_ms);
	if (!p->hurrying)
		return false;
	p->view.suspects &= p->suspects;
	if (!p->gathering || now_ms - p->hurried_ms < p->terms.gather_ms ||
	    !survivors_are(p, PULSE_RING_GATHERING))
		return false;
	p->gathering = false;
	return true;
}
