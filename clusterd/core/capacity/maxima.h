/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The cluster's size limits at each functional level, and the refusal that names a limit. */
#ifndef CLUSTERD_CORE_CAPACITY_MAXIMA_H
#define CLUSTERD_CORE_CAPACITY_MAXIMA_H

#include <stdbool.h>
#include <stdint.h>

enum core_maximum {
	CORE_MAX_VOLUMES,
	CORE_MAX_VMS,
	CORE_MAX_NODE_VMS,
	CORE_MAX_RESOURCES,
	CORE_MAX_CHECKPOINTS,
	CORE_MAX_CLUSTER_DISKS,
	CORE_MAX_CLUSTER_LAYERS,
	CORE_MAX_IMPORT_BYTES,
	CORE_MAX_EFFECTS,
	CORE_MAX_DESCRIPTIONS,
	CORE_MAX_CLUSTER_DESCRIPTIONS,
	CORE_MAXIMA,
};

struct core_answer;

uint32_t core_maximum(uint32_t level, enum core_maximum which);
/* False with ENOSPC in ans if `count` is too many. `kind` and `name` begin the text: "VM", "web".
 */
bool core_maximum_check(uint32_t level, enum core_maximum which, uint32_t count, const char *kind,
			const char *name, struct core_answer *ans);

#endif
