/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The log of a VHDX ([MS-VHDX] 2.3): finds what was logged and perhaps not applied, and encodes new
 * entries. An entry says how the sequence that it ends began (tail); the newest sequence that is
 * whole is the one that counts.
 */
#include "images/vhdx_int.h"

#include <errno.h>

#include "common/cl_types.h"

#define LOG_MAX	   (32u << 20)
#define HEADER	   64u
#define DESCRIPTOR 32u
#define BUDGET_TIMES                                                                               \
	8u /* a log that takes more than that to look through was made to waste time               \
	    */

struct entry {
	uint32_t len, tail, n;
	uint64_t sequence;
	const uint8_t *bytes;
};

struct scan {
	const struct vhdx_header *h;
	uint8_t *ring;
	uint32_t bytes;
	uint64_t budget_bytes;
};

static uint32_t descriptor_sectors(uint32_t n)
{
	return (uint32_t)((HEADER + (uint64_t)n * DESCRIPTOR + VHDX_SECTOR - 1) / VHDX_SECTOR);
}

static bool descriptors_ok(const struct entry *e)
{
	uint64_t data = descriptor_sectors(e->n);

	for (uint32_t i = 0; i < e->n; i++) {
		const uint8_t *d = e->bytes + HEADER + (size_t)i * DESCRIPTOR,
			      *s = e->bytes + data * VHDX_SECTOR;
		uint64_t offset = img_le(d + 16, 8), len = VHDX_SECTOR;

		if (img_le(d + 24, 8) != e->sequence)
			return false;
		if (!memcmp(d, "zero", 4)) {
			len = img_le(d + 8, 8);
		} else {
			if (memcmp(d, "desc", 4) != 0 || (data + 1) * VHDX_SECTOR > e->len ||
			    memcmp(s, "data", 4) != 0 || img_le(s + 4, 4) != e->sequence >> 32 ||
			    img_le(s + VHDX_SECTOR - 4, 4) != (uint32_t)e->sequence)
				return false;
			data++;
		}
		/* The file's type and the headers are not changed through the log. */
		if (offset % VHDX_SECTOR || len % VHDX_SECTOR || offset < VHDX_REGION_OFFSET ||
		    offset > VHDX_FILE_MAX || len > VHDX_FILE_MAX)
			return false;
	}
	return data * VHDX_SECTOR == e->len;
}

static bool entry_get(struct scan *s, uint32_t at, struct entry *e)
{
	static const uint8_t none[4];
	const uint8_t *p = s->ring + at;
	uint32_t crc;

	e->bytes = p;
	e->len = (uint32_t)img_le(p + 8, 4);
	e->tail = (uint32_t)img_le(p + 12, 4);
	e->sequence = img_le(p + 16, 8);
	e->n = (uint32_t)img_le(p + 24, 4);
	if (memcmp(p, "loge", 4) != 0 || memcmp(p + 32, s->h->log, 16) != 0 || !e->len ||
	    e->len % VHDX_SECTOR || e->len > s->bytes || e->tail % VHDX_SECTOR ||
	    e->tail >= s->bytes || !e->sequence || e->n > s->bytes / DESCRIPTOR ||
	    descriptor_sectors(e->n) * (uint64_t)VHDX_SECTOR > e->len)
		return false;
	if (s->budget_bytes < e->len) {
		s->budget_bytes = 0;
		return false;
	}
	s->budget_bytes -= e->len;
	crc = cl_crc32c(0, p, 4);
	crc = cl_crc32c(crc, none, 4);
	crc = cl_crc32c(crc, p + 8, e->len - 8);
	return crc == img_le(p + 4, 4) && descriptors_ok(e);
}

/* One of the sequence's entries begins at tail. */
static bool has_tail(const struct scan *s, uint32_t start, uint32_t len, uint32_t tail)
{
	for (uint32_t at = 0; at < len;
	     at += (uint32_t)img_le(s->ring + (start + at) % s->bytes + 8, 4))
		if ((start + at) % s->bytes == tail)
			return true;
	return false;
}

/* The sequence that begins at start; returns its length, 0 if there is none. */
static uint32_t sequence_get(struct scan *s, uint32_t start, struct entry *ret_head,
			     uint32_t *ret_head_at, bool *ret_whole)
{
	uint32_t len = 0;
	struct entry e;

	while (len < s->bytes && entry_get(s, (start + len) % s->bytes, &e) &&
	       (!len || e.sequence == ret_head->sequence + 1) && e.len <= s->bytes - len) {
		*ret_head = e;
		*ret_head_at = (start + len) % s->bytes;
		len += e.len;
	}
	*ret_whole = has_tail(s, start, len, ret_head->tail);
	return len;
}

static int active_find(struct img_file *file, struct scan *s, struct vhdx_log *log)
{
	uint64_t flushed = 0;

	for (uint32_t at = 0; at < s->bytes;) {
		struct entry head = { 0 };
		uint32_t head_at = 0, len;
		bool whole;

		len = sequence_get(s, at, &head, &head_at, &whole);
		if (whole && head.sequence > log->sequence) {
			log->sequence = head.sequence;
			log->tail = head.tail;
			log->head = head_at;
			flushed = img_le(head.bytes + 48, 8);
			log->last_offset = img_le(head.bytes + 56, 8);
		}
		at += len ? len : VHDX_SECTOR;
	}
	if (!s->budget_bytes || !log->sequence)
		return img_say(
			file, EBADMSG,
			"the header refers to a log that has no valid entry; if QEMU crashed "
			"while writing the image, copy the image with qemu-img convert");
	if (file->size_bytes < flushed)
		return img_say(file, EBADMSG,
			       "the file is truncated: %llu bytes, but the log records %llu",
			       (unsigned long long)file->size_bytes, (unsigned long long)flushed);
	if (log->last_offset > VHDX_FILE_MAX)
		return img_say(file, EBADMSG, "log: a file of %llu bytes; allowed: at most %llu",
			       (unsigned long long)log->last_offset,
			       (unsigned long long)VHDX_FILE_MAX);
	return 0;
}

/* A reader keeps the sequence for the tables that it reads later. */
static int active_keep(struct img_file *file, const struct scan *s, struct vhdx_log *log)
{
	const uint8_t *first = s->ring + log->tail;

	log->head = (log->head + s->bytes - log->tail) % s->bytes;
	log->tail = 0;
	log->bytes = log->head + (uint32_t)img_le(first + log->head + 8, 4);
	log->ring = img_alloc(file, 1, log->bytes);
	if (log->ring)
		memcpy(log->ring, first, log->bytes);
	return log->ring ? 0 : -ENOMEM;
}

int vhdx_log_read(struct img_file *file, const struct vhdx_header *h, struct vhdx_log *ret_log)
{
	struct scan s = { .h = h,
			  .bytes = h->log_bytes,
			  .budget_bytes = (uint64_t)h->log_bytes * BUDGET_TIMES };
	int r;

	if (h->log_bytes > LOG_MAX)
		return img_say(file, EBADMSG, "a log of %u bytes; allowed: at most %u",
			       h->log_bytes, LOG_MAX);
	s.ring = img_alloc(file, 2, h->log_bytes);
	if (!s.ring)
		return -ENOMEM;
	r = img_file_read(file, s.ring, h->log_bytes, h->log_offset, "log");
	if (r == 0) {
		memcpy(s.ring + h->log_bytes, s.ring, h->log_bytes);
		r = active_find(file, &s, ret_log);
	}
	r = r < 0 ? r : active_keep(file, &s, ret_log);
	file->free(s.ring);
	return r;
}

static int entry_each(const uint8_t *e, int (*fn)(void *, const uint8_t *, uint64_t, uint64_t),
		      void *arg)
{
	uint32_t n = (uint32_t)img_le(e + 24, 4);
	const uint8_t *s = e + (size_t)descriptor_sectors(n) * VHDX_SECTOR;
	uint8_t sector[VHDX_SECTOR];
	int r = 0;

	for (uint32_t i = 0; i < n && r == 0; i++) {
		const uint8_t *d = e + HEADER + (size_t)i * DESCRIPTOR;

		if (!memcmp(d, "zero", 4)) {
			r = fn(arg, NULL, img_le(d + 8, 8), img_le(d + 16, 8));
			continue;
		}
		memcpy(sector, d + 8, 8);
		memcpy(sector + 8, s + 8, VHDX_SECTOR - 12);
		memcpy(sector + VHDX_SECTOR - 4, d + 4, 4);
		r = fn(arg, sector, VHDX_SECTOR, img_le(d + 16, 8));
		s += VHDX_SECTOR;
	}
	return r;
}

int vhdx_log_each(const struct vhdx_log *log,
		  int (*fn)(void *arg, const uint8_t *data, uint64_t len_bytes,
			    uint64_t offset_bytes),
		  void *arg)
{
	uint32_t at = log->tail;
	int r = 0;

	for (bool last = !log->ring; !last && r == 0;) {
		last = at == log->head;
		r = entry_each(log->ring + at, fn, arg);
		at = (at + (uint32_t)img_le(log->ring + at + 8, 4)) % log->bytes;
	}
	return r;
}

struct overlay {
	uint8_t *data;
	uint64_t len, offset;
};

static int overlay_fn(void *arg, const uint8_t *data, uint64_t len_bytes, uint64_t offset_bytes)
{
	struct overlay *o = arg;
	uint64_t from = offset_bytes > o->offset ? offset_bytes : o->offset;
	uint64_t to = img_min(offset_bytes + len_bytes, o->offset + o->len);

	if (from >= to)
		return 0;
	if (data)
		memcpy(o->data + (from - o->offset), data + (from - offset_bytes), to - from);
	else
		memset(o->data + (from - o->offset), 0, to - from);
	return 0;
}

void vhdx_log_overlay(const struct vhdx_log *log, void *data, uint64_t len_bytes, uint64_t offset_bytes)
{
	(void)vhdx_log_each(log, overlay_fn, &(struct overlay){ data, len_bytes, offset_bytes });
}

size_t vhdx_log_entry(uint8_t *out, const struct vhdx_header *h, uint32_t offset_bytes,
		      uint64_t sequence, unsigned n, const uint8_t *images, const uint64_t *offsets,
		      uint64_t flushed_bytes, uint64_t last_bytes)
{
	size_t len = (size_t)(1 + n) * VHDX_SECTOR;

	memset(out, 0, VHDX_SECTOR);
	memcpy(out, "loge", 4);
	img_le_put(out + 8, 4, len);
	img_le_put(out + 12, 4, offset_bytes);
	img_le_put(out + 16, 8, sequence);
	img_le_put(out + 24, 4, n);
	memcpy(out + 32, h->log, 16);
	img_le_put(out + 48, 8, flushed_bytes / IMG_MIB * IMG_MIB);
	img_le_put(out + 56, 8, img_round_up(last_bytes, IMG_MIB));
	for (unsigned i = 0; i < n; i++) {
		const uint8_t *from = images + (size_t)i * VHDX_SECTOR;
		uint8_t *d = out + HEADER + (size_t)i * DESCRIPTOR,
			*s = out + (size_t)(1 + i) * VHDX_SECTOR;

		memcpy(d, "desc", 4);
		memcpy(d + 4, from + VHDX_SECTOR - 4, 4);
		memcpy(d + 8, from, 8);
		img_le_put(d + 16, 8, offsets[i]);
		img_le_put(d + 24, 8, sequence);
		memcpy(s, from, VHDX_SECTOR);
		memcpy(s, "data", 4);
		img_le_put(s + 4, 4, sequence >> 32);
		img_le_put(s + VHDX_SECTOR - 4, 4, sequence);
	}
	img_le_put(out + 4, 4, cl_crc32c(0, out, len));
	return len;
}
