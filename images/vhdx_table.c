/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The block table and the sector bitmaps of a VHDX, in windows of 64 KiB.
 *
 * The first time a window is read, its blocks take their space, which finds every overlap. Free
 * space is thus known only after the last window, and a writer changes no entry before then. A
 * writer's windows of the block table stay in memory.
 */
#include <errno.h>

#include "images/vhdx_int.h"

#define WINDOW_ENTRIES (VHDX_WINDOW_BYTES / 8)
#define CHUNK_WINDOWS  (IMG_MIB / VHDX_WINDOW_BYTES)
#define BITMAP_KEY     (1ull << 32)

static uint64_t n_windows(const struct vhdx *v)
{
	return (v->n_pages * VHDX_PAGE_ENTRIES + WINDOW_ENTRIES - 1) / WINDOW_ENTRIES;
}

static uint64_t window_bytes(const struct vhdx *v, uint64_t key)
{
	if (key >= BITMAP_KEY)
		return VHDX_WINDOW_BYTES;
	return img_min(VHDX_WINDOW_BYTES, v->n_pages * VHDX_SECTOR - key * VHDX_WINDOW_BYTES);
}

static uint64_t bitmap_key(const struct vhdx *v, uint64_t offset_bytes)
{
	return BITMAP_KEY + offset_bytes / v->img.facts.sector_bytes / VHDX_WINDOW_SECTORS;
}

/* The entry of the sector bitmap follows those of its chunk. */
static uint64_t bitmap_index(const struct vhdx *v, uint64_t chunk)
{
	return chunk * (v->ratio + 1ull) + v->ratio;
}

uint64_t *vhdx_entries(const struct vhdx *v, uint64_t index)
{
	const struct img_page *page = img_page_find(&v->img, index / WINDOW_ENTRIES);

	return page ? (uint64_t *)page->data + index % WINDOW_ENTRIES : NULL;
}

const uint8_t *vhdx_bitmap(const struct vhdx *v, uint64_t offset_bytes)
{
	const struct img_page *page = img_page_find(&v->img, bitmap_key(v, offset_bytes));

	return page ? page->data : NULL;
}

int vhdx_take(struct vhdx *v, uint64_t offset_bytes, uint64_t len_bytes, const char *what,
	      uint64_t index)
{
	if (offset_bytes % IMG_MIB || offset_bytes < VHDX_HEADERS_END ||
	    offset_bytes >= v->file_bytes || len_bytes > v->file_bytes - offset_bytes)
		return img_say(v->img.file, EBADMSG,
			       "%s %llu: %llu bytes at offset %llu exceed the file size %llu; the"
			       " file may be truncated",
			       what, (unsigned long long)index, (unsigned long long)len_bytes,
			       (unsigned long long)offset_bytes, (unsigned long long)v->file_bytes);
	if (!img_space_take(&v->space, offset_bytes / IMG_MIB, (len_bytes + IMG_MIB - 1) / IMG_MIB))
		return img_say(v->img.file, EBADMSG, "%s %llu: overlaps other data at offset %llu",
			       what, (unsigned long long)index, (unsigned long long)offset_bytes);
	return 0;
}

/* Only the disk's last block may be cut, where the file ends. */
static int block_take(struct vhdx *v, uint64_t block, uint64_t offset)
{
	uint64_t len = v->img.facts.block_bytes;

	if (block + 1 == v->n_blocks && offset < v->file_bytes && len > v->file_bytes - offset &&
	    vhdx_block_bytes(v, block) <= v->file_bytes - offset)
		len = v->file_bytes - offset;
	return vhdx_take(v, offset, len, "block", block);
}

static bool keeps_place(uint64_t entry)
{
	return entry >> 20 && ((entry & 7) == VHDX_UNDEFINED || (entry & 7) == VHDX_UNMAPPED);
}

static int entry_check(struct vhdx *v, uint64_t index, uint64_t entry)
{
	struct img_facts *f = &v->img.facts;
	const uint64_t chunk = index / (v->ratio + 1ull), block = index - chunk;
	const uint64_t state = entry & 7, offset = entry >> 20 << 20;
	const bool differencing = f->kind == IMG_DIFFERENCING;

	if (index == bitmap_index(v, chunk))
		return differencing && state == VHDX_PRESENT && chunk * v->ratio < v->n_blocks
			       ? vhdx_take(v, offset, IMG_MIB, "sector bitmap", chunk)
			       : 0;
	v->has_kept_places |= keeps_place(entry);
	if (block >= v->n_blocks || state <= VHDX_UNMAPPED)
		return 0;
	if (state != VHDX_PRESENT && (state != VHDX_PARTIAL || !differencing))
		return img_say(v->img.file, EBADMSG,
			       "block %llu: state %llu; allowed for a %s disk: 0 to 3, 6%s",
			       (unsigned long long)block, (unsigned long long)state,
			       img_kind_name(f->kind), differencing ? ", 7" : "");
	v->has_partial |= state == VHDX_PARTIAL;
	f->blocks_here++;
	return block_take(v, block, offset);
}

/* An unmapped block may keep a place. If that place is invalid, the block just loses it. */
static void space_complete(struct vhdx *v)
{
	for (uint64_t block = 0; v->has_kept_places && block < v->n_blocks; block++) {
		uint64_t *e = vhdx_entries(v, vhdx_index(v, block));

		if (e && keeps_place(*e) && block_take(v, block, *e >> 20 << 20) < 0)
			*e &= 7;
	}
	v->img.space = &v->space;
	v->img.facts.used_bytes = v->space.end * IMG_MIB;
	v->img.facts.free_bytes = v->space.gaps * IMG_MIB;
}

static int window_decode(struct vhdx *v, struct img_page *page)
{
	uint64_t *entries = page->data;
	int r = 0;

	for (uint64_t i = 0, n = window_bytes(v, page->key) / 8; i < n && r == 0; i++) {
		if (!entries[i])
			continue;
		entries[i] = img_le((const uint8_t *)&entries[i], 8);
		if (!v->checked[page->key])
			r = entry_check(v, page->key * WINDOW_ENTRIES + i, entries[i]);
	}
	if (r < 0) {
		img_page_free(&v->img, page);
		return r;
	}
	if (v->img.flags & IMG_WRITE) {
		img_page_weigh(&v->img, page, 0);
		img_page_pin(&v->img, page);
	}
	v->checked[page->key] = true;
	while (v->unchecked < n_windows(v) && v->checked[v->unchecked])
		v->unchecked++;
	if (v->unchecked == n_windows(v) && !v->img.space)
		space_complete(v);
	return 0;
}

int vhdx_loaded(struct img *img, const struct img_load *load, const uint8_t *data)
{
	struct vhdx *v = (struct vhdx *)img;
	const struct img_range *range = &load->parts[0];
	const uint64_t bytes = window_bytes(v, load->key);
	struct img_page *page;

	if (!range->offset_bytes)
		return img_say(img->file, EBADMSG,
			       "chunk %llu: partially present blocks have no sector bitmap",
			       (unsigned long long)(load->key - BITMAP_KEY) / CHUNK_WINDOWS);
	page = img_page_new(img, load->key, sizeof(*page), bytes);
	if (!page)
		return -ENOMEM;
	memcpy(page->data, data, range->len_bytes);
	vhdx_log_overlay(&v->log, page->data, bytes, range->offset_bytes);
	return load->key < BITMAP_KEY ? window_decode(v, page) : 0;
}

static bool load_set(const struct vhdx *v, uint64_t key, uint64_t offset, struct img_load *load)
{
	const uint64_t size = v->img.file->size_bytes;

	*load = (struct img_load){ .key = key,
				   .what = key < BITMAP_KEY ? "block table" : "sector bitmap" };
	load->parts[0] = (struct img_range){ offset, window_bytes(v, key) };
	/* A log that was not applied may extend the file. */
	if (v->log.ring)
		load->parts[0].len_bytes =
			img_min(window_bytes(v, key), size - img_min(size, offset));
	return true;
}

static bool window_load_set(const struct vhdx *v, uint64_t window, struct img_load *load)
{
	return load_set(v, window, v->bat_offset + window * VHDX_WINDOW_BYTES, load);
}

bool vhdx_missing(const struct img *img, uint64_t offset_bytes, bool to_change,
		  struct img_load *ret_load)
{
	const struct vhdx *v = (const struct vhdx *)img;
	const uint64_t block = offset_bytes / img->facts.block_bytes,
		       key = bitmap_key(v, offset_bytes);
	const uint64_t *entry = vhdx_entries(v, vhdx_index(v, block));
	uint64_t place = 0; /* vhdx_loaded() reports a bitmap without a place */

	if (to_change && !img->space && !IMG_MUTANT(20))
		return window_load_set(v, v->unchecked, ret_load);
	if (!entry)
		return window_load_set(v, vhdx_index(v, block) / WINDOW_ENTRIES, ret_load);
	if ((*entry & 7) != VHDX_PARTIAL || vhdx_bitmap(v, offset_bytes))
		return false;
	entry = vhdx_entries(v, bitmap_index(v, block / v->ratio));
	if (!entry)
		return window_load_set(v, bitmap_index(v, block / v->ratio) / WINDOW_ENTRIES,
				       ret_load);
	if ((*entry & 7) == VHDX_PRESENT)
		place = (*entry >> 20 << 20) + key % CHUNK_WINDOWS * VHDX_WINDOW_BYTES;
	return load_set(v, key, place, ret_load);
}

int vhdx_tables_open(struct vhdx *v)
{
	const struct img_facts *f = &v->img.facts;
	const unsigned flags = v->img.flags;
	struct img_load load;
	int r = 0;

	v->dirty = img_alloc(v->img.file, flags & IMG_WRITE ? v->n_pages : 1, 1);
	v->checked = img_alloc(v->img.file, n_windows(v), sizeof(bool));
	if (!v->dirty || !v->checked)
		return -ENOMEM;
	/* A writer completes a last block that was cut. */
	if (flags & IMG_LAZY && !(flags & IMG_CHECK))
		return flags & IMG_WRITE ? img_tables_load(&v->img, f->size_bytes - 1, false) : 0;
	while (r == 0 && !v->img.space && window_load_set(v, v->unchecked, &load)) {
		r = img_load_run(&v->img, &load);
		img_tables_evict(&v->img);
	}
	for (uint64_t i = 0; !(flags & IMG_LAZY) && v->has_partial && i < v->n_blocks && r == 0;
	     i++)
		r = img_tables_load(&v->img, i * f->block_bytes, false);
	return r;
}
