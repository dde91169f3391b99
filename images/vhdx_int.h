/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One VHDX over several files ([MS-VHDX] 2): vhdx.c opens it, vhdx_table.c reads its tables, vhdx_log.c
 * reads and writes the log, vhdx_write.c changes the block table, vhdx_create.c makes one.
 *
 * The jobs are one state machine. One object over several files: vhdx_compact.c vhdx_write.c.
 */
#ifndef IMAGES_VHDX_INT_H
#define IMAGES_VHDX_INT_H

#include "images/copy.h"
#include "images/image_int.h"
#include "images/space.h"

#define VHDX_SECTOR	   4096u /* of the log, and what is written to tables at once */
#define VHDX_HEADER_OFFSET 0x10000u
#define VHDX_HEADERS_END   IMG_MIB
#define VHDX_REGION_OFFSET 0x30000u
#define VHDX_REGION_BYTES  0x10000u
#define VHDX_TABLE_BYTES   0x10000u /* of metadata */
#define VHDX_SIZE_MAX	   (64ull << 40)
#define VHDX_FILE_MAX	   (128ull << 40)
#define VHDX_PAGE_ENTRIES  (VHDX_SECTOR / 8)
#define VHDX_PAGES_MAX	   32u		/* table pages that one entry of the log changes */
#define VHDX_CHUNK_SECTORS (1ull << 23) /* that one map of sectors describes */
#define VHDX_WINDOW_BYTES  0x10000u	/* of the block table or a sector bitmap, read at once */
#define VHDX_WINDOW_SECTORS (VHDX_WINDOW_BYTES * 8ull)
#define VHDX_LOCATOR_MAX   8192u
#define VHDX_GUID_TEXT	   39u

enum vhdx_state {
	VHDX_ABSENT = 0,
	VHDX_UNDEFINED = 1,
	VHDX_ZERO = 2,
	VHDX_UNMAPPED = 3,
	VHDX_PRESENT = 6,
	VHDX_PARTIAL = 7,
};

extern const uint8_t vhdx_guid_bat[16], vhdx_guid_metadata[16], vhdx_guid_locator[16];
enum vhdx_item {
	VHDX_ITEM_PARAMETERS,
	VHDX_ITEM_SIZE,
	VHDX_ITEM_ID,
	VHDX_ITEM_SECTOR,
	VHDX_ITEM_PHYSICAL,
	VHDX_ITEM_PARENT,
	VHDX_ITEMS
};
extern const uint8_t vhdx_guid_items[VHDX_ITEMS][16];

struct vhdx_header {
	uint64_t sequence;
	uint8_t file_write[16], data_write[16];
	uint8_t log[16]; /* zeros: no log */
	uint16_t log_version, version;
	uint32_t log_bytes;
	uint64_t log_offset;
};

/* What a log has that was not applied. */
struct vhdx_log {
	uint8_t *ring; /* the active sequence; NULL: nothing */
	uint32_t bytes;
	uint32_t tail, head; /* first and last entry of the active sequence */
	uint64_t sequence;   /* the head's */
	uint64_t last_offset;
};

enum vhdx_phase {
	VHDX_IDLE,
	VHDX_FILL_SPACE,
	VHDX_FILL_HEAD,
	VHDX_FILL_DATA,
	VHDX_FILL_TAIL,
	VHDX_FILL_COPY,
	VHDX_MOVE,
	VHDX_FILL_END,
	VHDX_COMMIT_BEGIN,
	VHDX_COMMIT_LOG,
	VHDX_COMMIT_LOGGED,
	VHDX_COMMIT_APPLY,
	VHDX_FINISH_FLUSHED,
	VHDX_FINISH_HEADER,
	VHDX_FINISH_AGAIN,
	VHDX_FINISH_END,
};

struct vhdx {
	struct img img; /* first */
	struct vhdx_header header;
	unsigned slot; /* of the two headers, the current one */
	uint64_t bat_offset, bat_bytes, metadata_offset, metadata_bytes;
	uint64_t size_offset; /* of the item with the disk's size */
	struct vhdx_log log;  /* of a reader; a writer has applied it */
	uint64_t file_bytes;  /* at the open, with what the log adds */
	bool *checked;	      /* each window of the table: its blocks have taken their space */
	uint64_t unchecked;   /* the first window that is not */
	bool has_partial, has_kept_places;
	uint64_t n_pages;
	uint8_t *dirty; /* of each page */
	uint64_t n_blocks;
	uint32_t ratio;	   /* payload blocks of a chunk */
	struct img_space space;
	uint64_t fresh; /* the file's MiB from here on were never written */

	/* The job. */
	enum vhdx_phase phase;
	bool failed, finishing;
	uint64_t move_next, move_from; /* compaction: the next block to look at; the MiB from which blocks move */
	uint64_t block, place;
	struct img_copy copy;
	struct img_load load;
	uint64_t page; /* the next one that the commit looks at */
	uint64_t pages[VHDX_PAGES_MAX];
	unsigned n_changed, applied;
	uint64_t log_sequence;
	unsigned log_half;
	uint64_t trim_bytes;   /* the file size that this commit records; 0: the current one */
	uint64_t stable_bytes; /* of the file, at the last flush */
	uint8_t *images, *entry;
};

int vhdx_log_read(struct img_file *file, const struct vhdx_header *h, struct vhdx_log *ret_log);
/* fn for each change, in order; data NULL: zeros.  Stops at the first that is not 0. */
int vhdx_log_each(const struct vhdx_log *log,
		  int (*fn)(void *arg, const uint8_t *data, uint64_t len_bytes,
			    uint64_t offset_bytes),
		  void *arg);
/* Applies the changes to bytes that were read from the file. */
void vhdx_log_overlay(const struct vhdx_log *log, void *data, uint64_t len_bytes, uint64_t offset_bytes);
/* An entry that changes n sectors; returns its length.  It is a sequence of its own, at
 * offset_bytes of the log. */
size_t vhdx_log_entry(uint8_t *out, const struct vhdx_header *h, uint32_t offset_bytes,
		      uint64_t sequence, unsigned n, const uint8_t *images, const uint64_t *offsets,
		      uint64_t flushed_bytes, uint64_t last_bytes);

void vhdx_header_encode(const struct vhdx_header *h, uint8_t out[VHDX_SECTOR]);
/* Over the one that is not current, and makes that stable. */
int vhdx_header_write(struct vhdx *v);
/* The next entry of the log, from images, pages and n_changed; returns where it belongs in the
 * file. */
uint64_t vhdx_log_compose(struct vhdx *v, size_t *ret_len_bytes);
/* The item that names the parent; returns its length, 0 if a name does not fit. */
size_t vhdx_locator_encode(const struct img_make *make, uint8_t out[VHDX_LOCATOR_MAX]);
int vhdx_resize(struct img *img, uint64_t size_bytes);
int vhdx_parent_note(struct img *img, const struct img_make *make);
int vhdx_id_renew(struct img *img, const uint8_t id[IMG_GUID_BYTES]);
/* Headers, log and new ids, before anything else is written. */
int vhdx_session_open(struct vhdx *v);
/* Records in the header that the file reads as zeros from that MiB on. */
void vhdx_reserve_note(struct vhdx_header *h, uint64_t fresh);

/* A structure of whole MiB; what lies beyond the end or on another is refused. */
int vhdx_take(struct vhdx *v, uint64_t offset_bytes, uint64_t len_bytes, const char *what, uint64_t index);
int vhdx_tables_open(struct vhdx *v);
bool vhdx_missing(const struct img *img, uint64_t offset_bytes, bool to_change, struct img_load *ret_load);
int vhdx_loaded(struct img *img, const struct img_load *load, const uint8_t *data);
/* The entries from that index to the end of its page; the window of the sector bitmap around that offset.  NULL: not in memory. */
uint64_t *vhdx_entries(const struct vhdx *v, uint64_t index);
const uint8_t *vhdx_bitmap(const struct vhdx *v, uint64_t offset_bytes);

static inline uint64_t vhdx_index(const struct vhdx *v, uint64_t block)
{
	return block + block / v->ratio;
}
static inline uint64_t vhdx_entry(const struct vhdx *v, uint64_t block)
{
	return *vhdx_entries(v, vhdx_index(v, block));
}
static inline void vhdx_page_encode(const struct vhdx *v, uint64_t page, uint8_t out[VHDX_SECTOR])
{
	const uint64_t *entries = vhdx_entries(v, page * VHDX_PAGE_ENTRIES);

	for (unsigned i = 0; i < VHDX_PAGE_ENTRIES; i++)
		img_le_put(out + (size_t)i * 8, 8, entries[i]);
}
static inline void vhdx_entry_set(struct vhdx *v, uint64_t block, uint64_t value)
{
	uint64_t i = vhdx_index(v, block);

	*vhdx_entries(v, i) = value;
	v->img.changed = true;
	v->dirty[i / VHDX_PAGE_ENTRIES] = 1;
}

void vhdx_move_next(struct vhdx *v, struct img_step *ret_step);

/* The bytes of that block in the file: the last one may be cut where the disk ends. */
static inline uint64_t vhdx_block_bytes(const struct vhdx *v, uint64_t block)
{
	const struct img_facts *f = &v->img.facts;

	return img_min(f->block_bytes, f->size_bytes - block * f->block_bytes);
}

void vhdx_map(const struct img *img, uint64_t offset_bytes, uint64_t len_bytes,
	      struct img_extent *ret_extent);
void vhdx_fill(struct img *img, uint64_t offset_bytes);
void vhdx_commit(struct img *img, bool finish);
int vhdx_next(struct img *img, int result, struct img_step *ret_step);
int vhdx_claim(struct img *img, uint64_t offset_bytes, uint64_t len_bytes, struct img_extent *ret_extent);
int vhdx_drop(struct img *img, uint64_t offset_bytes, uint64_t len_bytes, enum img_where to, uint64_t *ret_bytes);
bool vhdx_move(struct img *img, uint64_t *ret_offset_bytes);
void vhdx_trim(struct img *img, uint64_t size_bytes);
void vhdx_truncated(struct img *img, uint64_t size_bytes);

#endif
