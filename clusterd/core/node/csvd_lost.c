/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The csvd of a node: when it ends, what it had attached and owned ends with it, though the node goes on. */
#include "clusterd/core/internal.h"

static void csvd_gone(struct core_state *st, struct core_node *n)
{
	uint16_t i;

	n->csvd = 0;
	core_trace_add(st, CORE_OBJECT_NODE, n->name, n->state, n->state,
		       core_cause(CORE_WHY_CSVD_LOST, n->id, 0, 0));
	for (i = 0; i < st->volume_count; i++) {
		struct core_volume *v = &st->volumes[i];

		if (v->state == CORE_VOLUME_UNUSED)
			continue;
		core_redirect_csvd_lost(st, i, n->id);
		if (v->redirect.nodes[n->id].step)
			continue; /* the owner must still hear of the eviction */
		v->attached &= (core_nodes)~CORE_NODE_BIT(n->id);
		/* An answer of the csvd that died says nothing of the one that runs now. */
		core_effect_drop(st, core_effect_find(st, CORE_FX_VOL_JOIN, n->id, i, CORE_NONE));
		if (v->owner != n->id)
			continue;
		core_effect_drop(st, core_effect_find(st, CORE_FX_VOL_OWN, n->id, i, CORE_NONE));
		core_effect_drop(st, core_effect_find(st, CORE_FX_VOL_RELEASE, n->id, i, CORE_NONE));
		/* Released for form's sake: an own that is still on its way must come to nothing. */
		v->undo = true;
		v->retry_ms = 0;
		core_volume_set(st, v, CORE_VOLUME_RELEASING,
				core_cause(CORE_WHY_CSVD_LOST, n->id, 0, 0));
	}
}

void core_node_csvd_lost(struct core_state *st, const struct core_command *cmd)
{
	struct core_node *n = &st->nodes[cmd->node];

	/* Also of one that is silent or isolated: it says so before it says that it is back. */
	if (n->state == CORE_NODE_UNUSED || n->doomed || n->incarnation != cmd->incarnation)
		return;
	csvd_gone(st, n);
}

void core_node_csvd_is(struct core_state *st, struct core_node *n, uint64_t instance)
{
	if (!instance || instance == n->csvd)
		return;
	/* The one before died, and so did the clusterd that saw it, before it could say so. */
	if (n->csvd && !CORE_MUTANT(55))
		csvd_gone(st, n);
	n->csvd = instance;
}
