/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "vmm/migration/memfd.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "common/cl_cleanup.h"
#include "vmm/migration/mig_machine.h"

#define PAGE_BYTES	 VMM_STREAM_PAGE_BYTES
#define STAT_BLOCK_BYTES 512u
#define SCANS_MAX	 8u
#define SCAN_GAP_NS	 2000000
#define READ_PAGES	 64u

static atomic_uint discards_begun, discards_ended;

static void bit_set(uint64_t *bitmap, uint64_t bit)
{
	bitmap[bit / 64] |= 1ull << (bit % 64);
}

static bool bit_get(const uint64_t *bitmap, uint64_t bit)
{
	return bitmap[bit / 64] >> (bit % 64) & 1;
}

/* What lseek() takes for data.  The number of these pages, or -errno. */
static int64_t seek_data(int fd, uint64_t pages, uint64_t *bitmap)
{
	int64_t found = 0;

	memset(bitmap, 0, vmm_mig_words(pages) * sizeof(*bitmap));
	for (uint64_t page = 0; page < pages;) {
		const off_t data = lseek(fd, (off_t)(page * PAGE_BYTES), SEEK_DATA);
		const off_t hole = data < 0 ? data : lseek(fd, data, SEEK_HOLE);

		if (hole < 0)
			return errno == ENXIO ? found : -errno;
		for (page = (uint64_t)data / PAGE_BYTES;
		     page < MIN((uint64_t)hole / PAGE_BYTES, pages); page++, found++)
			bit_set(bitmap, page);
	}
	return found;
}

/*
 * 1 if lseek() has found every page, 0 if that is unknown, or -errno.  The block count includes
 * pages that are being copied or are swapped out.  It proves nothing if pages came or went during
 * the scan: they could make up for a missed one.
 */
static int scan(int fd, uint64_t pages, uint64_t *bitmap)
{
	const unsigned ended = atomic_load(&discards_ended);
	struct stat before, after;
	int64_t found;

	if (fstat(fd, &before) < 0)
		return -errno;
	found = seek_data(fd, pages, bitmap);
	if (found < 0)
		return (int)found;
	if (fstat(fd, &after) < 0)
		return -errno;
	return atomic_load(&discards_begun) == ended && before.st_blocks == after.st_blocks &&
	       after.st_blocks == found * (PAGE_BYTES / STAT_BLOCK_BYTES);
}

int vmm_memfd_read_data(int fd, uint64_t first, uint64_t pages, uint64_t first_bit,
			uint64_t *bitmap)
{
	CL_CLEANUP_FREE uint8_t *buf = malloc(MIN(pages, READ_PAGES) * PAGE_BYTES);

	if (!buf)
		return -ENOMEM;
	for (uint64_t done = 0; done < pages;) {
		const ssize_t got = pread(fd, buf, MIN(pages - done, READ_PAGES) * PAGE_BYTES,
					  (off_t)((first + done) * PAGE_BYTES));

		if (got < (ssize_t)PAGE_BYTES)
			return got < 0 ? -errno : -EIO;
		for (size_t i = 0; i < (size_t)got / PAGE_BYTES; i++, done++)
			if (!vmm_page_is_zero(buf + i * PAGE_BYTES))
				bit_set(bitmap, first_bit + done);
	}
	return 0;
}

int vmm_memfd_data(int fd, uint64_t pages, uint64_t *bitmap)
{
	int r = scan(fd, pages, bitmap);

	for (unsigned i = 1; r == 0 && i < SCANS_MAX; i++) {
		nanosleep(&(struct timespec){ .tv_nsec = SCAN_GAP_NS }, NULL);
		r = scan(fd, pages, bitmap);
	}
	if (r)
		return MIN(r, 0);
	for (uint64_t page = 0, end; r == 0 && page < pages; page = end + 1) {
		end = page;
		while (end < pages && !bit_get(bitmap, end))
			end++;
		if (end > page)
			r = vmm_memfd_read_data(fd, page, end - page, page, bitmap);
	}
	return r;
}

bool vmm_memfd_page_is_zero(int fd, uint64_t page)
{
	uint64_t words[PAGE_BYTES / sizeof(uint64_t)];

	return pread(fd, words, sizeof(words), (off_t)(page * PAGE_BYTES)) == sizeof(words) &&
	       vmm_page_is_zero(words);
}

bool vmm_memfd_discard(void *host, uint64_t len_bytes)
{
	bool done;

	atomic_fetch_add(&discards_begun, 1);
	done = madvise(host, len_bytes, MADV_REMOVE) == 0;
	atomic_fetch_add(&discards_ended, 1);
	return done;
}
