/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See partitions.h. The offsets are those of the UEFI specification, chapter 5. */
#include <errno.h>
#include <string.h>
#include <zlib.h>

#include "images/bytes.h"
#include "images/partitions.h"

enum { MBR_ENTRIES = 446, MBR_ENTRY = 16, MBR_MAGIC = 510, MBR_PROTECTIVE = 0xee };
enum { MBR_EFI_SYSTEM = 0xef };
enum {
	ENTRY_TYPE = 4,
	ENTRY_FIRST = 8,
	ENTRY_COUNT = 12,
	GPT_ENTRY_FIRST = 32,
	GPT_ENTRY_LAST = 40,
	GPT_ENTRY_MIN = 128
};
enum {
	GPT_SIZE = 12,
	GPT_CRC = 16,
	GPT_SELF = 24,
	GPT_OTHER = 32,
	GPT_FIRST_USABLE = 40,
	GPT_LAST_USABLE = 48,
	GPT_ENTRIES = 72,
	GPT_ENTRY_COUNT = 80,
	GPT_ENTRY_BYTES = 84,
	GPT_ENTRIES_CRC = 88,
	GPT_SIZE_MIN = 92,
};

struct table {
	uint8_t mbr[4096], header[4096], entries[128u << 10];
	uint8_t *protective; /* the MBR's entry for a GPT, or NULL */
	uint64_t entry_sectors, end_sector;
};

static uint32_t header_seal(uint8_t *header)
{
	img_le_put(header + GPT_CRC, 4, 0);
	img_le_put(header + GPT_CRC, 4, crc32(0, header, (unsigned)img_le(header + GPT_SIZE, 4)));
	return (uint32_t)img_le(header + GPT_CRC, 4);
}

static void end_raise(struct table *t, uint64_t sector)
{
	t->end_sector = sector > t->end_sector ? sector : t->end_sector;
}

static int gpt_read(struct img *img, unsigned sector, struct table *t)
{
	static const uint8_t unused[16];
	const uint8_t *h = t->header;
	uint64_t sectors = img_facts(img)->size_bytes / sector, first = img_le(h + GPT_ENTRIES, 8);
	uint64_t step = img_le(h + GPT_ENTRY_BYTES, 4),
		 bytes = step * img_le(h + GPT_ENTRY_COUNT, 4);
	uint64_t crc = img_le(h + GPT_CRC, 4), size = img_le(h + GPT_SIZE, 4);
	int r;

	t->entry_sectors = (bytes + sector - 1) / sector;
	if (memcmp(h, "EFI PART", 8) != 0 || size < GPT_SIZE_MIN || size > sector ||
	    header_seal(t->header) != crc || step < GPT_ENTRY_MIN || !bytes ||
	    bytes > sizeof(t->entries) || first >= sectors || first + t->entry_sectors > sectors ||
	    img_le(h + GPT_FIRST_USABLE, 8) >= sectors)
		return -ENOENT;
	r = img_read(img, t->entries, t->entry_sectors * sector, first * sector);
	if (r < 0 || crc32(0, t->entries, (unsigned)bytes) != img_le(h + GPT_ENTRIES_CRC, 4))
		return r < 0 ? r : -ENOENT;
	end_raise(t, first + t->entry_sectors);
	end_raise(t, img_le(h + GPT_FIRST_USABLE, 8) + 1);
	for (const uint8_t *e = t->entries; e < t->entries + bytes; e += step)
		if (memcmp(e, unused, sizeof(unused)) != 0)
			end_raise(t, img_min(img_le(e + GPT_ENTRY_LAST, 8), sectors) + 1);
	t->end_sector += t->entry_sectors + 1;
	return 0;
}

static int table_read(struct img *img, unsigned sector, struct table *t)
{
	int r;

	if (sector != 512 && sector != 4096)
		return -EINVAL;
	if (img_facts(img)->size_bytes < 2ull * sector)
		return -ENOENT;
	r = img_read(img, t->mbr, sector, 0);
	r = r < 0 ? r : img_read(img, t->header, sector, sector);
	if (r < 0 || img_le(t->mbr + MBR_MAGIC, 2) != 0xaa55)
		return r < 0 ? r : -ENOENT;
	for (uint8_t *e = t->mbr + MBR_ENTRIES; e < t->mbr + MBR_MAGIC; e += MBR_ENTRY) {
		/* The boot sector of a file system; or a Windows dynamic disk, with metadata at its
		 * end. */
		if (e[0] & 0x7f || e[ENTRY_TYPE] == 0x42)
			return -ENOENT;
		if (e[ENTRY_TYPE] == MBR_PROTECTIVE)
			t->protective = e;
		else if (img_le(e + ENTRY_COUNT, 4))
			end_raise(t, img_le(e + ENTRY_FIRST, 4) + img_le(e + ENTRY_COUNT, 4));
	}
	if (t->protective)
		return gpt_read(img, sector, t);
	return t->end_sector ? 0 : -ENOENT;
}

int img_partitions_end(struct img *img, unsigned sector_bytes, uint64_t *ret_bytes)
{
	struct table table = { 0 }, *t = &table;
	int r = table_read(img, sector_bytes, t);

	*ret_bytes = r < 0 ? 0 : t->end_sector * sector_bytes;
	return r;
}

int img_partitions_efi(struct img *img, unsigned sector_bytes, uint64_t *ret_offset_bytes)
{
	static const char type[] =
		"\x28\x73\x2a\xc1\x1f\xf8\xd2\x11\xba\x4b\x00\xa0\xc9\x3e\xc9\x3b";
	struct table table = { 0 }, *t = &table;
	const int r = table_read(img, sector_bytes, t);
	const uint64_t count = t->protective ? img_le(t->header + GPT_ENTRY_COUNT, 4) : 4;
	uint64_t first = 0;

	for (uint64_t i = 0; r == 0 && i < count && !first; i++) {
		const uint8_t *e = t->protective
					   ? t->entries + i * img_le(t->header + GPT_ENTRY_BYTES, 4)
					   : t->mbr + MBR_ENTRIES + i * MBR_ENTRY;

		if (t->protective && memcmp(e, type, sizeof(type) - 1) == 0)
			first = img_le(e + GPT_ENTRY_FIRST, 8);
		else if (!t->protective && e[ENTRY_TYPE] == MBR_EFI_SYSTEM)
			first = img_le(e + ENTRY_FIRST, 4);
	}
	*ret_offset_bytes = first * sector_bytes;
	if (r < 0)
		return r;
	return first && first < img_facts(img)->size_bytes / sector_bytes ? 0 : -ENOENT;
}

static int header_write(struct img *img, unsigned sector, uint8_t *header, uint64_t self,
			uint64_t other, uint64_t entries)
{
	int r;

	img_le_put(header + GPT_SELF, 8, self);
	img_le_put(header + GPT_OTHER, 8, other);
	img_le_put(header + GPT_ENTRIES, 8, entries);
	(void)header_seal(header);
	r = img_write(img, header, sector, self * sector);
	if (r < 0)
		return r;
	img_commit(img);
	return img_run(img);
}

int img_partitions_fit(struct img *img, unsigned sector_bytes, uint64_t size_bytes)
{
	struct table table = { 0 }, *t = &table;
	uint64_t last, primary, backup;
	int r = table_read(img, sector_bytes, t);

	if (r < 0 || !t->protective)
		return r;
	last = size_bytes / sector_bytes - 1;
	primary = img_le(t->header + GPT_ENTRIES, 8);
	backup = last - t->entry_sectors;
	img_le_put(t->header + GPT_LAST_USABLE, 8, backup - 1);
	img_le_put(t->protective + ENTRY_COUNT, 4,
		   img_min(last, img_le(t->protective + ENTRY_COUNT, 4)));
	r = img_write(img, t->entries, t->entry_sectors * sector_bytes, backup * sector_bytes);
	r = r < 0 ? r : header_write(img, sector_bytes, t->header, last, 1, backup);
	r = r < 0 ? r : img_write(img, t->mbr, sector_bytes, 0);
	return r < 0 ? r : header_write(img, sector_bytes, t->header, 1, last, primary);
}
