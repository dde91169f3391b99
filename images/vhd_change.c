/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Changes what a VHD says of itself: the disk's size, and where its parent is.  The new header, and
 * a table that has to be larger, are written behind everything else.  The footer at the new end
 * then names them: one sector, which is the old or the new one.  Blocking, and the image is over
 * afterwards.
 */
#include <errno.h>

#include "images/vhd_int.h"

/* What was the footer, or an end that was cut, is part of the disk now. */
static int fixed_resize(struct vhd *v, uint64_t size_bytes)
{
	struct img_file *f = v->img.file;
	uint64_t old = v->footer_offset;
	uint8_t footer[VHD_SECTOR];
	int r = 0;

	v->footer.size_bytes = size_bytes;
	vhd_footer_encode(&v->footer, footer);
	if (size_bytes > old)
		r = f->resize(f, size_bytes + VHD_SECTOR);
	r = r < 0 ? r : img_file_write(f, footer, VHD_SECTOR, size_bytes, "footer");
	r = r < 0 ? r : img_file_flush(f);
	if (r == 0)
		r = size_bytes > old ? f->zero(f, VHD_SECTOR, old)
				     : f->resize(f, size_bytes + VHD_SECTOR);
	return r < 0 ? r : img_file_flush(f);
}

/* Writes the table with that many entries, the header behind it, and the footers. */
static int tables_write(struct vhd *v, const struct img_make *make, uint64_t blocks)
{
	struct img_file *f = v->img.file;
	uint64_t table = img_round_up(v->end, VHD_SECTOR),
		 bytes = img_round_up(blocks * 4, VHD_SECTOR);
	uint64_t header = table + bytes, end = header + VHD_HEADER_BYTES + VHD_LOCATORS_BYTES;
	uint8_t footer[VHD_SECTOR];
	int r = img_file_resize(f, end + VHD_SECTOR);

	for (uint64_t at = 0; at < bytes && r == 0; at += VHD_SECTOR) {
		for (unsigned i = 0; i < VHD_PAGE_ENTRIES; i++) {
			uint64_t b = at / 4 + i;

			img_be_put(footer + (size_t)i * 4, 4,
				   b < blocks && b < v->img.facts.blocks ? v->places[b] : VHD_NONE);
		}
		r = img_file_write(f, footer, VHD_SECTOR, table + at, "block table");
	}
	r = r < 0 ? r : vhd_header_write(f, make, table, header, header + VHD_HEADER_BYTES);
	r = r < 0 ? r : img_file_flush(f);
	v->footer.header_offset = header;
	v->footer.size_bytes = make->size_bytes;
	vhd_footer_encode(&v->footer, footer);
	r = r < 0 ? r : img_file_write(f, footer, VHD_SECTOR, end, "footer");
	r = r < 0 ? r : img_file_flush(f);
	r = r < 0 ? r : img_file_write(f, footer, VHD_SECTOR, 0, "footer");
	return r < 0 ? r : img_file_flush(f);
}

static struct img_make as_it_is(const struct img *img, struct img_facts *parent)
{
	const struct img_facts *f = &img->facts;

	memcpy(parent->id, f->parent_id, IMG_GUID_BYTES);
	return (struct img_make){ .format = IMG_VHD,
				  .kind = f->kind,
				  .size_bytes = f->size_bytes,
				  .block_bytes = f->block_bytes,
				  .parent = parent,
				  .parent_name = f->parent_name,
				  .parent_path = f->parent_path,
				  .parent_time_s = f->parent_time_s };
}

int vhd_resize(struct img *img, uint64_t size_bytes)
{
	struct vhd *v = (struct vhd *)img;
	struct img_facts *f = &img->facts, parent = { 0 };
	struct img_make make = as_it_is(img, &parent);
	uint64_t last = f->blocks - 1,
		 in = f->kind == IMG_FIXED ? 0 : f->size_bytes % f->block_bytes;
	int r = 0;

	if (!size_bytes || size_bytes % VHD_SECTOR || size_bytes > VHD_SIZE_MAX ||
	    !img->file->resize)
		return img_say(
			img->file, EINVAL,
			"a VHD of %llu bytes; allowed: whole sectors up to 2040 GiB, in a file",
			(unsigned long long)size_bytes);
	if (f->kind == IMG_FIXED)
		return fixed_resize(v, size_bytes);
	if (f->kind == IMG_DIFFERENCING && size_bytes < f->size_bytes)
		return img_say(img->file, EINVAL, "a differencing disk cannot shrink");
	if (size_bytes > f->size_bytes && in && v->places[last] != VHD_NONE)
		r = img->file->zero(img->file, f->block_bytes - in,
				    (uint64_t)v->places[last] * VHD_SECTOR + v->map_bytes + in);
	make.size_bytes = size_bytes;
	return r < 0 ? r
		     : tables_write(v, &make, (size_bytes + f->block_bytes - 1) / f->block_bytes);
}

int vhd_parent_note(struct img *img, const struct img_make *make)
{
	struct img_facts parent = { 0 };
	struct img_make full = as_it_is(img, &parent);

	full.parent = make->parent;
	full.parent_name = make->parent_name;
	full.parent_path = make->parent_path;
	full.parent_time_s = make->parent_time_s;
	return tables_write((struct vhd *)img, &full, img->facts.blocks);
}
