/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Copies a disk, without what is zero. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "images/tool/tool.h"

#define PIECE_BYTES (2u << 20) /* a whole block of a layer: merging it needs no parent */
#define GRAIN_BYTES (64u << 10) /* zeros of that length are not written */

static bool zero(const uint8_t *p, size_t len_bytes)
{
	return p[0] == 0 && memcmp(p, p + 1, len_bytes - 1) == 0;
}

/* A part of the file that was never written. */
static bool hole(const struct img_posix *f, const struct img_extent *e)
{
	off_t data = e->where == IMG_HERE && !f->device
			     ? lseek(f->fd, (off_t)e->file_offset_bytes, SEEK_DATA)
			     : 0;

	return data < 0 ? errno == ENXIO : (uint64_t)data >= e->file_offset_bytes + e->len_bytes;
}

/* Whole blocks of zeros need no place; what is left of them is written. */
static int zeros_write(struct img *to, uint8_t *buf, uint64_t offset, uint64_t len)
{
	int r = 0;

	while (len && r == 0) {
		uint64_t n = img_discard(to, offset, len);

		if (!n) {
			struct img_extent e;

			img_map(to, offset, len < PIECE_BYTES ? len : PIECE_BYTES, &e);
			n = e.len_bytes;
			if (e.where != IMG_ZERO) {
				memset(buf, 0, n);
				r = img_write(to, buf, n, offset);
			}
		}
		offset += n;
		len -= n;
	}
	return r;
}

static int piece_copy(struct img *from, struct img *to, uint8_t *buf, uint64_t offset, uint64_t len,
		      bool own)
{
	int r = img_read(from, buf, len, offset);

	if (own)
		return r < 0		? r
		       : zero(buf, len) ? zeros_write(to, buf, offset, len)
					: img_write(to, buf, len, offset);
	for (uint64_t at = 0; at < len && r == 0; at += GRAIN_BYTES) {
		uint64_t n = len - at < GRAIN_BYTES ? len - at : GRAIN_BYTES;

		if (!zero(buf + at, n))
			r = img_write(to, buf + at, n, offset + at);
	}
	return r;
}

int tool_copy(struct tool_options *o, struct img *from, const struct img_posix *from_file,
	      struct img *to, bool own)
{
	uint64_t size = img_facts(from)->size_bytes, at = 0;
	uint8_t *buf = malloc(PIECE_BYTES);
	int r = buf ? 0 : -ENOMEM;

	while (r == 0 && at < size) {
		struct img_extent e;

		img_map(from, at, size - at < PIECE_BYTES ? size - at : PIECE_BYTES, &e);
		if (hole(from_file, &e))
			e.where = IMG_ZERO;
		if (e.where == IMG_ZERO && own)
			r = zeros_write(to, buf, at, e.len_bytes);
		else if (e.where != IMG_ZERO && (e.where != IMG_PARENT || !own))
			r = piece_copy(from, to, buf, at, e.len_bytes, own);
		at += e.len_bytes;
		tool_progress(o, "copied", at, size);
	}
	free(buf);
	if (r < 0)
		return tool_fail(o, r, "at %llu: %s%s", (unsigned long long)at,
				 img_file(from)->error, img_file(to)->error);
	tool_progress(o, "copied", size, size);
	return 0;
}
