/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The pages of an image's tables that are in memory. Only img_tables_evict() removes a page, and
 * never a pinned one. A format pins each page that differs from the file.
 */
#ifndef IMAGES_CACHE_H
#define IMAGES_CACHE_H

#include <sys/queue.h>

#include "images/image.h"

/* May be the first member of a format's own page. */
struct img_page {
	struct img_page *next;	   /* in its bucket */
	TAILQ_ENTRY(img_page) use; /* unless it is pinned */
	uint64_t key;
	uint64_t bytes; /* that count against the cache's limit */
	uint32_t pins;
	void *data; /* freed with the page */
};

struct img_cache {
	struct img_page **buckets;
	uint64_t n_buckets, n_pages, n_pinned;
	uint64_t bytes, pinned_bytes;
	TAILQ_HEAD(, img_page) unpinned; /* the least recently used page first */
};

struct img_page *img_page_find(const struct img *img, uint64_t key);
/* Adds a zeroed page of page_bytes, with data_bytes of data. NULL: out of memory. */
struct img_page *img_page_new(struct img *img, uint64_t key, size_t page_bytes, size_t data_bytes);
void img_page_free(struct img *img, struct img_page *page);
/* Sets the bytes that the page counts for. */
void img_page_weigh(struct img *img, struct img_page *page, uint64_t bytes);
void img_page_pin(struct img *img, struct img_page *page);
void img_page_unpin(struct img *img, struct img_page *page);
void img_cache_free(struct img *img);

#endif
