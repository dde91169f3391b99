/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See thin.h. The file is written once, from its start to its end. */
#include "clusterd/import/thin.h"

#include <errno.h>
#include <unistd.h>

#include "clusterd/import/stream.h"
#include "clusterd/import/reader.h"
#include "images/bytes.h"

#define BLOCK_BYTES (2u << 20)

static _Alignas(4096) uint8_t zeros[BLOCK_BYTES]; /* never written */

static int target_failed(const struct source *source, const struct img_file *file, int r)
{
	return r < 0 ? foreign_fail(source->vm, r, "the copy cannot be written: %s", file->error)
		     : 0;
}

static int blocks_copy(struct reader *reader, struct img *img)
{
	const uint64_t size_bytes = reader->source->size_bytes;
	static _Alignas(4096) uint8_t block[BLOCK_BYTES];
	bool in_zeros = true;
	int r = 0;

	for (uint64_t at = 0, len; r == 0 && at < size_bytes; at += len) {
		len = in_zeros ? reader_zeros(reader, at) / BLOCK_BYTES * BLOCK_BYTES : 0;
		if (len)
			continue;
		len = img_min(BLOCK_BYTES, size_bytes - at);
		r = reader_read(reader, block, len, at);
		in_zeros = memcmp(block, zeros, len) == 0;
		if (r == 0 && !in_zeros)
			r = target_failed(reader->source, img_file(img),
					  img_write(img, block, len, at));
		progress_print("", at + len, size_bytes);
	}
	return r;
}

int thin_write(struct source *source, struct img_posix *target, uint64_t size_bytes,
	       uint32_t sector_bytes)
{
	const struct img_make make = { .format = IMG_VHDX,
				       .kind = IMG_DYNAMIC,
				       .size_bytes = size_bytes,
				       .sector_bytes = sector_bytes,
				       .block_bytes = BLOCK_BYTES,
				       .zeroed = true };
	struct img_file *file = &target->file;
	struct img *img = NULL;
	struct reader reader;
	int r = reader_open(&reader, source);

	img_posix_no_holes(target);
	r = r < 0 ? r : target_failed(source, file, img_create(file, &make));
	r = r < 0 ? r : target_failed(source, file, img_open(file, IMG_VHDX, IMG_WRITE, &img));
	r = r < 0 ? r : blocks_copy(&reader, img);
	if (r == 0) {
		img_finish(img);
		r = target_failed(source, file, img_run(img));
	}
	/* Frees what was allocated ahead. */
	if (r == 0 && ftruncate(target->fd, (off_t)file->size_bytes) < 0)
		r = foreign_fail(source->vm, -errno, "the copy cannot be truncated: %s",
				 strerror(errno));
	img_close(img);
	reader_close(&reader);
	return r;
}
