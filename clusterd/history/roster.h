/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A copy of the cluster's VMs and nodes that a worker may read. */
#ifndef CD_HISTORY_ROSTER_H
#define CD_HISTORY_ROSTER_H

#include <stddef.h>

#include "clusterd/history/series.h"

struct core_state;

struct cd_roster {
	size_t node_count, vm_count;
	struct cd_subject nodes[CL_NODES_MAX];
	struct cd_subject vms[];
};

/* Loop thread.  The caller frees the roster. */
struct cd_roster *cd_roster_new(const struct core_state *st);
/* Sorts both lists by name, as cd_subject_find() requires. */
void cd_roster_sort(struct cd_roster *roster);
/* NULL if the list has no such name. */
const struct cd_subject *cd_subject_find(const struct cd_subject *list, size_t count,
					 const char *name);

#endif
