/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The snapshot of a functional level never changes: nodes have it on their disks, and send it to nodes of another release.
 * snapshots/N was written by the release that brought level N: simulator --seed S --snapshot FILE.  If this test fails, the change
 * needs a new level, not a new file for the old one.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/core/core.h"
#include "tests/unit/unit.h"

#define FIRST_KEPT 6u

static void same_bytes(void)
{
	static uint8_t kept[1u << 18], again[sizeof(kept)];
	static struct core_state st;

	for (unsigned level = FIRST_KEPT; level <= CORE_LEVEL_RELEASED; level++) {
		char path[4096];
		size_t len;
		FILE *file;

		snprintf(path, sizeof(path), "%s/tests/unit/clusterd/snapshots/%u", getenv("top_srcdir") ?: "..", level);
		file = fopen(path, "re");
		CU_ASSERT_PTR_NOT_NULL_FATAL(file);
		len = fread(kept, 1, sizeof(kept), file);
		fclose(file);
		if (core_level_unreleased(level)) {
			CU_ASSERT(core_snapshot_decode(&st, kept, len) < 0);
			continue;
		}
		CU_ASSERT_EQUAL_FATAL(core_snapshot_decode(&st, kept, len), 0);
		CU_ASSERT_EQUAL(st.level, level);
		CU_ASSERT_TRUE(st.volume_count && st.vm_count && st.service_count && st.device_count && st.witness.id);
		CU_ASSERT_EQUAL(core_snapshot_encode(&st, again, sizeof(again)), (long)len);
		CU_ASSERT_EQUAL(memcmp(kept, again, len), 0);
	}
}

UNIT_MAIN("functional levels", { "snapshots of each are read, and written the same", same_bytes })
