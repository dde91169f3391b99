/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See successor.h. */
#include "clusterd/core/volume/successor.h"

#include "clusterd/core/internal.h"

static uint8_t next_owner(const struct core_state *st, const struct core_volume *v)
{
	const bool vacant = !v->owner || st->nodes[v->owner].doomed;

	return vacant && st->level >= CORE_LEVEL_R4 ? v->want : v->owner;
}

static unsigned owned_by(const struct core_state *st, uint8_t node)
{
	unsigned count = 0;

	for (const struct core_volume *v = st->volumes; v < st->volumes + st->volume_count; v++)
		count += v->state != CORE_VOLUME_UNUSED && next_owner(st, v) == node;
	return count;
}

uint8_t core_owner_choose(const struct core_state *st, const struct core_volume *v)
{
	uint8_t pass, id, best = 0, tried = 0;

	if (v->want && core_node_ok(st, v->want) &&
	    ((v->attached & ~v->mute) & CORE_NODE_BIT(v->want)))
		return v->want;
	for (pass = 0; pass < 2 && !best; pass++) {
		core_nodes skip = 0;

		for (tried = 0; tried <= v->tries % 4; tried++) {
			uint8_t pick = 0;

			for (id = 1; id <= CL_NODES_MAX; id++) {
				if (!((v->attached & ~v->mute) & CORE_NODE_BIT(id)) ||
				    (skip & CORE_NODE_BIT(id)) ||
				    !(pass ? core_node_ok(st, id) : core_node_up(st, id)))
					continue;
				if (!pick || owned_by(st, id) < owned_by(st, pick))
					pick = id;
			}
			if (!pick)
				break;
			best = pick;
			skip |= CORE_NODE_BIT(pick);
		}
	}
	return best;
}

void core_successors_choose(struct core_state *st, uint8_t lost)
{
	/* A command's task would count the wanted node as the one that it has asked for. */
	for (struct core_volume *v = st->volumes; v < st->volumes + st->volume_count; v++)
		if (v->state == CORE_VOLUME_RECOVERING && v->owner == lost && !v->want && !v->job &&
		    !v->remove && !v->access.closed)
			v->want = core_owner_choose(st, v);
}
