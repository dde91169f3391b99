/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See maxima.h. */
#include "clusterd/core/capacity/maxima.h"

#include <errno.h>

#include "clusterd/core/internal.h"

static const struct {
	const char *name;
	uint32_t released, current; /* below and from CORE_LEVEL_R3 */
} maxima[CORE_MAXIMA] = {
	[CORE_MAX_VOLUMES] = { "volumes per cluster", 16, CORE_VOLUMES_MAX },
	[CORE_MAX_VMS] = { "VMs per cluster", 1024, CORE_VMS_MAX },
	[CORE_MAX_NODE_VMS] = { "VMs per node", 256, CORE_REPORT_MAX },
	[CORE_MAX_RESOURCES] = { "resources per cluster", 64, CORE_SERVICES_MAX },
	[CORE_MAX_CHECKPOINTS] = { "checkpoints per VM", 15, CORE_CHECKPOINTS_MAX },
	[CORE_MAX_CLUSTER_DISKS] = { "disks per cluster", CORE_CLUSTER_DISKS_MAX,
				     CORE_CLUSTER_DISKS_MAX },
	[CORE_MAX_CLUSTER_LAYERS] = { "checkpoint overlays per cluster", CORE_CLUSTER_LAYERS_MAX,
				      CORE_CLUSTER_LAYERS_MAX },
	[CORE_MAX_IMPORT_BYTES] = { "bytes of changes per import", 256u << 10, CORE_BATCH_MAX },
	[CORE_MAX_EFFECTS] = { "concurrent actions", 1024, CORE_EFFECTS_MAX },
	[CORE_MAX_DESCRIPTIONS] = { "bytes of checkpoint descriptions per VM",
				    CORE_DESCRIPTIONS_MAX, CORE_DESCRIPTIONS_MAX },
	[CORE_MAX_CLUSTER_DESCRIPTIONS] = { "bytes of checkpoint descriptions per cluster",
					    CORE_CLUSTER_DESCRIPTIONS_MAX,
					    CORE_CLUSTER_DESCRIPTIONS_MAX },
};

uint32_t core_maximum(uint32_t level, enum core_maximum which)
{
	return level < CORE_LEVEL_R3 ? maxima[which].released : maxima[which].current;
}

bool core_maximum_check(uint32_t level, enum core_maximum which, uint32_t count, const char *kind,
			const char *name, struct core_answer *ans)
{
	uint32_t limit = core_maximum(level, which);
	struct core_text t;

	if (count <= limit)
		return true;
	core_answer_refuse(ans, count <= maxima[which].current ? CL_REASON_LEVEL_TOO_LOW | ENOSPC
							       : CL_REASON_LIMIT_EXCEEDED);
	core_text_init(&t, ans->text, sizeof(ans->text));
	core_text_add(&t, kind);
	core_text_add(&t, " ");
	core_text_add(&t, name);
	core_text_add(&t, ": the limit of ");
	core_text_u64(&t, limit);
	core_text_add(&t, " ");
	core_text_add(&t, maxima[which].name);
	core_text_add(&t, " is reached");
	if (limit < maxima[which].current) {
		core_text_add(&t, "; functional level 9 allows ");
		core_text_u64(&t, maxima[which].current);
		core_text_add(&t, ": clusterctl cluster level --raise");
	}
	return false;
}
