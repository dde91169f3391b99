/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The owner discards a volume's free space, so that a thin LUN gets it back. */
#ifndef CSV_TRIM_H
#define CSV_TRIM_H

#include "csv/vol.h"

struct csv_trim {
	uint64_t free_bytes;  /* at the last call */
	uint64_t freed_bytes; /* since the last pass began */
	uint64_t began_ms, rest_until_ms;
	unsigned part; /* the next one of the pass */
	bool running;
};

/* Every few seconds, on every node. Discards at most one allocation group. */
void csv_trim_step(struct csv_vol *v, struct csv_trim *trim, uint64_t free_bytes);

#endif
