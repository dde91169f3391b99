/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A definition changes only after each node has tried the new settings, one node at a time. The
 * first rejection ends the round, and all nodes return to the table's settings.
 */
#include <string.h>

#include "clusterd/core/internal.h"
#include "clusterd/core/network/storage.h"

#define TURN_MS 120000u

static void record(struct core_state *st, enum core_reason why, uint8_t node, const char *text)
{
	struct core_cause cause = core_cause(why, node, 0, 0);

	core_str_copy(cause.text, sizeof(cause.text), text);
	core_trace_add(st, CORE_OBJECT_NODE, st->nodes[node].name, st->nodes[node].state,
		       st->nodes[node].state, cause);
}

static void roll_back(struct core_state *st, const char *why)
{
	struct core_net_round *round = &st->networks.round;
	char text[CORE_TEXT_MAX];

	core_text_join(text, sizeof(text), st->netdef_tried.name, ": ", why, NULL);
	record(st, CORE_WHY_NET_ROLLED_BACK, round->node, text);
	core_text_join(text, sizeof(text), core_netdef_noun(st->netdef_tried.kind), " ",
		       st->netdef_tried.name, " was rolled back: node ",
		       st->nodes[round->node].name, ": ", why, NULL);
	core_job_end(st, &round->job, false, text);
	*round = (struct core_net_round){ 0 };
}

/* VMs may have changed during the round, so the definition is checked again. */
static void commit(struct core_state *st)
{
	struct core_netdef *def = &st->netdef_tried;
	const struct core_netdef *old = core_netdef_find(st, def->name);
	uint64_t seq = def->seq, job = st->networks.round.job;
	struct core_answer ans = { 0 };

	st->networks.round = (struct core_net_round){ 0 };
	def->seq = old ? old->seq : 0;
	core_netdef_check(st, def, &ans);
	def->seq = seq;
	if (!ans.err) {
		core_text_join(ans.text, sizeof(ans.text), core_netdef_noun(def->kind), " ",
			       def->name, old ? " changed" : " created", NULL);
		core_netdef_put(st, def);
		core_edit_add(st, CORE_CMD_NET_DEFINE, def->name);
	}
	core_job_end(st, &job, !ans.err, ans.text);
}

static void turn_next(struct core_state *st)
{
	struct core_net_round *round = &st->networks.round;

	round->deadline_ms = st->now_ms + TURN_MS;
	for (round->node = 1; round->node <= CL_NODES_MAX; round->node++)
		if (core_node_ok(st, round->node) && !(round->done & CORE_NODE_BIT(round->node)))
			return;
	commit(st);
}

void core_net_round_reconcile(struct core_state *st)
{
	const struct core_net_round *round = &st->networks.round;

	if (!round->node)
		return;
	if (!core_node_ok(st, round->node) && CORE_MUTANT(624))
		turn_next(st);
	else if (!core_node_ok(st, round->node))
		roll_back(st, "the node lost contact with the cluster");
	else if (st->now_ms >= round->deadline_ms)
		roll_back(st, "no result within two minutes");
}

void core_op_net_define(struct core_state *st, const struct core_command *cmd,
			struct core_answer *ans)
{
	core_netdef_check(st, &cmd->netdef, ans);
	if (ans->err)
		return;
	st->netdef_tried = cmd->netdef;
	st->netdef_tried.seq = st->applied_seq;
	/* After an import, no VM depends on the new definition yet. */
	if (cmd->adopt || core_netdef_is_storage(&cmd->netdef)) {
		core_netdef_put(st, &st->netdef_tried);
		return;
	}
	ans->job = core_job_new(st, cmd->kind, CORE_OBJECT_CLUSTER, 0, cmd->netdef.name);
	st->networks.round = (struct core_net_round){ .job = ans->job, .force = cmd->force };
	turn_next(st);
}

void core_op_net_delete(struct core_state *st, const struct core_command *cmd,
			struct core_answer *ans)
{
	const struct core_netdef *def = core_netdef_find(st, cmd->name);

	if (!def)
		CORE_REFUSE(ans, NOT_FOUND, cmd->name, " does not exist");
	if (st->networks.round.node)
		CORE_REFUSE(ans, BUSY, "the change of ", st->netdef_tried.name,
			    " is still in progress");
	core_netdef_unused_check(st, def, ans);
	if (ans->err)
		return;
	core_text_join(ans->text, sizeof(ans->text), core_netdef_noun(def->kind), " ", def->name,
		       core_netdef_is_storage(def) ? " removed; its data was kept" : " deleted",
		       NULL);
	core_netdef_remove(st, def);
}

static void turn_end(struct core_state *st, const struct core_command *cmd)
{
	struct core_net_round *round = &st->networks.round;

	if (cmd->node != round->node ||
	    (cmd->generation != st->netdef_tried.seq && !CORE_MUTANT(625)))
		return;
	if (cmd->level == CORE_NET_REJECTED) {
		roll_back(st, cmd->text);
		return;
	}
	round->done |= CORE_NODE_BIT(cmd->node);
	turn_next(st);
}

static void finding_take(struct core_state *st, const struct core_command *cmd)
{
	const enum core_net_health before = core_net_reported(st, cmd->name, cmd->vlan, cmd->node);
	enum core_net_health after;

	if (core_net_report_due(st, cmd->name, cmd->vlan, cmd->node, cmd->level) < 0)
		return;
	core_net_health_set(st, cmd);
	after = cmd->level == CORE_NET_NO_UPLINK ? CORE_NET_UP : cmd->level;
	if (after != before)
		record(st, after ? CORE_WHY_NET_FAULT : CORE_WHY_NET_RECOVERED, cmd->node,
		       cmd->text);
}

void core_op_net_report(struct core_state *st, const struct core_command *cmd,
			struct core_answer *ans)
{
	switch (cmd->level) {
	case CORE_NET_APPLIED:
	case CORE_NET_REJECTED:
		turn_end(st, cmd);
		break;
	case CORE_NET_REPAIRED:
		record(st, CORE_WHY_NET_REPAIRED, cmd->node, cmd->text);
		break;
	case CORE_NET_WARNED:
		record(st, CORE_WHY_NET_DEGRADED, cmd->node, cmd->text);
		break;
	default:
		finding_take(st, cmd);
	}
}
