/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The table of effects that are out.  An effect stands here from the entry that
 * decided it to the entry that brings its result; then its object's file goes on.
 * A result for an effect that is not here any more is old news and changes nothing.
 */
#include "clusterd/core/capacity/lease_slot.h"
#include "clusterd/core/internal.h"

#include <string.h>

/* The effects of each VM and each volume are linked; a link is a slot's number plus one. */
enum { BY_VM, BY_VOLUME, CHAINS };

static uint16_t *chain_head(struct core_state *st, unsigned chain, uint16_t volume, uint16_t vm)
{
	if (chain == BY_VM)
		return vm == CORE_NONE ? NULL : &st->vms[vm].effects;
	return volume == CORE_NONE ? NULL : &st->volume_effects[volume];
}

void core_effect_link(struct core_state *st, const struct core_effect *fx)
{
	for (unsigned chain = 0; chain < CHAINS; chain++) {
		uint16_t *head = chain_head(st, chain, fx->volume, fx->vm);

		if (!head)
			continue;
		st->effect_links[fx - st->effects][chain] = *head;
		*head = (uint16_t)(fx - st->effects + 1);
	}
}

static void effect_unlink(struct core_state *st, const struct core_effect *fx)
{
	for (unsigned chain = 0; chain < CHAINS; chain++) {
		uint16_t *link = chain_head(st, chain, fx->volume, fx->vm);

		while (link && *link && *link != fx - st->effects + 1)
			link = &st->effect_links[*link - 1][chain];
		if (link && *link)
			*link = st->effect_links[*link - 1][chain];
	}
}

static uint16_t first_free(struct core_state *st)
{
	while (st->effect_free < st->effect_count && st->effects[st->effect_free].kind)
		st->effect_free++;
	return st->effect_free;
}

bool core_vm_effects_full(struct core_state *st)
{
	return first_free(st) >= CORE_VM_EFFECTS_MAX;
}

struct core_effect *core_effect_new(struct core_state *st, enum core_effect_kind kind, uint8_t node,
				    uint16_t volume, uint16_t vm)
{
	uint16_t cap = vm == CORE_NONE ? (uint16_t)core_maximum(st->level, CORE_MAX_EFFECTS) : CORE_VM_EFFECTS_MAX;
	struct core_effect *fx;

	if (first_free(st) >= cap)
		return NULL; /* full: reconciling tries again after the next entry */
	fx = &st->effects[st->effect_free];
	if (st->effect_free == st->effect_count)
		st->effect_count++;
	memset(fx, 0, sizeof(*fx));
	fx->id = st->next_effect++;
	fx->kind = (uint8_t)kind;
	fx->node = node;
	fx->volume = volume;
	fx->vm = vm;
	fx->incarnation = st->nodes[node].incarnation;
	fx->since_ms = st->now_ms;
	core_effect_link(st, fx);
	core_lease_slot_assign(st, vm, kind);
	return fx;
}

static bool matches(const struct core_effect *fx, uint8_t kind, uint8_t node, uint16_t volume)
{
	return fx->kind && (!kind || fx->kind == kind) && (!node || fx->node == node) && (volume == CORE_NONE || fx->volume == volume);
}

/* Of several, the one in the lowest slot. */
struct core_effect *core_effect_find(struct core_state *st, uint8_t kind, uint8_t node,
				     uint16_t volume, uint16_t vm)
{
	unsigned chain = vm == CORE_NONE ? BY_VOLUME : BY_VM;
	const uint16_t *head = chain_head(st, chain, volume, vm);
	uint16_t first = 0;

	for (uint16_t i = 0; !head && i < st->effect_count; i++)
		if (matches(&st->effects[i], kind, node, volume))
			return &st->effects[i];
	for (uint16_t link = head ? *head : 0; link; link = st->effect_links[link - 1][chain])
		if ((!first || link < first) && matches(&st->effects[link - 1], kind, node, volume))
			first = link;
	return first ? &st->effects[first - 1] : NULL;
}

bool core_effect_steps(struct core_state *st, uint8_t node, uint16_t vm)
{
	for (uint16_t link = st->vms[vm].effects; link; link = st->effect_links[link - 1][BY_VM]) {
		const struct core_effect *fx = &st->effects[link - 1];

		if (fx->kind && fx->kind != CORE_FX_DISK_GROW && fx->kind != CORE_FX_DISK_LIMIT && fx->kind != CORE_FX_DISK_MIRROR &&
		    fx->kind != CORE_FX_VM_SHARING && fx->kind != CORE_FX_STANDBY_RELEASE && fx->node == node && fx->vm == vm)
			return true;
	}
	return false;
}

void core_effect_drop(struct core_state *st, struct core_effect *fx)
{
	if (!fx || !fx->kind)
		return;
	effect_unlink(st, fx);
	if (fx - st->effects < st->effect_free)
		st->effect_free = (uint16_t)(fx - st->effects);
	fx->kind = 0;
	fx->id = 0;
	while (st->effect_count && !st->effects[st->effect_count - 1].kind)
		st->effect_count--;
}

void core_effects_drop(struct core_state *st, uint8_t kind, uint8_t node, uint16_t volume, uint16_t vm)
{
	struct core_effect *fx;

	while ((fx = core_effect_find(st, kind, node, volume, vm)) != NULL)
		core_effect_drop(st, fx);
}
