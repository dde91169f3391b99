/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Makes an empty VHDX: headers, log, metadata, block table, each of whole MiB, and for a fixed one
 * all blocks. The file's type is written last: a half-made file is none.
 */
#include <errno.h>

#include "common/cl_types.h"
#include "images/vhdx_int.h"

#define LOG_BYTES     IMG_MIB
#define METADATA_AT   (2 * IMG_MIB)
#define BAT_AT	      (3 * IMG_MIB)
#define BLOCKS_USUAL  (1u << 20) /* more: larger blocks, so that the table stays small */
#define BLOCK_USUAL   (2u << 20)
#define BLOCK_MAX     (256u << 20)
#define ITEM_VIRTUAL  2u
#define ITEM_REQUIRED 4u

struct making {
	struct img_file *file;
	const struct img_make *make;
	uint32_t sector, block;
	uint64_t n_blocks, entries, bat_bytes;
	uint8_t *buf; /* VHDX_REGION_BYTES */
};

static int put(struct making *m, const void *data, size_t len_bytes, uint64_t offset_bytes)
{
	return img_file_write(m->file, data, len_bytes, offset_bytes, "new image");
}

static void guid_text(const uint8_t g[16], char out[VHDX_GUID_TEXT])
{
	static const uint8_t order[16] = { 3, 2, 1, 0, 5, 4, 7, 6, 8, 9, 10, 11, 12, 13, 14, 15 };
	static const char digits[] = "0123456789abcdef";
	char *p = out;

	*p++ = '{';
	for (unsigned i = 0; i < 16; i++) {
		if (i == 4 || i == 6 || i == 8 || i == 10)
			*p++ = '-';
		*p++ = digits[g[order[i]] >> 4];
		*p++ = digits[g[order[i]] & 15];
	}
	*p++ = '}';
	*p = 0;
}

size_t vhdx_locator_encode(const struct img_make *make, uint8_t out[VHDX_LOCATOR_MAX])
{
	char id[VHDX_GUID_TEXT], next[VHDX_GUID_TEXT] = "";
	const char *const pairs[][2] = { { "parent_linkage", id },
					 { "parent_linkage2", next },
					 { "relative_path", make->parent_name },
					 { "absolute_win32_path", make->parent_path } };
	size_t at = 20 + CL_ARRAY_LEN(pairs) * 12;
	unsigned n = 0, paths = 0;

	guid_text(make->parent->id, id);
	if (make->parent_id_next)
		guid_text(make->parent_id_next, next);
	memcpy(out, vhdx_guid_locator, 16);
	for (unsigned i = 0; i < CL_ARRAY_LEN(pairs); i++) {
		uint8_t *e = out + 20 + (size_t)n * 12;

		if (!pairs[i][1] || !pairs[i][1][0])
			continue;
		for (unsigned k = 0; k < 2; k++) {
			size_t len =
				img_text_write(pairs[i][k], out + at, VHDX_LOCATOR_MAX - at, false);

			if (!len)
				return 0;
			img_le_put(e + (size_t)k * 4, 4, at);
			img_le_put(e + 8 + (size_t)k * 2, 2, len);
			at += len;
		}
		paths += i > 1;
		n++;
	}
	img_le_put(out + 18, 2, n);
	return paths ? at : 0;
}

static int metadata_write(struct making *m)
{
	const struct img_make *make = m->make;
	uint8_t *t = m->buf, items[VHDX_LOCATOR_MAX + 64] = { 0 };
	size_t len[VHDX_ITEMS] = { 8, 8, 16, 4, 4, 0 }, at = 0;
	int r;

	img_le_put(items, 4, m->block);
	img_le_put(items + 4, 4,
		   make->kind == IMG_FIXED	    ? 1
		   : make->kind == IMG_DIFFERENCING ? 2
						    : 0);
	img_le_put(items + 8, 8, make->size_bytes);
	m->file->random(items + 16, 16);
	img_le_put(items + 32, 4, m->sector);
	img_le_put(items + 36, 4, 4096);
	if (make->kind == IMG_DIFFERENCING) {
		len[VHDX_ITEM_PARENT] = vhdx_locator_encode(make, items + 40);
		if (!len[VHDX_ITEM_PARENT])
			return img_say(m->file, EINVAL,
				       "the parent's name is missing, too long or not valid UTF-8");
	}
	memset(t, 0, VHDX_TABLE_BYTES);
	memcpy(t, "metadata", 8);
	for (unsigned i = 0; i < VHDX_ITEMS && len[i]; i++) {
		uint8_t *e = t + 32 + (size_t)i * 32;

		memcpy(e, vhdx_guid_items[i], 16);
		img_le_put(e + 16, 4, VHDX_TABLE_BYTES + at);
		img_le_put(e + 20, 4, len[i]);
		img_le_put(e + 24, 4,
			   ITEM_REQUIRED |
				   (i >= VHDX_ITEM_SIZE && i <= VHDX_ITEM_PHYSICAL ? ITEM_VIRTUAL
										   : 0));
		img_le_put(t + 10, 2, i + 1);
		at += len[i];
	}
	r = put(m, t, VHDX_TABLE_BYTES, METADATA_AT);
	return r < 0 ? r : put(m, items, sizeof(items), METADATA_AT + VHDX_TABLE_BYTES);
}

static int regions_write(struct making *m)
{
	uint8_t *t = m->buf;
	int r;

	memset(t, 0, VHDX_REGION_BYTES);
	memcpy(t, "regi", 4);
	img_le_put(t + 8, 4, 2);
	memcpy(t + 16, vhdx_guid_bat, 16);
	img_le_put(t + 32, 8, BAT_AT);
	img_le_put(t + 40, 4, m->bat_bytes);
	img_le_put(t + 44, 4, 1);
	memcpy(t + 48, vhdx_guid_metadata, 16);
	img_le_put(t + 64, 8, METADATA_AT);
	img_le_put(t + 72, 4, IMG_MIB);
	img_le_put(t + 76, 4, 1);
	img_le_put(t + 4, 4, cl_crc32c(0, t, VHDX_REGION_BYTES));
	r = put(m, t, VHDX_REGION_BYTES, VHDX_REGION_OFFSET);
	return r < 0 ? r : put(m, t, VHDX_REGION_BYTES, VHDX_REGION_OFFSET + VHDX_REGION_BYTES);
}

/* A fixed image has its blocks one after the other. */
static int bat_write(struct making *m)
{
	uint64_t ratio = VHDX_CHUNK_SECTORS * m->sector / m->block, first = BAT_AT + m->bat_bytes;
	int r = 0;

	for (uint64_t at = 0, i = 0, block = 0; at < m->bat_bytes && r == 0;
	     at += VHDX_REGION_BYTES) {
		memset(m->buf, 0, VHDX_REGION_BYTES);
		for (unsigned k = 0; m->make->kind == IMG_FIXED && k < VHDX_REGION_BYTES / 8;
		     k++, i++) {
			if (block == m->n_blocks || i % (ratio + 1) == ratio)
				continue;
			img_le_put(m->buf + (size_t)k * 8, 8,
				   (first + block++ * m->block) | VHDX_PRESENT);
		}
		r = put(m, m->buf, VHDX_REGION_BYTES, BAT_AT + at);
	}
	return r;
}

static int headers_write(struct making *m)
{
	static const char creator[] = "Holdfast";
	struct vhdx_header h = { .log_bytes = LOG_BYTES, .log_offset = IMG_MIB };
	uint8_t *t = m->buf;
	int r = 0;

	m->file->random(h.file_write, 16);
	m->file->random(h.data_write, 16);
	if (m->make->zeroed && m->make->kind != IMG_FIXED)
		vhdx_reserve_note(&h, (BAT_AT + m->bat_bytes) / IMG_MIB);
	if (m->make->id)
		memcpy(h.data_write, m->make->id, 16);
	for (unsigned i = 0; i < 2 && r == 0; i++) {
		h.sequence = i;
		vhdx_header_encode(&h, t);
		r = put(m, t, VHDX_SECTOR, VHDX_HEADER_OFFSET * (1ull + i));
	}
	r = r < 0 ? r : img_file_flush(m->file);
	memset(t, 0, VHDX_HEADER_OFFSET);
	memcpy(t, "vhdxfile", 8);
	(void)img_text_write(creator, t + 8, 512, false);
	r = r < 0 ? r : put(m, t, VHDX_HEADER_OFFSET, 0);
	return r < 0 ? r : img_file_flush(m->file);
}

static int sizes_check(struct making *m)
{
	const struct img_make *make = m->make;

	m->sector = make->sector_bytes ? make->sector_bytes : 512;
	m->block = make->block_bytes ? make->block_bytes : BLOCK_USUAL;
	while (!make->block_bytes && make->size_bytes / m->block > BLOCKS_USUAL &&
	       m->block < BLOCK_MAX)
		m->block *= 2;
	if ((m->sector != 512 && m->sector != 4096) || !make->size_bytes ||
	    make->size_bytes % m->sector || make->size_bytes > VHDX_SIZE_MAX ||
	    m->block < IMG_MIB || m->block > BLOCK_MAX || m->block & (m->block - 1))
		return img_say(m->file, EINVAL,
			       "a VHDX of %llu bytes, sectors of %u, blocks of %u; allowed: whole "
			       "sectors up to 64 TiB, 512 or 4096, "
			       "a power of 2 from 1 to 256 MiB",
			       (unsigned long long)make->size_bytes, m->sector, m->block);
	return 0;
}

int img_vhdx_create(struct img_file *file, const struct img_make *make)
{
	struct making m = { .file = file, .make = make };
	uint64_t ratio, end;
	int r = sizes_check(&m);

	if (r < 0)
		return r;
	m.n_blocks = (make->size_bytes + m.block - 1) / m.block;
	ratio = VHDX_CHUNK_SECTORS * m.sector / m.block;
	/* Room for the maps of sectors too, as if it had a parent. */
	m.entries = (m.n_blocks + ratio - 1) / ratio * (ratio + 1);
	m.bat_bytes = img_round_up(m.entries * 8, IMG_MIB);
	end = BAT_AT + m.bat_bytes + (make->kind == IMG_FIXED ? m.n_blocks * m.block : 0);
	if (file->size_bytes < end)
		r = img_file_resize(file, end);
	m.buf = r < 0 ? NULL : img_alloc(file, 1, VHDX_REGION_BYTES);
	if (!m.buf)
		return r < 0 ? r : -ENOMEM;
	r = metadata_write(&m);
	r = r < 0 ? r : regions_write(&m);
	if (r == 0 && (make->kind == IMG_FIXED || !make->zeroed))
		r = bat_write(&m);
	r = r < 0 ? r : headers_write(&m);
	file->free(m.buf);
	return r;
}
