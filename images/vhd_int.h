/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One VHD over several files (Virtual Hard Disk Image Format Specification 1.0): vhd.c opens it,
 * vhd_write.c changes the block table, vhd_create.c makes one, vhd_footer.c has the structures that
 * say what it is.
 */
#ifndef IMAGES_VHD_INT_H
#define IMAGES_VHD_INT_H

#include "images/copy.h"
#include "images/image_int.h"

#define VHD_SECTOR	   512u
#define VHD_HEADER_BYTES   1024u
#define VHD_NONE	   0xffffffffu /* a block without a place */
#define VHD_SIZE_MAX	   (2040ull << 30)
#define VHD_LOCATORS_BYTES 4096u /* the parent's names */
#define VHD_SINCE_2000_S   946684800u
#define VHD_PAGE_ENTRIES   (VHD_SECTOR / 4)

struct vhd_footer {
	uint64_t header_offset; /* ~0: fixed */
	uint64_t size_bytes;
	uint32_t type;	 /* 2 fixed, 3 dynamic, 4 differencing */
	uint32_t time_s; /* since 2000 */
	uint8_t id[16];
};

enum vhd_phase {
	VHD_IDLE,
	VHD_FILL,
	VHD_GROWN,
	VHD_GROWN_FOOTER,
	VHD_GROWN_STABLE,
	VHD_PLACED,
	VHD_COPY,
	VHD_MAP,
	VHD_FILLED,
	VHD_COMMIT,
	VHD_COMMIT_TABLE,
	VHD_END,
	VHD_END_FOOTER,
	VHD_END_CUT,
	VHD_END_STABLE,
};

struct vhd {
	struct img img; /* first */
	struct vhd_footer footer;
	uint64_t table_offset, footer_offset;
	uint32_t *places;   /* sector of each block, or VHD_NONE */
	uint8_t *dirty;	    /* of each sector of the table */
	uint8_t **maps;	    /* of each block that is here in part; differencing only */
	uint8_t *whole;	    /* of each block: its map of sectors says that all are here */
	uint32_t map_bytes; /* before each block's data */
	uint64_t end;	    /* behind the last block */
	uint64_t fresh;	    /* the file was never written from here on, but for the footer */

	enum vhd_phase phase;
	bool unloaded; /* with IMG_LAZY: the table, which is one page */
	bool failed, finishing;
	uint64_t block, place, old_footer, page;
	struct img_copy copy;
	uint8_t *ones, sector[VHD_SECTOR];
};

/* False: no valid footer. */
bool vhd_footer_decode(const uint8_t p[VHD_SECTOR], struct vhd_footer *f);
void vhd_footer_encode(const struct vhd_footer *f, uint8_t out[VHD_SECTOR]);
/* The checksum at that place of a structure, which counts as 0 in it. */
uint32_t vhd_checksum(const uint8_t *p, size_t len_bytes, size_t at);

/* The header for make, with what it says of the parent at names_offset. */
int vhd_header_write(struct img_file *file, const struct img_make *make, uint64_t table_offset,
		     uint64_t header_offset, uint64_t names_offset);
int vhd_resize(struct img *img, uint64_t size_bytes);
int vhd_parent_note(struct img *img, const struct img_make *make);
void vhd_map(const struct img *img, uint64_t offset_bytes, uint64_t len_bytes,
	     struct img_extent *ret_extent);
void vhd_fill(struct img *img, uint64_t offset_bytes);
void vhd_commit(struct img *img, bool finish);
int vhd_next(struct img *img, int result, struct img_step *ret_step);

#endif
