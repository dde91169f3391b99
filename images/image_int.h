/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the formats have in common; for images/ alone. */
#ifndef IMAGES_IMAGE_INT_H
#define IMAGES_IMAGE_INT_H

#include "images/bytes.h"
#include "images/cache.h"
#include "images/image.h"
#include "images/mutant.h"
#include "images/space.h"

struct img_ops {
	void (*map)(const struct img *img, uint64_t offset_bytes, uint64_t len_bytes,
		    struct img_extent *ret_extent);
	/* NULL: the file is written in place, and a flush makes it stable. */
	void (*fill)(struct img *img, uint64_t offset_bytes);
	void (*commit)(struct img *img, bool finish);
	int (*next)(struct img *img, int result, struct img_step *ret_step);
	/* NULL: all tables are read at the open, and each new block needs a fill. */
	bool (*missing)(const struct img *img, uint64_t offset_bytes, bool to_change, struct img_load *ret_load);
	int (*loaded)(struct img *img, const struct img_load *load, const uint8_t *data);
	int (*claim)(struct img *img, uint64_t offset_bytes, uint64_t len_bytes, struct img_extent *ret_extent);
	int (*claim_end)(struct img *img, uint64_t offset_bytes, uint64_t len_bytes, bool written);
	/* Of thin images.  drop() gets whole blocks. */
	int (*drop)(struct img *img, uint64_t offset_bytes, uint64_t len_bytes, enum img_where to, uint64_t *ret_bytes);
	bool (*move)(struct img *img, uint64_t *ret_offset_bytes);
	void (*trim)(struct img *img, uint64_t size_bytes);
	void (*truncated)(struct img *img, uint64_t size_bytes);
	/* What map() calls packed; within one block. */
	int (*unpack)(struct img *img, void *data, size_t len_bytes, uint64_t offset_bytes);
	int (*resize)(struct img *img, uint64_t size_bytes);
	int (*parent_note)(struct img *img, const struct img_make *make);
	int (*parent_rename)(struct img *img, const char *name, enum img_format format); /* may be NULL */
	int (*id_renew)(struct img *img,
			const uint8_t id[IMG_GUID_BYTES]); /* NULL: it has none that changes */
	void (*free)(struct img *img);
};

/* First member of each format's own. */
struct img {
	const struct img_ops *ops;
	struct img_file *file; /* borrowed */
	struct img *parent;    /* borrowed */
	unsigned flags;
	bool flushing; /* the only step of formats without tables */
	bool changed, step_overlaps;
	int error;		  /* of img_forget(); fails every later job */
	struct img_range covered; /* by the write of the current fill */
	uint64_t move_bytes;
	struct img_facts facts;
	struct img_cache cache;
	struct img_space *space; /* NULL: the format has no free space, or that is not known yet */
};

/* Leaves the line in file->error; returns -code. */
__attribute__((format(printf, 3, 4))) int img_say(struct img_file *file, int code,
						  const char *format, ...);
/* file->read() with a line for people; what names the thing. */
int img_file_read(struct img_file *file, void *data, size_t len_bytes, uint64_t offset_bytes,
		  const char *what);
int img_file_write(struct img_file *file, const void *data, size_t len_bytes, uint64_t offset_bytes,
		   const char *what);
int img_file_flush(struct img_file *file);
int img_file_resize(struct img_file *file, uint64_t size_bytes);
/* At least 1 byte.  NULL: out of memory, said. */
void *img_alloc(struct img_file *file, uint64_t n, size_t size_bytes);
/* Moves n_old elements into an array of n.  After a failure the old array remains. */
void *img_realloc(struct img_file *file, void *old, uint64_t n_old, uint64_t n, size_t size_bytes);
/* Reads a page, and passes it to img_loaded(). */
int img_load_run(struct img *img, const struct img_load *load);
/* UTF-16 to UTF-8, '\\' to '/'.  False: no valid text, or too long. */
bool img_text_read(const uint8_t *utf16, size_t len_bytes, bool big_endian, char *out,
		   size_t cap_bytes);
/* UTF-8 to UTF-16, '/' to '\\'; returns the length in bytes or 0 if it does not fit. */
size_t img_text_write(const char *text, uint8_t *out, size_t cap_bytes, bool big_endian);

int img_raw_open(struct img_file *file, unsigned flags, struct img **ret_img);
int img_vhd_open(struct img_file *file, unsigned flags, struct img **ret_img);
int img_vhd_create(struct img_file *file, const struct img_make *make);
int img_qcow2_open(struct img_file *file, unsigned flags, struct img **ret_img);
int img_qcow2_create(struct img_file *file, const struct img_make *make);
int img_vhdx_open(struct img_file *file, unsigned flags, struct img **ret_img);
int img_vhdx_create(struct img_file *file, const struct img_make *make);

#endif
