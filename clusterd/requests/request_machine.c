/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A VM's machine in a request: memory_mib, cpus, kernel, initrd, append, nets.  `vm-create` has all of them, `vm-set` those that
 * change.  What they name is looked for on this node, by a worker; whether the machine may change now is decided by the core.
 */
#include "clusterd/access/access.h"
#include "clusterd/core/vm/machine_type.h"
#include "clusterd/core/vm/settings/pending.h"
#include "clusterd/core/vm/settings/platform.h"
#include "clusterd/core/vm/settings/slots.h"
#include "clusterd/requests/request.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/config/field_json.h"
#include "clusterd/config/guest_os.h"
#include "clusterd/config/policy_json.h"
#include "clusterd/config/vm_mac.h"
#include "clusterd/system/check.h"

/* The one that the VM has there already; else one that no VM has: the 24 bits made of the names may collide. */
void cd_vm_mac_free(const struct cd *cd, const char *vm, unsigned index, uint8_t out[6])
{
	const struct core_vm *have = core_vm_find(cd_state(cd), vm, NULL);

	if (have && index < have->config.net_count) {
		memcpy(out, have->config.nets[index].mac, 6);
		return;
	}
	cd_vm_mac_unused(cd_state(cd), cd->self->uuid, vm, index, out);
	/* After a removal, another NIC of the VM may have the address of this position. */
	for (unsigned n = 1; have && n <= CORE_NETS_MAX && core_mac_holder(cd_state(cd), out, ""); n++)
		cd_vm_mac_unused(cd_state(cd), cd->self->uuid, vm, index + 1024 * n, out);
}

static int setting_read(const struct cd *cd, const struct core_field *f, const json_t *value, void *object, char *error, size_t cap_bytes)
{
	int rc = cd_setting_read(cd_state(cd), f, value, object, error, cap_bytes);

	if (rc == 0 && cd_state(cd)->level < core_field_level(f, object))
		return cd_check_fail(error, cap_bytes, -CL_REASON_LEVEL_TOO_LOW, "%s%s%s: needs functional level %u: clusterctl cluster level --raise", f->key,
				     f->choices ? " " : "", f->choices ? json_string_value(value) : "", core_field_level(f, object));
	return rc;
}

int cd_vm_device_read(const struct cd *cd, enum core_scope scope, json_t *json, void *device, char *error, size_t cap_bytes)
{
	const json_t *value;
	const char *key;

	core_fields_default(scope, device);
	for (const struct core_field *f = core_fields(scope); f->tag; f++)
		if (f->required && !json_object_get(json, f->key))
			return cd_check_fail(error, cap_bytes, -EINVAL, "expected an object with `%s`", f->key);
	json_object_foreach(json, key, value) {
		const struct core_field *f = core_field_find(scope, key);
		int rc = f ? setting_read(cd, f, value, device, error, cap_bytes) :
			     cd_check_fail(error, cap_bytes, -EINVAL, "'%.40s' is not known; `vm-settings` lists the members", key);

		if (rc < 0)
			return rc;
	}
	return 0;
}

/* The position of the VM's NIC that NIC i of the command stands for; beyond them if it is new. */
static unsigned nic_index(const struct cd *cd, const struct core_command *cmd, unsigned i)
{
	const struct core_vm *vm = core_vm_find(cd_state(cd), cmd->vm.name, NULL);
	const struct core_net *old = vm ? core_nic_in_slot(&vm->config, cmd->vm.nets[i].slot) : NULL;

	if (!vm || !vm->config.os || !cmd->vm.nets[i].slot)
		return i;
	return old ? (unsigned)(old - vm->config.nets) : CORE_NETS_MAX + cmd->vm.nets[i].slot;
}

/* The guest learns an unusual MTU of its network. A running guest keeps an MTU that fits. */
static uint16_t mtu_default(const struct cd *cd, const struct core_command *cmd, unsigned i)
{
	const struct core_netdef *def = core_netdef_find(cd_state(cd), cmd->vm.nets[i].network);
	const struct core_vm *vm = core_vm_find(cd_state(cd), cmd->vm.name, NULL);
	const unsigned mtu = def && def->kind == CORE_NETDEF_NETWORK ? core_netdef_mtu(def) : 1500, old = nic_index(cd, cmd, i);

	if (def && vm && vm->copies && old < vm->config.net_count && (vm->config.nets[old].mtu ? vm->config.nets[old].mtu : 1500u) <= mtu)
		return vm->config.nets[old].mtu;
	return mtu == 1500 ? 0 : (uint16_t)mtu;
}

static int nets_read(const struct cd *cd, const json_t *nets, struct core_command *cmd, char *error, size_t cap_bytes)
{
	json_t *net;
	size_t i;

	if (json_array_size(nets) > CORE_NETS_MAX)
		return cd_check_fail(error, cap_bytes, -(CL_REASON_LIMIT_EXCEEDED | EINVAL), "%zu NICs: the limit is %u NICs per VM", json_array_size(nets), CORE_NETS_MAX);
	if (json_array_size(nets) > CORE_NETS_R2 && cd_state(cd)->level < CORE_LEVEL_R3)
		return cd_check_fail(error, cap_bytes, -(CL_REASON_LEVEL_TOO_LOW | EINVAL), "more than %u NICs need functional level 9: clusterctl cluster level --raise", CORE_NETS_R2);
	json_array_foreach(nets, i, net) {
		char wrong[256];
		int rc = cd_vm_device_read(cd, CORE_SCOPE_NIC, net, &cmd->vm.nets[i], wrong, sizeof(wrong));

		if (rc < 0)
			return cd_check_fail(error, cap_bytes, rc, "NIC %zu: %s", i + 1, wrong);
		if (!cd_field_text(net, "mac")[0])
			cd_vm_mac_free(cd, cmd->vm.name, nic_index(cd, cmd, (unsigned)i), cmd->vm.nets[i].mac);
		if (!cmd->vm.nets[i].mtu)
			cmd->vm.nets[i].mtu = mtu_default(cd, cmd, (unsigned)i);
		cmd->vm.net_count++;
	}
	return 0;
}

int cd_vm_machine_read(const struct cd *cd, const json_t *request, struct core_command *cmd, char *error, size_t cap_bytes)
{
	const json_t *nets = json_object_get(request, "nets");

	for (const struct core_field *f = core_fields(CORE_SCOPE_VM); f->tag; f++) {
		const json_t *value = json_object_get(request, f->key);
		int rc = value ? setting_read(cd, f, value, &cmd->vm, error, cap_bytes) : 0;

		if (rc < 0)
			return rc;
		cmd->machine |= value ? f->bit : 0;
	}
	cmd->machine |= nets ? CORE_SET_NETS : 0;
	return nets_read(cd, nets, cmd, error, cap_bytes);
}

uint32_t cd_vm_nics_defined(const struct cd *cd, const struct core_vm_config *vm)
{
	uint32_t defined = 0;

	for (uint8_t i = 0; i < vm->net_count; i++)
		defined |= core_netdef_find(cd_state(cd), vm->nets[i].network) ? 1u << i : 0;
	return defined;
}

int cd_vm_machine_check(const struct core_vm_config *vm, uint8_t set, uint32_t defined, char *error, size_t cap_bytes)
{
	int rc = set & CORE_SET_KERNEL ? cd_check_boot(vm->kernel, core_vm_nvram(vm), error, cap_bytes) : 0;

	if (rc == 0 && set & CORE_SET_INITRD && vm->initrd[0])
		rc = cd_check_file(vm->initrd, "initrd", error, cap_bytes);
	for (uint8_t i = 0; rc == 0 && set & CORE_SET_NETS && i < vm->net_count; i++)
		rc = defined >> i & 1 ? 0 : cd_check_bridge(vm->nets[i].network, vm->nets[i].mtu, error, cap_bytes);
	return rc;
}

/* ---- vm-set --------------------------------------------------------------------------------- */

struct vm_set {
	struct cd_job job;
	struct cd *cd;
	struct cd_ipc_call *call;
	json_t *request;
	struct core_command *cmd;
	uint32_t defined;
	uint8_t checked; /* the fields of cmd->machine that are checked on this node */
	int rc;
	char error[1024];
};

static void vm_set_run(struct cd_job *job)
{
	struct vm_set *set = (struct vm_set *)job;

	set->rc = cd_vm_machine_check(core_spec(&set->cmd->vm), set->checked, set->defined, set->error, sizeof(set->error));
}

static void vm_set_done(struct cd_job *job)
{
	struct vm_set *set = (struct vm_set *)job;

	if (set->rc < 0)
		cd_ipc_reply_error(set->call, -set->rc, "VM %s: %s", set->cmd->name, set->error);
	else if (json_is_true(json_object_get(set->request, "plan")))
		cd_request_plan(set->cd, set->call, set->cmd);
	else
		cd_request_propose_unchanged(set->cd, set->call, set->request, set->cmd);
	json_decref(set->request);
	free(set->cmd);
	free(set);
}

/* Without a kernel there is nothing to give an initrd and a command line to: the VM boots from its disk. */
static int kernel_none(const struct cd *cd, struct core_command *cmd, char *error, size_t cap_bytes)
{
	const struct core_vm *vm = core_vm_find(cd_state(cd), cmd->name, NULL);

	if (!(cmd->machine & CORE_SET_KERNEL) || cmd->vm.kernel[0])
		return 0;
	cmd->machine |= CORE_SET_INITRD | CORE_SET_APPEND;
	return cd_boots_disk(cd_state(cd)->level, cmd->vm.initrd, cmd->vm.append, vm ? vm->config.disk_count : 1, error, cap_bytes);
}

/* The guest OS follows a change of the machine type, so that the way back leads to the former hardware. */
static int machine_type_follow(const struct cd *cd, struct core_command *cmd, char *error, size_t cap_bytes)
{
	const struct core_vm *vm = core_vm_find(cd_state(cd), cmd->name, NULL);
	struct core_vm_spec after;

	/* Older nodes could not read the entry. */
	if (cd_state(cd)->level < CORE_LEVEL_R4 && cmd->machine & CORE_SET_MACHINE_TYPE)
		return cd_check_fail(error, cap_bytes, -CL_REASON_LEVEL_TOO_LOW,
				     "--machine-type needs functional level %u: clusterctl cluster level --raise", CORE_LEVEL_R4);
	if (!vm || !(cmd->machine & (CORE_SET_MACHINE_TYPE | CORE_SET_OS)))
		return 0;
	core_fields_copy(CORE_SCOPE_VM, cmd->revert ? core_spec_copy(&after, &vm->config) : core_pending_config(vm, &after), &cmd->vm, cmd->machine);
	core_machine_os_default(core_spec(&after));
	if (!after.machine_type && !(cmd->machine & CORE_SET_OS) && (core_os_family(after.os) > CORE_OS_WINDOWS || after.kernel[0]))
		after.os = CORE_OS_NONE;
	cmd->vm.os = after.os;
	cmd->machine |= CORE_SET_OS;
	return 0;
}

void cd_request_vm_set(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	const char *name = cd_request_name(call, request, "name");
	struct vm_set *set;
	int rc;

	if (!name)
		return;
	if (json_object_get(request, "firmware")) {
		cd_request_vm_firmware(cd, call, request);
		return;
	}
	set = calloc(1, sizeof(*set));
	if (!set)
		abort();
	set->job = (struct cd_job){ .run = vm_set_run, .done = vm_set_done };
	set->cd = cd;
	set->call = call;
	set->request = json_incref((json_t *)request);
	set->cmd = cd_request_command(CORE_CMD_VM_SET);
	snprintf(set->cmd->name, sizeof(set->cmd->name), "%s", name);
	snprintf(set->cmd->vm.name, sizeof(set->cmd->vm.name), "%s", name);
	rc = cd_policy_read(cd_state(cd), json_object_get(request, "policy"), &set->cmd->policy, &set->cmd->set, set->error,
			    sizeof(set->error));
	if (rc == 0)
		rc = cd_vm_machine_read(cd, request, set->cmd, set->error, sizeof(set->error));
	if (rc == 0)
		rc = kernel_none(cd, set->cmd, set->error, sizeof(set->error));
	if (rc == 0 && set->cmd->machine & CORE_SET_MACHINE_R3 && cd_state(cd)->level < CORE_LEVEL_R3) /* older nodes could not read the entry */
		rc = cd_check_fail(set->error, sizeof(set->error), -CL_REASON_LEVEL_TOO_LOW,
				   "changing the %s needs functional level %u: clusterctl cluster level --raise",
				   set->cmd->machine & CORE_SET_OPTIONS ? "display" : "platform", CORE_LEVEL_R3);
	set->cmd->revert = json_is_true(json_object_get(request, "revert"));
	if (rc == 0)
		rc = machine_type_follow(cd, set->cmd, set->error, sizeof(set->error));
	if (rc == 0 && set->cmd->revert && cd_state(cd)->level < CORE_LEVEL_R3)
		rc = cd_check_fail(set->error, sizeof(set->error), -CL_REASON_LEVEL_TOO_LOW,
				   "pending settings need functional level %u: clusterctl cluster level --raise", CORE_LEVEL_R3);
	if (rc == 0 && !set->cmd->set && !set->cmd->machine && !set->cmd->revert) {
		snprintf(set->error, sizeof(set->error), "nothing to set");
		rc = -EINVAL;
	}
	set->rc = rc;
	set->checked = set->cmd->machine;
	set->defined = cd_vm_nics_defined(cd, core_spec(&set->cmd->vm));
	if (set->checked & (CORE_SET_KERNEL | CORE_SET_INITRD) && cd_access_skips(CD_UNCHECKED_FILES))
		set->checked &= (uint8_t) ~(CORE_SET_KERNEL | CORE_SET_INITRD);
	if (set->cmd->machine || set->cmd->revert) /* else as releases before this one have it in the log */
		set->cmd->kind = CORE_CMD_VM_MACHINE;
	if (rc == 0 && set->cmd->machine)
		cd_pool_submit(cd->work, &set->job);
	else
		vm_set_done(&set->job);
}

void cd_request_vm_settings(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	cd_ipc_reply(call, json_pack("{s:b s:o s:o}", "ok", 1, "settings", cd_fields_describe(cd_state(cd)->level),
				     "systems", cd_os_describe(cd_state(cd)->level)));
}
