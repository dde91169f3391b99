/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Changes a VHD, which has no log.  What is written, in this order:
 *
 *   the file grows           by several blocks at once; a footer at its new end; flush; only then
 * is the old one overwritten. So no data of a guest is ever at the file's end, where it could pass
 * for a footer. a block gets a place     zeros or the parent's data where it is not new; its map of
 * sectors says that all are here; then the table in memory names it. a block is completed     the
 * parent's data; flush; its map. commit                   flush; the changed sectors of the table,
 * in place; flush.  Of a sector that is half written, each entry is the old one or the new one.
 *   finish                   a footer behind the last block; flush; the file ends there.
 */
#include "images/vhd_int.h"

#include <errno.h>

#define GROW_BLOCKS 4u
#define ALIGN_BYTES 4096u

void vhd_fill(struct img *img, uint64_t offset_bytes)
{
	struct vhd *v = (struct vhd *)img;

	v->block = offset_bytes / img->facts.block_bytes;
	v->phase = VHD_FILL;
}

void vhd_commit(struct img *img, bool finish)
{
	struct vhd *v = (struct vhd *)img;

	v->finishing = finish;
	v->page = 0;
	v->phase = VHD_COMMIT;
}

static void step(struct img_step *s, enum img_step_kind kind, void *data, uint64_t len_bytes,
		 uint64_t offset_bytes)
{
	*s = (struct img_step){ kind, data, offset_bytes, len_bytes };
}

static uint64_t place_bytes(const struct vhd *v)
{
	return v->map_bytes + v->img.facts.block_bytes;
}

static void copy_begin(struct vhd *v)
{
	uint32_t block = v->img.facts.block_bytes;

	v->copy.offset_bytes = v->block * block;
	v->copy.len_bytes = img_min(block, v->img.facts.size_bytes - v->copy.offset_bytes);
	v->copy.file_offset_bytes = v->place + v->map_bytes;
	v->copy.done_bytes = v->copy.piece_bytes = 0;
	v->phase = VHD_COPY;
}

static void place_find(struct vhd *v, struct img_step *s)
{
	uint64_t need;

	if (v->places[v->block] != VHD_NONE) {
		v->place = (uint64_t)v->places[v->block] * VHD_SECTOR;
		v->phase = VHD_MAP;
		if (v->maps && v->maps[v->block])
			copy_begin(v);
		return;
	}
	/* Its data, behind the map, are aligned. */
	v->place = img_round_up(v->end + v->map_bytes, ALIGN_BYTES) - v->map_bytes;
	need = v->place + place_bytes(v);
	v->phase = VHD_PLACED;
	if (need <= v->footer_offset)
		return;
	need += img_min(v->img.facts.blocks - v->img.facts.blocks_here - 1, GROW_BLOCKS - 1) *
		(place_bytes(v) + ALIGN_BYTES);
	v->phase = VHD_GROWN;
	step(s, IMG_STEP_RESIZE, NULL, 0, need + VHD_SECTOR);
}

static void footer_move(struct vhd *v, struct img_step *s)
{
	v->old_footer = v->footer_offset;
	v->footer_offset = v->img.file->size_bytes / VHD_SECTOR * VHD_SECTOR - VHD_SECTOR;
	vhd_footer_encode(&v->footer, v->sector);
	v->phase = VHD_GROWN_FOOTER;
	step(s, IMG_STEP_WRITE, v->sector, VHD_SECTOR, v->footer_offset);
}

static void place_clear(struct vhd *v, struct img_step *s)
{
	uint64_t data = v->place + v->map_bytes;

	v->phase = VHD_MAP;
	if (v->img.facts.kind == IMG_DIFFERENCING)
		copy_begin(v);
	else if (data < v->fresh)
		step(s, IMG_STEP_ZERO, NULL, v->img.facts.block_bytes, data);
	if (v->fresh < v->place + place_bytes(v))
		v->fresh = v->place + place_bytes(v);
}

static void parent_copy(struct vhd *v, struct img_step *s)
{
	if (img_copy_next(&v->img, &v->copy, s))
		return;
	v->phase = VHD_MAP;
	/* The map of a block that the table names already is true at every moment. */
	if (v->places[v->block] != VHD_NONE)
		step(s, IMG_STEP_FLUSH, NULL, 0, 0);
}

static void place_set(struct vhd *v, struct img_step *s)
{
	if (v->places[v->block] == VHD_NONE) {
		v->places[v->block] = (uint32_t)(v->place / VHD_SECTOR);
		v->dirty[v->block / VHD_PAGE_ENTRIES] = 1;
		v->img.facts.blocks_here++;
		v->end = v->place + place_bytes(v);
	}
	if (v->maps) {
		v->img.file->free(v->maps[v->block]);
		v->maps[v->block] = NULL;
	}
	v->whole[v->block] = 1;
	v->phase = VHD_IDLE;
	step(s, IMG_STEP_DONE, NULL, 0, 0);
}

static void table_write(struct vhd *v, struct img_step *s)
{
	uint64_t pages = v->img.facts.kind == IMG_FIXED
				 ? 0
				 : (v->img.facts.blocks + VHD_PAGE_ENTRIES - 1) / VHD_PAGE_ENTRIES;

	while (v->page < pages && !v->dirty[v->page])
		v->page++;
	if (v->page == pages) {
		v->phase = VHD_END;
		step(s, IMG_STEP_FLUSH, NULL, 0, 0);
		return;
	}
	for (unsigned i = 0; i < VHD_PAGE_ENTRIES; i++)
		img_be_put(v->sector + (size_t)i * 4, 4, v->places[v->page * VHD_PAGE_ENTRIES + i]);
	v->dirty[v->page] = 0;
	step(s, IMG_STEP_WRITE, v->sector, VHD_SECTOR, v->table_offset + v->page * VHD_SECTOR);
}

static void end_write(struct vhd *v, struct img_step *s)
{
	v->phase = VHD_IDLE;
	if (!v->finishing)
		return;
	v->img.flags &= ~IMG_WRITE;
	if (v->img.facts.kind == IMG_FIXED || !v->img.file->resize || v->footer_offset == v->end)
		return;
	v->footer_offset = v->end;
	vhd_footer_encode(&v->footer, v->sector);
	v->phase = VHD_END_FOOTER;
	step(s, IMG_STEP_WRITE, v->sector, VHD_SECTOR, v->footer_offset);
}

static void advance(struct vhd *v, struct img_step *s)
{
	switch (v->phase) {
	case VHD_IDLE:
		step(s, IMG_STEP_DONE, NULL, 0, 0);
		break;
	case VHD_FILL:
		place_find(v, s);
		break;
	case VHD_GROWN:
		footer_move(v, s);
		break;
	case VHD_GROWN_FOOTER:
		v->phase = VHD_GROWN_STABLE;
		step(s, IMG_STEP_FLUSH, NULL, 0, 0);
		break;
	case VHD_GROWN_STABLE:
		v->phase = VHD_PLACED;
		step(s, IMG_STEP_ZERO, NULL, VHD_SECTOR, v->old_footer);
		break;
	case VHD_PLACED:
		place_clear(v, s);
		break;
	case VHD_COPY:
		parent_copy(v, s);
		break;
	case VHD_MAP:
		v->phase = VHD_FILLED;
		step(s, IMG_STEP_WRITE, v->ones, v->map_bytes, v->place);
		break;
	case VHD_FILLED:
		place_set(v, s);
		break;
	case VHD_COMMIT:
		v->phase = VHD_COMMIT_TABLE;
		step(s, IMG_STEP_FLUSH, NULL, 0, 0);
		break;
	case VHD_COMMIT_TABLE:
		table_write(v, s);
		break;
	case VHD_END:
		end_write(v, s);
		break;
	case VHD_END_FOOTER:
		v->phase = VHD_END_CUT;
		step(s, IMG_STEP_FLUSH, NULL, 0, 0);
		break;
	case VHD_END_CUT:
		v->phase = VHD_END_STABLE;
		step(s, IMG_STEP_RESIZE, NULL, 0, v->end + VHD_SECTOR);
		break;
	case VHD_END_STABLE:
		v->phase = VHD_IDLE;
		step(s, IMG_STEP_FLUSH, NULL, 0, 0);
		break;
	}
}

int vhd_next(struct img *img, int result, struct img_step *ret_step)
{
	static const enum img_step_kind none = (enum img_step_kind) - 1;
	struct vhd *v = (struct vhd *)img;

	if (v->failed)
		return img_say(img->file, EIO,
			       "an earlier metadata update failed; reopen the image");
	if (result < 0) {
		v->failed = v->phase >= VHD_COMMIT;
		v->phase = VHD_IDLE;
		return result;
	}
	ret_step->kind = none;
	while (ret_step->kind == none)
		advance(v, ret_step);
	return 0;
}
