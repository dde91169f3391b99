/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See pools.h. */
#include "clusterd/core/capacity/pools.h"

#include <string.h>

#include "clusterd/core/core.h"

#define POOL(array, pointer, per_vm)                                                               \
	{ offsetof(struct core_pools, array), offsetof(struct core_vm, pointer),                   \
	  sizeof(((struct core_pools *)0)->array[0]),                                              \
	  CL_ARRAY_LEN(((struct core_pools *)0)->array) - (per_vm) }

static const struct layout {
	size_t array_at, pointer_at, record_bytes;
	size_t capacity; /* leaves space for decoding one more VM */
} layouts[CORE_POOLS] = {
	[CORE_POOL_DISKS] = POOL(disks, config.disks, CORE_DISKS_MAX + 1),
	[CORE_POOL_NETS] = POOL(nets, config.nets, CORE_NETS_MAX + 1),
	[CORE_POOL_LAYERS] = POOL(layers, layers.list, CORE_LAYERS_MAX + 1),
	[CORE_POOL_PENDING] = POOL(pending, pending.values, 1),
	[CORE_POOL_DESCRIPTIONS] =
		POOL(descriptions, layers.descriptions, CORE_VM_DESCRIPTION_RECORDS),
};

static char *record_at(const struct core_pools *pools, unsigned pool, size_t index)
{
	return (char *)pools + layouts[pool].array_at + index * layouts[pool].record_bytes;
}

static char *slice_get(const struct core_vm *vm, unsigned pool)
{
	char *slice;

	memcpy((void *)&slice, (const char *)vm + layouts[pool].pointer_at, sizeof(slice));
	return slice;
}

static void slice_set(struct core_vm *vm, unsigned pool, const char *slice)
{
	memcpy((char *)vm + layouts[pool].pointer_at, (const void *)&slice, sizeof(slice));
}

static uint8_t records_needed(const struct core_vm *vm, unsigned pool)
{
	switch (pool) {
	case CORE_POOL_DISKS:
		return (uint8_t)(vm->config.disk_count + 1);
	case CORE_POOL_NETS:
		return (uint8_t)(vm->config.net_count + 1);
	case CORE_POOL_LAYERS:
		return (uint8_t)(vm->layers.count + 1);
	case CORE_POOL_DESCRIPTIONS: /* after the layers, whose records this reads */
		return (uint8_t)core_layers_description_records(&vm->layers);
	default:
		return vm->pending.set || vm->pending.policy_set || vm->pending.media;
	}
}

static void account(struct core_pools *pools, struct core_vm *vm, unsigned pool, uint8_t records)
{
	pools->used[pool] = pools->used[pool] - vm->pooled[pool] + records;
	pools->slices[pool] = pools->slices[pool] - (vm->pooled[pool] > 0) + (records > 0);
	vm->pooled[pool] = records;
	if (!records)
		slice_set(vm, pool, record_at(pools, pool, 0));
}

static void slice_resize(struct core_state *st, struct core_vm *vm, unsigned pool, uint8_t records)
{
	char *end = record_at(&st->pools, pool, st->pools.used[pool] + 1);
	char *slice = vm->pooled[pool] ? slice_get(vm, pool) : end;
	char *old_end = slice + vm->pooled[pool] * layouts[pool].record_bytes;
	char *new_end = slice + records * layouts[pool].record_bytes;

	if (old_end != new_end && old_end != end) {
		memmove(new_end, old_end, (size_t)(end - old_end));
		for (struct core_vm *other = st->vms; other < st->vms + st->vm_count; other++)
			if (other->pooled[pool] && slice_get(other, pool) > slice)
				slice_set(other, pool,
					  new_end + (slice_get(other, pool) - old_end));
	}
	if (new_end > old_end)
		memset(old_end, 0, (size_t)(new_end - old_end));
	slice_set(vm, pool, slice);
	account(&st->pools, vm, pool, records);
}

void core_pools_init(struct core_pools *pools)
{
	for (unsigned pool = 0; pool < CORE_POOLS; pool++) {
		pools->used[pool] = pools->slices[pool] = 0;
		memset(record_at(pools, pool, 0), 0, layouts[pool].record_bytes);
	}
}

uint32_t core_pool_count(const struct core_state *st, enum core_pool pool)
{
	return st->pools.used[pool] - st->pools.slices[pool];
}

void core_vm_resize(struct core_state *st, struct core_vm *vm)
{
	for (unsigned pool = 0; pool < CORE_POOLS; pool++)
		slice_resize(st, vm, pool, records_needed(vm, pool));
}

void core_vm_release(struct core_state *st, struct core_vm *vm)
{
	for (unsigned pool = 0; pool < CORE_POOLS; pool++)
		slice_resize(st, vm, pool, 0);
}

void core_vm_config_put(struct core_state *st, struct core_vm *vm,
			const struct core_vm_config *config)
{
	memcpy(&vm->config, config, offsetof(struct core_vm_config, disks));
	core_vm_resize(st, vm);
	memcpy(vm->config.disks, config->disks, config->disk_count * sizeof(*config->disks));
	memcpy(vm->config.nets, config->nets, config->net_count * sizeof(*config->nets));
}

void core_vm_layers_put(struct core_state *st, struct core_vm *vm, const struct core_layers *layers)
{
	memcpy(&vm->layers, layers, offsetof(struct core_layers, list));
	core_vm_resize(st, vm);
	memcpy(vm->layers.list, layers->list, layers->count * sizeof(*layers->list));
	core_vm_resize(st, vm);
	if (vm->pooled[CORE_POOL_DESCRIPTIONS])
		memcpy(vm->layers.descriptions, layers->descriptions,
		       core_descriptions_bytes(layers, layers->count));
}

void core_vm_decode_begin(struct core_state *st, struct core_vm *vm)
{
	for (unsigned pool = 0; pool < CORE_POOLS; pool++) {
		vm->pooled[pool] = 0;
		slice_set(vm, pool, record_at(&st->pools, pool, st->pools.used[pool] + 1));
	}
	memset(vm->layers.list, 0, sizeof(*vm->layers.list)); /* level 2 stores no overlays */
}

bool core_vm_decode_end(struct core_state *st, struct core_vm *vm)
{
	for (unsigned pool = 0; pool < CORE_POOLS; pool++) {
		uint8_t records = vm->state == CORE_VM_UNUSED ? 0 : records_needed(vm, pool);

		if (st->pools.used[pool] + 1u + records > layouts[pool].capacity)
			return false;
		account(&st->pools, vm, pool, records);
	}
	return true;
}

#define COPY(array, count) memcpy(to->array, from->array, (count) * sizeof(to->array[0]))

void core_state_copy(struct core_state *to, const struct core_state *from)
{
	memcpy(to, from, offsetof(struct core_state, volumes));
	COPY(volumes, from->volume_count);
	COPY(vms, from->vm_count);
	COPY(summaries, from->vm_count);
	COPY(effect_links, from->effect_count);
	memcpy(&to->lookup, &from->lookup, offsetof(struct core_lookup, slots));
	COPY(lookup.slots, from->lookup.size);
	COPY(netdefs, from->networks.count);
	COPY(net_faults, from->networks.fault_count);
	if (from->networks.round.node)
		to->netdef_tried = from->netdef_tried;
	COPY(tokens, from->token_count);
	COPY(accesses, from->access_count);
	COPY(protects, from->protect_count);
	COPY(drill_items, from->drill.item_count);
	COPY(services, from->service_count);
	COPY(effects, from->effect_count);
	COPY(jobs, from->job_count ? from->job_count : CORE_JOBS_MAX);
	COPY(trace, from->trace_total < CORE_TRACE_MAX ? from->trace_total : CORE_TRACE_MAX);
	memcpy(&to->batch, &from->batch,
	       offsetof(struct core_batch, bytes) + from->batch.len_bytes);
	memcpy(&to->pools, &from->pools, offsetof(struct core_pools, disks));
	for (unsigned pool = 0; pool < CORE_POOLS; pool++) {
		const char *source = record_at(&from->pools, pool, 0);
		char *target = record_at(&to->pools, pool, 0);

		memcpy(target, source, (from->pools.used[pool] + 1u) * layouts[pool].record_bytes);
		for (struct core_vm *vm = to->vms; vm < to->vms + to->vm_count; vm++)
			slice_set(vm, pool,
				  target + (vm->pooled[pool] ? slice_get(vm, pool) - source : 0));
	}
}
