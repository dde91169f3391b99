/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * How far ahead of the guest the file of a dynamic image is extended. The reserve is what the guest
 * has allocated in the last 10 s, so it grows with the write rate. No I/O and no clock.
 */
#ifndef VMM_DISKS_RESERVE_H
#define VMM_DISKS_RESERVE_H

#include <stdint.h>

#define VMM_RESERVE_MIN_BYTES (48ull << 20)
#define VMM_RESERVE_MAX_BYTES (2ull << 30)
#define VMM_RESERVE_WINDOW_MS 10000u

struct vmm_reserve {
	uint64_t window;
	uint64_t current_bytes, previous_bytes; /* allocated in this window and in the one before */
};

/* After an allocation: the bytes to keep unused. The disk has unallocated_bytes left. */
static inline uint64_t vmm_reserve_next(struct vmm_reserve *r, uint64_t block_bytes,
					uint64_t unallocated_bytes, uint64_t now_ms)
{
	uint64_t window = now_ms / VMM_RESERVE_WINDOW_MS, bytes;

	if (window != r->window)
		*r = (struct vmm_reserve){ window, 0,
					   window == r->window + 1 ? r->current_bytes : 0 };
	r->current_bytes += block_bytes;
	bytes = r->current_bytes > r->previous_bytes ? r->current_bytes : r->previous_bytes;
	if (bytes < VMM_RESERVE_MIN_BYTES)
		bytes = VMM_RESERVE_MIN_BYTES;
	if (bytes > VMM_RESERVE_MAX_BYTES)
		bytes = VMM_RESERVE_MAX_BYTES;
	return bytes < unallocated_bytes ? bytes : unallocated_bytes;
}

#endif
