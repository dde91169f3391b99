/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See containers.h. */
#include "protect/repository/containers.h"

#include <stdarg.h>
#include <stdio.h>

#define PRINT_BYTES  512
#define SORT_BUCKETS 65536u

void *pr_alloc_raw(size_t bytes)
{
	void *data = malloc(MAX(bytes, 1));

	if (!data)
		abort();
	return data;
}

void *pr_buffer_reserve(struct pr_buffer *buffer, size_t bytes)
{
	if (!buffer->data || bytes > buffer->capacity - buffer->len) {
		buffer->capacity = MAX(buffer->len + bytes, buffer->capacity * 3 / 2 + 32);
		buffer->data = reallocarray(buffer->data, buffer->capacity, 1);
		if (!buffer->data)
			abort();
	}
	return (char *)buffer->data + buffer->len;
}

void pr_buffer_add(struct pr_buffer *buffer, const void *data, size_t bytes)
{
	if (bytes)
		memcpy(pr_buffer_reserve(buffer, bytes), data, bytes);
	buffer->len += bytes;
}

void pr_buffer_print(struct pr_buffer *buffer, const char *format, ...)
{
	va_list args;
	int len;

	va_start(args, format);
	len = vsnprintf(pr_buffer_reserve(buffer, PRINT_BYTES), PRINT_BYTES, format, args);
	va_end(args);
	if (len < 0 || len >= PRINT_BYTES)
		abort();
	buffer->len += (size_t)len;
}

void pr_buffer_free(struct pr_buffer *buffer)
{
	free(buffer->data);
	*buffer = (struct pr_buffer){ 0 };
}

struct pr_buffer pr_spare_take(struct pr_spares *spares)
{
	struct pr_buffer buffer = { 0 };

	pthread_mutex_lock(&spares->mutex);
	if (spares->buffers.len) {
		spares->buffers.len -= sizeof(buffer);
		memcpy(&buffer, (char *)spares->buffers.data + spares->buffers.len, sizeof(buffer));
	}
	pthread_mutex_unlock(&spares->mutex);
	return buffer;
}

void pr_spare_return(struct pr_spares *spares, struct pr_buffer *buffer)
{
	if (!buffer->data)
		return;
	buffer->len = 0;
	pthread_mutex_lock(&spares->mutex);
	pr_buffer_add(&spares->buffers, buffer, sizeof(*buffer));
	pthread_mutex_unlock(&spares->mutex);
	*buffer = (struct pr_buffer){ 0 };
}

void pr_spares_free(struct pr_spares *spares)
{
	while (spares->buffers.len)
		free(pr_spare_take(spares).data);
	pr_buffer_free(&spares->buffers);
}

/* A slot holds the hash with its lowest bit set, or 0. */
static uint64_t *slot_find(const struct pr_hashset *set, uint64_t hash)
{
	size_t i = (hash >> 1) & (set->capacity - 1);

	while (set->slots[i] && set->slots[i] != (hash | 1))
		i = (i + 1) & (set->capacity - 1);
	return &set->slots[i];
}

bool pr_hashset_has(const struct pr_hashset *set, uint64_t hash)
{
	return set->count && *slot_find(set, hash);
}

bool pr_hashset_add(struct pr_hashset *set, uint64_t hash)
{
	if (pr_hashset_has(set, hash))
		return false;
	if (set->count >= set->capacity / 4 * 3) {
		const struct pr_hashset old = *set;

		set->capacity = MAX(64, 2 * old.capacity);
		set->slots = pr_alloc(set->capacity * sizeof(*set->slots));
		for (size_t i = 0; i < old.capacity; i++)
			if (old.slots[i])
				*slot_find(set, old.slots[i]) = old.slots[i];
		free(old.slots);
	}
	*slot_find(set, hash) = hash | 1;
	set->count++;
	return true;
}

void pr_hashset_free(struct pr_hashset *set)
{
	free(set->slots);
	*set = (struct pr_hashset){ 0 };
}

static unsigned bucket_of(const uint8_t *item)
{
	return (unsigned)item[0] << 8 | item[1];
}

/* IDs are uniform, so distributing by their first bits leaves only a few items to compare. */
static void buckets_sort(struct pr_buffer *array, size_t item_bytes)
{
	CL_CLEANUP_FREE size_t *next = pr_alloc((SORT_BUCKETS + 1) * sizeof(*next));
	uint8_t *from = array->data, *to = pr_alloc_raw(array->len);

	for (size_t at = 0; at < array->len; at += item_bytes)
		next[bucket_of(from + at) + 1] += item_bytes;
	for (size_t i = 0; i < SORT_BUCKETS; i++)
		next[i + 1] += next[i];
	for (size_t at = 0; at < array->len; at += item_bytes) {
		memcpy(to + next[bucket_of(from + at)], from + at, item_bytes);
		next[bucket_of(from + at)] += item_bytes;
	}
	for (size_t i = 0, start = 0; i < SORT_BUCKETS; start = next[i++])
		qsort(to + start, (next[i] - start) / item_bytes, item_bytes, pr_id_compare);
	free(from);
	array->data = to;
	array->capacity = array->len;
}

void pr_buffer_sort(struct pr_buffer *array, size_t item_bytes)
{
	if (array->len / item_bytes > SORT_BUCKETS / 4)
		buckets_sort(array, item_bytes);
	else if (array->len)
		qsort(array->data, array->len / item_bytes, item_bytes, pr_id_compare);
}

void *pr_buffer_search(const struct pr_buffer *array, size_t item_bytes, const struct pr_id *id)
{
	if (!array->len)
		return NULL;
	return bsearch(id, array->data, array->len / item_bytes, item_bytes, pr_id_compare);
}
