/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See scope.h.  A worker may read the cluster's status, and change only the VM of its task. */
#include "clusterd/tasks/scope.h"

#include <string.h>

#include "clusterd/system/field.h"

static bool has(const json_t *object, const char *key, const char *value)
{
	return strcmp(cd_field_text(object, key), value) == 0;
}

/* A kernel, an initrd or a disk outside the volumes would be any file of the node. */
static bool stays_on_volume(const json_t *request, const char *volume)
{
	const json_t *disks = json_object_get(request, "disks");

	for (size_t i = 0; i < json_array_size(disks); i++)
		if (!has(json_array_get(disks, i), "volume", volume))
			return false;
	return has(request, "kernel", "") && has(request, "initrd", "");
}

/* A worker that reads a vmm or a peer acts only on its own record. */
static bool protect_allows(const json_t *task, const json_t *request)
{
	const bool own = has(request, "other", cd_field_text(task, "other"));

	if (has(request, "do", "protect-act"))
		return own && has(request, "kind", cd_field_text(task, "kind")) &&
		       (has(request, "action", "report") || has(request, "action", "leave"));
	if (has(request, "do", "protect-place"))
		return has(task, "kind", "incoming") &&
		       (has(request, "mode", "live") || has(request, "mode", "planned"));
	return has(request, "do", "protect-vm") ||
	       (has(task, "kind", "incoming") &&
		(has(request, "do", "vm-whole") || has(request, "do", "vm-claim")));
}

bool cd_task_scope_allows(const json_t *task, const json_t *request)
{
	if (has(request, "do", "status") || has(request, "do", "volume-state") ||
	    has(request, "do", "job"))
		return true;
	if (has(task, "do", "vm-import") && has(request, "do", "network-list"))
		return true; /* for the VLANs of the source's NICs */
	if (!has(request, "name", cd_field_text(task, "name")))
		return false;
	if (has(task, "do", "protect"))
		return protect_allows(task, request);
	if (has(task, "do", "vm-import"))
		return (has(request, "do", "vm-check") || has(request, "do", "vm-create")) &&
		       stays_on_volume(request, cd_field_text(task, "volume"));
	if (has(task, "do", "vm-backup"))
		return has(request, "do", "vm-agent") &&
		       (has(request, "action", "fsfreeze") || has(request, "action", "fsthaw"));
	return has(task, "do", "vm-cloud-init") &&
	       (has(request, "do", "vm-seed") || has(request, "do", "vm-disk-add") ||
		has(request, "do", "vm-disk-remove"));
}
