/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Zeroed memory of which little is ever touched.  A core_state spans over 500 MiB, and Linux
 * refuses a calloc() that exceeds the node's memory, however little of it is used.
 */
#ifndef CD_SPARSE_H
#define CD_SPARSE_H

#include <stdlib.h>
#include <sys/mman.h>

static inline void *cd_sparse_new(size_t size_bytes)
{
	void *memory = mmap(NULL, size_bytes, PROT_READ | PROT_WRITE,
			    MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);

	if (memory == MAP_FAILED)
		abort();
	return memory;
}

static inline void cd_sparse_free(void *memory, size_t size_bytes)
{
	(void)munmap(memory, size_bytes);
}

#endif
