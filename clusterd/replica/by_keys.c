/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * VMs that run on where there is no majority.
 *
 * Nobody takes a node's VMs over without a fence, and a fence takes its keys from the LUNs.  So a node that still has them
 * all may go on for one lease from the moment in which it began to look: while the cluster is disarmed, and when no side
 * has a majority (the switch between the nodes is dead, or too many of them are).
 *
 * What the others count from is the last beat that they answered (core/node/hold.c), which is long ago then.  So the
 * node first leaves a mark on each of its LUNs, as owner of its key; who fences it reads the mark afterwards, and the hold
 * counts from the fence.  A pass-through LUN has no place for one, so such keys alone renew nothing.
 * The mark stays for as long as that key is the node's: taken back, it could come too late.
 *
 *   second 0   no majority: corosync says so, or too many clusterds are gone
 *   0 .. 1     if the others have one, they fence this node now, and its VMs end
 *   1          its keys are still there: marks are written
 *   1.1        they are on all LUNs: the lease goes on
 *
 * From CORE_LEVEL_R5 on the same proof also thaws VMs whose lease has expired, however long ago, and renews the lease while
 * corosync delivers nothing.  A mark slows a later failover of the node, so it is written only when the lease is about to end.
 *
 * Decides: whether the keys renew the lease.  Never: starts a VM.
 */
#include <string.h>

#include "clusterd/core/internal.h"
#include "clusterd/core/mutant.h"
#include "clusterd/replica/replica_int.h"

#define FENCED_MS 1000u /* if the others have a majority they have fenced this node by then */

static bool has_key(const struct replica *r, const struct core_volume *v)
{
	return v->state != CORE_VOLUME_UNUSED && v->state != CORE_VOLUME_REMOVING && (v->registered & CORE_NODE_BIT(r->self));
}

uint64_t replica_keys_proof_ms(const struct replica *r)
{
	uint64_t proof_ms = 0;
	bool markable = false;
	uint16_t i;

	for (i = 0; i < r->st.volume_count; i++) {
		/* The others may know of a key there that this node has not heard of yet. */
		if (r->st.volumes[i].redirect.fenced & CORE_NODE_BIT(r->self))
			return 0;
		if (!has_key(r, &r->st.volumes[i]))
			continue;
		if (!r->key_seen_ms[i])
			return 0;
		if (!proof_ms || (CORE_MUTANT(1172) ? r->key_seen_ms[i] > proof_ms : r->key_seen_ms[i] < proof_ms))
			proof_ms = r->key_seen_ms[i];
		markable |= !r->st.volumes[i].raw;
	}
	return markable ? proof_ms : 0;
}

/* True if there is none without one.  Those that are missing are asked for again each second. */
static bool marked(struct replica *r)
{
	uint64_t key = r->st.nodes[r->self].pr_key;
	bool all = true, ask = r->now_ms - r->mark_asked_ms >= CORE_BEAT_MS;
	uint16_t i;

	for (i = 0; i < r->st.volume_count; i++) {
		struct replica_task task = { .kind = REPLICA_MARK, .volume = i, .why = "running without quorum, on the node's reservations" };

		if (!has_key(r, &r->st.volumes[i]) || r->st.volumes[i].raw || r->marked_key[i] == key)
			continue;
		all = false;
		if (ask)
			replica_emit_task(r, &task);
	}
	if (!all && ask)
		r->mark_asked_ms = r->now_ms;
	return all || CORE_MUTANT(141);
}

void replica_alone(struct replica *r)
{
	r->alone_since_ms = r->now_ms;
	r->by_keys = false;
	memset(r->marked_key, 0, sizeof(r->marked_key));
}

bool replica_runs_by_keys(struct replica *r, uint32_t kill_ms)
{
	uint64_t alone_ms = r->now_ms - r->alone_since_ms;
	bool before = r->by_keys && !CORE_MUTANT(565);

	r->by_keys = r->keys_marked = false;
	if (r->frozen || r->st.level < CORE_LEVEL_R2 || r->now_ms >= r->lease_last_ms)
		return false;
	/* A late entry can attach another volume.  Until that one is checked and marked too, the lease runs on without renewal. */
	r->by_keys = before;
	if (!replica_keys_proof_ms(r))
		return before;
	/* The wait takes at most half of what was left of the lease: writing the marks needs the rest. */
	if (alone_ms < FENCED_MS && alone_ms < r->lease_last_ms - r->now_ms)
		return true;
	r->keys_marked = marked(r);
	r->by_keys |= r->keys_marked;
	return r->by_keys || alone_ms < kill_ms;
}

/*
 * How much of the lease is left when the marks are begun.  While corosync detects a dead node it delivers nothing for most of
 * the lease, so a hang is certain only at the lease's end.  A hurried ring is no partition yet.
 */
static uint64_t marking_ms(const struct replica *r)
{
	const uint64_t lease_ms = CORE_LEASE_MS(&r->st.timing);

	if (r->safe)
		return CORE_BEAT_OF(lease_ms) * 3 / 4;
	if (replica_is_hurried(r))
		return CORE_MUTANT(704) ? lease_ms : lease_ms / 4;
	return lease_ms * 2 / 5;
}

uint64_t replica_keys_renewal_ms(struct replica *r)
{
	const uint64_t lease_ms = CORE_LEASE_MS(&r->st.timing), alone_ms = r->now_ms - r->alone_since_ms;
	const uint64_t left_ms = r->lease_last_ms > r->now_ms ? r->lease_last_ms - r->now_ms : 0;
	uint64_t proof_ms;

	/* A majority answers again.  Volumes may change from now on, so the next marks are written afresh. */
	if (r->mark_asked_ms && r->safe && replica_beat_proof_ms(r) + lease_ms / 2 > r->now_ms) {
		replica_alone(r);
		r->mark_asked_ms = 0;
	}
	if (r->safe && CORE_MUTANT(1179))
		return 0;
	if (!r->by_keys && (left_ms >= marking_ms(r) || (!r->safe && alone_ms < FENCED_MS && alone_ms < left_ms)))
		return 0;
	proof_ms = replica_keys_proof_ms(r);
	/* No mark is tried for a proof that is too old: the write would only wait for the LUN. */
	if (!proof_ms || proof_ms + lease_ms <= r->now_ms || !(marked(r) || (r->lapsed && CORE_MUTANT(1170))))
		return 0;
	r->by_keys = true;
	return proof_ms;
}

void replica_marked(struct replica *r, uint64_t now_ms, const char *volume, uint64_t key)
{
	uint16_t index;

	r->now_ms = now_ms;
	if (r->mark_asked_ms && core_volume_find(&r->st, volume, &index))
		r->marked_key[index] = key;
}
