/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common/cl_progress.h"

#include "tests/unit/unit.h"

static void texts(void)
{
	char text[CL_PROGRESS_MAX];

	CU_ASSERT_STRING_EQUAL(cl_progress_text(text, 0, 100, 5000), "0 %");
	CU_ASSERT_STRING_EQUAL(cl_progress_text(text, 25, 100, 500), "25 %");
	CU_ASSERT_STRING_EQUAL(cl_progress_text(text, 25, 100, 10000), "25 %, about 30 s left");
	CU_ASSERT_STRING_EQUAL(cl_progress_text(text, 25, 100, 100000), "25 %, about 5 min left");
	CU_ASSERT_STRING_EQUAL(cl_progress_text(text, 1, 101, 360000), "0 %, about 10 h left");
	CU_ASSERT_STRING_EQUAL(cl_progress_text(text, 120, 100, 10000), "100 %");
	CU_ASSERT_STRING_EQUAL(cl_progress_text(text, 0, 0, 10000), "100 %");
}

UNIT_MAIN("progress", { "percent and estimate", texts })
