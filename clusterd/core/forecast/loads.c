/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See loads.h.  First the processors, then memory: a full processor makes VMs slow, memory is never full.
 *
 * A node gives a VM away if it is busy and uses at least the threshold more than the node that takes it; afterwards both
 * use at least the gain less than it did.  So each move makes the list of all nodes' shares, largest first, smaller in its
 * order; a move for memory makes no node's processors busy.  Hence no chain of moves comes back to where it began, as long
 * as VMs use what they use.
 *
 * Of several moves: the one that leaves the busier of the two nodes with least, in whole per cent; then the VM with the
 * least memory, for that has to be copied; then to the node that has least to do; then the lowest numbers.
 */
#include "clusterd/core/forecast/loads.h"
#include "clusterd/core/capacity/idle.h"
#include "clusterd/core/internal.h"
#include "clusterd/core/vm/place.h"

#define ALL	   1000u /* a node's whole */
#define PER_CENT   (ALL / 100u)
#define SPARES_MAX 16u /* so many moves are looked at that the loss of nodes may forbid: each takes a while */

struct view {
	const struct core_state *st;
	const struct core_loads *loads;
	struct core_room room;
	uint32_t cpu[CL_NODES_MAX + 1]; /* thousandths of a processor in use */
	core_nodes part;	       /* nodes that take part */
	struct core_spare spare;       /* as `status` looks; it takes a while */
	bool looked;
};

struct candidate {
	uint32_t peak, memory_mib, there; /* in this order; there: what the other node uses then */
	uint16_t vm;
	uint8_t to;
};

/* ---- shares --------------------------------------------------------------------------------- */

static void view_make(struct view *v, const struct core_state *st, const struct core_loads *loads)
{
	v->st = st;
	v->loads = loads;
	v->looked = false;
	core_room_fill(st, &v->room);
	v->part = v->room.up & loads->known;
	for (uint8_t id = 0; id <= CL_NODES_MAX; id++)
		v->cpu[id] = loads->other[id];
	for (uint16_t i = 0; i < st->vm_count; i++)
		if (v->room.at[i])
			v->cpu[st->vms[i].node] += loads->vm[i];
}

static uint32_t part_of(uint64_t used, uint64_t all)
{
	return all ? (uint32_t)(used * ALL / all) : 0;
}

/* With so much more in use, or less. */
static uint32_t share_with(const struct view *v, uint8_t node, enum core_load what, int64_t more)
{
	const struct core_node *n = &v->st->nodes[node];

	if (what == CORE_LOAD_CPU)
		return part_of((uint64_t)(v->cpu[node] + more), (uint64_t)n->cpus * 1000u);
	return part_of((uint64_t)(v->room.mib[node] + more), n->memory_mib);
}

static uint32_t share(const struct view *v, uint8_t node, enum core_load what)
{
	return share_with(v, node, what, 0);
}

static int64_t weight(const struct view *v, uint16_t vm, enum core_load what)
{
	return what == CORE_LOAD_CPU ? v->loads->vm[vm] : v->room.need[vm];
}

uint32_t core_load_share(const struct core_state *st, const struct core_loads *loads, uint8_t node, enum core_load what)
{
	struct view v;

	view_make(&v, st, loads);
	return share(&v, node, what);
}

/* ---- who should give ------------------------------------------------------------------------ */

static bool is_uneven(const struct view *v, uint8_t from, uint8_t to, enum core_load what)
{
	uint32_t much = share(v, from, what);

	return (v->part & CORE_NODE_BIT(from)) && (v->part & CORE_NODE_BIT(to)) && much >= v->st->settings.balance_busy * PER_CENT &&
	       much >= share(v, to, what) + v->st->settings.balance_threshold * PER_CENT;
}

core_nodes core_balance_uneven(const struct core_state *st, const struct core_loads *loads)
{
	core_nodes uneven = 0;
	struct view v;

	view_make(&v, st, loads);
	for (uint8_t from = 1; from <= CL_NODES_MAX; from++)
		for (uint8_t to = 1; to <= CL_NODES_MAX; to++)
			if (is_uneven(&v, from, to, CORE_LOAD_CPU) || is_uneven(&v, from, to, CORE_LOAD_MEMORY))
				uneven |= CORE_NODE_BIT(from);
	return uneven;
}

/* ---- which move ----------------------------------------------------------------------------- */

static int order(const struct candidate *a, const struct candidate *b)
{
	if (a->peak != b->peak)
		return a->peak < b->peak ? -1 : 1;
	if (a->memory_mib != b->memory_mib)
		return a->memory_mib < b->memory_mib ? -1 : 1;
	if (a->there != b->there)
		return a->there < b->there ? -1 : 1;
	if (a->vm != b->vm)
		return a->vm < b->vm ? -1 : 1;
	return a->to < b->to ? -1 : a->to > b->to;
}

/* By the figures alone: it helps, and makes nothing worse. */
static bool is_gain(const struct view *v, uint16_t vm, uint8_t from, uint8_t to, enum core_load what, struct candidate *c)
{
	uint32_t left = share_with(v, from, what, -weight(v, vm, what));

	c->there = share_with(v, to, what, weight(v, vm, what));
	c->peak = left > c->there ? left : c->there;
	if (c->peak + v->st->settings.balance_gain * PER_CENT > share(v, from, what))
		return false;
	return what == CORE_LOAD_CPU ||
	       share_with(v, to, CORE_LOAD_CPU, weight(v, vm, CORE_LOAD_CPU)) < v->st->settings.balance_busy * PER_CENT;
}

static bool may_go(const struct view *v, uint16_t vm, uint8_t to)
{
	struct core_verdict verdict;

	return core_room_judge(v->st, &v->room, vm, to, &verdict) && !core_room_worse(v->st, &v->room, vm, v->st->vms[vm].node, to);
}

/* The best that comes after last in their order; false: none does. */
static bool next_best(const struct view *v, uint8_t from, enum core_load what, const struct candidate *last, struct candidate *best)
{
	char stays[CORE_TEXT_MAX];
	bool found = false;

	for (uint16_t i = 0; i < v->st->vm_count; i++) {
		const struct core_vm *vm = &v->st->vms[i];

		if (v->room.at[i] != CORE_NODE_BIT(from) || v->loads->rests[i])
			continue;
		core_balance_stays(v->st, vm, stays, sizeof(stays));
		for (uint8_t to = 1; to <= CL_NODES_MAX && !stays[0]; to++) {
			struct candidate c = { .memory_mib = v->room.need[i], .vm = i, .to = to };

			if (to == from || !is_uneven(v, from, to, what) || !is_gain(v, i, from, to, what, &c))
				continue;
			c.peak /= PER_CENT;
			if ((last && order(&c, last) <= 0) || (found && order(&c, best) >= 0) || !may_go(v, i, to))
				continue;
			*best = c;
			found = true;
		}
	}
	return found;
}

static bool best_from(struct view *v, uint8_t from, enum core_load what, struct candidate *best)
{
	struct candidate last;

	for (unsigned tries = 0; tries < SPARES_MAX; tries++) {
		if (!next_best(v, from, what, tries ? &last : NULL, best))
			return false;
		if (!v->looked)
			core_room_spare(v->st, &v->room, (uint8_t)(v->st->settings.spare < 1 ? 2 : v->st->settings.spare + 1), &v->spare);
		v->looked = true;
		if (core_balance_spares(v->st, &v->room, best->vm, best->to, v->spare.losses))
			return true;
		last = *best;
	}
	return false;
}

static uint8_t per_cent(uint32_t thousandths)
{
	uint32_t whole = (thousandths + PER_CENT / 2) / PER_CENT;

	return whole > UINT8_MAX ? UINT8_MAX : (uint8_t)whole;
}

static void describe(const struct view *v, uint8_t from, enum core_load what, const struct candidate *c,
		     struct core_balance_move *move)
{
	int64_t w = weight(v, c->vm, what);

	move->vm = c->vm;
	move->from = from;
	move->to = c->to;
	move->before = (struct core_uneven){ (uint8_t)what, per_cent(share(v, from, what)), per_cent(share(v, c->to, what)) };
	move->after = (struct core_uneven){ (uint8_t)what, per_cent(share_with(v, from, what, -w)),
					    per_cent(share_with(v, c->to, what, w)) };
}

/* The one that uses most, of those that may give and are not in over; 0: no more. */
static uint8_t busiest(const struct view *v, enum core_load what, core_nodes over)
{
	uint8_t most = 0;

	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if ((v->part & v->loads->from & ~over & CORE_NODE_BIT(id)) && (!most || share(v, id, what) > share(v, most, what)))
			most = id;
	return most;
}

bool core_balance_choose(const struct core_state *st, const struct core_loads *loads, struct core_balance_move *ret_move)
{
	struct candidate best;
	struct view v;

	view_make(&v, st, loads);
	for (enum core_load what = CORE_LOAD_CPU; what < CORE_LOADS; what++) {
		core_nodes over = 0;
		uint8_t from;

		while ((from = busiest(&v, what, over)) != 0) {
			over |= CORE_NODE_BIT(from);
			if (!best_from(&v, from, what, &best))
				continue;
			describe(&v, from, what, &best, ret_move);
			return true;
		}
	}
	return false;
}

void core_balance_suppose(struct core_state *copy, struct core_loads *loads, const struct core_balance_move *move)
{
	core_vm_wake(copy, &copy->vms[move->vm]);
	copy->vms[move->vm].node = move->to;
	copy->vms[move->vm].copies = CORE_NODE_BIT(move->to);
	loads->rests[move->vm] = true;
}
