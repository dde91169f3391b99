/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See cache.h. */
#include "images/cache.h"

#include <errno.h>

#include "images/image_int.h"

#define KEPT_PAGES     4u  /* one lookup needs up to three, so eviction cannot starve a request */
#define OVERHEAD_BYTES 48u /* of a page, in the allocator and the buckets */

static struct img_page **bucket(const struct img_cache *c, uint64_t key)
{
	return &c->buckets[(key * 0x9e3779b97f4a7c15ull) >> 32 & (c->n_buckets - 1)];
}

static void bucket_add(struct img_cache *c, struct img_page *page)
{
	page->next = *bucket(c, page->key);
	*bucket(c, page->key) = page;
}

struct img_page *img_page_find(const struct img *img, uint64_t key)
{
	struct img_cache *c = (struct img_cache *)&img->cache; /* only the order of use changes */
	struct img_page *page = c->buckets ? *bucket(c, key) : NULL;

	while (page && page->key != key)
		page = page->next;
	if (page && !page->pins && img->flags & IMG_LAZY) {
		TAILQ_REMOVE(&c->unpinned, page, use);
		TAILQ_INSERT_TAIL(&c->unpinned, page, use);
	}
	return page;
}

static bool buckets_grow(struct img *img)
{
	struct img_cache *c = &img->cache;
	const uint64_t n_old = c->n_buckets, n = n_old ? n_old * 2 : 16;
	struct img_page **old = c->buckets, **buckets = img_alloc(img->file, n, sizeof(void *));

	if (!buckets)
		return false;
	if (!n_old)
		TAILQ_INIT(&c->unpinned);
	c->buckets = buckets;
	c->n_buckets = n;
	for (uint64_t i = 0; i < n_old; i++) {
		for (struct img_page *page = old[i], *next; page; page = next) {
			next = page->next;
			bucket_add(c, page);
		}
	}
	img->file->free(old);
	return true;
}

struct img_page *img_page_new(struct img *img, uint64_t key, size_t page_bytes, size_t data_bytes)
{
	struct img_cache *c = &img->cache;
	struct img_page *page;

	if (c->n_pages == c->n_buckets && !buckets_grow(img))
		return NULL;
	page = img_alloc(img->file, 1, page_bytes);
	if (!page)
		return NULL;
	page->data = data_bytes ? img_alloc(img->file, 1, data_bytes) : NULL;
	if (data_bytes && !page->data) {
		img->file->free(page);
		return NULL;
	}
	page->key = key;
	bucket_add(c, page);
	TAILQ_INSERT_TAIL(&c->unpinned, page, use);
	c->n_pages++;
	img_page_weigh(img, page, page_bytes + data_bytes + OVERHEAD_BYTES);
	return page;
}

void img_page_free(struct img *img, struct img_page *page)
{
	struct img_cache *c = &img->cache;
	struct img_page **link = bucket(c, page->key);

	while (*link != page)
		link = &(*link)->next;
	*link = page->next;
	img_page_weigh(img, page, 0);
	if (page->pins)
		c->n_pinned--;
	else
		TAILQ_REMOVE(&c->unpinned, page, use);
	c->n_pages--;
	img->file->free(page->data);
	img->file->free(page);
}

void img_page_weigh(struct img *img, struct img_page *page, uint64_t bytes)
{
	img->cache.bytes += bytes - page->bytes;
	if (page->pins)
		img->cache.pinned_bytes += bytes - page->bytes;
	page->bytes = bytes;
}

void img_page_pin(struct img *img, struct img_page *page)
{
	if (page->pins++)
		return;
	TAILQ_REMOVE(&img->cache.unpinned, page, use);
	img->cache.pinned_bytes += page->bytes;
	img->cache.n_pinned++;
}

void img_page_unpin(struct img *img, struct img_page *page)
{
	if (--page->pins)
		return;
	TAILQ_INSERT_TAIL(&img->cache.unpinned, page, use);
	img->cache.pinned_bytes -= page->bytes;
	img->cache.n_pinned--;
}

void img_cache_free(struct img *img)
{
	for (uint64_t i = 0; i < img->cache.n_buckets; i++)
		while (img->cache.buckets[i])
			img_page_free(img, img->cache.buckets[i]);
	img->file->free(img->cache.buckets);
}

struct img_table_use img_tables_use(const struct img *img)
{
	const struct img_cache *c = &img->cache;
	const uint64_t given = img->space ? img->space->n_given * sizeof(struct img_space_run) : 0;
	const bool evicts = img->flags & IMG_LAZY && c->n_pages - c->n_pinned > KEPT_PAGES;

	return (struct img_table_use){ .bytes = c->bytes + given,
				       .changed_bytes = c->pinned_bytes + given,
				       .evictable_bytes = evicts ? c->bytes - c->pinned_bytes : 0 };
}

void img_tables_evict(struct img *img)
{
	if (img_tables_use(img).evictable_bytes)
		img_page_free(img, TAILQ_FIRST(&img->cache.unpinned));
}

bool img_missing(const struct img *img, uint64_t offset_bytes, bool to_change,
		 struct img_load *ret_load)
{
	return img->ops->missing && img->ops->missing(img, offset_bytes, to_change, ret_load);
}

int img_loaded(struct img *img, const struct img_load *load, const void *data)
{
	return img_page_find(img, load->key) ? 0 : img->ops->loaded(img, load, data);
}

int img_load_run(struct img *img, const struct img_load *load)
{
	uint8_t *data = img_alloc(img->file, 1, img_load_bytes(load) + !img_load_bytes(load));
	int r = data ? 0 : -ENOMEM;

	for (unsigned i = 0; i < 2 && r == 0 && load->parts[i].len_bytes; i++)
		r = img_file_read(img->file, data + i * load->parts[0].len_bytes,
				  load->parts[i].len_bytes, load->parts[i].offset_bytes,
				  load->what);
	r = r < 0 ? r : img_loaded(img, load, data);
	img->file->free(data);
	return r;
}

int img_tables_load(struct img *img, uint64_t offset_bytes, bool to_change)
{
	struct img_load load;
	int r = 0;

	while (r == 0 && img_missing(img, offset_bytes, to_change, &load))
		r = img_load_run(img, &load);
	return r;
}
