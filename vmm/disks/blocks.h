/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which blocks of a disk are still to be copied.  A block is marked when its bytes may have changed, and taken when somebody reads
 * them: what changes later marks it again.  Pure; the caller has a lock.
 */
#ifndef VMM_DISK_BLOCKS_H
#define VMM_DISK_BLOCKS_H

#include <stdbool.h>
#include <stdint.h>

#define VMM_BLOCK_BYTES	    (64u << 10)
#define VMM_BLOCK_MAX_BYTES (512u << 10) /* of disks above 8 TiB: the map of 64 TiB takes 16 MiB */

struct vmm_blocks {
	uint64_t *bits;
	uint64_t size_bytes; /* of the disk */
	uint64_t block_bytes;
	uint64_t count;	     /* blocks; the last one may be a part */
	uint64_t marked;     /* so many of them */
	uint64_t at;	     /* where the next is looked for */
};

/* None is marked.  0 or -ENOMEM. */
int vmm_blocks_init(struct vmm_blocks *b, uint64_t size_bytes);
/* The new blocks are not marked; a smaller size changes nothing.  0 or -ENOMEM. */
int vmm_blocks_grow(struct vmm_blocks *b, uint64_t size_bytes);
void vmm_blocks_free(struct vmm_blocks *b);
void vmm_blocks_mark(struct vmm_blocks *b, uint64_t offset_bytes, uint64_t len_bytes);
/* The next that are marked, in a row, of at most max_bytes, are so no more.  False: none is. */
bool vmm_blocks_take(struct vmm_blocks *b, uint64_t max_bytes, uint64_t *ret_offset_bytes, uint64_t *ret_len_bytes);

#endif
