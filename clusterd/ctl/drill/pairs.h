/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which migrations a drill tries.  Pure. */
#ifndef CTL_DRILL_PAIRS_H
#define CTL_DRILL_PAIRS_H

#include "common/cl_cpu.h"
#include "common/cl_types.h"

#define DRILL_PAIRS_MAX (CL_NODES_MAX * CL_NODES_MAX)

struct drill_pair {
	uint8_t from, to; /* indexes of nodes */
};

/*
 * Up to four nodes, every pair in both directions.  In a larger cluster, each node with its two
 * neighbours, and each kind of processor with each other kind.  Where possible a pair begins where
 * the last one has ended.  Returns the count.
 */
unsigned drill_pairs_choose(const struct cl_cpu *cpus, unsigned count,
			    struct drill_pair ret[DRILL_PAIRS_MAX]);

#endif
