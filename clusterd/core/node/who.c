/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which nodes are of the cluster, for everyone who asks; remove.c and leave.c change it. */
#include "clusterd/core/internal.h"
#include "clusterd/core/node/shutdown.h"
#include "clusterd/core/service/services.h"

core_nodes core_nodes_in(const struct core_state *st)
{
	core_nodes in = 0;

	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (st->nodes[id].state != CORE_NODE_UNUSED && st->nodes[id].state != CORE_NODE_REMOVING)
			in |= CORE_NODE_BIT(id);
	return in;
}

core_nodes core_nodes_out(const struct core_state *st)
{
	core_nodes out = st->removed;

	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (st->nodes[id].state == CORE_NODE_REMOVING)
			out |= CORE_NODE_BIT(id);
	return out;
}

core_nodes core_nodes_linked(const struct core_state *st)
{
	core_nodes linked = core_nodes_in(st);

	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (st->nodes[id].state == CORE_NODE_REMOVING && st->nodes[id].voter)
			linked |= CORE_NODE_BIT(id);
	return linked;
}

core_nodes core_nodes_staying(const struct core_state *st)
{
	core_nodes staying = core_nodes_in(st);

	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (st->nodes[id].leave)
			staying &= (core_nodes)~CORE_NODE_BIT(id);
	return staying;
}

bool core_node_held(const struct core_state *st, const struct core_node *n)
{
	uint16_t i;

	for (i = 0; i < st->vm_count; i++)
		if (st->vms[i].state != CORE_VM_UNUSED && (st->vms[i].copies & CORE_NODE_BIT(n->id)))
			return true;
	for (i = 0; i < st->volume_count; i++)
		if (st->volumes[i].state != CORE_VOLUME_UNUSED && st->volumes[i].owner == n->id)
			return true;
	return core_services_at(st, n->id);
}

/* The node takes VMs now, or is expected to within moments. */
static bool is_target(const struct core_state *st, const struct core_node *n)
{
	if (n->pause)
		return n->resume_at_boot && !n->shutdown && n->state == CORE_NODE_JOINING;
	return core_node_up(st, n->id) || n->state == CORE_NODE_JOINING ||
	       n->state == CORE_NODE_SILENT;
}

bool core_shutdown_stops(const struct core_state *st, const struct core_node *n)
{
	if (n->shutdown != CORE_SHUTDOWN_DRAIN)
		return n->shutdown == CORE_SHUTDOWN_STOP;
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (id != n->id && is_target(st, &st->nodes[id]))
			return false;
	return !CORE_MUTANT(483);
}

core_nodes core_volume_unproven(const struct core_state *st, const struct core_volume *v)
{
	core_nodes set = v->stale;
	uint8_t id;

	if (CORE_MUTANT(4))
		return 0; /* planted: own without asking who may still write */
	for (id = 1; id <= CL_NODES_MAX; id++) {
		const struct core_node *n = &st->nodes[id];

		if (((v->registered | v->maybe) & CORE_NODE_BIT(id)) && n->doomed && !n->over)
			set |= CORE_NODE_BIT(id);
	}
	return set;
}
