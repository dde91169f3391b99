/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The memory that a vmm uses for the block tables of one disk. Placement counts the same figure. */
#ifndef CL_TABLE_MEMORY_H
#define CL_TABLE_MEMORY_H

#include <stdint.h>

/* The cache that all image files of a disk share: 2 to 64 MiB. */
static inline uint64_t cl_table_cache_bytes(uint64_t disk_bytes)
{
	const uint64_t bytes = (2u << 20) + disk_bytes / 512;

	return bytes < 64u << 20 ? bytes : 64u << 20;
}

/*
 * The upper bound for a disk with that many image files; a raw base file does not count.
 *
 * Each file keeps a few table pages beyond the cache. During a merge two files are written. Each of
 * them has commit buffers, and 8 MiB per TiB for its free space or, as a VHDX, its whole table.
 */
static inline uint64_t cl_table_memory_bytes(uint64_t disk_bytes, unsigned image_files)
{
	const uint64_t cache = cl_table_cache_bytes(disk_bytes);
	const uint64_t each_file = (512u << 10) + (disk_bytes >> 23);
	const uint64_t each_written = (1u << 20) + cache / 8 + (disk_bytes >> 17);

	if (!image_files)
		return 0;
	return cache + image_files * each_file + (image_files > 1 ? 2 : 1) * each_written;
}

#endif
