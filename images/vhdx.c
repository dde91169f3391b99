/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Opens a VHDX ([MS-VHDX]).
 *
 * No two structures may overlap, and none may lie outside the file; vhdx_table.c checks the blocks.  A
 * log that was not applied counts already: for a reader its changes are laid over what is read.
 */
#include "images/vhdx_int.h"

#include <errno.h>

#include "common/cl_types.h"

#define ENTRIES_MAX  2047u
#define BAT_MAX	     (256ull << 20)
#define ITEM_MAX     IMG_MIB
#define BLOCK_MAX    (256ull << 20)
#define PARAM_PARENT 2u
#define PARAM_KEEP   1u

/* What is needed while opening. */
struct opening {
	struct vhdx *v;
	struct img_file *file;
	uint8_t *table;
	struct {
		uint64_t offset;
		uint32_t len;
	} items[VHDX_ITEMS];
};

/* What the file has once its log is applied. */
static int meta_read(struct opening *o, void *data, uint64_t len_bytes, uint64_t offset_bytes,
		     const char *what)
{
	uint64_t there = offset_bytes < o->file->size_bytes
				 ? img_min(len_bytes, o->file->size_bytes - offset_bytes)
				 : 0;
	int r;

	if (!o->v->log.ring || there == len_bytes)
		r = img_file_read(o->file, data, len_bytes, offset_bytes, what);
	else
		r = there ? img_file_read(o->file, data, there, offset_bytes, what) : 0;
	vhdx_log_overlay(&o->v->log, data, len_bytes, offset_bytes);
	return r;
}

static bool header_get(const uint8_t *p, struct vhdx_header *h)
{
	static const uint8_t none[4];
	uint32_t crc = cl_crc32c(0, p, 4);

	crc = cl_crc32c(crc, none, 4);
	crc = cl_crc32c(crc, p + 8, VHDX_SECTOR - 8);
	if (memcmp(p, "head", 4) != 0 || crc != img_le(p + 4, 4))
		return false;
	h->sequence = img_le(p + 8, 8);
	memcpy(h->file_write, p + 16, 16);
	memcpy(h->data_write, p + 32, 16);
	memcpy(h->log, p + 48, 16);
	h->log_version = (uint16_t)img_le(p + 64, 2);
	h->version = (uint16_t)img_le(p + 66, 2);
	h->log_bytes = (uint32_t)img_le(p + 68, 4);
	h->log_offset = img_le(p + 72, 8);
	return true;
}

static int header_read(struct opening *o, bool *ret_logged)
{
	static const uint8_t none[16];
	struct vhdx_header h;
	uint8_t bytes[VHDX_SECTOR];
	bool found = false;
	int r;

	for (unsigned i = 0; i < 2; i++) {
		r = img_file_read(o->file, bytes, sizeof(bytes), VHDX_HEADER_OFFSET * (1 + i),
				  "header");
		if (r < 0)
			return r;
		if (!header_get(bytes, &h) || (found && h.sequence <= o->v->header.sequence))
			continue;
		found = true;
		o->v->header = h;
		o->v->slot = i;
	}
	if (!found)
		return img_say(o->file, EBADMSG, "both VHDX headers are invalid");
	h = o->v->header;
	*ret_logged = memcmp(h.log, none, 16) != 0;
	if (h.version != 1 || (*ret_logged && h.log_version))
		return img_say(o->file, EOPNOTSUPP,
			       "VHDX version %u, log version %u; allowed: 1, 0", h.version,
			       h.log_version);
	if (!h.log_bytes || h.log_bytes % IMG_MIB || h.log_offset % IMG_MIB ||
	    h.log_offset < VHDX_HEADERS_END)
		return img_say(o->file, EBADMSG,
			       "log of %u bytes at %llu; allowed: whole MiB, not before 1 MiB",
			       h.log_bytes, (unsigned long long)h.log_offset);
	return 0;
}

static bool regions_valid(const uint8_t *t)
{
	static const uint8_t none[4];
	uint32_t crc = cl_crc32c(0, t, 4);

	crc = cl_crc32c(crc, none, 4);
	crc = cl_crc32c(crc, t + 8, VHDX_REGION_BYTES - 8);
	return !memcmp(t, "regi", 4) && crc == img_le(t + 4, 4) && img_le(t + 8, 4) <= ENTRIES_MAX;
}

static int regions_read(struct opening *o)
{
	uint8_t *t = o->table;
	int r = 0;

	for (unsigned i = 0; i < 2; i++) {
		r = meta_read(o, t, VHDX_REGION_BYTES, VHDX_REGION_OFFSET + i * VHDX_REGION_BYTES,
			      "region table");
		if (r < 0 || regions_valid(t))
			break;
		r = img_say(o->file, EBADMSG, "both region tables are invalid");
	}
	for (uint32_t i = 0; r == 0 && i < img_le(t + 8, 4); i++) {
		const uint8_t *e = t + 16 + (size_t)i * 32;
		uint64_t offset = img_le(e + 16, 8), len = img_le(e + 24, 4);
		bool bat = !memcmp(e, vhdx_guid_bat, 16),
		     metadata = !memcmp(e, vhdx_guid_metadata, 16);

		if (!bat && !metadata && img_le(e + 28, 4) & 1)
			return img_say(o->file, EOPNOTSUPP,
				       "required region %u is not supported", i);
		r = vhdx_take(o->v, offset, len, "region", i);
		if (bat) {
			o->v->bat_offset = offset;
			o->v->bat_bytes = len;
		} else if (metadata) {
			o->v->metadata_offset = offset;
			o->v->metadata_bytes = len;
		}
	}
	if (r == 0 && (!o->v->bat_bytes || o->v->metadata_bytes < VHDX_TABLE_BYTES))
		r = img_say(o->file, EBADMSG,
			    "the block table region or the metadata region is missing");
	return r;
}

static int items_find(struct opening *o)
{
	uint8_t *t = o->table;
	uint32_t n;
	int r = meta_read(o, t, VHDX_TABLE_BYTES, o->v->metadata_offset, "metadata");

	if (r < 0)
		return r;
	n = (uint32_t)img_le(t + 10, 2);
	if (memcmp(t, "metadata", 8) != 0 || n > ENTRIES_MAX)
		return img_say(o->file, EBADMSG, "invalid metadata table");
	for (uint32_t i = 0; i < n; i++) {
		const uint8_t *e = t + 32 + (size_t)i * 32;
		uint64_t offset = img_le(e + 16, 4), len = img_le(e + 20, 4);
		unsigned k = 0;

		while (k < VHDX_ITEMS && memcmp(e, vhdx_guid_items[k], 16) != 0)
			k++;
		if (k == VHDX_ITEMS && img_le(e + 24, 4) & 4)
			return img_say(o->file, EOPNOTSUPP,
				       "required metadata item %u is not supported", i);
		if (k == VHDX_ITEMS)
			continue;
		if (o->items[k].len || len > ITEM_MAX || offset < VHDX_TABLE_BYTES ||
		    offset + len > o->v->metadata_bytes)
			return img_say(o->file, EBADMSG,
				       "metadata item %u (%llu bytes at offset %llu) is out of "
				       "bounds or duplicated", i,
				       (unsigned long long)len, (unsigned long long)offset);
		o->items[k].offset = o->v->metadata_offset + offset;
		o->items[k].len = (uint32_t)len;
	}
	return 0;
}

static int item_read(struct opening *o, enum vhdx_item item, void *out, uint32_t len_bytes)
{
	if (o->items[item].len < len_bytes)
		return img_say(o->file, EBADMSG, "metadata: the disk's %s is missing",
			       (const char *const[]){ "block size", "size", "id", "sector size",
						      "physical sector size", "parent" }[item]);
	return meta_read(o, out, len_bytes, o->items[item].offset, "metadata item");
}

static uint8_t hex(uint8_t c)
{
	return c >= '0' && c <= '9'		    ? c - '0'
	       : (c | 32) >= 'a' && (c | 32) <= 'f' ? (c | 32) - 'a' + 10
						    : 0xff;
}

/* "{83ed0ec3-24c8-49a6-a959-5e4bf1288bfb}" */
static bool guid_read(const char *text, uint8_t out[16])
{
	static const uint8_t order[16] = { 3, 2, 1, 0, 5, 4, 7, 6, 8, 9, 10, 11, 12, 13, 14, 15 };
	unsigned n = 0;

	for (const char *p = text; *p; p++) {
		if (*p == '{' || *p == '-' || *p == '}')
			continue;
		if (n == 16 || hex((uint8_t)p[0]) > 15 || hex((uint8_t)p[1]) > 15)
			return false;
		out[order[n++]] = (uint8_t)(hex((uint8_t)p[0]) << 4 | hex((uint8_t)p[1]));
		p++;
	}
	return n == 16;
}

static int locator_entry(struct opening *o, const uint8_t *item, uint32_t len, const uint8_t *e)
{
	struct img_facts *f = &o->v->img.facts;
	uint64_t key = img_le(e, 4), value = img_le(e + 4, 4), key_len = img_le(e + 8, 2),
		 value_len = img_le(e + 10, 2);
	char name[64], text[IMG_NAME_MAX];

	if (key + key_len > len || value + value_len > len)
		return img_say(o->file, EBADMSG,
			       "metadata: the parent locator is out of bounds");
	if (!img_text_read(item + key, key_len, false, name, sizeof(name)))
		return 0;
	if (!img_text_read(item + value, value_len, false, text, sizeof(text)))
		return img_say(o->file, EBADMSG,
			       "metadata: the parent's %s is not valid text or exceeds %u bytes",
			       name, IMG_NAME_MAX);
	if (!strcmp(name, "parent_linkage") && !guid_read(text, f->parent_id))
		return img_say(o->file, EBADMSG,
			       "metadata: the parent's id is %.60s; allowed: a GUID", text);
	if (!strcmp(name, "parent_linkage2"))
		(void)guid_read(text, f->parent_id_next);
	if (!strcmp(name, "relative_path"))
		memcpy(f->parent_name, text, sizeof(text));
	if (!strcmp(name, "absolute_win32_path"))
		memcpy(f->parent_path, text, sizeof(text));
	return 0;
}

static int locator_read(struct opening *o)
{
	uint32_t len = o->items[VHDX_ITEM_PARENT].len, n;
	uint8_t *item;
	int r;

	if (len < 20)
		return img_say(o->file, EBADMSG, "the differencing disk does not identify a parent");
	item = img_alloc(o->file, len, 1);
	if (!item)
		return -ENOMEM;
	r = item_read(o, VHDX_ITEM_PARENT, item, len);
	n = (uint32_t)img_le(item + 18, 2);
	if (r == 0 && (memcmp(item, vhdx_guid_locator, 16) != 0 || 20 + (uint64_t)n * 12 > len))
		r = img_say(o->file, EOPNOTSUPP, "the parent is not a VHDX file");
	for (uint32_t i = 0; i < n && r == 0; i++)
		r = locator_entry(o, item, len, item + 20 + (size_t)i * 12);
	o->file->free(item);
	o->v->img.facts.incomplete = !strcmp(o->v->img.facts.parent_name, IMG_PARENT_BACKUP);
	if (r == 0 && o->v->img.facts.incomplete && !(o->v->img.flags & IMG_INCOMPLETE))
		return img_say(o->file, ENODATA, "the disk is incomplete: an instant restore has not yet copied all data from the backup");
	return r;
}

static int facts_read(struct opening *o)
{
	struct img_facts *f = &o->v->img.facts;
	uint8_t param[8], size[8], sector[4], physical[4];
	uint64_t block;
	int r = items_find(o);

	r = r < 0 ? r : item_read(o, VHDX_ITEM_PARAMETERS, param, 8);
	r = r < 0 ? r : item_read(o, VHDX_ITEM_SIZE, size, 8);
	r = r < 0 ? r : item_read(o, VHDX_ITEM_SECTOR, sector, 4);
	r = r < 0 ? r : item_read(o, VHDX_ITEM_PHYSICAL, physical, 4);
	if (r < 0)
		return r;
	f->format = IMG_VHDX;
	f->size_bytes = img_le(size, 8);
	f->sector_bytes = (uint32_t)img_le(sector, 4);
	f->physical_bytes = (uint32_t)img_le(physical, 4);
	block = img_le(param, 4);
	f->kind = img_le(param + 4, 4) & PARAM_PARENT ? IMG_DIFFERENCING
		  : img_le(param + 4, 4) & PARAM_KEEP ? IMG_FIXED
						      : IMG_DYNAMIC;
	if ((f->sector_bytes != 512 && f->sector_bytes != 4096) || !f->size_bytes ||
	    f->size_bytes % f->sector_bytes || f->size_bytes > VHDX_SIZE_MAX || block < IMG_MIB ||
	    block > BLOCK_MAX || block & (block - 1))
		return img_say(o->file, EBADMSG,
			       "a disk of %llu bytes, sectors of %u, blocks of %llu; allowed: "
			       "whole sectors up to 64 TiB, 512 or "
			       "4096, a power of 2 from 1 to 256 MiB",
			       (unsigned long long)f->size_bytes, f->sector_bytes,
			       (unsigned long long)block);
	f->block_bytes = (uint32_t)block;
	o->v->size_offset = o->items[VHDX_ITEM_SIZE].offset;
	memcpy(f->id, o->v->header.data_write, 16);
	return f->kind == IMG_DIFFERENCING ? locator_read(o) : 0;
}

static int bat_read(struct opening *o)
{
	struct vhdx *v = o->v;
	struct img_facts *f = &v->img.facts;
	uint64_t chunks, entries;

	v->n_blocks = f->blocks = (f->size_bytes + f->block_bytes - 1) / f->block_bytes;
	v->ratio = (uint32_t)(VHDX_CHUNK_SECTORS * f->sector_bytes / f->block_bytes);
	chunks = (v->n_blocks + v->ratio - 1) / v->ratio;
	entries = f->kind == IMG_DIFFERENCING ? chunks * (v->ratio + 1ull)
					      : vhdx_index(v, v->n_blocks - 1) + 1;
	if (entries * 8 > o->v->bat_bytes || entries * 8 > BAT_MAX)
		return img_say(
			o->file, EBADMSG,
			"a table of %llu bytes for %llu blocks; allowed: an entry for each block,"
			" at most %llu bytes",
			(unsigned long long)o->v->bat_bytes, (unsigned long long)v->n_blocks,
			(unsigned long long)BAT_MAX);
	v->n_pages = (entries * 8 + VHDX_SECTOR - 1) / VHDX_SECTOR;
	return vhdx_tables_open(v);
}

static void vhdx_free(struct img *img)
{
	struct vhdx *v = (struct vhdx *)img;
	struct img_file *f = img->file;

	img_cache_free(img);
	f->free(v->log.ring);
	f->free(v->checked);
	f->free(v->dirty);
	f->free(v->images);
	f->free(v->entry);
	f->free(v->copy.buf);
	img_space_free(&v->space);
	f->free(v);
}

static const struct img_ops vhdx_ops = {
	.map = vhdx_map,
	.fill = vhdx_fill,
	.commit = vhdx_commit,
	.next = vhdx_next,
	.missing = vhdx_missing,
	.loaded = vhdx_loaded,
	.claim = vhdx_claim,
	.drop = vhdx_drop,
	.move = vhdx_move,
	.trim = vhdx_trim,
	.truncated = vhdx_truncated,
	.resize = vhdx_resize,
	.parent_note = vhdx_parent_note,
	.id_renew = vhdx_id_renew,
	.free = vhdx_free,
};

static int structures_read(struct opening *o)
{
	struct vhdx *v = o->v;
	bool logged = false;
	int r = header_read(o, &logged);

	if (r == 0 && logged)
		r = vhdx_log_read(o->file, &v->header, &o->v->log);
	if (r < 0)
		return r;
	v->img.facts.log_pending = logged;
	v->file_bytes =
		o->file->size_bytes > o->v->log.last_offset ? o->file->size_bytes : o->v->log.last_offset;
	if (v->file_bytes > VHDX_FILE_MAX)
		return img_say(o->file, EBADMSG, "a file of %llu bytes; allowed: at most %llu",
			       (unsigned long long)v->file_bytes,
			       (unsigned long long)VHDX_FILE_MAX);
	r = img_space_grow(&v->space, (v->file_bytes + IMG_MIB - 1) / IMG_MIB);
	if (r == 0 && !img_space_take(&v->space, 0, 1))
		r = img_say(o->file, EBADMSG, "%llu bytes; allowed for a VHDX: more than 1 MiB",
			    (unsigned long long)v->file_bytes);
	r = r < 0 ? r : vhdx_take(o->v, v->header.log_offset, v->header.log_bytes, "log", 0);
	r = r < 0 ? r : regions_read(o);
	r = r < 0 ? r : facts_read(o);
	return r < 0 ? r : bat_read(o);
}

int img_vhdx_open(struct img_file *file, unsigned flags, struct img **ret_img)
{
	struct vhdx *v = img_alloc(file, 1, sizeof(*v));
	struct opening o = { .v = v,
			     .file = file,
			     .table = v ? img_alloc(file, 1, VHDX_REGION_BYTES) : NULL };
	int r = o.table ? 0 : -ENOMEM;

	if (!v)
		return -ENOMEM;
	v->img.ops = &vhdx_ops;
	v->img.file = file;
	v->img.flags = flags;
	v->space.file = file;
	v->space.unit_bytes = IMG_MIB;
	r = r < 0 ? r : structures_read(&o);
	if (r == 0 && flags & IMG_WRITE)
		r = vhdx_session_open(v);
	file->free(o.table);
	if (r < 0)
		vhdx_free(&v->img);
	else
		*ret_img = &v->img;
	return r;
}
