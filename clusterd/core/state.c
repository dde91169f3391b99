/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The state's basics: look-up, names of states, trace ring. */
#include "clusterd/core/capacity/idle.h"
#include "clusterd/core/internal.h"

#include <string.h>

void core_state_init(struct core_state *st)
{
	/* Slots beyond the counts are cleared when they are taken. */
	memset(st, 0, offsetof(struct core_state, volumes));
	memset(st->jobs, 0, CORE_JOBS_MAX * sizeof(st->jobs[0]));
	memset(&st->lookup, 0, offsetof(struct core_lookup, slots));
	core_pools_init(&st->pools);
	st->batch.id = 0;
	st->batch.len_bytes = 0;
	st->level = CORE_LEVEL;
	st->next_incarnation = 1;
	st->next_effect = 1;
}

static bool vm_is(const struct core_state *st, uint16_t i, const char *name)
{
	return i < st->vm_count && st->vms[i].state != CORE_VM_UNUSED && core_str_equal(st->vms[i].config.name, name);
}

const struct core_vm *core_vm_find(const struct core_state *st, const char *name, uint16_t *ret_index)
{
	uint64_t key = core_key_of(CORE_KEY_VM, name);
	uint16_t i = core_lookup_hint(st, key);

	if (!vm_is(st, i, name))
		for (i = core_lookup_absent(st, key) ? st->vm_count : 0; i < st->vm_count && !(core_vm_may_have(st, i, key) && vm_is(st, i, name)); i++)
			;
	if (i == st->vm_count)
		return NULL;
	if (ret_index)
		*ret_index = i;
	return &st->vms[i];
}

static bool volume_is(const struct core_state *st, uint16_t i, const char *name)
{
	return i < st->volume_count && st->volumes[i].state != CORE_VOLUME_UNUSED && core_str_equal(st->volumes[i].name, name);
}

const struct core_volume *core_volume_find(const struct core_state *st, const char *name,
					   uint16_t *ret_index)
{
	uint16_t i = core_lookup_hint(st, core_key_of(CORE_KEY_VOLUME, name));

	if (!volume_is(st, i, name))
		for (i = 0; i < st->volume_count && !volume_is(st, i, name); i++)
			;
	if (i == st->volume_count)
		return NULL;
	if (ret_index)
		*ret_index = i;
	return &st->volumes[i];
}

uint16_t core_volume_named(const struct core_state *st, const char *name)
{
	uint16_t index = CORE_NONE;

	return name[0] && core_volume_find(st, name, &index) ? index : CORE_NONE;
}

const struct core_node *core_node_find(const struct core_state *st, const char *name)
{
	uint8_t id;

	for (id = 1; id <= CL_NODES_MAX; id++)
		if (st->nodes[id].state != CORE_NODE_UNUSED &&
		    core_str_equal(st->nodes[id].name, name))
			return &st->nodes[id];
	return NULL;
}

uint64_t core_name_hash(const char *name)
{
	return cl_hash64(0x686f6c6466617374u, name, strlen(name));
}

/* A forced removal leaves REMOVING while a lost owner is fenced, and the other nodes may have unregistered by then. */
bool core_volume_unregisters(const struct core_state *st, const struct core_volume *v)
{
	return v->state == CORE_VOLUME_REMOVING ||
	       (st->level >= CORE_LEVEL_R3 && v->state == CORE_VOLUME_RECOVERING && v->remove && v->forget && !CORE_MUTANT(569));
}

bool core_node_ok(const struct core_state *st, uint8_t id)
{
	const struct core_node *n;

	if (id == 0 || id > CL_NODES_MAX)
		return false;
	n = &st->nodes[id];
	return (n->state == CORE_NODE_UP || n->state == CORE_NODE_DRAINING ||
		n->state == CORE_NODE_PAUSED) &&
	       (st->members & CORE_NODE_BIT(id));
}

bool core_node_alone(const struct core_state *st, uint8_t node)
{
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (id != node && core_node_ok(st, id))
			return false;
	return true;
}

bool core_node_up(const struct core_state *st, uint8_t id)
{
	return core_node_ok(st, id) && st->nodes[id].state == CORE_NODE_UP;
}

/* Bits 31 and 30 of the incarnation are left to a node's paths: scsi3pr_second_key(), scsi3pr_trial_key(). */
uint64_t core_pr_key(const struct core_state *st, uint8_t node, uint32_t incarnation)
{
	uint64_t cluster = cl_crc32c(0, st->uuid, sizeof(st->uuid)) & 0xffffu;

	return 0xc5ull << 56 | cluster << 40 | (uint64_t)node << 32 | incarnation;
}

void core_trace_add(struct core_state *st, enum core_object object, const char *name,
		    uint8_t before, uint8_t after, struct core_cause cause)
{
	struct core_trace *t = &st->trace[st->trace_next];

	st->trace_next = (st->trace_next + 1) % CORE_TRACE_MAX;
	st->trace_total++;
	t->seq = st->applied_seq;
	t->wall_ms = st->wall_ms;
	t->object = (uint8_t)object;
	t->before = before;
	t->after = after;
	t->cause = cause;
	core_cause_tell(st, &t->cause);
	core_str_copy(t->name, sizeof(t->name), name);
}

/* ---- names ---------------------------------------------------------------------------------- */

#define NAME_OF(names, i) ((i) < CL_ARRAY_LEN(names) ? names[i] : "?")

const char *core_node_state_name(uint8_t state)
{
	static const char *const names[] = { "unused", "new",	 "joining", "up",	"draining",
					     "paused", "silent", "lost",    "fencing", "fenced",
					     "down", "isolated", "quarantined", "removing",
					     "leaving" };

	return NAME_OF(names, state);
}

const char *core_volume_state_name(uint8_t state)
{
	static const char *const names[] = { "unused", "adding",    "offline",	  "opening",
					     "active", "releasing", "recovering", "failed", "removing" };

	return NAME_OF(names, state);
}

const char *core_vm_state_name(uint8_t state)
{
	static const char *const names[] = { "unused",	 "creating", "stopped",	  "waiting",
					     "starting", "running",  "stopping",  "live-migrating",
					     "quick-migrating", "unknown", "failed", "deleting" };

	return NAME_OF(names, state);
}

const char *core_migration_phase_name(uint8_t phase)
{
	static const char *const names[] = { "none",   "incoming", "copying", "aborting", "committed",
					     "saving", "saved",	   "restoring", "resuming", "updating", "takeover" };

	return NAME_OF(names, phase);
}

const char *core_effect_name(uint8_t kind)
{
	static const char *const names[] = {
		"none",
#define CORE_EFFECT(kind, name) name,
#include "clusterd/core/effect_table.h"
#undef CORE_EFFECT
	};

	return NAME_OF(names, kind);
}

const char *core_proof_name(uint8_t proof)
{
	static const char *const names[] = { "none",	      "preempt-and-abort", "reboot",
					     "own-word", "operator",	   "held-nothing",
					     "power-off", "sanlock" };

	return NAME_OF(names, proof);
}

uint64_t core_retry_at(const struct core_state *st, uint64_t since_ms)
{
	uint64_t wait_ms = st->now_ms > since_ms ? st->now_ms - since_ms : 0;

	if (st->level < CORE_LEVEL_R2 || wait_ms < st->timing.retry_ms)
		wait_ms = st->timing.retry_ms;
	else if (wait_ms > CORE_RETRY_MAX_MS)
		wait_ms = CORE_RETRY_MAX_MS;
	return st->now_ms + wait_ms;
}

uint64_t core_retry_wrong(const struct core_state *st, uint64_t *wrong_ms)
{
	if (st->level >= CORE_LEVEL_R2 && !*wrong_ms)
		*wrong_ms = st->now_ms ? st->now_ms : 1;
	return core_retry_at(st, *wrong_ms);
}
