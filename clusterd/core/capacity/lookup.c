/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See lookup.h. Open addressing with linear probing. */
#include "clusterd/core/capacity/lookup.h"

#include <string.h>

#include "clusterd/core/core.h"

#define INDEX_BITS 16
#define INDEX_MASK 0xffffull
/* Two names, the disks, and the NICs in use, pending and being hot-plugged. */
#define VM_KEYS_MAX (2 + CORE_DISKS_HELD + 3 * CORE_NETS_MAX)
#define CLAIMS_MAX  (CORE_CLUSTER_DISKS_MAX + CORE_VMS_MAX * (1 + CORE_NETS_MAX))
_Static_assert(CLAIMS_MAX + CORE_CLUSTER_DISKS_MAX + CORE_VMS_MAX * (6 + 3 * CORE_NETS_MAX) <
		       CORE_LOOKUP_SLOTS / 4 * 3,
	       "the largest cluster leaves the table a quarter empty");

uint64_t core_key_of(unsigned kind, const char *name)
{
	return cl_hash64(kind * 0x9e3779b97f4a7c15u, name, strlen(name));
}

uint64_t core_key_of_mac(const uint8_t mac[6])
{
	return cl_hash64(CORE_KEY_MAC, mac, 6);
}

static uint64_t tag_of(uint64_t key)
{
	uint64_t mixed = (key ^ key >> 32) * 0x9e3779b97f4a7c15u;

	return (mixed ^ mixed >> 24) >> INDEX_BITS | 1ull << 47;
}

/* The slot that has the key, or the free one where the key belongs. */
static uint32_t slot_find(const struct core_lookup *table, uint64_t key)
{
	uint64_t tag = tag_of(key);
	uint32_t at = (uint32_t)tag & (table->size - 1);

	while (table->slots[at] && table->slots[at] >> INDEX_BITS != tag)
		at = (at + 1) & (table->size - 1);
	return at;
}

static void put(struct core_lookup *table, uint64_t key, uint16_t index)
{
	uint64_t *slot = &table->slots[slot_find(table, key)];

	table->used += !*slot;
	*slot = tag_of(key) << INDEX_BITS | index;
}

static void macs_put(struct core_lookup *table, const struct core_net *nets, uint8_t count,
		     uint16_t index)
{
	for (uint8_t i = 0; i < count; i++)
		put(table, core_key_of_mac(nets[i].mac), index);
}

static void vm_put(struct core_state *st, const struct core_vm *vm)
{
	const struct core_disk *disks = vm->config.disks;
	uint16_t index = (uint16_t)(vm - st->vms);
	struct core_lookup *table = &st->lookup;

	if (vm->op.step == CORE_STEP_RENAME)
		put(table, core_key_of(CORE_KEY_VM, vm->op.files.name), index);
	put(table, core_key_of(CORE_KEY_VM, vm->config.name), index);
	for (uint8_t i = 0; i < vm->pooled[CORE_POOL_DISKS]; i++)
		put(table, core_key_of(CORE_KEY_DISK + disks[i].volume, disks[i].path), index);
	macs_put(table, vm->config.nets, vm->config.net_count, index);
	if (vm->pending.set & CORE_SET_NETS)
		macs_put(table, vm->pending.values->nets, vm->pending.values->config.net_count,
			 index);
	if (vm->op.step == CORE_STEP_NETS)
		macs_put(table, vm->op.nics.nets, vm->op.nics.net_count, index);
}

void core_lookup_rebuild(struct core_state *st, uint32_t claims)
{
	uint32_t keys = (claims < CLAIMS_MAX ? claims : CLAIMS_MAX) + VM_KEYS_MAX +
			st->volume_count + st->service_count;
	struct core_lookup *table = &st->lookup;

	for (const struct core_vm *vm = st->vms; vm < st->vms + st->vm_count; vm++)
		keys += vm->op.step || vm->pending.set
				? VM_KEYS_MAX
				: 2u + vm->config.disk_count + vm->config.net_count;
	for (table->size = 256; table->size < 2 * keys && table->size < CORE_LOOKUP_SLOTS;)
		table->size *= 2;
	table->used = 0;
	memset(table->slots, 0, table->size * sizeof(table->slots[0]));
	for (uint16_t i = 0; i < st->vm_count; i++)
		if (st->vms[i].state != CORE_VM_UNUSED)
			vm_put(st, &st->vms[i]);
	for (uint16_t i = 0; i < st->volume_count; i++)
		if (st->volumes[i].state != CORE_VOLUME_UNUSED)
			put(table, core_key_of(CORE_KEY_VOLUME, st->volumes[i].name), i);
	for (uint16_t i = 0; i < st->service_count; i++)
		if (st->services[i].state != CORE_SERVICE_UNUSED)
			put(table, core_key_of(CORE_KEY_RESOURCE, st->services[i].config.name), i);
}

static void space_ensure(struct core_state *st)
{
	if (st->lookup.used + VM_KEYS_MAX > st->lookup.size / 4 * 3)
		core_lookup_rebuild(st, 0);
}

void core_lookup_add(struct core_state *st, uint64_t key, uint16_t index)
{
	space_ensure(st);
	put(&st->lookup, key, index);
}

void core_lookup_add_vm(struct core_state *st, const struct core_vm *vm)
{
	space_ensure(st);
	vm_put(st, vm);
}

uint16_t core_lookup_hint(const struct core_state *st, uint64_t key)
{
	uint64_t slot = st->lookup.size ? st->lookup.slots[slot_find(&st->lookup, key)] : 0;

	return slot ? (uint16_t)(slot & INDEX_MASK) : CORE_NONE;
}

bool core_lookup_absent(const struct core_state *st, uint64_t key)
{
	return st->lookup.complete && core_lookup_hint(st, key) == CORE_NONE;
}

bool core_lookup_claimed(const struct core_state *st, uint64_t key)
{
	return core_lookup_hint(st, ~key) != CORE_NONE;
}

bool core_lookup_claim(struct core_state *st, uint64_t key)
{
	if (core_lookup_claimed(st, key))
		return false;
	put(&st->lookup, ~key, 0);
	return true;
}
