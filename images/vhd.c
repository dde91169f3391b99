/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Opens a VHD.  The footer at the file's end decides what it is.  Its copy at the beginning counts
 * only where there is none at the end, which a power failure may leave of a file that grew: a
 * guest's data are never at the end (vhd_write.c), and in a fixed image they are at the beginning.
 */
#include "images/vhd_int.h"

#include <errno.h>

#define BLOCK_MIN  (64u << 10)
#define BLOCK_MAX  (256u << 20)
#define LOCATORS   8u
#define NAME_BYTES 512u

static int footer_read(struct vhd *v, bool *ret_at_end)
{
	struct img_file *file = v->img.file;
	uint8_t p[VHD_SECTOR];
	int r;

	v->footer_offset = file->size_bytes / VHD_SECTOR * VHD_SECTOR;
	v->footer_offset -= v->footer_offset ? VHD_SECTOR : 0;
	r = img_file_read(file, p, sizeof(p), v->footer_offset, "footer");
	*ret_at_end = r == 0 && vhd_footer_decode(p, &v->footer);
	if (r < 0 || *ret_at_end)
		return r;
	r = img_file_read(file, p, sizeof(p), 0, "footer");
	if (r == 0 && (!vhd_footer_decode(p, &v->footer) || v->footer.type == 2))
		r = img_say(file, EBADMSG,
			    "no valid footer at the start or end of the file");
	return r;
}

static int facts_set(struct vhd *v, bool at_end)
{
	struct img_facts *f = &v->img.facts;

	f->format = IMG_VHD;
	f->kind = v->footer.type == 2	? IMG_FIXED
		  : v->footer.type == 3 ? IMG_DYNAMIC
					: IMG_DIFFERENCING;
	f->size_bytes = v->footer.size_bytes;
	f->sector_bytes = f->physical_bytes = VHD_SECTOR;
	f->used_bytes = v->img.file->size_bytes;
	f->log_pending = !at_end;
	memcpy(f->id, v->footer.id, 16);
	if (!f->size_bytes || f->size_bytes % VHD_SECTOR || f->size_bytes > VHD_SIZE_MAX)
		return img_say(
			v->img.file, EBADMSG,
			"a disk of %llu bytes; allowed for a VHD: whole sectors, up to 2040 GiB",
			(unsigned long long)f->size_bytes);
	if (f->kind == IMG_FIXED && f->size_bytes > v->footer_offset)
		return img_say(v->img.file, EBADMSG,
			       "the fixed disk has %llu bytes, but the file only %llu; the file "
			       "may be truncated",
			       (unsigned long long)f->size_bytes,
			       (unsigned long long)v->img.file->size_bytes);
	return 0;
}

/* Something lies before that offset. */
static void end_move(struct vhd *v, uint64_t end_bytes)
{
	if (v->end < end_bytes)
		v->end = img_round_up(end_bytes, VHD_SECTOR);
}

/* The best of what the header says of the parent's place. */
static int parent_read(struct vhd *v, const uint8_t *h)
{
	struct img_facts *f = &v->img.facts;
	struct img_file *file = v->img.file;
	uint8_t text[IMG_NAME_MAX];
	size_t len = 0;
	int r = 0;

	memcpy(f->parent_id, h + 40, 16);
	f->parent_time_s = (uint32_t)img_be(h + 56, 4) + VHD_SINCE_2000_S;
	while (len < NAME_BYTES && img_be(h + 64 + len, 2))
		len += 2;
	if (!img_text_read(h + 64, len, true, f->parent_path, sizeof(f->parent_path)))
		f->parent_path[0] = 0;
	for (unsigned i = 0; i < LOCATORS && r == 0; i++) {
		const uint8_t *e = h + 576 + (size_t)i * 24;

		len = img_be(e + 8, 4);
		if (img_be(e, 4) && img_be(e + 16, 8) < file->size_bytes &&
		    len <= file->size_bytes - img_be(e + 16, 8))
			end_move(v, img_be(e + 16, 8) + len);
		/* Relative to this file's folder, UTF-16 little-endian. */
		if (memcmp(e, "W2ru", 4) != 0 || len >= sizeof(text))
			continue;
		r = img_file_read(file, text, len, img_be(e + 16, 8), "backing file name");
		if (r == 0 &&
		    !img_text_read(text, len, false, f->parent_name, sizeof(f->parent_name)))
			r = img_say(file, EBADMSG, "the backing file name is not valid text");
	}
	return r;
}

static int map_read(struct vhd *v, uint64_t block)
{
	uint64_t sectors = img_min(v->img.facts.block_bytes,
				   v->img.facts.size_bytes - block * v->img.facts.block_bytes) /
			   VHD_SECTOR;
	uint8_t *map = img_alloc(v->img.file, v->map_bytes, 1);
	uint64_t i = 0;
	int r;

	if (!map)
		return -ENOMEM;
	r = img_file_read(v->img.file, map, v->map_bytes, (uint64_t)v->places[block] * VHD_SECTOR,
			  "sector bitmap");
	while (r == 0 && i < sectors && map[i / 8] >> (7 - i % 8) & 1)
		i++;
	v->whole[block] = r == 0 && i == sectors;
	if (r < 0 || v->whole[block])
		v->img.file->free(map);
	else
		v->maps[block] = map;
	return r;
}

/*
 * Blocks are all of one length, so two of them overlap if they begin in the same unit of that
 * length, or in neighbouring ones less than a length apart.
 */
static bool apart(uint64_t at, uint64_t len, uint64_t other, uint64_t other_len)
{
	return at + len <= other || other + other_len <= at;
}

static int blocks_check(struct vhd *v, uint64_t table_bytes)
{
	struct img_file *file = v->img.file;
	uint64_t len = (v->map_bytes + v->img.facts.block_bytes) / VHD_SECTOR,
		 n = file->size_bytes / VHD_SECTOR / len + 2;
	uint32_t *begins = img_alloc(file, n, sizeof(*begins));
	int r = begins ? 0 : -ENOMEM;

	for (uint64_t i = 0; i < v->img.facts.blocks && r == 0; i++) {
		uint64_t at = v->places[i], u = at / len;

		if (at == VHD_NONE)
			continue;
		v->img.facts.blocks_here++;
		if ((at + len) * VHD_SECTOR > file->size_bytes)
			r = img_say(
				file, EBADMSG,
				"block %llu: offset %llu exceeds the file size %llu; the file may be truncated",
				(unsigned long long)i, (unsigned long long)at * VHD_SECTOR,
				(unsigned long long)file->size_bytes);
		else if (!at ||
			 !apart(at * VHD_SECTOR, len * VHD_SECTOR, v->footer.header_offset,
				VHD_HEADER_BYTES) ||
			 !apart(at * VHD_SECTOR, len * VHD_SECTOR, v->table_offset, table_bytes) ||
			 begins[u] || (u && begins[u - 1] && at - begins[u - 1] < len) ||
			 (begins[u + 1] && begins[u + 1] - at < len))
			r = img_say(file, EBADMSG,
				    "block %llu: overlaps other data at offset %llu",
				    (unsigned long long)i, (unsigned long long)at * VHD_SECTOR);
		else
			begins[u] = (uint32_t)at;
		if (r == 0)
			end_move(v, (at + len) * VHD_SECTOR);
	}
	file->free(begins);
	return r;
}

static uint64_t table_size(const struct vhd *v)
{
	return img_round_up(v->img.facts.blocks * 4, VHD_SECTOR);
}

static int table_decode(struct vhd *v, const uint8_t *data)
{
	for (uint64_t i = 0; i < table_size(v) / 4; i++)
		v->places[i] = (uint32_t)img_be(data + 4 * i, 4);
	v->img.facts.blocks_here = 0;
	return blocks_check(v, table_size(v));
}

static bool vhd_missing(const struct img *img, uint64_t offset_bytes, bool to_change, struct img_load *ret_load)
{
	const struct vhd *v = (const struct vhd *)img;

	*ret_load = (struct img_load){ .what = "block table", .parts = { { v->table_offset, table_size(v) } } };
	return v->unloaded;
}

static int vhd_loaded(struct img *img, const struct img_load *load, const uint8_t *data)
{
	struct vhd *v = (struct vhd *)img;
	const int r = v->unloaded ? table_decode(v, data) : 0;

	v->unloaded = r < 0;
	return r;
}

static int table_read(struct vhd *v, uint64_t entries)
{
	struct img_facts *f = &v->img.facts;
	struct img_file *file = v->img.file;
	uint64_t bytes;
	int r;

	f->blocks = (f->size_bytes + f->block_bytes - 1) / f->block_bytes;
	if (entries < f->blocks)
		return img_say(file, EBADMSG, "a table of %llu entries for %llu blocks",
			       (unsigned long long)entries, (unsigned long long)f->blocks);
	bytes = table_size(v);
	end_move(v, v->table_offset + bytes);
	end_move(v, v->footer.header_offset + VHD_HEADER_BYTES);
	v->places = img_alloc(file, bytes, 1);
	v->dirty = img_alloc(file, bytes / VHD_SECTOR, 1);
	v->whole = img_alloc(file, f->blocks, 1);
	v->maps = f->kind == IMG_DIFFERENCING ? img_alloc(file, f->blocks, sizeof(*v->maps)) : NULL;
	if (!v->places || !v->dirty || !v->whole || (f->kind == IMG_DIFFERENCING && !v->maps))
		return -ENOMEM;
	/* A file that can be truncated is cut at the open, after its last block. */
	v->unloaded = (v->img.flags & (IMG_LAZY | IMG_CHECK)) == IMG_LAZY && !v->maps && !file->resize &&
		      v->table_offset + bytes <= v->footer_offset && !f->log_pending;
	if (v->unloaded)
		return 0;
	r = img_file_read(file, v->places, bytes, v->table_offset, "block table");
	r = r < 0 ? r : table_decode(v, (const uint8_t *)v->places);
	for (uint64_t i = 0; v->maps && i < f->blocks && r == 0; i++)
		if (v->places[i] != VHD_NONE)
			r = map_read(v, i);
	return r;
}

static int header_read(struct vhd *v)
{
	struct img_facts *f = &v->img.facts;
	struct img_file *file = v->img.file;
	uint8_t h[VHD_HEADER_BYTES];
	uint64_t block;
	int r = img_file_read(file, h, sizeof(h), v->footer.header_offset, "header");

	if (r < 0)
		return r;
	if (memcmp(h, "cxsparse", 8) != 0 || img_be(h + 36, 4) != vhd_checksum(h, sizeof(h), 36) ||
	    img_be(h + 24, 2) != 1)
		return img_say(file, EBADMSG, "invalid dynamic disk header");
	block = img_be(h + 32, 4);
	v->table_offset = img_be(h + 16, 8);
	if (block < BLOCK_MIN || block > BLOCK_MAX || block & (block - 1) ||
	    v->table_offset % VHD_SECTOR || v->table_offset > file->size_bytes ||
	    v->footer.header_offset % VHD_SECTOR)
		return img_say(file, EBADMSG,
			       "blocks of %llu bytes, a table at %llu; allowed: a power of 2 from "
			       "64 KiB to 256 MiB, "
			       "a whole sector",
			       (unsigned long long)block, (unsigned long long)v->table_offset);
	f->block_bytes = (uint32_t)block;
	v->map_bytes = (uint32_t)img_round_up(block / VHD_SECTOR / 8, VHD_SECTOR);
	r = f->kind == IMG_DIFFERENCING ? parent_read(v, h) : 0;
	return r < 0 ? r : table_read(v, img_be(h + 28, 4));
}

static void vhd_free(struct img *img)
{
	struct vhd *v = (struct vhd *)img;
	struct img_file *f = img->file;

	for (uint64_t i = 0; v->maps && i < img->facts.blocks; i++)
		f->free(v->maps[i]);
	f->free(v->maps);
	f->free(v->places);
	f->free(v->dirty);
	f->free(v->whole);
	f->free(v->ones);
	f->free(v->copy.buf);
	f->free(v);
}

static const struct img_ops vhd_ops = {
	.map = vhd_map,
	.missing = vhd_missing,
	.loaded = vhd_loaded,
	.fill = vhd_fill,
	.commit = vhd_commit,
	.next = vhd_next,
	.resize = vhd_resize,
	.parent_note = vhd_parent_note,
	.free = vhd_free,
};

/* What a power failure left behind the last block is cut off, where the file can be. */
static int session_open(struct vhd *v)
{
	struct img_file *f = v->img.file;
	int r = 0;

	v->img.flags |= IMG_WRITE;
	v->fresh = v->footer_offset;
	if (v->img.facts.kind == IMG_FIXED)
		return 0;
	v->ones = img_alloc(f, v->map_bytes, 1);
	v->copy.buf =
		v->img.facts.kind == IMG_DIFFERENCING ? img_alloc(f, 1, IMG_COPY_BYTES) : NULL;
	if (!v->ones || (!v->copy.buf && v->img.facts.kind == IMG_DIFFERENCING))
		return -ENOMEM;
	memset(v->ones, 0xff, v->map_bytes);
	/* The end as a closed image has it: the footer first, then the cut. */
	vhd_footer_encode(&v->footer, v->sector);
	if (f->resize && f->size_bytes < v->end + VHD_SECTOR)
		r = f->resize(f, v->end + VHD_SECTOR);
	v->footer_offset = f->resize ? v->end : v->footer_offset;
	r = r < 0 ? r : img_file_write(f, v->sector, VHD_SECTOR, v->footer_offset, "footer");
	r = r < 0 ? r : img_file_flush(f);
	if (r == 0 && f->resize && f->size_bytes > v->end + VHD_SECTOR)
		r = f->resize(f, v->end + VHD_SECTOR);
	if (f->resize)
		v->fresh = f->size_bytes;
	return r;
}

int img_vhd_open(struct img_file *file, unsigned flags, struct img **ret_img)
{
	struct vhd *v = img_alloc(file, 1, sizeof(*v));
	bool at_end;
	int r;

	if (!v)
		return -ENOMEM;
	v->img.ops = &vhd_ops;
	v->img.file = file;
	v->img.flags = flags & (IMG_LAZY | IMG_CHECK);
	r = footer_read(v, &at_end);
	r = r < 0 ? r : facts_set(v, at_end);
	if (r == 0 && v->img.facts.kind != IMG_FIXED)
		r = header_read(v);
	if (r == 0 && flags & IMG_WRITE)
		r = session_open(v);
	if (r < 0)
		vhd_free(&v->img);
	else
		*ret_img = &v->img;
	return r;
}
