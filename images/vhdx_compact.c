/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Moves the last blocks of a VHDX into its gaps, so that the file can be truncated. A block is
 * copied before the table names its new place, and the old place stays intact until a commit.
 */
#include <assert.h>

#include "images/vhdx_int.h"

#define GAPS_SHARE 20u /* blocks move when gaps exceed a twentieth of the space in use */

static struct vhdx *vhdx_of(struct img *img)
{
	assert(img->facts.format == IMG_VHDX && img->flags & IMG_WRITE);
	return (struct vhdx *)img;
}

bool img_has_gaps(const struct img *img)
{
	const uint64_t used = img_space_taken_count(&((const struct vhdx *)img)->space) * IMG_MIB;
	const uint64_t gaps = img_end_bytes(img) - used;

	return gaps >= IMG_COMPACT_GAIN_BYTES && gaps >= used / GAPS_SHARE;
}

static bool move_begin(struct vhdx *v, uint64_t block)
{
	uint64_t entry = v->bat[vhdx_index(v, block)], units = v->img.facts.block_bytes / IMG_MIB;

	if ((entry & 7) < VHDX_PRESENT || (entry >> 20) < v->move_from ||
	    (entry >> 20) + units > v->space.n)
		return false;
	v->place = img_space_find(&v->space, units);
	if (v->place >= entry >> 20) {
		v->move_from = v->place; /* no earlier block has a gap before it either */
		return false;
	}
	(void)img_space_take(&v->space, v->place, units);
	v->block = block;
	v->copy.done_bytes = v->copy.piece_bytes = 0;
	v->phase = VHDX_MOVE;
	return true;
}

bool img_move(struct img *img, uint64_t *ret_offset_bytes)
{
	struct vhdx *v = vhdx_of(img);

	if (!v->copy.buf)
		v->copy.buf = img_alloc(img->file, 1, IMG_COPY_BYTES);
	if (!v->copy.buf || v->failed || img->facts.kind == IMG_FIXED)
		return false;
	if (!v->move_next)
		v->move_from = img_space_end(&v->space) - img_space_free_count(&v->space);
	while (v->move_next < v->n_blocks) {
		if (!move_begin(v, v->move_next++))
			continue;
		*ret_offset_bytes = v->block * img->facts.block_bytes;
		return true;
	}
	v->move_next = 0;
	return false;
}

void vhdx_move_next(struct vhdx *v, struct img_step *ret_step)
{
	uint64_t entry = v->bat[vhdx_index(v, v->block)], block_bytes = v->img.facts.block_bytes;
	struct img_copy *c = &v->copy;

	if (c->piece_bytes) {
		*ret_step = (struct img_step){ IMG_STEP_WRITE, c->buf,
					       v->place * IMG_MIB + c->done_bytes, c->piece_bytes };
		c->done_bytes += c->piece_bytes;
		c->piece_bytes = 0;
	} else if (c->done_bytes < block_bytes) {
		c->piece_bytes = IMG_COPY_BYTES;
		*ret_step =
			(struct img_step){ IMG_STEP_READ, c->buf,
					   (entry >> 20 << 20) + c->done_bytes, c->piece_bytes };
	} else {
		img_space_give_up(&v->space, entry >> 20, block_bytes / IMG_MIB);
		vhdx_entry_set(v, v->block, v->place << 20 | (entry & 7));
		v->phase = VHDX_IDLE;
	}
}

uint64_t img_end_bytes(const struct img *img)
{
	return img_space_end(&((const struct vhdx *)img)->space) * IMG_MIB;
}

void img_trim(struct img *img, uint64_t size_bytes)
{
	struct vhdx *v = vhdx_of(img);

	assert(size_bytes % IMG_MIB == 0 && size_bytes >= img_end_bytes(img) &&
	       size_bytes <= img->file->size_bytes);
	v->trim_bytes = size_bytes;
	v->space.n = img_min(v->space.n, size_bytes / IMG_MIB);
	/* A file shorter than the last log entry says counts as damaged, so one more entry is
	 * needed. */
	v->dirty[0] = 1;
	vhdx_commit(img, false);
}

void img_truncated(struct img *img, uint64_t size_bytes)
{
	struct vhdx *v = vhdx_of(img);

	v->fresh = img_min(v->fresh, size_bytes / IMG_MIB);
}
