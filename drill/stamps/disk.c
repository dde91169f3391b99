/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See disk.h.  Slots that were empty or torn at the first look are read again. */
#include "drill/stamps/disk.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "common/cl_cleanup.h"
#include "common/cl_file.h"

#define CHUNK_BYTES  (1u << 20)
#define PAGE_SLOTS   8u	   /* direct I/O reads whole pages */
#define MARGIN_SLOTS 4096u /* that a guest may write while its ring is read */
#define LOOKS	     4u

static void slot_take(struct check_slot *slot, const uint8_t *bytes)
{
	const int rc = stamp_decode(bytes, &slot->stamp);

	slot->state = rc == 0	       ? CHECK_SLOT_STAMP
		      : rc == -ENODATA ? CHECK_SLOT_EMPTY
				       : CHECK_SLOT_BAD;
	slot->hash = rc == 0 ? stamp_hash(bytes) : 0;
}

/* All slots from `from` on, so that what the guest has written meanwhile is seen in order. */
static int slots_load(struct stamp_disk *disk, int fd, uint8_t *chunk, uint64_t from)
{
	const uint64_t per_chunk = CHUNK_BYTES / STAMP_BYTES;

	for (uint64_t at = from - from % PAGE_SLOTS; at < disk->slots_count; at += per_chunk) {
		const uint64_t n = MIN(disk->slots_count - at, per_chunk);
		const int rc = cl_read_at(fd, chunk, n * STAMP_BYTES, stamp_slot_offset(at));

		if (rc < 0)
			return rc;
		for (uint64_t i = 0; i < n; i++)
			slot_take(&disk->slots[at + i], chunk + i * STAMP_BYTES);
	}
	return 0;
}

/* The slot before the first that lacks its stamp although a later one has it; or slots_count. */
static uint64_t hole_find(const struct stamp_disk *disk, uint64_t first)
{
	const struct check_slot *slots = disk->slots;
	uint64_t last = first;

	for (uint64_t i = first; i < disk->slots_count; i++)
		if (slots[i].state != CHECK_SLOT_EMPTY)
			last = i;
	for (uint64_t i = first; i <= last; i++)
		if (slots[i].state != CHECK_SLOT_STAMP ||
		    (i > first && slots[i].stamp.seq > slots[i - 1].stamp.seq + 1))
			return i > first ? i - 1 : first;
	return disk->slots_count;
}

int stamp_disk_read(const char *path, uint64_t from_seq, uint64_t to_seq, struct stamp_disk *ret)
{
	CL_CLEANUP_FREE uint8_t *chunk = aligned_alloc(4096, CHUNK_BYTES);
	CL_CLEANUP_CLOSE int fd = open(path, O_RDONLY | O_DIRECT | O_CLOEXEC);
	uint64_t first = 0, hole;
	int rc;

	memset(ret, 0, sizeof(*ret));
	if (fd < 0 && errno == EINVAL)
		fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0 || !chunk)
		return fd < 0 ? -errno : -ENOMEM;
	rc = cl_read_at(fd, chunk, STAMP_SUPER_BYTES, 0);
	if (rc == 0)
		rc = stamp_super_decode(chunk, &ret->super);
	if (rc < 0)
		return rc;
	ret->slots_count = ret->super.slots;
	if (to_seq && to_seq + MARGIN_SLOTS < ret->super.slots) {
		ret->slots_count = roundup(to_seq, PAGE_SLOTS) + PAGE_SLOTS;
		first = MIN(from_seq, to_seq - 1) / PAGE_SLOTS * PAGE_SLOTS;
		ret->from_seq = first + 1;
	}
	ret->slots = calloc(ret->slots_count, sizeof(*ret->slots));
	if (!ret->slots)
		return -ENOMEM;
	hole = first;
	for (unsigned look = 0; rc == 0 && look < LOOKS && hole < ret->slots_count; look++) {
		if (look) /* not from a cache of the first look */
			(void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
		rc = slots_load(ret, fd, chunk, hole);
		hole = hole_find(ret, first);
	}
	return rc;
}

/* Takes one field of exactly `digits` digits, or with 0 of any number of them. */
static bool field_take(const char **text, int base, size_t digits, uint64_t *ret_value)
{
	const size_t len =
		**text == ' ' ? strspn(*text + 1, base == 10 ? "0123456789" : "0123456789abcdef")
			      : 0;

	if (!len || (digits && len != digits))
		return false;
	*ret_value = strtoull(*text + 1, NULL, base);
	*text += 1 + len;
	return true;
}

bool stamp_ack_parse(const char *text, struct check_ack *ret_ack, uint64_t *ret_generation)
{
	uint64_t unused;

	if (strncmp(text, "ack", 3) != 0)
		return false;
	text += 3;
	return field_take(&text, 10, 0, &ret_ack->seq) &&
	       field_take(&text, 10, 0, ret_generation) &&
	       field_take(&text, 16, 2ul * STAMP_ID_BYTES, &unused) &&
	       field_take(&text, 10, 0, &unused) && field_take(&text, 10, 0, &unused) &&
	       field_take(&text, 16, 16, &ret_ack->hash) && field_take(&text, 16, 0, &unused) &&
	       (*text == '\r' || *text == '\n');
}
