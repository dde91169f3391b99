/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Where the disk's bytes are, from the tables in memory ([MS-VHDX] 2.4, 2.5), and the names of its
 * parts. */
#include "images/vhdx_int.h"

/* Binary form: the first three parts are little-endian. */
const uint8_t vhdx_guid_bat[16] = { 0x66, 0x77, 0xc2, 0x2d, 0x23, 0xf6, 0x00, 0x42,
				    0x9d, 0x64, 0x11, 0x5e, 0x9b, 0xfd, 0x4a, 0x08 };
const uint8_t vhdx_guid_metadata[16] = { 0x06, 0xa2, 0x7c, 0x8b, 0x90, 0x47, 0x9a, 0x4b,
					 0xb8, 0xfe, 0x57, 0x5f, 0x05, 0x0f, 0x88, 0x6e };
const uint8_t vhdx_guid_locator[16] = { 0xb7, 0xef, 0x4a, 0xb0, 0x9e, 0xd1, 0x81, 0x4a,
					0xb7, 0x89, 0x25, 0xb8, 0xe9, 0x44, 0x59, 0x13 };
const uint8_t vhdx_guid_items[VHDX_ITEMS][16] = {
	{ 0x37, 0x67, 0xa1, 0xca, 0x36, 0xfa, 0x43, 0x4d, 0xb3, 0xb6, 0x33, 0xf0, 0xaa, 0x44, 0xe7,
	  0x6b },
	{ 0x24, 0x42, 0xa5, 0x2f, 0x1b, 0xcd, 0x76, 0x48, 0xb2, 0x11, 0x5d, 0xbe, 0xd8, 0x3b, 0xf4,
	  0xb8 },
	{ 0xab, 0x12, 0xca, 0xbe, 0xe6, 0xb2, 0x23, 0x45, 0x93, 0xef, 0xc3, 0x09, 0xe0, 0x00, 0xc7,
	  0x46 },
	{ 0x1d, 0xbf, 0x41, 0x81, 0x6f, 0xa9, 0x09, 0x47, 0xba, 0x47, 0xf2, 0x33, 0xa8, 0xfa, 0xab,
	  0x5f },
	{ 0xc7, 0x48, 0xa3, 0xcd, 0x5d, 0x44, 0x71, 0x44, 0x9c, 0xc9, 0xe9, 0x88, 0x52, 0x51, 0xc5,
	  0x56 },
	{ 0x2d, 0x5f, 0xd3, 0xa8, 0x0b, 0xb3, 0x4d, 0x45, 0xab, 0xf7, 0xd3, 0xd8, 0x48, 0x34, 0xab,
	  0x0c },
};

static bool bit(const uint8_t *map, uint64_t i)
{
	return map[i / 8] >> (i % 8) & 1;
}

/* A block of which some sectors are here and the others in the parent: the run of the same kind. */
static void partial_map(const struct vhdx *v, uint64_t offset, uint64_t len, struct img_extent *e)
{
	uint32_t sector = v->img.facts.sector_bytes;
	const uint8_t *map = vhdx_bitmap(v, offset);
	uint64_t first = offset / sector % VHDX_WINDOW_SECTORS, i = first;
	uint64_t end = first + (offset % sector + len + sector - 1) / sector;

	e->where = IMG_UNLOADED;
	if (!map)
		return;
	while (i < end && bit(map, i) == bit(map, first))
		i++;
	e->where = bit(map, first) ? IMG_HERE : IMG_PARENT;
	e->len_bytes = img_min(len, (i - first) * sector - offset % sector);
}

void vhdx_map(const struct img *img, uint64_t offset_bytes, uint64_t len_bytes,
	      struct img_extent *ret_extent)
{
	const struct vhdx *v = (const struct vhdx *)img;
	uint64_t block = offset_bytes / img->facts.block_bytes,
		 in = offset_bytes % img->facts.block_bytes;
	const uint64_t *entry = vhdx_entries(v, vhdx_index(v, block));
	uint64_t e = entry ? *entry : 0, state = e & 7;
	struct img_extent x = { .where = IMG_ZERO,
				.len_bytes = img_min(len_bytes, img->facts.block_bytes - in) };

	x.file_offset_bytes = (e >> 20 << 20) + in;
	if (!entry) {
		x.where = IMG_UNLOADED;
	} else if (state == VHDX_ABSENT && img->facts.kind == IMG_DIFFERENCING) {
		x.where = IMG_PARENT;
	} else if (state == VHDX_PRESENT) {
		x.where = IMG_HERE;
		x.writable = img->flags & IMG_WRITE && !v->failed;
	} else if (state == VHDX_PARTIAL) {
		partial_map(v, offset_bytes, x.len_bytes, &x);
	}
	*ret_extent = x;
}
