/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See health.h.  The offered memory only limits what starts or grows: a node that offers less
 * than its VMs use keeps them all.  Warnings decide nothing.
 */
#include "clusterd/core/node/health.h"

#include <string.h>

#include "clusterd/core/internal.h"

/* None needs an escape in a metric's label or on a terminal. */
#define VERSION_CHARACTERS "0123456789abcdefghijklmnopqrstuvwxyz.+~"

uint32_t core_offered_mib(const struct core_state *st, uint32_t total_mib)
{
	uint32_t mib = st->settings.host_reserve_mib;

	if (!mib)
		mib = core_reserve_by_size_mib(total_mib);
	/* One figure serves nodes of all sizes. */
	if (mib > total_mib / 2)
		mib = total_mib / 2;
	if (mib < CORE_RESERVE_MIN_MIB || st->level < CORE_LEVEL_R5)
		mib = CORE_RESERVE_MIN_MIB;
	return total_mib > mib ? total_mib - mib : 0;
}

void core_op_node_health(struct core_state *st, const struct core_command *cmd,
			 struct core_answer *ans)
{
	struct core_node *n = &st->nodes[cmd->node];
	struct core_cause cause =
		core_cause(cmd->text[0] ? CORE_WHY_HOST_WARNING : CORE_WHY_HOST_WELL, 0, 0, 0);

	if (st->level < CORE_LEVEL_R5)
		CORE_REFUSE(ans, LEVEL_TOO_LOW, "the cluster's functional level is too low");
	if (n->state == CORE_NODE_UNUSED)
		CORE_REFUSE(ans, NOT_FOUND, "there is no such node");
	if (cmd->name[strspn(cmd->name, VERSION_CHARACTERS)])
		CORE_REFUSE(ans, INVALID, "a version has only digits, lowercase letters and . + ~");
	core_str_copy(n->version, sizeof(n->version), cmd->name);
	n->memory_mib = cmd->memory_mib;
	n->numa_nodes = cmd->level;
	if (core_str_equal(n->warning, cmd->text))
		return;
	core_str_copy(n->warning, sizeof(n->warning), cmd->text);
	core_str_copy(cause.text, sizeof(cause.text), cmd->text);
	core_trace_add(st, CORE_OBJECT_NODE, n->name, n->state, n->state, cause);
}
