/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What must never be (numbers of docs/testing.md#invariants): judged from processes, registrations,
 * disks and answers, never from what the core believes.
 *
 *   I1  no two copies of a VM that can write; no two that execute; no volume mounted twice
 *   I2  all committed logs are one; a committed entry is on the disks of a majority
 *   I3  what was acknowledged is there at the end
 *   I4  a start elsewhere needs the end of the last copy: seen, or proven by an answer that arrived
 *   I5  a node is fenced only if something befell that incarnation which the promise does not
 *       cover: power, a stop of the whole, the network, its key, a clusterd silent beyond the hold.  A clusterd or a csvd
 *       that dies and comes back, a lost reply, a slow disk, a clock are no reason.  None when all is well
 *   I6  after healing everything that should run runs, within a bound, and then nothing stirs
 *   I11 before a VM starts elsewhere the lost node's copy can execute no more, whatever is stopped or
 *       dead there (its vmm's lease); and a clusterd that knows of it has ended it
 *   I16 who is taken out of the cluster is proven dead, leaves no key, and starts nothing more
 *   I19 a node's addresses change so that one of its links stays as it was
 *   I20 a node that leaves the cluster moves its VMs: none is ended for it
 *   I21 where no side has a majority, a node that has its keys ends no VM
 *   I17 any two nodes trust each other's certificates while keys change; then nobody trusts the old CA (keys.c)
 *   I22 no service is active on two nodes at once (service.c)
 *   I23 a disk has no more than its image, and its guest knows what it has (grow.c)
 *   I26 a guest never goes on where its processor lacks what it was given (processor.c)
 *   I27 a guest goes on only in the machine that it was started in; a file is a disk of one VM (I28; edit.c)
 *   I30 a VM's disk is there, with all that its guest was told is written (I31), by the limits that it has (I32; edit.c)
 *   I33 a checkpoint stays as it was taken; its files are merged only while the VM does not run (I34; checkpoint.c)
 *   I7  a migration's target runs only when it has all, and the source is paused for good; an image is used once
 */
#include "clusterd/core/capacity/idle.h"
#include "tests/sim/grace.h"
#include "tests/sim/harm.h"
#include "tests/sim/sim.h"
#include "tests/sim/pulses.h"
#include "tests/sim/vm_power.h"
#include "tests/sim/level.h"
#include "tests/sim/outage.h"
#include "tests/sim/redirect.h"
#include "tests/sim/reservation.h"

#include <string.h>

#include "clusterd/log/internal.h"
#include "tests/sim/shutdown.h"
#include "tests/sim/standby.h"

bool sim_executes(uint8_t node, uint32_t vm)
{
	const struct sim_vm *p = &sim.nodes[node].vms[vm];

	return sim_node_runs(node) && sim_lease_holds(node) &&
	       (p->state == SIM_VM_RUNNING || p->state == SIM_VM_SENDING);
}

void sim_oracle_vms(uint32_t vm)
{
	uint8_t node, first = 0, writer = 0;

	for (node = 1; node <= sim.count; node++) {
		if (!sim_executes(node, vm) || (sim_power_lied(node) && !sim_may_write(node, sim_volume_of(vm))))
			continue;
		if (sim.nodes[node].vms[vm].generation < sim.top_generation[vm])
			sim_fail("I1: v%u executes on node %u with generation %llu, %llu was given out", vm,
				 node, (unsigned long long)sim.nodes[node].vms[vm].generation,
				 (unsigned long long)sim.top_generation[vm]);
		if (sim_may_write(node, sim_volume_of(vm))) {
			if (writer)
				sim_fail("I1: v%u can write on node %u and node %u", vm, writer, node);
			writer = node;
		}
		if (first)
			sim_fail("I1: v%u executes on node %u and node %u", vm, first, node);
		first = node;
	}
}

void sim_oracle_told(uint8_t node, bool quorate)
{
	if (quorate)
		sim.told_at[node] = 0;
	else if (!sim.told_at[node])
		sim.told_at[node] = sim.now;
}

/* Its clusterd runs, and has known for long enough that its VMs must end. */
static bool had_to_end(uint8_t node)
{
	const struct replica *r = sim.nodes[node].r;
	/* A clock that stood still brings the deadline that much later; the lease goes by others, too. */
	uint64_t exec_ms = CORE_KILL_EXEC_MS + sim_clock_lost(&sim.nodes[node]);

	if (!sim.nodes[node].daemon || sim.excused_until[node] > sim.now)
		return false;
	if (!sim_pulses_permit(node, true))
		return false; /* the short lease only freezes */
	if (r->st.level >= CORE_LEVEL_R5 && (!r->st.nodes[node].doomed || !r->safe))
		return false; /* it does not know yet, so its VMs are only frozen (I74) */
	if (sim.told_at[node] && !r->st.disarmed && !r->by_keys && r->st.level < CORE_LEVEL_R5)
		return sim.now - sim.told_at[node] > exec_ms;
	/* Given up a moment ago: its VMs' lease may have ended long before, so they may start elsewhere at once. */
	if (r->st.nodes[node].doomed && sim.now - sim.sound_at[node] <= exec_ms)
		return false;
	return sim.now - sim.learning_at[node] > exec_ms;
}

/* Nobody can have taken anything over: why does it end its VMs? */
void sim_oracle_killed(uint8_t node)
{
	const uint64_t settled_ms = 8000; /* its looks at its keys, its marks, a fence of before */
	const uint64_t marking_ms = 2500; /* corosync may notice so late that the lease ends before the marks are there */
	const struct replica *r = sim.nodes[node].r;
	bool runs = false;
	uint32_t v;

	for (uint8_t id = 1; id <= sim.count; id++)
		if (sim.nodes[id].daemon && sim.nodes[id].r->st.nodes[node].doomed)
			return; /* a majority has evicted the node, however long ago */
	for (v = 0; v < SIM_VMS; v++)
		runs |= sim_executes(node, v);
	if (!runs || r->lease_last_ms < r->alone_since_ms + marking_ms || sim.now - sim.majority_at < settled_ms ||
	    sim.marked_late_at[node] + settled_ms > sim.now || sim.excused_until[node] > sim.now || sim.removed[node])
		return;
	for (v = 0; v < sim.volume_count; v++)
		if (!sim.nodes[node].attached[v] || !sim_registered(node, v) || sim.writes_late_until[v] + settled_ms > sim.now ||
		    sim_mute_lately(node, v, settled_ms) || sim.barred[v][node])
			return;
	sim_fail("I21: node %u ends its VMs, and nobody has a majority", node);
}

void sim_oracle_start(uint8_t node, uint32_t vm, uint64_t generation, bool migrated)
{
	uint8_t other;

	/* Told to start by what was in progress when the node stood still: it is judged if it thaws. */
	if (!sim_lease_holds(node))
		return;
	sim_policy_began(node, vm, generation == sim.top_generation[vm] && sim.top_node[vm] == node);
	if (sim.removed[node])
		sim_fail("I16: v%u starts on node %u, which was taken out of the cluster", vm, node);
	/* The same start asked again by a restarted clusterd, after its process has died, is no other copy. */
	if (generation <= sim.top_generation[vm] &&
	    !(generation == sim.top_generation[vm] && sim.top_node[vm] == node))
		sim_fail("I1: v%u starts on node %u with generation %llu, %llu was given out before",
			 vm, node, (unsigned long long)generation,
			 (unsigned long long)sim.top_generation[vm]);
	sim.top_generation[vm] = generation;
	sim.top_node[vm] = node;
	for (other = 1; other <= sim.count; other++) {
		uint8_t state = sim_power_lied(other) ? SIM_VM_NONE : sim.nodes[other].vms[vm].state;

		/* A migration's target that was never told to run does not count. */
		if (other != node && !migrated && (state == SIM_VM_RUNNING || state == SIM_VM_SENDING) &&
		    (sim.nodes[other].vms[vm].old ? sim_lease_held(other, sim.plan.stop_ms) : sim_lease_holds(other)))
			sim_fail("I11: v%u starts on node %u while it may execute on node %u", vm, node,
				 other);
		if (other != node && !migrated && state && state != SIM_VM_INCOMING && state != SIM_VM_READY &&
		    sim.nodes[other].vms[vm].executed && had_to_end(other))
			sim_fail("I11: v%u starts on node %u while its process on node %u still exists",
				 vm, node, other);
		if (other == node || !sim.held[vm][other])
			continue;
		if (migrated && sim.switched[vm][other])
			continue;
		sim_fail("%s: v%u starts on node %u without proof of its end on node %u",
			 migrated ? "I7" : "I4", vm, node, other);
	}
}

void sim_oracle_mount(uint8_t node, uint32_t volume, core_nodes members)
{
	uint8_t other;

	if (sim.removed[node])
		sim_fail("I16: node %u, which was taken out of the cluster, takes volume %u", node, volume);
	for (other = 1; other <= sim.count; other++) {
		struct sim_node *o = &sim.nodes[other];

		/* After a reboot, a power-off or an operator's confirmation, the node's sessions have ended. */
		if (sim.abandoned[volume][other] && sim.nodes[node].r->st.nodes[other].proof == CORE_PROOF_SELF)
			sim_fail("I66: node %u takes volume %u, which may still execute a write of node %u", node, volume, other);
		sim.abandoned[volume][other] = false;
		/*
		 * What a fence has barred and its target then forgot, the target has let in again: VMs are held
		 * by their lease, a lost owner's mount by nothing (docs/testing.md#invariants).
		 */
		if (other == node || sim.let_in[volume][other])
			continue;
		if (o->mounted[volume] && sim_may_write(other, volume))
			sim_fail("I1: volume %u mounted on node %u and node %u", volume, other, node);
		if (sim.mount_held[volume][other])
			sim_fail("I4: node %u takes volume %u without proof of the end of node %u", node,
				 volume, other);
		if (o->power && o->layouts[volume] && !(members & CORE_NODE_BIT(other)) &&
		    sim_may_write(other, volume))
			sim_fail("I4: node %u takes volume %u while node %u may write to it", node,
				 volume, other);
	}
	sim_redirect_mounted(node, volume);
	sim.mount_held[volume][node] = true;
	sim_grace_mounted(node, volume, members);
}

void sim_oracle_grace(uint8_t node, const struct core_effect *own)
{
	const struct core_state *st = &sim.nodes[node].r->st;
	const struct core_volume *v = sim_volume_known(node, own->volume);

	for (uint8_t id = 1; v && id <= sim.count; id++) {
		if (!(own->members & CORE_NODE_BIT(id)))
			sim.client_key[own->volume][id] = 0;
		if (sim.client_key[own->volume][id] && (own->members & v->maybe & ~v->gone & CORE_NODE_BIT(id)) &&
		    sim.reached_key[own->volume][id] < st->nodes[id].pr_key && sim_mute(id, own->volume))
			sim_fail("I67: the owner of volume %u waits for node %u, which rejoined without the LUN", own->volume, id);
	}
}

void sim_oracle_member_gone(uint8_t node, const struct core_effect *gone)
{
	const struct core_node *peer = &sim.nodes[node].r->st.nodes[gone->peer];
	uint64_t *key = &sim.client_key[gone->volume][gone->peer];

	if (gone->pr_key && *key > gone->pr_key)
		return;
	/* A node that was removed has no key, and the next one under its id gets a higher key. */
	if (gone->pr_key && peer->pr_key && (*key > peer->pr_key || (*key == peer->pr_key && !peer->doomed)))
		sim_fail("I68: the owner of volume %u evicts node %u, which has rejoined", gone->volume, gone->peer);
	*key = 0;
}

void sim_oracle_fenced(uint32_t volume, uint8_t node)
{
	uint32_t vm;

	sim.mount_held[volume][node] = false;
	for (vm = 0; vm < SIM_VMS; vm++)
		if (sim_volume_of(vm) == volume)
			sim.held[vm][node] = false;
}

void sim_oracle_proof(uint8_t node)
{
	uint32_t volume;

	for (volume = 0; volume < SIM_VOLUMES; volume++) {
		sim_oracle_fenced(volume, node);
		sim.barred[volume][node] = sim.let_in[volume][node] = false;
	}
}

static bool disk_has(uint8_t node, const struct log_mark *mark)
{
	const struct sim_store *s = &sim.nodes[node].store;

	if (s->has_snapshot && s->snap_mark.seq >= mark->seq)
		return true;
	return s->first <= mark->seq && mark->seq <= s->last &&
	       s->entry[mark->seq % SIM_ENTRIES]->mark.hash == mark->hash;
}

/* An entry that nobody had committed before: on how many disks is it? */
static void commit_new(uint8_t node, const struct log *log, const struct log_mark *mark)
{
	unsigned have = 0, all = 0;
	uint8_t id;

	sim.commit_hash[mark->seq] = mark->hash;
	for (id = 1; id <= sim.count; id++) {
		if (!(log->voters & LOG_NODE_BIT(id)))
			continue;
		all++;
		have += disk_has(id, mark);
	}
	if (log->voters & LOG_NODE_BIT(LOG_WITNESS)) {
		all++;
		have += sim_witness_had(log->witness.id, node, mark);
	}
	if (have * 2 <= all)
		sim_fail("I2: entry %llu committed with %u of %u disks", (unsigned long long)mark->seq,
			 have, all);
}

/* A node's own word to a majority that a VM's process has ended there. */
static void commit_exit(const struct log_entry *entry)
{
	static struct core_command cmd;
	int vm;

	if (entry->kind != LOG_ENTRY_DATA || !entry->len_bytes || entry->bytes[0] != CORE_CMD_VM_EXIT ||
	    core_command_decode(&cmd, entry->bytes, entry->len_bytes))
		return;
	vm = sim_vm_of(cmd.name);
	if (vm >= 0 && !sim.nodes[cmd.node].vms[vm].state &&
	    cmd.generation >= sim.held_generation[vm][cmd.node])
		sim.held[vm][cmd.node] = false;
}

/* Its clusterd has been silent for the least hold that operators set here (maintain.c). */
static bool silent_too_long(uint8_t node)
{
	const uint32_t silent_ms = 20000;
	uint64_t since = sim.silent_since[node];

	return since && sim.now - since + silent_ms / 100 + SIM_SKEW_MS >= silent_ms;
}

void sim_oracle_commit(uint8_t node)
{
	struct log *log = &sim.nodes[node].r->log;
	const struct log_mark *mark = &log->commit;
	uint64_t seq;

	sim_maintain_commit(node);
	sim_grow_commit(node);
	sim_edit_commit(node);
	sim_transfer_commit(node);
	sim_vm_power_commit(node);
	sim_checkpoint_commit(node);
	if (!log_is_open(log))
		sim.learning_at[node] = sim.now;
	if (!sim.nodes[node].r->st.nodes[node].doomed)
		sim.sound_at[node] = sim.now;
	if (log_is_open(log) && sim.nodes[node].r->safe)
		sim.majority_at = sim.now;
	if (sim.nodes[node].r->hello_done && sim.nodes[node].r->safe) {
		/* It speaks again; the entry that its silence lasted too long may be on its way. */
		if (silent_too_long(node))
			sim_oracle_blame(node);
		sim.silent_since[node] = 0;
	}
	if (log->halted)
		sim_fail("I2: node %u halted: its history is not the cluster's", node);
	if (!mark->seq || (sim.forced_seq && mark->seq > sim.forced_seq && mark->epoch <= UINT32_MAX))
		return;
	if (mark->seq >= SIM_ENTRIES) {
		sim_fail("I10: %u entries: something goes round in circles", SIM_ENTRIES);
		return;
	}
	if (sim.commit_hash[mark->seq]) {
		if (sim.commit_hash[mark->seq] != mark->hash)
			sim_fail("I2: node %u committed another entry %llu", node,
				 (unsigned long long)mark->seq);
		return;
	}
	for (seq = sim.commit_max + 1; seq <= mark->seq; seq++) {
		const struct log_entry *entry = log_entry_at(log, seq);

		if (!entry)
			continue; /* in a snapshot that it was given */
		commit_new(node, log, &entry->mark);
		commit_exit(entry);
		sim_history_entry(entry);
	}
	if (mark->seq > sim.commit_max)
		sim.commit_max = mark->seq;
	if (sim.nodes[node].r->safe && sim.nodes[node].r->hello_done &&
	    !sim.nodes[node].r->st.nodes[node].doomed && sim.excused_until[node] == UINT64_MAX)
		sim.excused_until[node] = 0;
}

/* ---- fencing -------------------------------------------------------------------------------- */

void sim_oracle_blame(uint8_t node)
{
	sim.blamed_at[node] = sim.now;
}

/* An executor begins to fence: what befell this incarnation of the victim? */
void sim_oracle_fence(uint8_t executor, const struct core_effect *fx)
{
	uint8_t victim = fx->peer;

	if ((uint32_t)fx->pr_key != sim.joined[victim])
		return; /* of an incarnation before: that was its end */
	if (sim.removed[victim])
		return; /* no fencing: its keys are cleaned up */
	if (fx->flags & CORE_FLAG_KEEP && sim.nodes[victim].mute_until[fx->volume])
		return; /* on one LUN only, which that node has lost */
	/* A node whose paths stay away learns late that its key was removed, so all was not well. */
	sim.well = sim.well && !sim_harm_lost_key(victim);
	if (sim.well)
		sim_fail("I5: node %u fences node %u when all is well", executor, victim);
	if (sim.blamed_at[victim] + SIM_ENTRY_MS >= sim.joined_at[victim])
		return;
	/* The log let in a boot that had ended: it had no majority meanwhile. */
	if (memcmp(sim.nodes[executor].r->st.nodes[victim].boot_id, sim.nodes[victim].boot_id, CL_UUID_BYTES) != 0)
		return;
	/*
	 * Silent; or parted, and its incarnation came with what the log had to catch up on.
	 * It may be back before the fence has been tried for the last time.
	 */
	if (sim.nodes[victim].ring != sim.nodes[executor].ring || silent_too_long(victim)) {
		sim_oracle_blame(victim);
		return;
	}
	sim_fail("I5: node %u fences node %u, which nothing befell", executor, victim);
}

/* ---- decisions ------------------------------------------------------------------------------ */

static void digest(const void *data, size_t len)
{
	sim.decisions = cl_hash64(sim.decisions, data, len);
}

static void joined(uint8_t node, const struct core_node *n)
{
	if (!n || sim.joined[n->id] == n->incarnation)
		return;
	sim.joined[n->id] = n->incarnation;
	sim.joined_at[n->id] = sim.now;
	/* Let in by an entry of before, while it is parted: the next entry may say so, when it is back already. */
	for (uint8_t id = 1; id <= sim.count; id++)
		if (sim.nodes[id].daemon && (id == node || sim.nodes[id].r->quorate || sim.nodes[id].r->safe) &&
		    sim.nodes[id].ring != sim.nodes[n->id].ring)
			sim_oracle_blame(n->id);
}

/* Its admission and its loss were ordered long ago, and are committed together now: what befell it in between counts. */
static void lost_at_once(uint8_t id)
{
	if (sim.blamed_at[id] && sim.joined_at[id] == sim.now)
		sim_oracle_blame(id);
}

/* Taken out: its end was proven; it is out: no target knows a key of it. */
static void removed(uint8_t node, const struct core_trace *trace)
{
	uint8_t id = (uint8_t)(trace->name[1] - '0');
	const struct core_volume *v;
	unsigned volume, nexus;

	if (trace->cause.reason == CORE_WHY_NODE_ADDED)
		sim.removed[id] = sim.out[id] = sim.reinstalled[id] = sim.left[id] = false;
	if (trace->cause.reason == CORE_WHY_REMOVED)
		sim.out[id] = true;
	if (trace->cause.reason == CORE_WHY_REMOVE_ASKED) {
		sim.removed[id] = true;
		sim.removed_seq[id] = trace->seq;
		for (unsigned vm = 0; vm < SIM_VMS; vm++)
			if (sim.held[vm][id])
				sim_fail("I16: node %u is taken out without proof of the end of v%u there", id, vm);
	}
	for (volume = 0; volume < sim.volume_count; volume++) {
		if (trace->cause.reason == CORE_WHY_REMOVE_ASKED && sim.mount_held[volume][id])
			sim_fail("I16: node %u is taken out without proof of the end of its mount", id);
		/* Of one that is being removed, too, all keys go at its end. */
		v = sim_volume_known(node, volume);
		if (!v || v->state == CORE_VOLUME_REMOVING)
			continue;
		for (nexus = 0; nexus < MODEL_LUN_NEXUSES && trace->cause.reason == CORE_WHY_REMOVED; nexus++)
			if (sim.luns[volume].registered[nexus] &&
			    (uint8_t)(sim.luns[volume].key[nexus] >> 32) == id)
				sim_fail("I16: node %u is out (says node %u), and volume %u knows key %llx of it", id,
					 node, volume, (unsigned long long)sim.luns[volume].key[nexus]);
	}
}

/* Nodes change their files one after the other: meanwhile they must find each other at an address that both know. */
static void readdressed(const struct core_trace *trace)
{
	uint8_t id = (uint8_t)(trace->name[1] - '0');
	const char *text = trace->cause.text; /* "b0, B1" */
	bool stays = !sim.links[id][1][0];

	for (unsigned i = 0; i < 2; i++) {
		stays |= strncmp(sim.links[id][i], text + 4 * i, 2) == 0;
		memcpy(sim.links[id][i], text + 4 * i, 2);
	}
	if (!stays)
		sim_fail("I19: both links of node %u changed at once", id);
}

/* A node that leaves moves its VMs: none is ended for it. */
static void leaves(const struct core_trace *trace)
{
	uint8_t id = (uint8_t)(trace->name[1] - '0');

	for (unsigned vm = 0; vm < SIM_VMS; vm++)
		if (sim.nodes[id].vms[vm].state)
			sim_fail("I20: node %u stops everything to leave, and v%u is there", id, vm);
}

/*
 * The proof is accepted: from now on none of the keys that a fence took may be on a LUN.  Before, one may come back and be
 * taken once more.
 */
static void keys_ended(const struct core_trace *trace)
{
	uint8_t id = (uint8_t)(trace->name[1] - '0');
	unsigned volume, nexus;

	for (volume = 0; volume < sim.volume_count; volume++) {
		sim.ended[volume][id] = sim.taken[volume][id];
		for (nexus = 0; nexus < MODEL_LUN_NEXUSES && sim.taken[volume][id]; nexus++)
			if (sim.luns[volume].registered[nexus] &&
			    sim.luns[volume].key[nexus] == sim.taken[volume][id])
				sim_fail("I15: node %u is proven dead, and its key %llx, which a fence took, is back on volume %u",
					 id, (unsigned long long)sim.taken[volume][id], volume);
	}
}

/* Its VMs may be anywhere now, whether or not one starts at once: none there may execute, however slowly it stops. */
static void hold_over(uint8_t node)
{
	uint32_t vm;

	for (vm = 0; vm < SIM_VMS && !sim_power_lied(node); vm++) {
		uint8_t state = sim.nodes[node].vms[vm].state;

		if ((state == SIM_VM_RUNNING || state == SIM_VM_SENDING) && sim_lease_held(node, CORE_LEASE_STOP_MS))
			sim_fail("I11: node %u is taken over while v%u may execute there", node, vm);
	}
}

/* Scenarios match the reason code and its values, which do not depend on the wording. */
static void trace_say(uint8_t node, const struct core_trace *trace)
{
	static const char *const codes[] = {
		"NONE",
#define CORE_WHY(name, text) #name,
#include "clusterd/core/explain/reasons.h"
#undef CORE_WHY
	};
	const struct core_cause *cause = &trace->cause;
	bool changed = trace->before != trace->after;
	char text[512];

	core_trace_render(&sim.nodes[node].r->st, trace, text, sizeof(text));
	sim_say("entry %llu (node %u): %s %s: %s%s%s: %s node=%u n1=%llu n2=%llu %s",
		(unsigned long long)trace->seq, node, core_object_name(trace->object), trace->name,
		changed ? core_object_state_name(trace->object, trace->before) : "",
		changed ? " -> " : "", core_object_state_name(trace->object, trace->after),
		codes[cause->reason], cause->node, (unsigned long long)cause->n1,
		(unsigned long long)cause->n2, cause->text);
	if (sim.opt.trace)
		printf("%16s%s\n", "", text);
}

/* A line of what the cluster decided, once: the first node that knows it. */
static void decided(uint8_t node, const struct core_trace *trace)
{
	digest(&trace->seq, sizeof(trace->seq));
	digest(&trace->object, 3);
	digest(&trace->cause.reason, 1);
	digest(trace->name, sizeof(trace->name));
	if (trace->object == CORE_OBJECT_NODE)
		removed(node, trace);
	if (trace->cause.reason == CORE_WHY_ADDRESS_SET)
		readdressed(trace);
	if (trace->cause.reason == CORE_WHY_REMOVED)
		memset(sim.links[trace->name[1] - '0'], 0, sizeof(sim.links[0]));
	if (trace->object == CORE_OBJECT_NODE && trace->before == CORE_NODE_DRAINING && trace->after == CORE_NODE_LEAVING)
		leaves(trace);
	if (trace->object == CORE_OBJECT_NODE && trace->after == CORE_NODE_FENCED && trace->before != CORE_NODE_FENCED)
		keys_ended(trace);
	if (trace->object == CORE_OBJECT_NODE && trace->cause.reason == CORE_WHY_TAKEN_OVER)
		hold_over((uint8_t)(trace->name[1] - '0'));
	sim_keys_trace(trace);
	sim_shutdown_trace(trace);
	if (trace->object == CORE_OBJECT_NODE)
		joined(node, core_node_find(&sim.nodes[node].r->st, trace->name));
	if (trace->object == CORE_OBJECT_NODE && trace->before == CORE_NODE_JOINING && trace->after == CORE_NODE_LOST)
		lost_at_once((uint8_t)(trace->name[1] - '0'));
	if (trace->object == CORE_OBJECT_VM && trace->after == CORE_VM_UNUSED &&
	    sim.freed_count < CL_ARRAY_LEN(sim.freed)) {
		sim.freed[sim.freed_count].vm = (uint8_t)sim_vm_of(trace->name);
		sim.freed[sim.freed_count++].seq = trace->seq;
	}
	if (!sim.opt.trace && !sim.plan.expect_count)
		return;
	trace_say(node, trace);
}

/* corosync had no majority when they were parted; it has one since another clusterd has started (seed 10183574). */
static void lost(uint8_t node, const struct core_trace *trace)
{
	uint8_t id = (uint8_t)(trace->name[1] - '0');

	if (trace->object == CORE_OBJECT_NODE && trace->after == CORE_NODE_LOST && trace->cause.reason == CORE_WHY_NODE_GONE &&
	    sim.nodes[id].ring != sim.nodes[node].ring)
		sim_oracle_blame(id);
}

void sim_oracle_trace(uint8_t node, const struct core_trace *trace)
{
	uint64_t number = sim.nodes[node].r->traced; /* the same on every node, and after its restart */

	if (number <= sim.decided_count)
		return;
	sim.decided_count = number;
	sim_outage_trace(node, trace);
	sim_harm_trace(node, trace);
	lost(node, trace);
	decided(node, trace);
}

/* ---- the end -------------------------------------------------------------------------------- */

#define WAITS(...)                                                                                 \
	do {                                                                                       \
		if (say)                                                                           \
			sim_fail("I6: " __VA_ARGS__);                                              \
		return false;                                                                      \
	} while (0)

static const char *cause_text(const struct core_cause *cause)
{
	static char text[512];

	core_cause_render(&sim.nodes[1].r->st, cause, text, sizeof(text));
	return text;
}

/* The volume of one of its disks. */
static bool mute_at(const struct core_state *st, const struct core_vm *vm, uint8_t node)
{
	for (uint8_t i = 0; i < vm->config.disk_count; i++)
		if (sim_mute(node, sim_volume_named(st->volumes[vm->config.disks[i].volume].name)))
			return true;
	return false;
}

static bool mute_anywhere(const struct core_state *st, const struct core_vm *vm)
{
	for (uint8_t id = 1; id <= sim.count; id++)
		if (mute_at(st, vm, id))
			return true;
	return false;
}

/* It is no possible owner any more when it is back. */
static bool removed_once(void)
{
	uint8_t id;

	for (id = 2; id <= sim.count; id++)
		if (sim.removed_seq[id])
			return true;
	return false;
}

/* After a hot-plug without an answer, only a node that reaches the disk can say whether the guest has it. */
static bool task_may_wait(const struct core_state *st, const struct core_vm *vm)
{
	return vm->cause.reason == CORE_WHY_VM_NO_ROOM ||
	       (vm->op.step == CORE_STEP_PLUG && vm->op.again &&
		sim_mute(vm->node, sim_volume_named(st->volumes[vm->config.disks[vm->config.disk_count].volume].name)));
}

/* The owner cannot release a LUN that it has lost for good, and no other node has the volume. */
static bool removal_needs_force(const struct core_volume *v)
{
	return v->remove && v->owner && v->attached == CORE_NODE_BIT(v->owner) &&
	       sim_mute(v->owner, sim_volume_named(v->name));
}

bool sim_oracle_converged(bool say, bool all)
{
	const struct core_state *st = &sim.nodes[1].r->st;
	uint8_t id;
	uint32_t i;

	for (id = 1; id <= sim.count; id++) {
		if (!sim.nodes[id].power || !sim.nodes[id].daemon)
			WAITS("node %u is off", id);
		if (!log_is_open(&sim.nodes[id].r->log))
			WAITS("node %u: log is %s%s", id, log_state_name(sim.nodes[id].r->log.state),
			      sim.nodes[id].r->log.hole ? " and behind" : "");
		if (!all)
			continue;
		if (sim.nodes[id].r->log.commit.seq != sim.nodes[1].r->log.commit.seq)
			WAITS("node %u: entry %llu, node 1: %llu", id,
			      (unsigned long long)sim.nodes[id].r->log.commit.seq,
			      (unsigned long long)sim.nodes[1].r->log.commit.seq);
		if (sim.nodes[id].r->log.pending_count)
			WAITS("node %u: %u proposals are out", id, sim.nodes[id].r->log.pending_count);
	}
	for (id = 1; id <= sim.count; id++)
		if (st->nodes[id].state != CORE_NODE_UP)
			WAITS("node %u is %s: %s", id, core_node_state_name(st->nodes[id].state),
			      cause_text(&st->nodes[id].cause));
	for (i = 0; i < st->volume_count; i++)
		if (st->volumes[i].state != CORE_VOLUME_UNUSED &&
		    st->volumes[i].state != CORE_VOLUME_ACTIVE && !removal_needs_force(&st->volumes[i]))
			WAITS("volume %s is %s: %s", st->volumes[i].name,
			      core_volume_state_name(st->volumes[i].state),
			      cause_text(&st->volumes[i].cause));
	for (i = 0; i < st->volume_count; i++) {
		const struct core_volume *v = &st->volumes[i];
		uint16_t lun = sim_volume_named(v->name);

		if (v->state != CORE_VOLUME_ACTIVE)
			continue;
		for (id = 1; id <= sim.count; id++)
			if (!sim.nodes[id].attached[lun] && !sim_mute(id, lun))
				WAITS("node %u is up without volume %s", id, v->name);
		if (sim_mute(v->owner, lun))
			WAITS("volume %s is owned by node %u, which its LUN does not answer",
			      v->name, v->owner);
		if (!sim.nodes[v->owner].mounted[lun])
			WAITS("volume %s is not mounted at its owner, node %u", v->name, v->owner);
	}
	for (i = 0; i < st->vm_count; i++) {
		const struct core_vm *vm = &st->vms[i];
		int index;

		if (vm->state == CORE_VM_UNUSED)
			continue;
		index = sim_vm_of(vm->config.name);
		/* Its policy may leave it no node but the one whose paths are gone, or one less than it named. */
		if ((vm->state == CORE_VM_WAITING || vm->state == CORE_VM_QUICK) && vm->cause.reason == CORE_WHY_VM_NO_ROOM &&
		    (mute_anywhere(st, vm) || (vm->policy.possible && removed_once()) || sim_processor_strands(st, vm) ||
		     sim_memory_strands(st, vm) || sim_reservation_strands(st, vm)))
			continue;
		if (vm->state != (vm->run ? CORE_VM_RUNNING : CORE_VM_STOPPED))
			WAITS("VM %s is %s: %s", vm->config.name, core_vm_state_name(vm->state),
			      cause_text(&vm->cause));
		if (vm->copies & ~(vm->run ? CORE_NODE_BIT(vm->node) : 0))
			WAITS("VM %s: something of it may be left elsewhere", vm->config.name);
		if (vm->run && mute_at(st, vm, vm->node) && !sim_redirect_stays(st, vm))
			WAITS("VM %s runs on node %u, which its LUN does not answer",
			      vm->config.name, vm->node);
		if (vm->power.suspend.step == CORE_SUSPEND_PAUSED ? sim.nodes[vm->node].vms[index].state != SIM_VM_PAUSED :
		    vm->run && !sim_executes(vm->node, (uint32_t)index))
			WAITS("VM %s should run on node %u and does not", vm->config.name, vm->node);
		if (sim_standby_waits(vm))
			WAITS("VM %s: %s: %s", vm->config.name, sim_standby_waits(vm), cause_text(&vm->standby_cause));
		if (!sim_guest_knows(vm))
			WAITS("I23: VM %s: a disk has grown, and its guest does not know", vm->config.name);
	}
	if (sim_services_wait(st))
		WAITS("%s", sim_services_wait(st));
	if (st->witness.voter != core_witness_wanted(st, (unsigned)__builtin_popcount(
								 sim.nodes[1].r->log.voters & UINT16_MAX)))
		WAITS("the witness %s a vote", st->witness.voter ? "still has" : "has not got");
	if (sim_redirect_lingers(st))
		WAITS("node %u is redirected although its LUN answers", sim_redirect_lingers(st));
	if (st->keys.step)
		WAITS("the keys are still being changed, step %u: %s", st->keys.step, cause_text(&st->keys.cause));
	for (const struct core_job *task = st->jobs; all && task < st->jobs + st->job_count; task++)
		if (task->state == CORE_JOB_RUNNING &&
		    !(task->object == CORE_OBJECT_VM && task_may_wait(st, &st->vms[task->index])) &&
		    !(task->object == CORE_OBJECT_VOLUME && removal_needs_force(&st->volumes[task->index])))
			WAITS("task %llu (%s %s) has not ended", (unsigned long long)task->id, core_task_command_name(task), task->name);
	if (all && st->effect_count)
		WAITS("effect %s of node %u is out", core_effect_name(st->effects[0].kind),
		      st->effects[0].node);
	return true;
}

#define STATE_EVERY 8u

/* A state that cannot be read back keeps its node from starting again. */
static void readable(const uint8_t *bytes, long len_bytes, uint64_t seq)
{
	static struct core_state back;

	if (core_snapshot_decode(&back, bytes, (size_t)len_bytes))
		sim_fail("I3: the snapshot of entry %llu cannot be read", (unsigned long long)seq);
}

/* Odd nodes skip idle VMs as a large cluster does, and must reach the same state as the even ones. */
static void idle_vms_check(uint8_t node)
{
	static uint64_t checked_seq[CL_NODES_MAX + 1];
	struct core_state *st = &sim.nodes[node].r->st;
	const struct core_vm *stale;

	if (node % 2 == 0 || checked_seq[node] == st->applied_seq)
		return;
	checked_seq[node] = st->applied_seq;
	stale = core_idle_stale(st);
	if (stale)
		sim_fail("I2: VM %s changed on node %u while it was marked idle", stale->config.name, node);
	core_idle_update(st);
}

/* Eight bytes a step: hashing states is a tenth of a run with cl_hash64() alone. */
static uint64_t state_hash(const uint8_t *bytes, size_t len_bytes)
{
	uint64_t hash = len_bytes, word;

	for (; len_bytes >= sizeof(word); bytes += sizeof(word), len_bytes -= sizeof(word)) {
		memcpy(&word, bytes, sizeof(word));
		hash = (hash ^ word) * 0x9e3779b97f4a7c15u;
		hash ^= hash >> 32;
	}
	return cl_hash64(hash, bytes, len_bytes);
}

/* Nodes that applied the same entries have the same state, or they decide differently from then on: looked at now and then. */
void sim_oracle_state(uint8_t node)
{
	static uint8_t state[LOG_SNAPSHOT_MAX];
	const struct core_state *st = &sim.nodes[node].r->st;
	uint64_t *hash = &sim.state_hash[st->applied_seq % SIM_ENTRIES], mine;
	unsigned objects = st->vm_count + st->volume_count + st->service_count + st->device_count;
	long len;

	idle_vms_check(node);
	if (st->applied_seq % STATE_EVERY || sim.state_seq[node] == st->applied_seq || st->applied_seq > sim.commit_max)
		return;
	sim.state_seq[node] = st->applied_seq;
	len = core_snapshot_encode(st, state, sizeof(state));
	mine = state_hash(state, (size_t)len) | 1;
	/* Reading is slow: only when something is gone, which others may still point at. */
	if (!*hash && objects < sim.state_objects)
		readable(state, len, st->applied_seq);
	if (!*hash && st->level < CORE_LEVEL)
		sim_level_snapshot_check(st, state, (size_t)len);
	if (!*hash)
		sim.state_objects = objects;
	if (*hash && *hash != mine)
		sim_fail("I2: node %u has another state at entry %llu than others had", node, (unsigned long long)st->applied_seq);
	*hash = mine;
}

void sim_oracle_end(void)
{
	static uint8_t a[LOG_SNAPSHOT_MAX], b[LOG_SNAPSHOT_MAX];
	long len = core_snapshot_encode(&sim.nodes[1].r->st, a, sizeof(a));
	uint32_t vm;
	uint8_t id;

	readable(a, len, sim.nodes[1].r->st.applied_seq);
	for (id = 2; id <= sim.count; id++)
		if (core_snapshot_encode(&sim.nodes[id].r->st, b, sizeof(b)) != len ||
		    memcmp(a, b, (size_t)len))
			sim_fail("I2: node %u and node 1 have different states at entry %llu", id,
				 (unsigned long long)sim.nodes[1].r->st.applied_seq);
	for (vm = 0; vm < SIM_VMS; vm++) {
		char name[3] = { 'v', (char)('0' + vm), 0 };
		bool there = core_vm_find(&sim.nodes[1].r->st, name, NULL) != NULL;

		if (sim.vm_acked[vm] && !sim.vm_gone[vm] && !there)
			sim_fail("I3: %s was acknowledged and is not there", name);
	}
}
