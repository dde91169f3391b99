/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Changes what a VHDX says of itself: the disk's size, and where its parent is.  All of a change is
 * one entry of the log, so a crash leaves the old or the new.  Blocking, and the image is over
 * afterwards: whoever goes on opens it anew.
 */
#include <errno.h>

#include "common/cl_types.h"
#include "images/vhdx_int.h"

/* Into the change, on top of what the file has there. */
static int put(struct vhdx *v, const void *data, uint64_t len_bytes, uint64_t offset_bytes)
{
	const uint8_t *from = data;

	while (len_bytes) {
		uint64_t sector = offset_bytes / VHDX_SECTOR * VHDX_SECTOR,
			 in = offset_bytes - sector;
		uint64_t n = img_min(len_bytes, VHDX_SECTOR - in);
		unsigned i = 0;
		int r = 0;

		while (i < v->n_changed && v->pages[i] != sector)
			i++;
		if (i == VHDX_PAGES_MAX)
			return img_say(v->img.file, EFBIG, "too many sectors for one change");
		if (i == v->n_changed)
			r = img_file_read(v->img.file, v->images + (size_t)i * VHDX_SECTOR,
					  VHDX_SECTOR, sector, "metadata");
		if (r < 0)
			return r;
		v->pages[i] = sector;
		v->n_changed += i == v->n_changed;
		memcpy(v->images + (size_t)i * VHDX_SECTOR + in, from, n);
		from += n;
		offset_bytes += n;
		len_bytes -= n;
	}
	return 0;
}

static int apply(struct vhdx *v)
{
	struct img_file *f = v->img.file;
	size_t len;
	uint64_t at;
	int r;

	v->stable_bytes = f->size_bytes;
	r = img_file_flush(f);
	at = vhdx_log_compose(v, &len);
	r = r < 0 ? r : img_file_write(f, v->entry, len, at, "log");
	r = r < 0 ? r : img_file_flush(f);
	for (unsigned i = 0; i < v->n_changed && r == 0; i++)
		r = img_file_write(f, v->images + (size_t)i * VHDX_SECTOR, VHDX_SECTOR, v->pages[i],
				   "metadata");
	v->n_changed = 0;
	r = r < 0 ? r : img_file_flush(f);
	/* It is closed with that: nobody has to apply the log. */
	memset(v->header.log, 0, sizeof(v->header.log));
	r = r < 0 ? r : vhdx_header_write(v);
	return r < 0 ? r : vhdx_header_write(v);
}

/* Before a size is changed: nothing is left that the new end would bring back or leave behind. */
static int ends_clear(struct vhdx *v, uint64_t size_bytes)
{
	struct img_facts *f = &v->img.facts;
	uint64_t in = f->size_bytes % f->block_bytes, last = v->n_blocks - 1;
	uint64_t keep = (size_bytes + f->block_bytes - 1) / f->block_bytes, e;
	int r = 0;

	for (uint64_t i = keep; i < v->n_blocks; i++) {
		e = vhdx_entry(v, i);
		if ((e & 7) >= VHDX_PRESENT)
			img_space_give_up(&v->space, e >> 20, f->block_bytes / IMG_MIB);
		vhdx_entry_set(v, i, VHDX_ABSENT);
	}
	e = vhdx_entry(v, last);
	if (size_bytes > f->size_bytes && in && (e & 7) >= VHDX_PRESENT)
		r = v->img.file->zero(v->img.file, f->block_bytes - in, (e >> 20 << 20) + in);
	vhdx_commit(&v->img, false);
	return r < 0 ? r : img_run(&v->img);
}

/* The region table with another place for the block table. */
static int region_move(struct vhdx *v, uint64_t offset_bytes, uint64_t len_bytes)
{
	struct img_file *f = v->img.file;
	uint8_t *t = img_alloc(f, 1, VHDX_REGION_BYTES);
	int r = t ? 0 : -ENOMEM;

	for (unsigned i = 0; i < 2 && r == 0; i++) {
		uint64_t at = VHDX_REGION_OFFSET + i * VHDX_REGION_BYTES;
		uint8_t *e = t + 16;

		r = img_file_read(f, t, VHDX_REGION_BYTES, at, "region table");
		while (r == 0 && memcmp(e, vhdx_guid_bat, 16) != 0 &&
		       e + 64 < t + VHDX_REGION_BYTES)
			e += 32;
		if (r < 0 || memcmp(e, vhdx_guid_bat, 16) != 0)
			continue; /* a copy that was damaged: the other one counts */
		img_le_put(e + 16, 8, offset_bytes);
		img_le_put(e + 24, 4, len_bytes);
		img_le_put(t + 4, 4, 0);
		img_le_put(t + 4, 4, cl_crc32c(0, t, VHDX_REGION_BYTES));
		r = put(v, t, 16, at);
		r = r < 0 ? r : put(v, e, 32, at + (uint64_t)(e - t));
	}
	f->free(t);
	return r;
}

/* A block table for that many entries, with what the old one has, where there is room. */
static int table_grow(struct vhdx *v, uint64_t entries)
{
	struct img_file *f = v->img.file;
	uint64_t units = (entries * 8 + IMG_MIB - 1) / IMG_MIB,
		 place = img_space_find(&v->space, units);
	uint64_t used = v->n_pages * VHDX_SECTOR, at = v->bat_offset, len = units * IMG_MIB;
	uint8_t page[VHDX_SECTOR];
	int r = 0;

	if (len <= v->bat_bytes) {
		len = v->bat_bytes;
	} else {
		at = place * IMG_MIB;
		if (f->size_bytes < at + len)
			r = img_file_resize(f, at + len);
		for (uint64_t p = 0; p < v->n_pages && r == 0; p++) {
			vhdx_page_encode(v, p, page);
			r = img_file_write(f, page, sizeof(page), at + p * VHDX_SECTOR,
					   "block table");
		}
		r = r < 0 ? r : region_move(v, at, len);
	}
	/* Entries that nobody has used yet. */
	return r < 0 || used == len ? r : f->zero(f, len - used, at + used);
}

int vhdx_resize(struct img *img, uint64_t size_bytes)
{
	struct vhdx *v = (struct vhdx *)img;
	const struct img_facts *f = &img->facts;
	uint64_t blocks = (size_bytes + f->block_bytes - 1) / f->block_bytes;
	uint64_t chunks = (blocks + v->ratio - 1) / v->ratio;
	uint8_t size[8];
	int r;

	if (!size_bytes || size_bytes % f->sector_bytes || size_bytes > VHDX_SIZE_MAX)
		return img_say(img->file, EINVAL,
			       "a VHDX of %llu bytes; allowed: whole sectors up to 64 TiB",
			       (unsigned long long)size_bytes);
	if (f->kind == IMG_DIFFERENCING && size_bytes < f->size_bytes)
		return img_say(img->file, EINVAL, "a differencing disk cannot shrink");
	r = img_tables_load(img, 0, true);
	r = r < 0 ? r : ends_clear(v, size_bytes);
	v->n_changed = 0;
	r = r < 0 ? r : table_grow(v, chunks * (v->ratio + 1ull));
	img_le_put(size, 8, size_bytes);
	r = r < 0 ? r : put(v, size, 8, v->size_offset);
	return r < 0 ? r : apply(v);
}

int vhdx_parent_note(struct img *img, const struct img_make *make)
{
	struct vhdx *v = (struct vhdx *)img;
	struct img_file *f = img->file;
	uint8_t *t = img_alloc(f, 1, VHDX_TABLE_BYTES), item[VHDX_LOCATOR_MAX] = { 0 }, *e = NULL;
	size_t len = vhdx_locator_encode(make, item);
	uint64_t end = VHDX_TABLE_BYTES;
	int r = !t     ? -ENOMEM
		: !len ? img_say(f, EINVAL, "the parent's name is too long or not valid UTF-8")
		       : 0;

	r = r < 0 ? r : img_file_read(f, t, VHDX_TABLE_BYTES, v->metadata_offset, "metadata");
	for (unsigned i = 0; r == 0 && i < img_le(t + 10, 2); i++) {
		uint8_t *p = t + 32 + (size_t)i * 32;

		if (!memcmp(p, vhdx_guid_items[VHDX_ITEM_PARENT], 16))
			e = p;
		if (end < img_le(p + 16, 4) + img_le(p + 20, 4))
			end = img_le(p + 16, 4) + img_le(p + 20, 4);
	}
	if (r == 0 && !e)
		r = img_say(f, EINVAL, "the image has no parent");
	v->n_changed = 0;
	if (r == 0) {
		uint64_t at = len <= img_le(e + 20, 4) ? img_le(e + 16, 4) : img_round_up(end, 8);

		if (at + len > v->metadata_bytes)
			r = img_say(f, ENOSPC,
				    "no space for the parent's name in the metadata region; run "
				    "hfimg compact first");
		img_le_put(e + 16, 4, at);
		img_le_put(e + 20, 4, len);
		r = r < 0 ? r : put(v, item, len, v->metadata_offset + at);
		r = r < 0 ? r : put(v, e, 32, v->metadata_offset + (uint64_t)(e - t));
	}
	f->free(t);
	return r < 0 ? r : apply(v);
}

/* A dynamic image would read an absent block as zeros. */
static int absence_check(struct vhdx *v)
{
	for (uint64_t block = 0; block < v->n_blocks; block++) {
		const uint64_t state = vhdx_entry(v, block) & 7;

		if (state == VHDX_ABSENT || state == VHDX_PARTIAL)
			return img_say(v->img.file, ENODATA, "block %llu has not been copied from the backup", (unsigned long long)block);
	}
	return 0;
}

/* Clears HasParent and removes the parent locator, which QEMU refuses even without that flag. */
static int parent_remove(struct vhdx *v, uint8_t *table)
{
	static const uint8_t no_flags[4];
	const size_t count = img_min(img_le(table + 10, 2), VHDX_TABLE_BYTES / 32 - 1);
	uint8_t *entries = table + 32;
	size_t kept = 0;
	int r = 0;

	for (size_t i = 0; i < count && r == 0; i++) {
		const uint8_t *e = entries + i * 32;

		if (!memcmp(e, vhdx_guid_items[VHDX_ITEM_PARAMETERS], 16))
			r = put(v, no_flags, sizeof(no_flags), v->metadata_offset + img_le(e + 16, 4) + 4);
		if (memcmp(e, vhdx_guid_items[VHDX_ITEM_PARENT], 16) != 0)
			memmove(entries + kept++ * 32, e, 32);
	}
	memset(entries + kept * 32, 0, (count - kept) * 32);
	img_le_put(table + 10, 2, kept);
	return r < 0 ? r : put(v, table, 32 + count * 32, v->metadata_offset);
}

/* The block table is stable before the flag changes. */
int img_complete(struct img *img)
{
	struct vhdx *v = (struct vhdx *)img;
	struct img_file *f = img->file;
	uint8_t *table;
	int r;

	if (!img->facts.incomplete || !(img->flags & IMG_WRITE))
		return img_say(f, EINVAL, "the image is complete already, or not open for writing");
	r = img_tables_load(img, 0, true);
	r = r < 0 || IMG_MUTANT(806) ? r : absence_check(v);
	if (r == 0 && !IMG_MUTANT(807)) {
		img_commit(img);
		r = img_run(img);
	}
	if (r < 0)
		return r;
	v->n_changed = 0;
	table = img_alloc(f, 1, VHDX_TABLE_BYTES);
	r = table ? img_file_read(f, table, VHDX_TABLE_BYTES, v->metadata_offset, "metadata") : -ENOMEM;
	r = r < 0 ? r : parent_remove(v, table);
	f->free(table);
	return r < 0 ? r : apply(v);
}
