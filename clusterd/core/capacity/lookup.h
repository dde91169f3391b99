/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A hash table from names, MAC addresses and disk paths to the objects that have them. It is not in
 * snapshots. An answer is a hint that the caller verifies; without one the caller searches. Only
 * while a batch is applied is the table complete, so that a missing key needs no search.
 */
#ifndef CLUSTERD_CORE_CAPACITY_LOOKUP_H
#define CLUSTERD_CORE_CAPACITY_LOOKUP_H

#include "clusterd/core/objects.h"

#define CORE_LOOKUP_SLOTS (1u << 20)

enum core_key {
	CORE_KEY_VM = 1,
	CORE_KEY_VOLUME,
	CORE_KEY_RESOURCE,
	CORE_KEY_MAC,
	CORE_KEY_DISK, /* plus the volume's index */
};

struct core_lookup {
	uint32_t size, used; /* slots; the size is 0 or a power of two */
	bool complete;
	uint64_t slots[CORE_LOOKUP_SLOTS]; /* 48 bits of the key and the object's index; 0: free */
};

struct core_state;

uint64_t core_key_of(unsigned kind, const char *name);
uint64_t core_key_of_mac(const uint8_t mac[6]);
/* The index of the object that last had the key, or CORE_NONE. */
uint16_t core_lookup_hint(const struct core_state *st, uint64_t key);
/* True if it is certain that no object has the key. */
bool core_lookup_absent(const struct core_state *st, uint64_t key);
/* Call after an object has got the key. */
void core_lookup_add(struct core_state *st, uint64_t key, uint16_t index);
void core_lookup_add_vm(struct core_state *st, const struct core_vm *vm);
/* Enters all objects again, with space for so many claims. */
void core_lookup_rebuild(struct core_state *st, uint32_t claims);

/* A key that an earlier command of the batch takes. Claims last until the next rebuild. */
bool core_lookup_claimed(const struct core_state *st, uint64_t key);
/* False: the key was claimed already. */
bool core_lookup_claim(struct core_state *st, uint64_t key);

#endif
