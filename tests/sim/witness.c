/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The model of the witness: a slot for each node on a share that may be away, slow, or put back from a copy.
 *
 * A node's write lands at some moment, or never; what it reads is what lies there at a later one.  Between, anybody may
 * write.  Of a torn write the slot's other copy is left (quorum/): it has not landed.  Chance has a stream of its own, so
 * worlds without a witness stay as they were.
 *
 *   I62  a node that has lost its cluster link and all LUNs at once goes on with the witness, while nothing else has failed
 */
#include "tests/sim/sim.h"

#include "clusterd/log/internal.h"

#include <string.h>

enum { WRITE, READ, ANSWER };

static unsigned below(unsigned n)
{
	uint64_t z = (sim.witness.rng += 0x9e3779b97f4a7c15u);

	z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9u;
	z = (z ^ (z >> 27)) * 0x94d049bb133111ebu;
	z ^= z >> 31;
	return n ? (unsigned)(z % n) : 0;
}

static struct log_slot *slots_of(uint64_t id)
{
	return sim.witness.slots[id % CL_ARRAY_LEN(sim.witness.slots)];
}

static struct sim_log_copy *log_of(uint64_t id)
{
	return &sim.witness.logs[id % CL_ARRAY_LEN(sim.witness.logs)];
}

static void later(uint8_t node, uint32_t stage)
{
	unsigned ms = 1 + below(below(100) < 10 ? 900 : 15);

	sim_push(sim.now + ms, SIM_EV_WITNESS, node, stage, (uint32_t)sim.witness.ops[node].op);
}

bool sim_witness_away(uint8_t node)
{
	return sim.witness.lost_until[node] > sim.now || sim.witness.lost_until[0] > sim.now;
}

void sim_witness_ask(uint8_t node, const struct log_out *out)
{
	struct sim_witness_op *op = &sim.witness.ops[node];

	if (op->id != sim.nodes[node].r->log.witness.id)
		memset(op, 0, sizeof(*op));
	op->op = out->op;
	op->id = sim.nodes[node].r->log.witness.id;
	op->failed = false;
	op->writes = out->slot != NULL;
	op->leaves = out->copy;
	op->commit = sim.nodes[node].r->log.commit.seq;
	op->takes = out->kind == LOG_OUT_WITNESS_COPY;
	op->slot = out->slot ? *out->slot : (struct log_slot){ 0 };
	SIM_SAY("node %u: asks the witness: %s promise %llu, mark %llu.%llu", node, op->writes ? "write" : "read",
		(unsigned long long)op->slot.promised, (unsigned long long)op->slot.mark.epoch,
		(unsigned long long)op->slot.mark.seq);
	later(node, op->writes ? WRITE : READ);
}

static void log_leave(uint8_t node, uint64_t commit, struct sim_log_copy *copy)
{
	const struct sim_store *s = &sim.nodes[node].store;

	memset(copy, 0, offsetof(struct sim_log_copy, entry));
	copy->commit = commit;
	if (s->has_snapshot) {
		copy->mark = s->snap_mark;
		copy->voters = s->snap_voters;
		copy->state = s->snap;
		copy->len = s->snap_len;
	}
	for (uint64_t seq = s->first; seq <= s->last && copy->count < LOG_WINDOW; seq++)
		copy->entry[copy->count++] = s->entry[seq % SIM_ENTRIES];
}

/* The copy comes first; it may be there without the slot, and the slot without it. */
static void land(uint8_t node, const struct sim_witness_op *op)
{
	if (op->leaves && below(100) < 95)
		log_leave(node, op->commit, log_of(op->id));
	if (!op->leaves || below(100) < 95 || !op->failed)
		slots_of(op->id)[node] = op->slot;
}

/* The node is behind the witness, and the copy's snapshot continues the witness's epoch. */
static bool must_take(const struct log *log, const struct sim_log_copy *copy, uint32_t number)
{
	const struct log_mark *end = &log->witness.slots[log_witness_misses(log)].mark;

	return log_witness_misses(log) && log->witness.busy && log->witness.op == number && log->sync_leader == log->self &&
	       log->sync_instance == log->instance && !log->halted && !log_witness_forced(log, &log->last) && copy->count &&
	       copy->mark.epoch == end->epoch && copy->mark.seq > end->seq && copy->mark.seq > log->commit.seq;
}

static void log_take(uint8_t node, uint32_t number)
{
	static uint8_t bytes[LOG_COPY_MAX];
	const struct sim_log_copy *copy = log_of(sim.witness.ops[node].id);
	struct replica *r = sim.nodes[node].r;
	uint64_t was = r->log.last.seq;
	bool must = must_take(&r->log, copy, number);
	struct cl_writer w;

	cl_writer_init(&w, bytes, sizeof(bytes));
	log_copy_begin(&w, copy->commit, &copy->mark, copy->voters, copy->state, copy->len);
	for (uint32_t i = 0; i < copy->count; i++)
		log_copy_add(&w, copy->entry[i]);
	replica_witness_copy(r, sim_now(node), number, copy->count ? bytes : NULL, w.pos);
	if (must && r->log.commit.seq < copy->mark.seq)
		sim_fail("I3: node %u refuses the committed entries in the witness's copy", node);
	SIM_SAY("node %u: %s", node, r->log.last.seq != was ? "takes the log over from the witness" : "has no use for the witness's log");
}

void sim_witness_step(uint8_t node, uint32_t stage, uint32_t number)
{
	struct sim_witness_op *op = &sim.witness.ops[node];
	struct sim_node *n = &sim.nodes[node];

	if ((uint32_t)op->op != number)
		return;
	switch (stage) {
	case WRITE:
		if (sim_witness_away(node))
			op->failed = true;
		if (!op->failed || below(100) < 20)
			land(node, op);
		later(node, op->failed ? ANSWER : READ);
		break;
	case READ:
		op->failed = sim_witness_away(node);
		memcpy(op->read, slots_of(op->id), sizeof(op->read));
		later(node, ANSWER);
		break;
	case ANSWER:
		op->op = 0;
		if (op->takes && !op->failed) {
			log_take(node, number);
			sim_after(node);
			break;
		}
		if (op->failed) {
			SIM_SAY("node %u: the witness does not answer", node);
			sim_oracle_blame(node); /* another node may have it meanwhile */
		}
		replica_witness(n->r, sim_now(node), number, op->failed ? NULL : op->read);
		sim_after(node);
		break;
	}
}

/* The plan's only faults are that the node loses its cluster link and every LUN, at one moment. */
static bool only_adapter_fails(uint8_t node)
{
	unsigned paths = 0, links = 0;

	for (uint32_t i = 0; i < sim.plan.count; i++) {
		const struct plan_step *step = &sim.plan.steps[i];

		if (step->node != node || step->at_ms != sim.plan.steps[0].at_ms)
			return false;
		paths += step->act == PLAN_PATHS;
		links += step->act == PLAN_ISOLATE;
	}
	/* No plan cuts the path to the spare volume (spare.c). */
	if (sim.volume_count == 1 && sim.formatted[1])
		return false;
	return paths == sim.volume_count && links == 1 && sim.plan.count == paths + links;
}

static void winner_check(uint8_t node)
{
	const struct replica *r = sim.nodes[node].r;

	if (r->st.witness.id && sim_mute(node, 0) && r->members == CORE_NODE_BIT(node) && log_is_open(&r->log) &&
	    only_adapter_fails(node))
		sim_fail("I62: node %u has no storage, and takes the witness from a node that has", node);
}

/* Every two seconds or so, as clusterd does without the log asking. */
void sim_witness_look(uint8_t node)
{
	struct replica *r = sim.nodes[node].r;

	sim_force_watch(node);
	winner_check(node);
	if (sim.now % 2000 >= 200 || !r->st.witness.id)
		return;
	replica_witness_reach(r, sim_now(node), sim_witness_away(node) ? "no answer" : "");
	if (sim.plan.witness != PLAN_QNETD && !sim_witness_away(node))
		replica_witness_seen(r, sim_now(node), r->st.witness.id, slots_of(r->st.witness.id));
}

/* What a process that is killed has sent lands, or never does. */
void sim_witness_crash(uint8_t node)
{
	struct sim_witness_op *op = &sim.witness.ops[node];

	if (sim.nodes[node].power)
		sim_qnetd_ask(node, REPLICA_ARBITER_CLOSE);
	if (op->op && op->writes && below(2))
		land(node, op);
	op->op = 0;
}

static void end_of(const struct log_slot *slots, struct log_mark *ret_mark)
{
	uint8_t id;

	memset(ret_mark, 0, sizeof(*ret_mark));
	for (id = 1; id <= SIM_NODES; id++)
		if (log_mark_less(ret_mark, &slots[id].mark))
			*ret_mark = slots[id].mark;
}

bool sim_witness_had(uint64_t id, uint8_t node, const struct log_mark *mark)
{
	const struct sim_witness_op *op = &sim.witness.ops[node];
	struct log_mark end;

	if (sim.plan.witness == PLAN_QNETD)
		return true; /* it is its owner's disk, and has one owner (I35) */
	if (!id)
		id = op->id; /* its removal was committed with that mark (seed 10020269) */
	end_of(slots_of(id), &end);
	if (log_mark_less(&end, mark) && op->id == id)
		end_of(op->read, &end);
	return !log_mark_less(&end, mark);
}

/*
 * As with disks: an old one is put back only where each node can know that it is one, and where the others are a majority
 * without it: of one node and the witness both are needed.
 */
static void put_back(void)
{
	uint64_t id = sim.witness.copied;
	struct log_mark end;
	uint8_t node;

	if (!id)
		return;
	end_of(sim.witness.copy, &end);
	for (node = 1; node <= sim.count; node++)
		if (!sim_disk_knows_more(node, LOG_WITNESS, &end) ||
		    !log_nodes_majority(sim.nodes[node].r->log.voters, (log_nodes)~LOG_NODE_BIT(LOG_WITNESS)))
			return;
	SIM_SAY("an old copy of the witness is put back");
	memcpy(slots_of(id), sim.witness.copy, sizeof(sim.witness.copy));
	*log_of(id) = sim.witness.log_copied;
}

void sim_witness_fault(const struct plan_step *step)
{
	const struct core_state *st = &sim.nodes[1].r->st;

	switch (step->act) {
	case PLAN_WITNESS_LOST:
		SIM_SAY("the witness does not answer node %u for %u ms", step->peer, step->for_ms);
		sim.witness.lost_until[step->peer] = sim.now + step->for_ms;
		break;
	case PLAN_WITNESS_COPY:
		sim.witness.copied = st->witness.id;
		memcpy(sim.witness.copy, slots_of(st->witness.id), sizeof(sim.witness.copy));
		sim.witness.log_copied = *log_of(st->witness.id);
		break;
	case PLAN_WITNESS_OLD:
		put_back();
		break;
	}
}

/* An operator sets one, again and again until there is one. */
void sim_witness_set(uint8_t node)
{
	static struct core_command cmd;

	memset(&cmd, 0, offsetof(struct core_command, report));
	if (sim.plan.witness == PLAN_TIE_BREAK) {
		cmd.kind = CORE_CMD_CLUSTER_SET;
		cmd.sets[cmd.set_count++] = (struct core_set){ (uint8_t)core_setting_find("tie-break"), 1 };
		sim_command(node, PLAN_ACT_NONE, 0, false, &cmd);
		return;
	}
	cmd.kind = CORE_CMD_WITNESS_SET;
	cmd.generation = ++sim.witness.last_id;
	core_str_copy(cmd.text, sizeof(cmd.text), sim.plan.witness == PLAN_QNETD ? CORE_QNETD_PREFIX "q" : sim.plan.world_seed % 2 ? "naa.1" : "/share");
	memset(slots_of(cmd.generation), 0, sizeof(sim.witness.slots[0]));
	memset(log_of(cmd.generation), 0, sizeof(sim.witness.logs[0]));
	sim_command(node, PLAN_ACT_NONE, 0, false, &cmd);
}

void sim_witness_heal(void)
{
	memset(sim.witness.lost_until, 0, sizeof(sim.witness.lost_until));
}
