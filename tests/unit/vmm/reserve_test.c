/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common/cl_growth.h"
#include "tests/unit/unit.h"
#include "vmm/disks/reserve.h"

#define MIB (1ull << 20)
#define TIB (1ull << 40)

static void follows_the_rate(void)
{
	struct vmm_reserve r = { 0 };

	CU_ASSERT_EQUAL(vmm_reserve_next(&r, 2 * MIB, TIB, 0), VMM_RESERVE_MIN_BYTES);
	CU_ASSERT_EQUAL(vmm_reserve_next(&r, 498 * MIB, TIB, 9000), 500 * MIB);
	CU_ASSERT_EQUAL(vmm_reserve_next(&r, 2 * MIB, TIB, 11000), 500 * MIB);
	CU_ASSERT_EQUAL(vmm_reserve_next(&r, 9000 * MIB, TIB, 12000), VMM_RESERVE_MAX_BYTES);
	CU_ASSERT_EQUAL(vmm_reserve_next(&r, 2 * MIB, 6 * MIB, 13000), 6 * MIB);
	CU_ASSERT_EQUAL(vmm_reserve_next(&r, 2 * MIB, TIB, 30000), VMM_RESERVE_MIN_BYTES);
}

/* XFS splits an allocation into extents of 8 GiB. */
static void largest_disk_fits_a_layout(void)
{
	uint64_t extents = 0;

	for (uint64_t size = 0, next; size < 64 * TIB; size = next) {
		next = cl_growth_allocation(size + 1);
		extents += (next - size) / (8192 * MIB) + 1;
	}
	CU_ASSERT(extents < 16000);
}

UNIT_MAIN("reserve", { "follows the rate", follows_the_rate },
	  { "the largest disk fits a layout", largest_disk_fits_a_layout })
