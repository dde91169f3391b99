/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See sets.h. Both hash tables probe linearly, and are at most three quarters full. */
#include "protect/upkeep/sets.h"

#include "protect/upkeep/runtime.h"

#define COPIES_MASK 3u

void *pr_array_extend(void *array, size_t count, size_t element_bytes)
{
	if (!(count & (count - 1)))
		array = reallocarray(array, count ? 2 * count : 1, element_bytes);
	if (!array)
		abort();
	memset((char *)array + count * element_bytes, 0, element_bytes);
	return array;
}

void pr_ids_add(struct pr_ids *list, const struct pr_id *id)
{
	list->ids = pr_array_extend(list->ids, list->count, sizeof(*id));
	list->ids[list->count++] = *id;
}

void pr_ids_clear(struct pr_ids *list)
{
	free(list->ids);
	*list = (struct pr_ids){ 0 };
}

bool pr_ids_have(const struct pr_ids *list, const struct pr_id *id)
{
	return list->count && bsearch(id, list->ids, list->count, sizeof(*id), pr_id_compare);
}

int pr_ids_list(struct pr_repo *repo, enum pr_object_type type, struct pr_ids *list)
{
	PR_BUFFER_AUTO files = { 0 };
	const int rc = pr_repo_list(repo, type, &files);
	const struct pr_listed *listed = files.data;

	pr_ids_clear(list);
	for (size_t i = 0; i < pr_buffer_count(&files, *listed); i++)
		pr_ids_add(list, &listed[i].id);
	return rc;
}

static struct pr_id_entry *entry_find(const struct pr_id_map *map, const struct pr_id *id)
{
	size_t at = pr_hash(0, id, sizeof(*id)) % map->capacity;

	while (map->slots[at].value && !pr_id_equal(&map->slots[at].id, id))
		at = (at + 1) % map->capacity;
	return &map->slots[at];
}

uint32_t pr_id_map_get(const struct pr_id_map *map, const struct pr_id *id)
{
	return map->count ? entry_find(map, id)->value : 0;
}

void pr_id_map_set(struct pr_id_map *map, const struct pr_id *id, uint32_t value)
{
	struct pr_id_entry *entry;

	if (4 * map->count >= 3 * map->capacity) {
		const struct pr_id_map old = *map;

		map->capacity = old.capacity * 3 / 2 + 16;
		map->slots = pr_alloc(map->capacity * sizeof(*map->slots));
		for (size_t i = 0; i < old.capacity; i++)
			if (old.slots[i].value)
				*entry_find(map, &old.slots[i].id) = old.slots[i];
		free(old.slots);
	}
	entry = entry_find(map, id);
	map->count += !entry->value;
	*entry = (struct pr_id_entry){ *id, value };
}

void pr_id_map_clear(struct pr_id_map *map)
{
	free(map->slots);
	*map = (struct pr_id_map){ 0 };
}

/* A slot has too little of the ID to be moved, so a full table gets a successor. */
struct pr_needs_table {
	struct pr_needs_table *older;
	uint64_t salt; /* a guest chooses its chunks, but must not choose their slots */
	size_t capacity, count;
	uint32_t slots[]; /* a fingerprint and the count of copies; 0: free */
};

static uint32_t fingerprint(enum pr_blob_type type, const struct pr_id *id)
{
	uint32_t word;

	memcpy(&word, id->bytes, sizeof(word));
	word = (type == PR_BLOB_TREE ? ~word : word) & ~COPIES_MASK;
	return word ? word : COPIES_MASK + 1;
}

/* The blob's slot, or the free one where the blob belongs. */
static uint32_t *slot_probe(struct pr_needs_table *table, enum pr_blob_type type,
			    const struct pr_id *id)
{
	const uint32_t wanted = fingerprint(type, id);
	size_t at = pr_hash(table->salt, id, sizeof(*id)) % table->capacity;

	while (table->slots[at] && (table->slots[at] & ~COPIES_MASK) != wanted)
		at = at + 1 < table->capacity ? at + 1 : 0;
	return &table->slots[at];
}

static uint32_t *slot_find(const struct pr_needs *needs, enum pr_blob_type type,
			   const struct pr_id *id)
{
	for (struct pr_needs_table *table = needs->tables; table; table = table->older) {
		uint32_t *slot = slot_probe(table, type, id);

		if (*slot)
			return slot;
	}
	return NULL;
}

void pr_needs_add(struct pr_needs *needs, enum pr_blob_type type, const struct pr_id *id)
{
	struct pr_needs_table *table = needs->tables;

	if (slot_find(needs, type, id))
		return;
	if (!table || 4 * table->count >= 3 * table->capacity) {
		const size_t capacity = 16 + (table ? needs->count / 2 : needs->expected * 4 / 3);

		table = pr_alloc(sizeof(*table) + capacity * sizeof(table->slots[0]));
		table->older = needs->tables;
		table->salt = pr_runtime_random();
		table->capacity = capacity;
		needs->tables = table;
	}
	*slot_probe(table, type, id) = fingerprint(type, id);
	table->count++;
	needs->count++;
}

int pr_needs_copies(const struct pr_needs *needs, enum pr_blob_type type, const struct pr_id *id)
{
	const uint32_t *slot = slot_find(needs, type, id);

	return slot ? (int)(*slot & COPIES_MASK) : -1;
}

int pr_needs_copy_count(struct pr_needs *needs, enum pr_blob_type type, const struct pr_id *id)
{
	uint32_t *slot = slot_find(needs, type, id), copies;

	if (!slot)
		return -1;
	copies = *slot & COPIES_MASK;
	*slot += copies < COPIES_MASK;
	needs->copied += !copies;
	return (int)copies;
}

void pr_needs_copies_reset(struct pr_needs *needs)
{
	for (struct pr_needs_table *table = needs->tables; table; table = table->older)
		for (size_t i = 0; i < table->capacity; i++)
			if (table->slots[i] & COPIES_MASK)
				table->slots[i] &= ~COPIES_MASK;
	needs->copied = 0;
}

void pr_needs_clear(struct pr_needs *needs)
{
	while (needs->tables) {
		struct pr_needs_table *table = needs->tables;

		needs->tables = table->older;
		free(table);
	}
	*needs = (struct pr_needs){ 0 };
}
