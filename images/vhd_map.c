/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Where the bytes of a VHD's disk are, from the tables in memory. */
#include "images/vhd_int.h"

/* Bit 7 of byte 0 is the first sector. */
static bool bit(const uint8_t *map, uint64_t i)
{
	return map[i / 8] >> (7 - i % 8) & 1;
}

static void partial_map(const uint8_t *map, uint64_t in, struct img_extent *e)
{
	uint64_t first = in / VHD_SECTOR, i = first;
	uint64_t end = first + (in % VHD_SECTOR + e->len_bytes + VHD_SECTOR - 1) / VHD_SECTOR;

	while (i < end && bit(map, i) == bit(map, first))
		i++;
	e->where = bit(map, first) ? IMG_HERE : IMG_PARENT;
	e->len_bytes = img_min(e->len_bytes, (i - first) * VHD_SECTOR - in % VHD_SECTOR);
}

void vhd_map(const struct img *img, uint64_t offset_bytes, uint64_t len_bytes,
	     struct img_extent *ret_extent)
{
	const struct vhd *v = (const struct vhd *)img;
	bool may = img->flags & IMG_WRITE && !v->failed;
	struct img_extent x = { .where = IMG_HERE,
				.writable = may,
				.file_offset_bytes = offset_bytes,
				.len_bytes = len_bytes };
	uint64_t block, in;

	if (v->unloaded) {
		x.where = IMG_UNLOADED;
		x.writable = false;
	} else if (img->facts.kind != IMG_FIXED) {
		block = offset_bytes / img->facts.block_bytes;
		in = offset_bytes % img->facts.block_bytes;
		x.len_bytes = img_min(len_bytes, img->facts.block_bytes - in);
		x.file_offset_bytes = (uint64_t)v->places[block] * VHD_SECTOR + v->map_bytes + in;
		x.writable = may && v->whole[block];
		if (v->places[block] == VHD_NONE) {
			x.where = img->facts.kind == IMG_DIFFERENCING ? IMG_PARENT : IMG_ZERO;
			x.writable = false;
		} else if (v->maps && v->maps[block]) {
			partial_map(v->maps[block], in, &x);
		}
	}
	*ret_extent = x;
}
