/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How far long work is, for a terminal. */
#ifndef CL_PROGRESS_H
#define CL_PROGRESS_H

#include <stdint.h>

#define CL_PROGRESS_MAX 48

/*
 * "42 %, about 3 min left": done of all, in any one unit, has taken took_ms.  The estimate is left out during the first
 * second, before any work is done, and at the end.  Returns out.
 */
const char *cl_progress_text(char out[CL_PROGRESS_MAX], double done, double all, uint64_t took_ms);

#endif
