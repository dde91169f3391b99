/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See chunk_cache.h. */
#include "protect/repository/chunk_cache.h"

#define GAP_BYTES (128u << 10) /* is cheaper to read than to skip with another request */

struct slot {
	enum { EMPTY, LOADING, READY } state;
	uint64_t chunk;
	uint64_t used; /* the lowest is replaced first */
	unsigned readers;
	void *data;
};

struct pr_chunk_cache {
	const struct pr_layout *layout;
	_Atomic bool closing;
	pthread_mutex_t mutex; /* guards all below, but not the data of a slot in use */
	pthread_cond_t changed;
	uint64_t clock;
	unsigned fetches;
	struct slot slots[PR_CACHE_CHUNKS];
};

struct fetch {
	struct pr_pool_job job;
	struct pr_chunk_cache *cache;
	size_t count;
	struct item {
		struct slot *slot;
		struct pr_id id;
		struct pr_copy copy; /* zeroed if there is none */
		bool only_copy, loaded;
	} items[PR_FETCH_CHUNKS];
};

struct pr_chunk_cache *pr_chunk_cache_new(const struct pr_layout *layout)
{
	struct pr_chunk_cache *cache = pr_alloc(sizeof(*cache));

	cache->layout = layout;
	return cache;
}

void pr_chunk_cache_free(struct pr_chunk_cache *cache)
{
	cache->closing = true;
	pthread_mutex_lock(&cache->mutex);
	while (cache->fetches)
		pthread_cond_wait(&cache->changed, &cache->mutex);
	pthread_mutex_unlock(&cache->mutex);
	for (size_t i = 0; i < PR_CACHE_CHUNKS; i++)
		free(cache->slots[i].data);
	free(cache);
}

static struct slot *slot_find(struct pr_chunk_cache *cache, uint64_t chunk)
{
	for (size_t i = 0; i < PR_CACHE_CHUNKS; i++)
		if (cache->slots[i].chunk == chunk && cache->slots[i].state != EMPTY)
			return &cache->slots[i];
	return NULL;
}

/* NULL: all are in use. */
static struct slot *slot_claim(struct pr_chunk_cache *cache, uint64_t chunk)
{
	struct slot *best = NULL;

	for (size_t i = 0; i < PR_CACHE_CHUNKS; i++) {
		struct slot *slot = &cache->slots[i];

		if (slot->state != LOADING && !slot->readers && (!best || slot->used < best->used))
			best = slot;
	}
	if (!best)
		return NULL;
	best->state = LOADING;
	best->chunk = chunk;
	best->used = ++cache->clock;
	if (!best->data)
		best->data = pr_alloc_raw(PR_CHUNK_BYTES);
	return best;
}

static int item_locate(const struct pr_layout *layout, struct item *item)
{
	struct pr_copy copies[PR_COPIES_MAX];
	const int count = pr_index_find(layout->repo, PR_BLOB_DATA, &item->id, copies);

	if (count > 0 && copies->blob.length <= 2 * PR_CHUNK_BYTES &&
	    pr_blob_size(&copies->blob) == pr_layout_chunk_bytes(layout, item->slot->chunk)) {
		item->copy = copies[0];
		item->only_copy = count == 1;
	}
	return MIN(count, 0);
}

static int item_compare(const void *a, const void *b)
{
	const struct pr_copy *x = &((const struct item *)a)->copy;
	const struct pr_copy *y = &((const struct item *)b)->copy;
	const int order = pr_id_compare(&x->pack, &y->pack);

	return order ? order
		     : (x->blob.offset > y->blob.offset) - (x->blob.offset < y->blob.offset);
}

/* Loads the first item and its neighbours. Returns their number. */
static int neighbours_load(struct pr_repo *repo, struct item *items, size_t count,
			   struct pr_buffer *buffer)
{
	const struct pr_id *pack = &items->copy.pack;
	const uint64_t start = items->copy.blob.offset;
	uint64_t end = start;
	size_t taken = 0;
	int rc;

	if (!items->copy.blob.length)
		return 1;
	for (; taken < count; taken++) {
		const struct pr_copy *copy = &items[taken].copy;

		if (!pr_id_equal(&copy->pack, pack) || copy->blob.offset > end + GAP_BYTES)
			break;
		end = MAX(end, copy->blob.offset + copy->blob.length);
	}
	rc = pr_backend_get(repo->backend, PR_OBJECT_PACK, pr_id_text(pack), start,
			    pr_buffer_reserve(buffer, end - start), end - start);
	for (size_t i = 0; rc == 0 && i < taken; i++) {
		struct item *item = &items[i];
		const char *sealed = (const char *)buffer->data + (item->copy.blob.offset - start);

		item->loaded =
			pr_blob_decode(repo, &item->copy.blob, sealed, item->slot->data) == 0;
	}
	/* With other copies, one unreachable pack is no failure yet. */
	return rc < 0 && !pr_backend_error_is_damage(rc) && items->only_copy ? rc : (int)taken;
}

/* Frees the fetch. */
static int fetch_run(struct fetch *f)
{
	struct pr_chunk_cache *cache = f->cache;
	struct pr_repo *repo = cache->layout->repo;
	struct pr_buffer buffer = pr_spare_take(&repo->spares);
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < f->count && !cache->closing; i++)
		rc = item_locate(cache->layout, &f->items[i]);
	qsort(f->items, f->count, sizeof(*f->items), item_compare);
	for (size_t i = 0; rc >= 0 && i < f->count && !cache->closing; i += (size_t)rc)
		rc = neighbours_load(repo, &f->items[i], f->count - i, &buffer);
	pr_spare_return(&repo->spares, &buffer);

	pthread_mutex_lock(&cache->mutex);
	for (size_t i = 0; i < f->count; i++)
		f->items[i].slot->state = f->items[i].loaded ? READY : EMPTY;
	cache->fetches--;
	pthread_cond_broadcast(&cache->changed);
	pthread_mutex_unlock(&cache->mutex);
	free(f);
	return MIN(rc, 0);
}

static void fetch_job(struct pr_pool_job *job)
{
	(void)fetch_run((struct fetch *)job);
}

int pr_chunk_cache_fetch(struct pr_chunk_cache *cache, uint64_t first, const struct pr_id *ids,
			 size_t count, bool background)
{
	struct fetch *f = pr_alloc(sizeof(*f));

	f->job.run = fetch_job;
	f->cache = cache;
	pthread_mutex_lock(&cache->mutex);
	for (size_t i = 0; i < count; i++) {
		struct slot *slot;

		if (pr_id_is_null(&ids[i]) || slot_find(cache, first + i))
			continue;
		slot = slot_claim(cache, first + i);
		if (slot)
			f->items[f->count++] = (struct item){ .slot = slot, .id = ids[i] };
	}
	cache->fetches++;
	pthread_mutex_unlock(&cache->mutex);
	if (!background || !f->count)
		return fetch_run(f);
	pr_pool_submit(&cache->layout->repo->fetchers, &f->job);
	return 0;
}

bool pr_chunk_cache_read(struct pr_chunk_cache *cache, uint64_t offset, void *data,
			 size_t len_bytes)
{
	struct slot *slot;

	pthread_mutex_lock(&cache->mutex);
	while ((slot = slot_find(cache, offset / PR_CHUNK_BYTES)) && slot->state == LOADING)
		pthread_cond_wait(&cache->changed, &cache->mutex);
	if (slot) {
		slot->readers++;
		pthread_mutex_unlock(&cache->mutex);
		memcpy(data, (const char *)slot->data + offset % PR_CHUNK_BYTES, len_bytes);
		pthread_mutex_lock(&cache->mutex);
		slot->readers--;
		/* A chunk that was read to its end is rarely needed again. */
		slot->used = (offset + len_bytes) % PR_CHUNK_BYTES ? ++cache->clock : 0;
	}
	pthread_mutex_unlock(&cache->mutex);
	return slot != NULL;
}
