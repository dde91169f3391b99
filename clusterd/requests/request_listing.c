/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See request_listing.h. A page starts at a slot, so no VM is missed when others are deleted. */
#include "clusterd/requests/request_listing.h"

#include <errno.h>
#include <string.h>

#include "clusterd/admission/admission.h"
#include "clusterd/balance/progress.h"
#include "clusterd/requests/request.h"
#include "clusterd/requests/tolerance_view.h"
#include "clusterd/requests/view.h"
#include "clusterd/requests/vm_condition.h"
#include "clusterd/system/node_file.h"
#include "clusterd/vms/moves.h"

#define PAGE_BYTES 900000u
#define ROW_BYTES  840u /* at most, besides the reason, the policy and the volumes */

static void set_add(json_t *list, const char *text)
{
	for (size_t i = 0; i < json_array_size(list); i++)
		if (strcmp(json_string_value(json_array_get(list, i)), text) == 0)
			return;
	json_array_append_new(list, json_string(text));
}

json_t *cd_listing_summary(struct cd *cd)
{
	const struct core_state *st = cd_state(cd);
	json_t *summary = cd_view_cluster(cd), *bridges = json_object();

	for (unsigned i = 0; st && i < st->vm_count; i++) {
		const struct core_vm *vm = &st->vms[i];

		for (unsigned n = 0; vm->state != CORE_VM_UNUSED && n < vm->config.net_count; n++)
			json_object_set_new(bridges, vm->config.nets[n].network, json_true());
	}
	for (unsigned i = 0; st && i < st->networks.count; i++)
		if (st->netdefs[i].kind <= CORE_NETDEF_NETWORK)
			json_object_set_new(bridges, st->netdefs[i].name, json_true());
	json_object_set_new(summary, "bridges", bridges);
	cd_cluster_choices(cd, summary);
	return summary;
}

void cd_request_summary(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	cd_ipc_reply(call, cd_listing_summary(cd));
}

static json_t *flag(bool value)
{
	return value ? json_true() : NULL;
}

static json_t *policy_brief(const struct core_vm_policy *policy)
{
	char text[sizeof(policy->tags)];
	json_t *tags = policy->tags[0] ? json_array() : NULL;

	memcpy(text, policy->tags, sizeof(text));
	for (char *rest = text; tags && rest;)
		json_array_append_new(tags, json_string(strsep(&rest, ",")));
	return json_pack("{s:o* s:o* s:s* s:s* s:s*}", "template", flag(policy->template), "tags",
			 tags, "display_name",
			 policy->display_name[0] ? policy->display_name : NULL, "affinity",
			 policy->together[0] ? policy->together : NULL, "anti_affinity",
			 policy->apart[0] ? policy->apart : NULL);
}

/* Adds an upper bound of the row's length as JSON to *bytes. */
static json_t *vm_brief(struct cd *cd, uint16_t index, size_t *bytes)
{
	const struct core_state *st = cd_state(cd);
	const struct core_vm *vm = &st->vms[index];
	const struct core_vm_config *c = &vm->config;
	json_auto_t *full = vm->migration.phase || cd_moves_node(vm) ? cd_view_vm(cd, index) : NULL;
	json_auto_t *tolerance = cd_tolerance_json(st, vm, cd_progress_tolerance(cd, index));
	json_t *volumes = json_array();
	char uuid[CD_UUID_TEXT], reason[512];

	for (unsigned d = 0; d < c->disk_count; d++)
		if (c->disks[d].volume != CORE_NONE)
			set_add(volumes, st->volumes[c->disks[d].volume].name);
	cd_uuid_text(c->uuid, uuid);
	core_cause_render(st, &vm->cause, reason, sizeof(reason));
	*bytes += ROW_BYTES + json_array_size(volumes) * (CL_NAME_MAX + 3) +
		  strlen(vm->policy.together) + strlen(vm->policy.apart) +
		  6 * (strlen(reason) + strlen(vm->policy.tags) + strlen(vm->policy.display_name));
	*bytes += json_dumpb(tolerance, NULL, 0, 0);
	return json_pack("{s:s s:s s:s s:s* s:i s:I s:o? s:o s:o s:o* s:o* s:o* s:o* s:O* s:O*}",
			 "name", c->name, "uuid", uuid, "state", core_vm_state_name(vm->state),
			 "node", vm->node ? st->nodes[vm->node].name : NULL, "cpus", c->cpus,
			 "memory_mib", (json_int_t)c->memory_mib, "reason", json_string(reason),
			 "volumes", volumes, "policy", policy_brief(&vm->policy), "run",
			 flag(vm->run), "saved", flag(vm->saved), "paused",
			 flag(cd_view_vm_paused(vm)), "paused_by_operator",
			 flag(vm->power.suspend.step == CORE_SUSPEND_PAUSED), "migration",
			 json_object_get(full, "migration"), "tolerance",
			 json_is_null(tolerance) ? NULL : tolerance);
}

static json_t *vm_row(struct cd *cd, uint16_t index, size_t *bytes)
{
	json_t *row =
		cd_vm_condition_add(cd, &cd_state(cd)->vms[index], vm_brief(cd, index, bytes));

	if (json_object_get(row, "frozen") || json_object_get(row, "unreachable"))
		*bytes += CD_CONDITION_TEXT_MAX;
	if (json_object_get(row, "boot_fault")) /* the reason, and two short members */
		*bytes += (size_t)2 * CD_CONDITION_TEXT_MAX;
	return row;
}

json_t *cd_listing_row(struct cd *cd, uint16_t index)
{
	size_t bytes = 0;

	return vm_row(cd, index, &bytes);
}

void cd_request_vm_list(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	const struct core_state *st = cd_state(cd);
	json_int_t slot = json_integer_value(json_object_get(request, "from"));
	size_t bytes = 0;
	json_t *vms;

	if (slot < 0) {
		cd_ipc_reply_error(call, EINVAL,
				   "from %lld: expected 0, or `next` of the previous page",
				   (long long)slot);
		return;
	}
	/* Does not wait: the figures of migrations and standbys are in the following listing. */
	cd_progress_look(cd);
	for (vms = json_array(); slot < st->vm_count && bytes < PAGE_BYTES; slot++)
		if (st->vms[slot].state != CORE_VM_UNUSED)
			json_array_append_new(vms, vm_row(cd, (uint16_t)slot, &bytes));
	cd_ipc_reply(call, json_pack("{s:b s:o s:o?}", "ok", 1, "vms", vms, "next",
				     slot < st->vm_count ? json_integer(slot) : NULL));
}

void cd_request_vm_show(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	const char *name = cd_request_name(call, request, "name");
	uint16_t index;

	if (!name)
		return;
	cd_progress_look(cd);
	if (core_vm_find(cd_state(cd), name, &index))
		cd_ipc_reply(call, json_pack("{s:b s:o}", "ok", 1, "vm", cd_view_vm(cd, index)));
	else
		cd_ipc_reply_error(call, ENOENT, "VM %s does not exist", name);
}
