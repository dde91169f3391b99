/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See pairs.h. */
#include "clusterd/ctl/drill/pairs.h"

#define ALL_PAIRS_NODES 4u

static bool is_first_of_kind(const struct cl_cpu *cpus, unsigned node)
{
	for (unsigned earlier = 0; earlier < node; earlier++)
		if (cl_cpu_equal(&cpus[earlier], &cpus[node]))
			return false;
	return true;
}

static bool is_wanted(const struct cl_cpu *cpus, unsigned count, unsigned from, unsigned to)
{
	return from != to &&
	       (count <= ALL_PAIRS_NODES || (from + 1) % count == to || (to + 1) % count == from ||
		(is_first_of_kind(cpus, from) && is_first_of_kind(cpus, to)));
}

unsigned drill_pairs_choose(const struct cl_cpu *cpus, unsigned count,
			    struct drill_pair ret[DRILL_PAIRS_MAX])
{
	bool taken[CL_NODES_MAX][CL_NODES_MAX] = { 0 };
	unsigned n = 0;

	for (unsigned start = 0; start < count; start++)
		for (unsigned from = start, distance = 1; distance < count; distance++) {
			const unsigned to = (from + distance) % count;

			if (taken[from][to] || !is_wanted(cpus, count, from, to))
				continue;
			taken[from][to] = true;
			ret[n++] = (struct drill_pair){ (uint8_t)from, (uint8_t)to };
			from = to;
			distance = 0;
		}
	return n;
}
