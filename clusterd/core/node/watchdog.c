/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * sanlock's DEAD as a proof (docs/design/fencing.md#proof).
 *
 * A node says for each volume with which generation it has joined the lockspace, if a watchdog stands behind its sanlock.  When
 * its key is found missing, PREEMPT AND ABORT can prove nothing any more; that generation's death can.
 *
 * Never: takes a node's word after the node was given up, or for another incarnation.
 */
#include "clusterd/core/internal.h"

#define LOOK_MS	      5000u
#define DEAD_AFTER_MS 120000u /* beyond storage-ms; then it is asked less and less often */

void core_watchdog_said(struct core_state *st, const struct core_command *cmd)
{
	struct core_node *n = &st->nodes[cmd->node];
	struct core_volume *v;
	uint16_t index;

	if (!core_volume_find(st, cmd->name, &index) || n->incarnation != cmd->incarnation || n->doomed)
		return;
	v = &st->volumes[index];
	if (!(v->registered & CORE_NODE_BIT(n->id)) || v->armed[n->id] == cmd->generation)
		return;
	v->armed[n->id] = cmd->generation;
	st->told = v->name;
	core_trace_add(st, CORE_OBJECT_NODE, n->name, n->state, n->state,
		       core_cause(cmd->generation ? CORE_WHY_WATCHDOG_ARMED : CORE_WHY_WATCHDOG_GONE, 0, cmd->generation, 0));
	st->told = NULL;
}

void core_watchdog_wait(struct core_state *st, struct core_node *n, uint8_t asked)
{
	if (st->now_ms - n->since_ms < st->settings.storage_ms + DEAD_AFTER_MS && n->retry_ms > st->now_ms + LOOK_MS)
		n->retry_ms = st->now_ms + LOOK_MS;
	core_node_set(st, n, n->state, core_cause(CORE_WHY_WATCHDOG_WAIT, asked, 0, 0));
}
