/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Growing buffers, sets and sorting. All structures start zeroed. */
#ifndef PROTECT_REPOSITORY_CONTAINERS_H
#define PROTECT_REPOSITORY_CONTAINERS_H

#include <pthread.h>

#include "protect/repository/repository.h"

/* Bytes, text or an array. */
struct pr_buffer {
	void *data;
	size_t len, capacity; /* in bytes */
};

#define PR_BUFFER_AUTO		      __attribute__((cleanup(pr_buffer_free))) struct pr_buffer
#define pr_buffer_count(buffer, type) ((buffer)->len / sizeof(type))

/* Not zeroed, and never NULL. */
void *pr_alloc_raw(size_t bytes);
/* Returns space for that many bytes behind the contents, whose length stays. */
void *pr_buffer_reserve(struct pr_buffer *buffer, size_t bytes);
void pr_buffer_add(struct pr_buffer *buffer, const void *data, size_t bytes);
/* Adds up to 511 characters. */
void pr_buffer_print(struct pr_buffer *buffer, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
void pr_buffer_free(struct pr_buffer *buffer);

/* Large buffers for reuse by any thread, because new memory costs a fault for each page. */
struct pr_spares {
	pthread_mutex_t mutex;
	struct pr_buffer buffers;
};

struct pr_buffer pr_spare_take(struct pr_spares *spares);
void pr_spare_return(struct pr_spares *spares, struct pr_buffer *buffer);
void pr_spares_free(struct pr_spares *spares);

/* A set of 64-bit hashes. */
struct pr_hashset {
	uint64_t *slots;
	size_t count, capacity;
};

/* False: the hash was in the set. */
bool pr_hashset_add(struct pr_hashset *set, uint64_t hash);
bool pr_hashset_has(const struct pr_hashset *set, uint64_t hash);
void pr_hashset_free(struct pr_hashset *set);

/* On an array of structures that begin with an ID. */
void pr_buffer_sort(struct pr_buffer *array, size_t item_bytes);
void *pr_buffer_search(const struct pr_buffer *array, size_t item_bytes, const struct pr_id *id);

#endif
