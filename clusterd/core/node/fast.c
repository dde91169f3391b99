/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The terms of each node's short lease, and the takeover delay that follows from them.
 *
 *   terms change --> the node confirms --> evicted --> fenced on all LUNs --> enough reports
 *
 * A node relaxes its lease only after it has applied new terms, and the entry that makes those
 * also voids the confirmation. So an evicted node whose confirmation stands obeys the recorded
 * terms for good. docs/design/fast-failover.md#safety has the rest of the argument.
 *
 * Never: replaces a proof, or lengthens a delay.
 */
#include "clusterd/core/coder.h"
#include "clusterd/core/internal.h"

static void terms_renew(struct core_state *st, struct core_fast_node *f)
{
	f->terms = st->forced + st->applied_seq;
	f->confirmed = CORE_MUTANT(712) && f->lease_ms;
}

void core_fast_forget(struct core_state *st)
{
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (st->fast.nodes[id].incarnation)
			terms_renew(st, &st->fast.nodes[id]);
}

static bool carries_pulses(const struct core_state *st, uint16_t number)
{
	const struct core_volume *v = &st->volumes[number - 1];

	return number <= st->volume_count && v->state >= CORE_VOLUME_OFFLINE &&
	       v->state <= CORE_VOLUME_RECOVERING && !v->remove && !v->raw &&
	       !core_is_share(v->lun);
}

_Static_assert(CORE_PULSE_LUNS == 2, "volume_choose() knows one other slot");

static uint16_t volume_choose(const struct core_state *st, unsigned slot)
{
	const uint16_t *volumes = st->fast.volumes;

	if (volumes[slot] && carries_pulses(st, volumes[slot]))
		return volumes[slot];
	for (uint16_t number = 1; number <= st->volume_count; number++)
		if (number != volumes[1 - slot] && carries_pulses(st, number))
			return number;
	return 0;
}

static void node_reconcile(struct core_state *st, uint8_t id, core_nodes nodes)
{
	const struct core_node *n = &st->nodes[id];
	const core_nodes peers = nodes & ~CORE_NODE_BIT(id);
	struct core_fast_node *f = &st->fast.nodes[id];
	uint32_t lease_ms;

	if (n->state == CORE_NODE_UNUSED) {
		*f = (struct core_fast_node){ 0 };
		return;
	}
	if (f->incarnation != n->incarnation)
		*f = (struct core_fast_node){ .incarnation = n->incarnation,
					      .suspicions = f->suspicions,
					      .mistakes = f->mistakes };
	if (n->doomed) {
		/* Another machine with a removed peer's id must not report for that peer. */
		if (f->peers & ~core_nodes_in(st))
			f->confirmed = false;
		return;
	}
	lease_ms = core_fast_lease_ms(st, id);
	if (f->terms && f->lease_ms == lease_ms && f->peers == peers)
		return;
	f->lease_ms = lease_ms;
	f->peers = peers;
	if (!(CORE_MUTANT(713) && f->confirmed && !lease_ms))
		terms_renew(st, f);
}

void core_fast_reconcile(struct core_state *st)
{
	const core_nodes nodes = core_fast_nodes(st);

	if (st->level < CORE_LEVEL_R4)
		return;
	for (unsigned slot = 0; slot < CORE_PULSE_LUNS; slot++) {
		const uint16_t number = volume_choose(st, slot);

		if (number != st->fast.volumes[slot])
			core_fast_forget(st);
		st->fast.volumes[slot] = number;
	}
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		node_reconcile(st, id, nodes);
}

/* The peers that have not reported are too few to renew the lease. */
static bool reports_suffice(const struct core_fast_node *f)
{
	if (CORE_MUTANT(716))
		return f->reported != 0;
	return (unsigned)__builtin_popcount(f->peers & ~f->reported) < core_fast_answers(f->peers);
}

bool core_fast_asks(const struct core_state *st, uint8_t fenced, uint8_t reporter)
{
	const struct core_fast_node *f = &st->fast.nodes[fenced];
	const struct core_node *n = &st->nodes[fenced];

	return f->confirmed && n->over && n->proof == CORE_PROOF_PR &&
	       n->hold_until_ms > st->now_ms && f->peers & ~f->reported & CORE_NODE_BIT(reporter) &&
	       !reports_suffice(f);
}

static void report_take(struct core_state *st, const struct core_command *cmd)
{
	const struct core_node *n = &st->nodes[cmd->peer];
	struct core_fast_node *f = &st->fast.nodes[cmd->peer];
	const uint64_t delay_ms =
		f->lease_ms + CORE_SHORT_STOP_MS + CORE_RATES_MS(f->lease_ms + CORE_SHORT_STOP_MS);
	const uint64_t until_ms =
		st->now_ms + (cmd->delta_ms < delay_ms ? delay_ms - cmd->delta_ms : 0);
	unsigned shortened = 0;

	if (!core_fast_asks(st, cmd->peer, cmd->node) || f->incarnation != cmd->incarnation)
		return;
	st->fast_seq = st->applied_seq; /* the age includes what a pending TICK has measured */
	f->reported |= CORE_NODE_BIT(cmd->node);
	if (until_ms > f->until_ms)
		f->until_ms = until_ms;
	if (!reports_suffice(f))
		return;
	for (struct core_vm *vm = st->vms; vm < st->vms + st->vm_count; vm++)
		if (vm->state != CORE_VM_UNUSED && vm->fast_node == n->id &&
		    vm->hold_until_ms > f->until_ms) {
			vm->hold_until_ms = f->until_ms;
			shortened++;
		}
	if (shortened)
		core_trace_add(
			st, CORE_OBJECT_NODE, n->name, n->state, n->state,
			core_cause(CORE_WHY_HOLD_SHORT, 0, f->until_ms - st->now_ms, shortened));
}

static void facts_take(struct core_state *st, const struct core_command *cmd)
{
	struct core_fast_node *f = &st->fast.nodes[cmd->node];

	if (f->incarnation != cmd->incarnation || st->nodes[cmd->node].doomed)
		return;
	f->facts = cmd->level;
	f->confirmed |= f->lease_ms && f->terms == cmd->generation;
}

static void suspicion_take(struct core_state *st, const struct core_command *cmd)
{
	const struct core_node *n = &st->nodes[cmd->peer];
	struct core_fast_node *f = &st->fast.nodes[cmd->peer];

	if (n->state == CORE_NODE_UNUSED)
		return;
	f->mistakes += cmd->force;
	f->suspicions += !cmd->force;
	core_trace_add(st, CORE_OBJECT_NODE, n->name, n->state, n->state,
		       core_cause(cmd->force ? CORE_WHY_SUSPICION_MISTAKEN : CORE_WHY_SUSPECTED,
				  cmd->node, CORE_SUSPECT_MS, 0));
}

void core_fast_apply(struct core_state *st, const struct core_command *cmd)
{
	if (st->level < CORE_LEVEL_R4)
		return;
	if (cmd->kind == CORE_CMD_FAST_FACTS)
		facts_take(st, cmd);
	else if (cmd->kind == CORE_CMD_FAST_REPORT)
		report_take(st, cmd);
	else
		suspicion_take(st, cmd);
}

uint64_t core_fast_left_ms(const struct core_state *st)
{
	uint64_t left_ms = UINT64_MAX;

	for (uint8_t id = 1; id <= CL_NODES_MAX; id++) {
		const uint64_t until_ms = st->fast.nodes[id].until_ms;

		if (until_ms > st->now_ms && until_ms - st->now_ms < left_ms)
			left_ms = until_ms - st->now_ms;
	}
	return left_ms;
}

void core_fast_code(struct coder *c, struct core_fast *fast)
{
	for (unsigned slot = 0; slot < CORE_PULSE_LUNS; slot++)
		code_count16(c, &fast->volumes[slot], CORE_VOLUMES_MAX);
	for (struct core_fast_node *f = &fast->nodes[1]; f <= &fast->nodes[CL_NODES_MAX]; f++) {
		code_u32(c, &f->incarnation);
		code_u8(c, &f->facts);
		code_u64(c, &f->terms);
		code_u32(c, &f->lease_ms);
		code_u16(c, &f->peers);
		code_bool(c, &f->confirmed);
		code_u16(c, &f->reported);
		code_u64(c, &f->until_ms);
		code_u32(c, &f->suspicions);
		code_u32(c, &f->mistakes);
	}
}
