/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The spellings of a LUN's designator. */
#include "scsi3pr/disk.h"
#include "tests/unit/unit.h"

#include <errno.h>

#define NAA6 "60014050000000a401dfa57000000000"

static void test_accepted(void)
{
	static const char *const rows[][2] = {
		{ "naa." NAA6, "naa." NAA6 },
		{ "NAA.60014050000000A401DFA57000000000", "naa." NAA6 },
		{ NAA6, "naa." NAA6 },
		{ "3" NAA6, "naa." NAA6 },
		{ "0x" NAA6, "naa." NAA6 },
		{ "60:01:40:50:00:00:00:A4:01:DF:A5:70:00:00:00:00", "naa." NAA6 },
		{ "wwn-0x" NAA6, "naa." NAA6 },
		{ "/dev/disk/by-id/wwn-0x" NAA6, "naa." NAA6 },
		{ "/dev/disk/by-id/scsi-3" NAA6, "naa." NAA6 },
		{ "/dev/disk/by-id/dm-uuid-mpath-3" NAA6, "naa." NAA6 },
		{ "/dev/mapper/3" NAA6, "naa." NAA6 },
		{ "35000c500a1b2c3d4", "naa.5000c500a1b2c3d4" },
		{ "2a1b2c3d4e5f607186c9ce90012345678", "eui.a1b2c3d4e5f607186c9ce90012345678" },
		{ "eui.5000C500A1B2C3D4", "eui.5000c500a1b2c3d4" },
		{ "t10.IET_____00010001", "t10.IET_____00010001" },
	};

	for (size_t i = 0; i < CL_ARRAY_LEN(rows); i++) {
		char id[SCSI3PR_LUN_ID_MAX] = "";

		CU_ASSERT_EQUAL(scsi3pr_name_to_id(rows[i][0], id), 0);
		CU_ASSERT_STRING_EQUAL(id, rows[i][1]);
	}
}

/* Above all, a partition must not stand for its LUN. */
static void test_refused(void)
{
	static const char *const names[] = {
		"",
		"mpatha",
		"/dev/sdb",
		"naa.",
		"t10.",
		"6001405",
		("/dev/disk/by-id/wwn-0x" NAA6 "-part1"),
		("/dev/mapper/3" NAA6 "-part1"),
		("/dev/mapper/3" NAA6 "p1"),
		("/dev/mapper/3" NAA6 "1"),
		("t10." NAA6 NAA6 NAA6),
	};
	char id[SCSI3PR_LUN_ID_MAX];

	for (size_t i = 0; i < CL_ARRAY_LEN(names); i++)
		CU_ASSERT_EQUAL(scsi3pr_name_to_id(names[i], id), -EINVAL);
}

UNIT_MAIN("lun_name", { "accepted", test_accepted }, { "refused", test_refused })
