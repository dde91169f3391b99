/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * How a disk file on a volume grows. A layout holds 16,384 extents, and files that grow at the same
 * time interleave, so a larger file must take its space in larger pieces.
 */
#ifndef CL_GROWTH_H
#define CL_GROWTH_H

#include <stdint.h>

/* The unit in which a file of this size is zeroed: 16 to 256 MiB. */
static inline uint64_t cl_growth_step(uint64_t size_bytes)
{
	uint64_t step = 16u << 20;

	while (step < 256u << 20 && step <= size_bytes / 32)
		step *= 2;
	return step;
}

/* How much a file of this size has allocated. Each doubling adds at most 512 extents. */
static inline uint64_t cl_growth_allocation(uint64_t size_bytes)
{
	uint64_t unit = cl_growth_step(size_bytes);

	while (unit <= size_bytes / 1024)
		unit *= 2;
	return (size_bytes + unit - 1) / unit * unit;
}

#endif
