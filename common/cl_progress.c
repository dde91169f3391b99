/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common/cl_progress.h"

#include <stdio.h>

const char *cl_progress_text(char out[CL_PROGRESS_MAX], double done, double all, uint64_t took_ms)
{
	double share = done >= all ? 1 : done > 0 ? done / all : 0, left_s;
	int len = snprintf(out, CL_PROGRESS_MAX, "%d %%", (int)(share * 100));

	if (share <= 0 || share >= 1 || took_ms < 1000)
		return out;
	left_s = (1 - share) / share * (double)took_ms / 1000;
	snprintf(out + len, CL_PROGRESS_MAX - (size_t)len, ", about %.0f %s left",
		 left_s < 100 ? left_s : left_s < 6000 ? left_s / 60 : left_s / 3600,
		 left_s < 100 ? "s" : left_s < 6000 ? "min" : "h");
	return out;
}
