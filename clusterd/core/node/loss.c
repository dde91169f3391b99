/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See loss.h. */
#include "clusterd/core/node/loss.h"

#include "clusterd/core/internal.h"
#include "clusterd/core/node/hold.h"
#include "clusterd/core/service/services.h"

void core_node_lost(struct core_state *st, struct core_node *n, enum core_reason why, uint64_t n1)
{
	uint16_t i;

	n->doomed = true;
	st->serving &= (core_nodes)~CORE_NODE_BIT(n->id);
	st->awaited &= (core_nodes)~CORE_NODE_BIT(n->id);
	n->seen = false;
	n->expired = false;
	n->fence_tries = 0;
	n->retry_ms = 0;
	core_hold_begin(st, n);
	core_node_set(st, n, CORE_NODE_LOST, core_cause(why, 0, n1, 0));
	core_quarantine_lost(st, n, why);
	core_power_forget(st, n);
	core_power_lost(st, n);
	for (i = 0; i < st->volume_count; i++)
		st->volumes[i].fenced &= (core_nodes)~CORE_NODE_BIT(n->id);
	for (i = 0; i < st->vm_count; i++)
		core_vm_node_lost(st, i, n->id);
	core_services_node_lost(st, n);
}

void core_node_give_up(struct core_state *st, struct core_node *n, enum core_reason why,
		       uint64_t n1)
{
	core_node_lost(st, n, why, n1);
	n->seen = (st->members & CORE_NODE_BIT(n->id)) != 0;
	n->reset = true;
}

bool core_partial_released(const struct core_volume *v, uint8_t node)
{
	return (v->fenced & ~(v->registered | v->maybe | v->stale) & CORE_NODE_BIT(node)) != 0;
}

static bool is_unfenced(const struct core_volume *v, const struct core_node *n)
{
	return v->state != CORE_VOLUME_UNUSED && ((v->registered | v->maybe | v->stale) & ~v->fenced & CORE_NODE_BIT(n->id));
}

/* A node that leaves has released its volumes, and a share has no LUN to reset. */
bool core_lun_reset_follows(const struct core_state *st, const struct core_volume *v, const struct core_node *n)
{
	return st->level >= CORE_LEVEL_R4 && n->state != CORE_NODE_LEAVING && !core_is_share(v->lun) && is_unfenced(v, n) &&
	       !CORE_MUTANT(750);
}

bool core_node_may_abandon_io(const struct core_state *st, const struct core_node *n)
{
	for (uint16_t i = 0; i < st->volume_count && !n->over; i++)
		if (is_unfenced(&st->volumes[i], n) && !core_lun_reset_follows(st, &st->volumes[i], n))
			return false;
	return true;
}

static bool was_reset(const struct core_state *st, const struct core_node *n)
{
	return st->level >= CORE_LEVEL_R4 && n->proof == CORE_PROOF_SELF;
}

bool core_node_old_key_is_due(const struct core_state *st, const struct core_node *n)
{
	return n->over && (n->leave || was_reset(st, n));
}

void core_fence_abandoned_writes(const struct core_state *st, const struct core_volume *v,
				 const struct core_node *n, struct core_effect *fx)
{
	if (!(v->stale & CORE_NODE_BIT(n->id)) || !was_reset(st, n) || core_is_share(v->lun) || CORE_MUTANT(751))
		return;
	fx->pr_key_old = n->pr_key_old;
	fx->flags |= CORE_FLAG_RESET;
}

uint64_t core_fence_again_at(const struct core_state *st, const struct core_node *n)
{
	return core_retry_at(st, n->since_ms + takeover_ms(st, n));
}

uint8_t core_fence_executor(const struct core_state *st, const struct core_volume *v,
			    const struct core_node *victim)
{
	uint8_t id, first = 0;

	for (id = 1; id <= CL_NODES_MAX; id++) {
		if (id == victim->id || !(v->registered & CORE_NODE_BIT(id)) ||
		    !core_node_ok(st, id))
			continue;
		if (!first)
			first = id;
		if (id > victim->fence_last)
			return id;
	}
	return first;
}

struct core_effect *core_fence_find(struct core_state *st, uint16_t volume, uint8_t victim)
{
	uint16_t i;

	for (i = 0; i < st->effect_count; i++) {
		struct core_effect *fx = &st->effects[i];

		if (fx->kind == CORE_FX_FENCE && fx->volume == volume && fx->peer == victim)
			return fx;
	}
	return NULL;
}
