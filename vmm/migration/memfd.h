/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the pages of a memfd that hold data, without allocating its holes.
 *
 * SEEK_DATA alone is not enough.  While the kernel copies a page (compaction, NUMA balancing, and
 * before Linux 6.4 khugepaged, for 2 MiB at a time), the file holds the unfinished copy, and
 * lseek() reports a hole.  No dirty log reports such a page, so a migration or a saved VM would
 * have zeros in its place.  pread() waits for the copy.
 */
#ifndef VMM_MIGRATION_MEMFD_H
#define VMM_MIGRATION_MEMFD_H

#include <stdbool.h>
#include <stdint.h>

/*
 * Fills bitmap, one bit for each of the file's pages.  A page without a bit was zero at some moment
 * of the call.  Holes are read only if the file's block count contradicts lseek() several times.  0
 * or -errno.
 */
int vmm_memfd_data(int fd, uint64_t pages, uint64_t *bitmap);

/* Reads the pages [first, first + pages) of the file, and sets the bits of those that are not zero;
 * first has bit first_bit. */
int vmm_memfd_read_data(int fd, uint64_t first, uint64_t pages, uint64_t first_bit,
			uint64_t *bitmap);

/* False also if the page cannot be read. */
bool vmm_memfd_page_is_zero(int fd, uint64_t page);

/* Frees mapped pages, and removes them from the guest's page tables.  The only way to do so while
 * vmm_memfd_data() may run. */
bool vmm_memfd_discard(void *host, uint64_t len_bytes);

#endif
