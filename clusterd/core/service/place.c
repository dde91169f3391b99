/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Where each resource should be active now.
 *
 * With a VM: on its node.  With a volume: on its owner, where its files are local; a client's node has them, too, but one
 * place must be the one, and that moves with the volume.  Else: where it is, unless its node is drained or an operator moves
 * it; after a second failure in a row, on the next node.
 *
 * Decides nothing that is needed for safety: service.c stops before it starts.
 */
#include "clusterd/core/node/shutdown.h"
#include "clusterd/core/service/services.h"

static bool possible(const struct core_service *s, uint8_t node)
{
	return !s->config.possible || (s->config.possible & CORE_NODE_BIT(node));
}

static uint8_t nowhere(struct core_goal_cause *why, enum core_reason reason, uint8_t node)
{
	*why = (struct core_goal_cause){ (uint16_t)reason, node };
	return 0;
}

/* Where what it is with is; 0: nowhere. */
static uint8_t leader(const struct core_state *st, const struct core_service *s)
{
	const struct core_volume *v;
	const struct core_vm *vm;

	if (s->config.with == CORE_WITH_VOLUME) {
		v = core_volume_find(st, s->config.with_name, NULL);
		return v && (v->state == CORE_VOLUME_ACTIVE || v->state == CORE_VOLUME_RELEASING) ? v->owner : 0;
	}
	vm = core_vm_find(st, s->config.with_name, NULL);
	if (!vm)
		return 0;
	switch (vm->state) {
	case CORE_VM_RUNNING:
	case CORE_VM_STOPPING:
	case CORE_VM_LIVE:
		return vm->node;
	case CORE_VM_QUICK: /* until it is known whether it moves */
		return s->held ? 0 : s->at;
	}
	return 0;
}

static uint8_t follow(const struct core_state *st, const struct core_service *s, struct core_goal_cause *why)
{
	uint8_t node = leader(st, s);

	if (!node || !core_node_ok(st, node))
		return nowhere(why, s->config.with == CORE_WITH_VM ? CORE_WHY_SERVICE_WAIT_VM : CORE_WHY_SERVICE_WAIT_VOLUME, 0);
	if (!possible(s, node))
		return nowhere(why, CORE_WHY_SERVICE_NOT_POSSIBLE, node);
	if (s->config.with == CORE_WITH_VOLUME && core_shutdown_stops(st, &st->nodes[node]))
		return nowhere(why, CORE_WHY_SHUTDOWN_SERVICE, node);
	return node;
}

static uint8_t choose(const struct core_state *st, const struct core_service *s, const uint16_t *active)
{
	core_nodes may = 0;
	uint8_t best = 0;

	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (core_node_up(st, id) && possible(s, id))
			may |= CORE_NODE_BIT(id);
	if (s->want && (may & CORE_NODE_BIT(s->want)))
		return s->want;
	if (s->failures > 1)
		return core_node_after(may, s->node);
	if (s->node && (may & CORE_NODE_BIT(s->node)))
		return s->node;
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if ((may & CORE_NODE_BIT(id)) && (!best || active[id] < active[best]))
			best = id;
	return best;
}

static bool is_drained(const struct core_node *n)
{
	return n->state == CORE_NODE_DRAINING || (n->state == CORE_NODE_PAUSED && n->drain);
}

static uint8_t own_node(const struct core_state *st, const struct core_service *s, struct core_goal_cause *why)
{
	const struct core_node *n = core_node_find(st, s->config.with_name);

	if (n && possible(s, n->id) && (s->state == CORE_SERVICE_RUNNING && s->at == n->id ? !is_drained(n) : core_node_up(st, n->id)))
		return n->id;
	return nowhere(why, CORE_WHY_SERVICE_NO_NODE, 0);
}

static uint8_t place(const struct core_state *st, const struct core_service *s, const uint16_t *active, struct core_goal_cause *why)
{
	const struct core_node *n = &st->nodes[s->at];
	bool leaves = is_drained(n);
	uint8_t node;

	if (s->config.with == CORE_WITH_NODE)
		return own_node(st, s, why);
	if (s->config.with)
		return follow(st, s, why);
	if (s->state == CORE_SERVICE_RUNNING && !leaves && possible(s, s->at) && (!s->want || !core_node_up(st, s->want)))
		return s->at;
	node = choose(st, s, active);
	if (!node && s->state == CORE_SERVICE_RUNNING && core_shutdown_stops(st, n))
		return nowhere(why, CORE_WHY_SHUTDOWN_SERVICE, n->id);
	if (!node && s->state == CORE_SERVICE_RUNNING)
		return s->at; /* there is no better one */
	return node ? node : nowhere(why, CORE_WHY_SERVICE_NO_NODE, 0);
}

/* All that it comes after run, and stay where they are. */
static bool may_run(const struct core_state *st, const struct core_service *s, const struct core_goals *goals)
{
	for (unsigned i = 0; i < CORE_AFTER_MAX; i++) {
		const struct core_service *before;

		if (!s->config.after[i][0])
			continue;
		before = core_service_find(st, s->config.after[i]);
		if (!before || before->state != CORE_SERVICE_RUNNING || goals->node[before - st->services] != before->at)
			return false;
	}
	return true;
}

static uint8_t goal(const struct core_state *st, const struct core_service *s, const struct core_goals *goals,
		    struct core_goal_cause *why)
{
	*why = (struct core_goal_cause){ CORE_WHY_OPERATOR, 0 };
	if (s->state == CORE_SERVICE_UNUSED)
		return 0;
	/* Its clusterd is away for a moment, or for good: that is not known yet. */
	if (s->state == CORE_SERVICE_RUNNING && !core_node_ok(st, s->at))
		return s->at;
	if (!s->run || s->remove)
		return 0;
	if (s->stale && s->state == CORE_SERVICE_RUNNING)
		return nowhere(why, CORE_WHY_SERVICE_CHANGED, 0);
	if (!may_run(st, s, goals))
		return nowhere(why, CORE_WHY_SERVICE_WAIT_AFTER, 0);
	return place(st, s, goals->active, why);
}

static void active_count(const struct core_state *st, uint16_t active[CL_NODES_MAX + 1])
{
	for (uint8_t id = 0; id <= CL_NODES_MAX; id++)
		active[id] = 0;
	for (uint16_t i = 0; i < st->service_count; i++)
		active[st->services[i].at] += st->services[i].state != CORE_SERVICE_UNUSED;
}

/* Nobody comes after itself, so this ends after as many rounds as there are links. */
void core_service_goals(const struct core_state *st, struct core_goals *ret)
{
	bool changed = true;

	for (uint16_t i = 0; i < st->service_count; i++)
		ret->node[i] = 0;
	for (uint16_t round = 0; round <= st->service_count && changed; round++) {
		changed = false;
		active_count(st, ret->active);
		for (uint16_t i = 0; i < st->service_count; i++) {
			uint8_t node = goal(st, &st->services[i], ret, &ret->why[i]);

			/* Resources that start in the same entry spread over the nodes. */
			ret->active[node] += st->level >= CORE_LEVEL_R3 && !st->services[i].at;
			changed |= node != ret->node[i];
			ret->node[i] = node;
		}
	}
}
