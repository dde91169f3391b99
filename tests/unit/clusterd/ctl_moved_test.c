/* SPDX-License-Identifier: GPL-2.0-or-later */
/* clusterd/ctl/moved.c: what is not known is not shown. */
#include "clusterd/ctl/moved.h"

#include <string.h>

#include "tests/unit/unit.h"

#define MIB 1048576ll

static json_t *moving(json_int_t pass, json_int_t sent, json_int_t left, json_int_t rate)
{
	return json_pack("{s:s s:{s:I s:I s:I s:I}}", "phase", "copying", "progress", "pass", pass, "sent", sent, "left", left, "rate",
			 rate);
}

static void one(json_t *migration, const char *want)
{
	char text[200] = "what was there";

	ctl_moved_text(migration, text, sizeof(text));
	CU_ASSERT_STRING_EQUAL(text, want);
	json_decref(migration);
}

static void a_move(void)
{
	one(moving(2, 300 * MIB, 100 * MIB, 50 * MIB), "75%, 300 MiB sent, 100 MiB left, 50 MiB/s, about 2 s, pass 2");
	one(moving(1, 0, 0, 0), "0%, 0 B sent, 0 B left, pass 1");
	one(json_pack("{s:{s:i s:i s:i s:{s:i s:i s:i}}}", "progress", "pass", 2, "left", 100, "rate", 50, "estimate", "eta_ms", 4000, "est_downtime_ms", 2000, "throttle_pct", 50),
	    "0%, 0 B sent, 100 B left, 50 B/s, about 4 s, pass 2, downtime now 2000 ms, throttled by 50%");
	one(json_null(), "");
	one(json_pack("{s:s s:n}", "phase", "incoming", "progress"), "");
	one(json_pack("{s:s}", "phase", "copying"), ""); /* a clusterd of before */
}

static void a_drain(void)
{
	json_t *vms = json_pack("[{s:s s:o} {s:s s:o} {s:s s:n}]", "name", "a", "migration", moving(1, 30 * MIB, 70 * MIB, 5 * MIB),
				"name", "b", "migration", moving(3, 70 * MIB, 30 * MIB, 5 * MIB), "name", "c", "migration");
	char text[200];

	ctl_moved_all_text(vms, "left", text, sizeof(text));
	CU_ASSERT_STRING_EQUAL(text, "3 VMs left, 2 move: 50%, 100 MiB sent, 100 MiB left, 10 MiB/s, about 10 s, pass 3");
	ctl_moved_all_text(vms, "left", text, 30);
	CU_ASSERT_EQUAL(strlen(text), 29);
	json_array_clear(vms);
	ctl_moved_all_text(vms, "left", text, sizeof(text));
	CU_ASSERT_STRING_EQUAL(text, "0 VMs left, 0 move");
	json_decref(vms);
}

UNIT_MAIN("ctl_moved", { "a move", a_move }, { "a drain", a_drain })
