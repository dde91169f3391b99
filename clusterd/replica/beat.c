/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Beats: each clusterd multicasts one a second (more often where the lease is short), beside the log (nothing of it is stored), and each
 * names the epoch that its sender's log is open in and the last beat that it had from every other.
 *
 *   node 1                              node 2
 *   second 0.0  sends beat 7            ...
 *   0.0         .                       delivers 1's beat 7
 *   0.6         .                       sends its own beat: "epoch 4, of node 1 I have 7"
 *   0.6         delivers that: at second 0.0 or later node 2 was with us in epoch 4
 *
 * Decides two things.  (1) proof: the latest moment at which a beat was *sent* that a majority (we
 * count as one) has answered, each while we were in step in the epoch that it named.  Why it is worth
 * something: the entry that gives this node up is committed by a majority, which shares a node with
 * the majority that answered.
 *   entry of an older epoch     it is in what the epoch was built on: we know it
 *   entry of the same epoch     the shared node acknowledged it before it had our beat: then those
 *                               acknowledgements come before its answer in the one order, and we know it;
 *                               or afterwards: then it was committed later than the proof
 *   entry of a later epoch      the shared node promised that epoch after it had our beat: the same
 * So: while the log does not say that we are given up, it was not said before the proof.  Own clocks
 * only; a stale packet, a long stop, a queue in between make a proof older, never younger.
 * (2) present: a member that a majority's proof has outlived for CORE_UNHEARD_MS is treated as
 * silent, though corosync says that its process is there (stopped, swapping, in D state).
 *
 * The witness (log/witness.c) hears whom the node that asks it has heard before it asks: while nobody has been promised a
 * later epoch, that node sends a beat in its name.
 *
 * They beat at almost the same moment (beat_join), so that the network and corosync rest in between.
 *
 * Assumes nothing of timing.  Never reads a clock.
 */
#include <errno.h>
#include <string.h>

#include "clusterd/core/internal.h"
#include "clusterd/core/mutant.h"
#include "clusterd/replica/replica_int.h"
#include "common/cl_wire.h"

#define BEAT_MAGIC   0x4248u /* "HB" */
#define BEAT_VERSION 1u

#define THAW_BEAT_MS	200u
#define PROOF_OLD_MS	3000u /* three beats: a member that stands still is in the configuration for long */
/*
 * A proof can be two beats old when a fault begins.  If the fault took this node's LUNs too, replica_storage_lost() knows by now.
 * qnetd waits about as long for a silent session, so an earlier claim would gain nothing.
 */
#define STALLS_MS 4500u
/*
 * The witness has not heard us for so long: somebody else may have it.  That one begins to count the takeover after that, so
 * freeze_kill_ms from here is as soon as after a loss that corosync tells.
 */
#define WITNESS_GONE_MS 5000u

void replica_beat_config(struct replica *r, core_nodes members)
{
	uint8_t id;

	for (id = 1; id <= CL_NODES_MAX; id++) {
		if (!(members & CORE_NODE_BIT(id)))
			r->heard[id] = 0;
		r->heard_ms[id] = r->now_ms;
	}
}

static void beat_send(struct replica *r, uint8_t sender, uint64_t number, const uint64_t heard[CL_NODES_MAX + 1])
{
	uint8_t bytes[BEAT_BYTES];
	struct replica_out out = { .kind = REPLICA_MULTICAST, .data = bytes };
	struct cl_writer w;
	uint8_t id;

	cl_writer_init(&w, bytes, sizeof(bytes));
	cl_write_u16(&w, BEAT_MAGIC);
	cl_write_u8(&w, BEAT_VERSION);
	cl_write_u8(&w, sender);
	cl_write_u64(&w, log_is_open(&r->log) ? r->log.epoch : 0);
	cl_write_u64(&w, number);
	for (id = 1; id <= CL_NODES_MAX; id++)
		cl_write_u64(&w, heard[id]);
	out.len_bytes = sizeof(bytes);
	replica_emit(r, &out);
}

void replica_beat_witness(struct replica *r, const uint64_t heard[CL_NODES_MAX + 1])
{
	beat_send(r, LOG_WITNESS, 0, heard);
}

bool replica_beat_is_due(const struct replica *r)
{
	return r->epoch && r->now_ms - r->epoch_ms < PROOF_OLD_MS;
}

static uint32_t beat_every_ms(const struct replica *r)
{
	/* Frozen VMs wait for the first answer. */
	if (r->lapsed && replica_beat_is_due(r))
		return THAW_BEAT_MS;
	/*
	 * Nothing has renewed the leases while corosync looked for a lost node, and CORE_LEASE_FOR() leaves no time to wait for
	 * the next regular beat.  One beat is too few: a peer whose log opens later ignores it.
	 */
	if (r->st.level >= CORE_LEVEL_R5 && r->beat_epoch && r->now_ms - r->beat_epoch_ms < CORE_OPEN_MS && !CORE_MUTANT(1713))
		return THAW_BEAT_MS;
	return CORE_BEAT_OF(CORE_LEASE_MS(&r->st.timing));
}

static void beat(struct replica *r)
{
	struct replica_beat *beat;

	r->beat_ms = r->now_ms;
	beat = &r->beats[++r->beat_number % REPLICA_BEATS_MAX];
	beat->number = r->beat_number;
	beat->sent_ms = r->now_ms;
	beat_send(r, r->self, beat->number, r->heard);
}

void replica_beat_timer(struct replica *r)
{
	if (log_is_open(&r->log) && r->beat_epoch != r->log.epoch) {
		r->beat_epoch = r->log.epoch;
		r->beat_epoch_ms = r->now_ms;
	}
	if (r->members && (!r->beat_ms || r->now_ms - r->beat_ms >= beat_every_ms(r)))
		beat(r);
}

/*
 * They beat together: corosync's token goes round without a pause while somebody sends, and rests in between.  Who is almost
 * due joins the first one.
 */
static void beat_join(struct replica *r)
{
	if (r->beat_ms && r->now_ms - r->beat_ms >= beat_every_ms(r) * 3 / 4)
		beat(r);
}

bool replica_beat_is(const void *data, size_t len_bytes)
{
	const uint8_t *bytes = data;

	return len_bytes >= 2 && (bytes[0] | (unsigned)bytes[1] << 8) == BEAT_MAGIC;
}

int replica_beat_take(struct replica *r, uint8_t node, const void *data, size_t len_bytes)
{
	uint64_t epoch, number, answered = 0;
	struct cl_reader rd;
	uint8_t sender, id;
	const struct replica_beat *beat;
	unsigned version;

	cl_reader_init(&rd, data, len_bytes);
	(void)cl_read_u16(&rd);
	version = cl_read_u8(&rd);
	sender = cl_read_u8(&rd);
	epoch = cl_read_u64(&rd);
	number = cl_read_u64(&rd);
	for (id = 1; id <= CL_NODES_MAX; id++) {
		uint64_t had = cl_read_u64(&rd);

		if (id == r->self)
			answered = had;
	}
	if (cl_reader_done(&rd) || version != BEAT_VERSION || (sender != node && sender != LOG_WITNESS))
		return -EBADMSG;
	if (node == 0 || node > CL_NODES_MAX || !(r->members & CORE_NODE_BIT(node)))
		return 0;
	if (sender != LOG_WITNESS) {
		r->heard[node] = number;
		r->had_ms[node] = r->now_ms;
		beat_join(r);
	}
	if (!log_is_open(&r->log) || epoch != r->log.epoch)
		return 0;
	if (sender == r->self)
		answered = number;
	/* The numbers begin at random in each process: nobody answers one that we did not send. */
	beat = &r->beats[answered % REPLICA_BEATS_MAX];
	if (beat->number == answered && beat->sent_ms > r->answered_ms[sender])
		r->answered_ms[sender] = beat->sent_ms;
	if (sender == LOG_WITNESS)
		r->witness_by = node;
	return 0;
}

/* last: CL_NODES_MAX, or LOG_WITNESS if that one counts, too. */
static uint64_t proof_of(const struct replica *r, uint8_t last)
{
	uint64_t best = 0;
	uint8_t id, other;

	for (id = 1; id <= last; id++) {
		log_nodes who = CORE_NODE_BIT(r->self);

		if (r->answered_ms[id] <= best)
			continue;
		for (other = 1; other <= last; other++)
			if (r->answered_ms[other] >= r->answered_ms[id])
				who |= LOG_NODE_BIT(other);
		if (log_has_majority(&r->log, who))
			best = r->answered_ms[id];
	}
	return best;
}

uint64_t replica_beat_proof_ms(const struct replica *r)
{
	return proof_of(r, LOG_WITNESS);
}

uint64_t replica_beat_nodes_proof_ms(const struct replica *r)
{
	return proof_of(r, CL_NODES_MAX);
}

bool replica_beat_needs_witness(const struct replica *r)
{
	return r->now_ms - proof_of(r, CL_NODES_MAX) >= PROOF_OLD_MS;
}

/* A member that has just helped to open the log has had no time to answer. */
bool replica_beat_member_stalls(const struct replica *r)
{
	const bool had_time = r->beat_epoch == r->log.epoch && r->now_ms - r->beat_epoch_ms >= STALLS_MS;

	return r->now_ms - proof_of(r, CL_NODES_MAX) >= (CORE_MUTANT(1716) ? PROOF_OLD_MS : STALLS_MS) &&
	       (had_time || CORE_MUTANT(1715));
}

/* If the node that spoke for it is gone, the witness may be with that one. */
log_nodes replica_votes(const struct replica *r)
{
	uint64_t answered_ms = r->members & CORE_NODE_BIT(r->witness_by) ? r->answered_ms[LOG_WITNESS] : 0;

	return r->members |
	       (answered_ms && (r->now_ms - answered_ms < WITNESS_GONE_MS || CORE_MUTANT(115)) ? LOG_NODE_BIT(LOG_WITNESS) : 0);
}

core_nodes replica_beat_present(const struct replica *r)
{
	uint64_t proof_ms = replica_beat_proof_ms(r);
	core_nodes present = r->members;
	uint8_t id;

	for (id = 1; id <= CL_NODES_MAX; id++)
		if (id != r->self && proof_ms > r->heard_ms[id] &&
		    proof_ms - r->heard_ms[id] >= CORE_UNHEARD_MS)
			present &= (core_nodes)~CORE_NODE_BIT(id);
	return present;
}
