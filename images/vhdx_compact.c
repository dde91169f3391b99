/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Moves the last blocks of a VHDX into its gaps, so that the file can be truncated. A block is
 * copied before the table names its new place, and the old place stays intact until a commit.
 */
#include "images/vhdx_int.h"

static bool move_begin(struct vhdx *v, uint64_t block)
{
	uint64_t entry = vhdx_entry(v, block), units = v->img.facts.block_bytes / IMG_MIB;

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

bool vhdx_move(struct img *img, uint64_t *ret_offset_bytes)
{
	struct vhdx *v = (struct vhdx *)img;

	if (!v->copy.buf)
		v->copy.buf = img_alloc(img->file, 1, IMG_COPY_BYTES);
	if (!v->copy.buf || v->failed)
		return false;
	if (!v->move_next)
		v->move_from = v->space.end - v->space.gaps;
	while (v->move_next < v->n_blocks) {
		if (!move_begin(v, v->move_next++))
			continue;
		*ret_offset_bytes = v->block * img->facts.block_bytes;
		img->move_bytes = img->facts.block_bytes;
		return true;
	}
	v->move_next = 0;
	return false;
}

void vhdx_move_next(struct vhdx *v, struct img_step *ret_step)
{
	uint64_t entry = vhdx_entry(v, v->block), block_bytes = v->img.facts.block_bytes;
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

void vhdx_trim(struct img *img, uint64_t size_bytes)
{
	struct vhdx *v = (struct vhdx *)img;

	v->trim_bytes = size_bytes;
	/* A file shorter than the last log entry says counts as damaged, so one more entry is
	 * needed. */
	v->dirty[0] = 1;
	vhdx_commit(img, false);
}

void vhdx_truncated(struct img *img, uint64_t size_bytes)
{
	struct vhdx *v = (struct vhdx *)img;

	v->fresh = img_min(v->fresh, size_bytes / IMG_MIB);
}
