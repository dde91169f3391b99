/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What thin images have in common: freeing blocks, and returning their space. See image.h. */
#include <assert.h>
#include <errno.h>

#include "images/image_int.h"

#define GAPS_SHARE 20u /* blocks move when gaps exceed a twentieth of the space in use */

bool img_is_thin(const struct img *img)
{
	return img->ops->drop && img->facts.kind != IMG_FIXED;
}

int img_drop(struct img *img, uint64_t offset_bytes, uint64_t len_bytes, enum img_where to,
	     uint64_t *ret_bytes)
{
	*ret_bytes = 0;
	if (!(img->flags & IMG_WRITE))
		return img_say(img->file, EROFS, "the image is not open for writing");
	if (!img_is_thin(img) || offset_bytes % img->facts.block_bytes)
		return 0;
	if (offset_bytes + len_bytes < img->facts.size_bytes)
		len_bytes -= len_bytes % img->facts.block_bytes;
	return len_bytes ? img->ops->drop(img, offset_bytes, len_bytes, to, ret_bytes) : 0;
}

static int range_drop(struct img *img, uint64_t offset, uint64_t len, enum img_where to,
		      uint64_t *ret_bytes)
{
	int r = 0;

	for (*ret_bytes = 0; *ret_bytes < len && r == 0;) {
		const uint64_t at = offset + *ret_bytes;
		uint64_t piece = 0;

		r = img_tables_load(img, at, true);
		r = r < 0 ? r : img_drop(img, at, len - *ret_bytes, to, &piece);
		if (r == -EAGAIN) {
			img_fill(img, at);
			r = img_run(img);
		} else if (!piece) {
			break;
		}
		*ret_bytes += piece;
	}
	return r;
}

uint64_t img_discard(struct img *img, uint64_t offset_bytes, uint64_t len_bytes)
{
	uint64_t done;

	(void)range_drop(img, offset_bytes, len_bytes, IMG_ZERO, &done);
	return done;
}

int img_forget_range(struct img *img, uint64_t offset_bytes, uint64_t len_bytes)
{
	uint64_t done;

	return range_drop(img, offset_bytes, len_bytes, IMG_PARENT, &done);
}

void img_forget(struct img *img)
{
	img->error = img_forget_range(img, 0, img->facts.size_bytes);
}

uint64_t img_end_bytes(const struct img *img)
{
	return img->space ? img->space->end * img->space->unit_bytes : img->file->size_bytes;
}

uint64_t img_taken_bytes(const struct img *img)
{
	return img_end_bytes(img) - (img->space ? img->space->gaps * img->space->unit_bytes : 0);
}

bool img_has_gaps(const struct img *img)
{
	const uint64_t end = img_end_bytes(img);
	const uint64_t used =
		img->space ? img_space_taken_count(img->space) * img->space->unit_bytes : end;

	return end - used >= IMG_COMPACT_GAIN_BYTES && end - used >= used / GAPS_SHARE;
}

bool img_move(struct img *img, uint64_t *ret_offset_bytes)
{
	assert(img->flags & IMG_WRITE);
	img->move_bytes = 0;
	return img_is_thin(img) && img->space && img->ops->move(img, ret_offset_bytes);
}

uint64_t img_move_bytes(const struct img *img)
{
	return img->move_bytes;
}

void img_trim(struct img *img, uint64_t size_bytes)
{
	assert(img->flags & IMG_WRITE && img->space);
	assert(size_bytes % IMG_MIB == 0 && size_bytes >= img_end_bytes(img) &&
	       size_bytes <= img->file->size_bytes);
	img->space->n = img_min(img->space->n, size_bytes / img->space->unit_bytes);
	img->ops->trim(img, size_bytes);
}

void img_truncated(struct img *img, uint64_t size_bytes)
{
	img->ops->truncated(img, size_bytes);
}
