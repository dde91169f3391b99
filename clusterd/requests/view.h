/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The replicated state as JSON (docs/formats/ipc.md). */
#ifndef CD_VIEW_H
#define CD_VIEW_H

#include <jansson.h>

#include "clusterd/core/core.h"
#include "clusterd/requests/request_task.h"

struct cd;

json_t *cd_view_status(struct cd *cd, const char *vm); /* vm "": all VMs */
/* The same with an empty list of VMs. */
json_t *cd_view_cluster(struct cd *cd);
bool cd_view_vm_paused(const struct core_vm *vm);
/* {state, awaited[], reason} of a change of keys, or null. */
json_t *cd_view_rekey(const struct cd *cd);
json_t *cd_view_fence_devices(const struct core_state *st);
json_t *cd_view_node(struct cd *cd, uint8_t id);
json_t *cd_view_volume(struct cd *cd, uint16_t index);
json_t *cd_view_vm(struct cd *cd, uint16_t index);
/* [{name, migration, reason}] of the VMs that are on that node; or of those that are away from it, their home. */
json_t *cd_view_vms_of(const struct cd *cd, uint8_t node, bool away);

static inline json_t *cd_view_node_names(const struct core_state *st, core_nodes set)
{
	json_t *list = json_array();

	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (set & CORE_NODE_BIT(id))
			json_array_append_new(list, json_string(st->nodes[id].name));
	return list;
}

#endif
