/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See esp.h.  Reads directories of FAT12, FAT16 and FAT32 (Microsoft's FAT specification). */
#include "images/esp.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/cl_types.h"
#include "images/bytes.h"
#include "images/partitions.h"

enum {
	BOOT_SECTOR_BYTES = 11,
	BOOT_CLUSTER_SECTORS = 13,
	BOOT_RESERVED = 14,
	BOOT_TABLES = 16,
	BOOT_ROOT_ENTRIES = 17,
	BOOT_SECTORS_16 = 19,
	BOOT_TABLE_SECTORS_16 = 22,
	BOOT_SECTORS_32 = 32,
	BOOT_TABLE_SECTORS_32 = 36,
	BOOT_ROOT_CLUSTER = 44,
	BOOT_BYTES = 48,
};
enum { AT_ATTRIBUTES = 11, AT_CASE = 12, AT_HIGH = 20, AT_WRITTEN = 22, AT_LOW = 26, AT_SIZE = 28 };
enum { ENTRY = 32, DELETED = 0xe5, LABEL = 0x08, DIRECTORY = 0x10, LONG_NAME = 0x0f };
enum { LOWER_STEM = 0x08, LOWER_EXTENSION = 0x10, LONG_FIRST = 0x40, LONG_CHARACTERS = 13 };
enum { FAT12_CLUSTERS = 4085, FIRST_CLUSTER = 2 };
/* Of all directories together, so that a chain with a loop ends. */
enum { ENTRIES_MAX = 16384 };

/* The best first: shim starts GRUB under Secure Boot, and GRUB's menu offers Windows. */
static const char *const loaders[] = { "shimx64.efi",	      "shim.efi",
				       "grubx64.efi",	      "grub.efi",
				       "systemd-bootx64.efi", "loader.efi",
				       "bootmgfw.efi" };

struct search {
	struct img_file cached; /* first: the disk, through `block` */
	struct img_file *disk;
	uint8_t block[IMG_ESP_BLOCK];
	uint64_t block_at;
	uint64_t table_at, root_at, data_at, cluster_bytes, clusters;
	uint32_t root_bytes, root_cluster;
	unsigned bits, entries_read;
	struct img_esp_loader *loader;
	uint64_t score;
};

struct directory {
	uint32_t cluster; /* 0: the fixed root directory */
	uint64_t offset;
};

struct entry {
	char name[IMG_ESP_NAME_MAX]; /* "": not usable in a path */
	bool directory, empty;
	uint32_t cluster, written;
};

static int cached_read(struct img_file *f, void *data, size_t len_bytes, uint64_t offset)
{
	struct search *s = (struct search *)f;

	if (offset > f->size_bytes || len_bytes > f->size_bytes - offset)
		return -EILSEQ;
	for (uint8_t *to = data; len_bytes;) {
		const uint64_t at = offset - offset % IMG_ESP_BLOCK;
		const size_t n = img_min(len_bytes, at + IMG_ESP_BLOCK - offset);
		const size_t whole = img_min(IMG_ESP_BLOCK, f->size_bytes - at);
		const int r = at == s->block_at ? 0 : s->disk->read(s->disk, s->block, whole, at);

		if (r < 0)
			return r;
		s->block_at = at;
		memcpy(to, s->block + (offset - at), n);
		to += n;
		offset += n;
		len_bytes -= n;
	}
	return 0;
}

static uint64_t either(const uint8_t *boot, unsigned at_16, unsigned at_32)
{
	return img_le(boot + at_16, 2) ? img_le(boot + at_16, 2) : img_le(boot + at_32, 4);
}

static int fat_open(struct search *s, uint64_t start)
{
	uint8_t boot[BOOT_BYTES];
	const int r = cached_read(&s->cached, boot, sizeof(boot), start);
	uint64_t sector, end;

	if (r < 0)
		return r;
	sector = img_le(boot + BOOT_SECTOR_BYTES, 2);
	end = start + sector * either(boot, BOOT_SECTORS_16, BOOT_SECTORS_32);
	s->cluster_bytes = sector * boot[BOOT_CLUSTER_SECTORS];
	s->table_at = start + sector * img_le(boot + BOOT_RESERVED, 2);
	s->root_at =
		s->table_at + sector * boot[BOOT_TABLES] *
				      either(boot, BOOT_TABLE_SECTORS_16, BOOT_TABLE_SECTORS_32);
	s->root_bytes = ENTRY * (uint32_t)img_le(boot + BOOT_ROOT_ENTRIES, 2);
	if (sector % 512 || sector > 4096 || !s->cluster_bytes || s->root_at == s->table_at)
		return -EILSEQ;
	s->data_at = s->root_at + img_round_up(s->root_bytes, sector);
	if (s->data_at >= end)
		return -EILSEQ;
	s->clusters = (end - s->data_at) / s->cluster_bytes;
	s->bits = s->clusters < FAT12_CLUSTERS ? 12 : 16;
	if (!img_le(boot + BOOT_TABLE_SECTORS_16, 2)) {
		s->bits = 32;
		s->root_cluster = (uint32_t)img_le(boot + BOOT_ROOT_CLUSTER, 4);
	}
	return 0;
}

/* 1: the directory continues in another cluster; 0: it ends. */
static int cluster_next(struct search *s, struct directory *d)
{
	const uint32_t mask = s->bits == 32 ? 0x0fffffff : (1u << s->bits) - 1;
	const unsigned shift = s->bits == 12 && d->cluster % 2 ? 4 : 0;
	uint8_t link[4];
	const int r = cached_read(&s->cached, link, sizeof(link),
				  s->table_at + (uint64_t)d->cluster * s->bits / 8);

	if (r < 0)
		return r;
	*d = (struct directory){ .cluster = (uint32_t)(img_le(link, 4) >> shift) & mask };
	return d->cluster < FIRST_CLUSTER ? -EILSEQ : d->cluster < mask - 7;
}

/* 1: another entry was read; 0: the directory ends. */
static int raw_next(struct search *s, struct directory *d, uint8_t raw[ENTRY])
{
	uint64_t at = s->root_at;
	int r = d->cluster || d->offset < s->root_bytes;

	if (d->cluster && d->offset == s->cluster_bytes)
		r = cluster_next(s, d);
	if (r <= 0)
		return r;
	if (++s->entries_read > ENTRIES_MAX ||
	    (d->cluster && d->cluster - FIRST_CLUSTER >= s->clusters))
		return -EILSEQ;
	if (d->cluster)
		at = s->data_at + (d->cluster - FIRST_CLUSTER) * s->cluster_bytes;
	r = cached_read(&s->cached, raw, ENTRY, at + d->offset);
	d->offset += ENTRY;
	return r < 0 ? r : raw[0] != 0;
}

/* The parts of a long name precede its entry, the last part first. */
static void long_name_add(const uint8_t raw[ENTRY], char name[IMG_ESP_NAME_MAX])
{
	static const uint8_t places[LONG_CHARACTERS] = { 1,  3,	 5,  7,	 9,  14, 16,
							 18, 20, 22, 24, 28, 30 };
	const size_t part = (size_t)(raw[0] % LONG_FIRST) - 1;

	if (raw[0] & LONG_FIRST)
		memset(name, 0, IMG_ESP_NAME_MAX);
	if (part >= (IMG_ESP_NAME_MAX - 1) / LONG_CHARACTERS) {
		name[IMG_ESP_NAME_MAX - 1] = '?'; /* too long */
		return;
	}
	for (size_t i = 0; i < LONG_CHARACTERS; i++)
		name[part * LONG_CHARACTERS + i] =
			(char)(raw[places[i] + 1] ? '?' : raw[places[i]]);
}

static void short_name_get(const uint8_t raw[ENTRY], char name[IMG_ESP_NAME_MAX])
{
	size_t n = 0;

	for (size_t i = 0; i < AT_ATTRIBUTES; i++) {
		const bool lower = raw[AT_CASE] & (i < 8 ? LOWER_STEM : LOWER_EXTENSION);

		if (raw[i] == ' ')
			continue;
		if (i == 8)
			name[n++] = '.';
		name[n++] =
			(char)(lower && raw[i] >= 'A' && raw[i] <= 'Z' ? raw[i] | 0x20 : raw[i]);
	}
	name[n] = '\0';
}

static bool is_plain(const char name[IMG_ESP_NAME_MAX])
{
	if (name[IMG_ESP_NAME_MAX - 1] || name[0] == '.')
		return false;
	for (const char *c = name; *c; c++)
		if (*c < ' ' || *c > '~' || strchr("?\\/", *c))
			return false;
	return true;
}

/* 1: the next file or directory; 0: there is none. */
static int entry_next(struct search *s, struct directory *d, struct entry *e)
{
	uint8_t raw[ENTRY] = { 0 };
	int r;

	*e = (struct entry){ 0 };
	while ((r = raw_next(s, d, raw)) > 0 && (raw[0] == DELETED || raw[AT_ATTRIBUTES] & LABEL)) {
		if (raw[0] != DELETED && raw[AT_ATTRIBUTES] == LONG_NAME)
			long_name_add(raw, e->name);
		else
			memset(e->name, 0, sizeof(e->name));
	}
	if (r <= 0)
		return r;
	if (!e->name[0])
		short_name_get(raw, e->name);
	if (!is_plain(e->name))
		memset(e->name, 0, sizeof(e->name));
	e->cluster = (uint32_t)(img_le(raw + AT_LOW, 2) |
				(s->bits == 32 ? img_le(raw + AT_HIGH, 2) << 16 : 0));
	e->directory = raw[AT_ATTRIBUTES] & DIRECTORY && e->cluster && e->name[0];
	e->empty = !img_le(raw + AT_SIZE, 4);
	e->written = (uint32_t)img_le(raw + AT_WRITTEN, 4);
	return 1;
}

/* 1: found; 0: the directory has no such subdirectory. */
static int directory_find(struct search *s, uint32_t cluster, const char *name, struct entry *e)
{
	struct directory d = { .cluster = cluster };
	int r;

	do
		r = entry_next(s, &d, e);
	while (r > 0 && !(e->directory && !strcasecmp(e->name, name)));
	return r;
}

/* Of two vendors with the same kind of loader, the older one is left from an earlier system. */
static void loader_offer(struct search *s, const char *vendor, const char *below,
			 const struct entry *file)
{
	for (size_t i = 0; i < CL_ARRAY_LEN(loaders); i++) {
		const uint64_t score = (uint64_t)(CL_ARRAY_LEN(loaders) - i) << 32 | file->written;

		if (strcasecmp(file->name, loaders[i]) != 0 || score <= s->score)
			continue;
		s->score = score;
		memcpy(s->loader->vendor, vendor, IMG_ESP_NAME_MAX);
		(void)snprintf(s->loader->path, sizeof(s->loader->path), "\\EFI\\%.39s\\%.5s%.39s",
			       vendor, below, file->name);
	}
}

static int vendor_search(struct search *s, const struct entry *vendor)
{
	const bool microsoft = !strcasecmp(vendor->name, "Microsoft");
	struct entry e = *vendor;
	int r = microsoft ? directory_find(s, vendor->cluster, "Boot", &e) : 1;
	struct directory d = { .cluster = e.cluster };

	while (r > 0 && (r = entry_next(s, &d, &e)) > 0) {
		if (e.empty)
			continue;
		if (!strcasecmp(vendor->name, "BOOT") && !strcasecmp(e.name, "BOOTX64.EFI"))
			s->loader->fallback = true;
		loader_offer(s, vendor->name, microsoft ? "Boot\\" : "", &e);
	}
	return r;
}

static int partition_search(struct search *s, uint64_t start)
{
	struct entry e = { 0 };
	struct directory d;
	int r = fat_open(s, start);

	r = r < 0 ? r : directory_find(s, s->root_cluster, "EFI", &e);
	d = (struct directory){ .cluster = e.cluster };
	while (r > 0 && (r = entry_next(s, &d, &e)) > 0) {
		const int below = e.directory ? vendor_search(s, &e) : 0;

		if (below < 0)
			return below;
	}
	return r;
}

int img_esp_search(struct img_file *disk, struct img_esp_loader *ret_loader)
{
	struct search s = { .cached = { .read = cached_read, .alloc = calloc, .free = free },
			    .disk = disk,
			    .block_at = UINT64_MAX,
			    .loader = ret_loader };
	struct img *img = NULL;
	int r = -ENOENT;

	*ret_loader = (struct img_esp_loader){ 0 };
	s.cached.size_bytes = disk->size_bytes - disk->size_bytes % 512;
	if (!s.cached.size_bytes)
		return -ENOENT;
	if (img_open(&s.cached, IMG_RAW, 0, &img) < 0)
		return -ENOMEM;
	/* An MBR does not state the sector size: the right one leads to a file system. */
	for (unsigned sector = 512; sector <= 4096 && (r == -ENOENT || r == -EILSEQ); sector *= 8) {
		uint64_t start;
		const int found = img_partitions_efi(img, sector, &start);

		s.root_cluster = 0;
		if (found != -ENOENT)
			r = found < 0 ? found : partition_search(&s, start);
	}
	img_close(img);
	return r;
}
