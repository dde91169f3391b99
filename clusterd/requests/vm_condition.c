/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See vm_condition.h. */
#include "clusterd/requests/vm_condition.h"

#include <stdio.h>

#include "clusterd/daemon.h"
#include "clusterd/host/host.h"
#include "clusterd/system/node_file.h"
#include "clusterd/vms/monitor_vmm.h"

static bool is_out_of_reach(const struct cd *cd, uint8_t node)
{
	const uint8_t state = cd_state(cd)->nodes[node].state;
	struct cd_host_status here;

	if (state == CORE_NODE_SILENT || state == CORE_NODE_ISOLATED)
		return true;
	/* Without a majority the log keeps the states from before the loss. */
	here = cd_host_status(cd);
	return here.member && (!here.safe || here.frozen || here.by_keys);
}

enum cd_vm_condition cd_vm_condition(struct cd *cd, const struct core_vm *vm,
				     char ret_text[CD_CONDITION_TEXT_MAX])
{
	const char *text, *why;

	if (!vm->node || !(vm->copies & CORE_NODE_BIT(vm->node)) || vm->state == CORE_VM_UNKNOWN)
		return CD_VM_AS_LOGGED;
	if (vm->node != cd->self->id) {
		if (!is_out_of_reach(cd, vm->node))
			return CD_VM_AS_LOGGED;
		snprintf(ret_text, CD_CONDITION_TEXT_MAX,
			 "last known state: node %s does not report, and the VM may be frozen",
			 cd_state(cd)->nodes[vm->node].name);
		return CD_VM_UNREACHABLE;
	}
	/* The node knows why its own lease has ended; only the vmm knows of the other leases. */
	why = cd_host_status(cd).frozen_why;
	text = why ? why : cd_monitor_frozen(cd, vm->config.name);
	if (!text)
		return CD_VM_AS_LOGGED;
	snprintf(ret_text, CD_CONDITION_TEXT_MAX, "%s%s", why ? "frozen: " : "", text);
	return CD_VM_FROZEN;
}

json_t *cd_vm_condition_add(struct cd *cd, const struct core_vm *vm, json_t *json)
{
	char text[CD_CONDITION_TEXT_MAX];
	const enum cd_vm_condition condition = cd_vm_condition(cd, vm, text);

	if (condition == CD_VM_AS_LOGGED)
		return json;
	json_object_set_new(json, condition == CD_VM_FROZEN ? "frozen" : "unreachable",
			    json_true());
	json_object_set_new(json, "reason", json_string(text));
	return json;
}
