/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Makes an empty VHD: footer, header, block table, the parent's names, footer.  The one at the end
 * is written last. */
#include <errno.h>

#include "images/vhd_int.h"

#define BLOCK_USUAL (2u << 20)
#define TABLE_AT    2048u
#define NAME_BYTES  512u

/* A locator's entry, and its text behind the table. */
static int locator_write(struct img_file *file, uint8_t *header, unsigned i, const char *code,
			 const char *name, uint64_t offset_bytes)
{
	uint8_t text[(VHD_LOCATORS_BYTES / 2)] = { 0 }, *e = header + 576 + (size_t)i * 24;
	size_t len = img_text_write(name, text, sizeof(text), false);

	if (!len)
		return img_say(file, EINVAL, "the parent's name is too long or not valid UTF-8");
	memcpy(e, code, 4);
	img_be_put(e + 4, 4, (VHD_LOCATORS_BYTES / 2));
	img_be_put(e + 8, 4, len);
	img_be_put(e + 16, 8, offset_bytes);
	return img_file_write(file, text, sizeof(text), offset_bytes, "new image");
}

static int parent_write(struct img_file *file, const struct img_make *make, uint8_t *header,
			uint64_t offset_bytes)
{
	const char *name = make->parent_name && make->parent_name[0] ? make->parent_name
								     : make->parent_path,
		   *base = name;
	int r = name && name[0] ? 0 : img_say(file, EINVAL, "the parent's name is missing");

	if (r < 0)
		return r;
	for (const char *p = name; *p; p++)
		if (*p == '/')
			base = p + 1;
	memcpy(header + 40, make->parent->id, 16);
	img_be_put(header + 56, 4, make->parent_time_s - VHD_SINCE_2000_S);
	(void)img_text_write(base, header + 64, NAME_BYTES - 2, true);
	if (make->parent_name && make->parent_name[0])
		r = locator_write(file, header, 0, "W2ru", make->parent_name, offset_bytes);
	if (r == 0 && make->parent_path && make->parent_path[0])
		r = locator_write(file, header, 1, "W2ku", make->parent_path,
				  offset_bytes + (VHD_LOCATORS_BYTES / 2));
	return r;
}

int vhd_header_write(struct img_file *file, const struct img_make *make, uint64_t table_offset,
		     uint64_t header_offset, uint64_t names_offset)
{
	uint8_t header[VHD_HEADER_BYTES] = { 0 };
	uint32_t block = make->block_bytes ? make->block_bytes : BLOCK_USUAL;
	int r = 0;

	memcpy(header, "cxsparse", 8);
	memset(header + 8, 0xff, 8);
	img_be_put(header + 16, 8, table_offset);
	img_be_put(header + 24, 4, 0x10000);
	img_be_put(header + 28, 4, (make->size_bytes + block - 1) / block);
	img_be_put(header + 32, 4, block);
	if (make->kind == IMG_DIFFERENCING)
		r = parent_write(file, make, header, names_offset);
	img_be_put(header + 36, 4, vhd_checksum(header, sizeof(header), 36));
	return r < 0 ? r : img_file_write(file, header, sizeof(header), header_offset, "header");
}

static int table_write(struct img_file *file, const struct img_make *make, uint64_t table_bytes)
{
	uint8_t none[VHD_SECTOR];
	int r = 0;

	memset(none, 0xff, sizeof(none));
	for (uint64_t at = 0; at < table_bytes && r == 0; at += VHD_SECTOR)
		r = img_file_write(file, none, VHD_SECTOR, TABLE_AT + at, "block table");
	return r < 0 ? r
		     : vhd_header_write(file, make, TABLE_AT, VHD_SECTOR, TABLE_AT + table_bytes);
}

int img_vhd_create(struct img_file *file, const struct img_make *make)
{
	uint32_t block = make->block_bytes ? make->block_bytes : BLOCK_USUAL;
	uint64_t table = img_round_up((make->size_bytes + block - 1) / block * 4, VHD_SECTOR), end;
	bool fixed = make->kind == IMG_FIXED;
	struct vhd_footer f = { .header_offset = fixed ? ~0ull : VHD_SECTOR,
				.size_bytes = make->size_bytes,
				.type = fixed			    ? 2
					: make->kind == IMG_DYNAMIC ? 3
								    : 4,
				.time_s = make->time_s - VHD_SINCE_2000_S };
	uint8_t footer[VHD_SECTOR];
	int r = 0;

	if ((make->sector_bytes && make->sector_bytes != VHD_SECTOR) || !make->size_bytes ||
	    make->size_bytes % VHD_SECTOR || make->size_bytes > VHD_SIZE_MAX ||
	    block < (512u << 10) || block > (256u << 20) || block & (block - 1))
		return img_say(file, EINVAL,
			       "a VHD of %llu bytes, sectors of %u, blocks of %u; allowed: whole "
			       "sectors of 512 up to 2040 GiB, a power of 2 from 512 KiB to 256 "
			       "MiB; VHDX has higher limits",
			       (unsigned long long)make->size_bytes, make->sector_bytes, block);
	end = fixed ? make->size_bytes
		    : TABLE_AT + table + (make->kind == IMG_DIFFERENCING ? VHD_LOCATORS_BYTES : 0);
	if (file->size_bytes < end + VHD_SECTOR)
		r = img_file_resize(file, end + VHD_SECTOR);
	file->random(f.id, sizeof(f.id));
	if (make->id)
		memcpy(f.id, make->id, sizeof(f.id));
	vhd_footer_encode(&f, footer);
	if (!fixed) {
		r = r < 0 ? r : table_write(file, make, table);
		r = r < 0 ? r : img_file_write(file, footer, sizeof(footer), 0, "new image");
		r = r < 0 ? r : img_file_flush(file);
	}
	r = r < 0 ? r
		  : img_file_write(file, footer, sizeof(footer),
				   file->size_bytes / VHD_SECTOR * VHD_SECTOR - VHD_SECTOR,
				   "new image");
	return r < 0 ? r : img_file_flush(file);
}
