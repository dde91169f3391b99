/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decoded chunks in memory, for any number of threads. This is only the fast path: it tries one
 * copy of each chunk, and leaves damage and moved blobs to pr_blob_load().
 */
#ifndef PROTECT_REPOSITORY_CHUNK_CACHE_H
#define PROTECT_REPOSITORY_CHUNK_CACHE_H

#include "protect/repository/disk_layout.h"

#define PR_CACHE_CHUNKS 256u
#define PR_FETCH_CHUNKS 8u

struct pr_chunk_cache;

/* Borrows the layout. */
struct pr_chunk_cache *pr_chunk_cache_new(const struct pr_layout *layout);
void pr_chunk_cache_free(struct pr_chunk_cache *cache);
/*
 * Loads up to PR_FETCH_CHUNKS consecutive chunks, with one request for neighbours in a pack. Fails
 * only if the target could not be asked, and never in the background.
 */
int pr_chunk_cache_fetch(struct pr_chunk_cache *cache, uint64_t first, const struct pr_id *ids,
			 size_t count, bool background);
/* A part of one chunk. Waits if the chunk is being loaded. False: the cache does not have it. */
bool pr_chunk_cache_read(struct pr_chunk_cache *cache, uint64_t offset, void *data,
			 size_t len_bytes);

#endif
