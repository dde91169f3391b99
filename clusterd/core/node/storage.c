/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lost storage: a node that a LUN does not answer any more, while it answers others.
 *
 *   second     that node                                 cluster
 *   0          the last answer of the LUN
 *   30         storage-ms: "it does not answer me"       STORAGE: mute; nothing new is put there
 *   30 - 41    others would say the same by now, if it were the array's fault
 *   45         CORE_STORAGE_SETTLE_MS: another node has the volume and has said nothing: the
 *              incarnation is given up, as if its key had been taken: fence, owner and VMs
 * elsewhere then       it is admitted anew without that volume, which is tried again until the LUN
 * answers
 *
 * Nothing softer first: a release needs the LUN, so does a migration's last step, and neither says
 * when it hangs. A node that neither owns the volume nor runs VMs from it is left alone.  When the
 * LUN answers nobody, nothing is given up: there is no better place.  From CORE_LEVEL_R3 on, outage.c
 * sets the waiting periods, and a node is evicted only where volume/redirect.c cannot help.
 */
#include "clusterd/core/internal.h"
#include "clusterd/core/node/loss.h"
#include "clusterd/core/mutant.h"

/* Another node has the volume, and has not said that its LUN is mute. */
static bool answers_others(const struct core_state *st, const struct core_volume *v)
{
	uint8_t id;

	for (id = 1; id <= CL_NODES_MAX; id++)
		if (((v->attached & ~v->mute) & CORE_NODE_BIT(id)) && core_node_ok(st, id))
			return true;
	return false;
}

void core_storage_said(struct core_state *st, const struct core_command *cmd)
{
	const struct core_node *n = &st->nodes[cmd->node];
	core_nodes bit = CORE_NODE_BIT(cmd->node);
	struct core_volume *v;
	uint16_t index;

	if (!core_volume_find(st, cmd->name, &index))
		return;
	v = &st->volumes[index];
	if (n->incarnation != cmd->incarnation || n->doomed || v->redirect.nodes[n->id].step ||
	    !((v->attached | v->registered) & bit))
		return;
	if (cmd->force && cmd->reconnects)
		core_outage_reconnects(st, v, cmd->node);
	if (!!(v->mute & bit) == cmd->force)
		return;
	v->mute ^= bit;
	if (cmd->force)
		v->mute_ms = st->now_ms;
	if (st->level >= CORE_LEVEL_R3) {
		v->redirect.capable = (v->redirect.capable & (core_nodes)~bit) | (cmd->redirects ? bit : 0);
		v->redirect.tried &= (core_nodes)~bit;
		core_outage_reported(st, v, cmd->node);
		return;
	}
	core_trace_add(st, CORE_OBJECT_VOLUME, v->name, v->state, v->state,
		       core_cause(cmd->force ? CORE_WHY_STORAGE_MUTE : CORE_WHY_STORAGE_BACK,
				  cmd->node, 0, 0));
}

bool core_storage_waits(const struct core_state *st, const struct core_volume *v)
{
	if (st->level >= CORE_LEVEL_R3)
		return core_outage_waits(st, v);
	return v->mute && st->now_ms < v->mute_ms + CORE_STORAGE_SETTLE_MS;
}

void core_storage_reconcile(struct core_state *st, uint16_t index)
{
	struct core_volume *v = &st->volumes[index];
	uint8_t id;

	if (st->level >= CORE_LEVEL_R3) {
		core_outage_reconcile(st, v, answers_others(st, v));
		core_redirect_reconcile(st, index);
	}
	if (!v->mute || st->disarmed || core_storage_waits(st, v) || !answers_others(st, v))
		return;
	if (CORE_MUTANT(63))
		return; /* planted: it is known, and nothing is done */
	for (id = 1; id <= CL_NODES_MAX; id++)
		if ((v->mute & CORE_NODE_BIT(id)) && core_node_ok(st, id) &&
		    !st->nodes[id].doomed && !core_redirect_spares(st, v, id) && core_storage_used(st, index, id))
			core_node_give_up(st, &st->nodes[id], CORE_WHY_STORAGE_LOST, index);
}
