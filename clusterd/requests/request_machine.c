/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A VM's machine in a request: memory_mib, cpus, kernel, initrd, append, nets.  `vm-create` has all of them, `vm-set` those that
 * change.  What they name is looked for on this node, by a worker; whether the machine may change now is decided by the core.
 */
#include "clusterd/requests/access.h"
#include "clusterd/requests/request.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/config/field_json.h"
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
	for (unsigned try = 0; try < 16; try++) {
		cd_vm_mac_make(cd->self->uuid, vm, index + CORE_NETS_MAX * try, out);
		if (!core_mac_holder(cd_state(cd), out, vm))
			return;
	}
}

static int nets_read(const struct cd *cd, const json_t *request, struct core_command *cmd,
			char *error, size_t cap_bytes)
{
	const json_t *nets = json_object_get(request, "nets"), *net;
	size_t i;

	if (json_array_size(nets) > CORE_NETS_MAX) {
		snprintf(error, cap_bytes, "%zu nets: allowed up to %u", json_array_size(nets),
			 CORE_NETS_MAX);
		return -EINVAL;
	}
	json_array_foreach(nets, i, net) {
		const char *name = cd_field_text(net, "switch"), *mac = cd_field_text(net, "mac");
		json_int_t mtu = json_integer_value(json_object_get(net, "mtu"));
		json_int_t queues = json_integer_value(json_object_get(net, "queues"));
		struct core_net *n = &cmd->vm.nets[i];
		char wrong[256];

		if (!cd_members_check(net, "switch:s mac:s mtu:i queues:i", wrong, sizeof(wrong))) {
			snprintf(error, cap_bytes, "net %zu: %s", i, wrong);
			return -EINVAL;
		}
		if (!cl_name_valid(name) || strlen(name) > 15) {
			snprintf(error, cap_bytes,
				 "net %zu: switch '%.64s': expected the name of a bridge, up to 15"
				 " bytes",
				 i, name);
			return -EINVAL;
		}
		if (mac[0] && !cd_vm_mac_parse(mac, n->mac)) {
			snprintf(error, cap_bytes,
				 "net %zu: mac '%.40s': expected six hex bytes as 52:54:00:12:34:56,"
				 " not a group address",
				 i, mac);
			return -EINVAL;
		}
		if (mtu && (mtu < CL_MTU_MIN || mtu > CL_MTU_MAX)) {
			snprintf(error, cap_bytes, "net %zu: mtu %lld: allowed %u to %u", i, (long long)mtu, CL_MTU_MIN,
				 CL_MTU_MAX);
			return -EINVAL;
		}
		if (queues < 0 || queues > CL_NET_QUEUES_MAX) {
			snprintf(error, cap_bytes, "net %zu: queues %lld: allowed 1 to %u", i, (long long)queues, CL_NET_QUEUES_MAX);
			return -EINVAL;
		}
		n->mtu = (uint16_t)mtu;
		n->queues = (uint8_t)queues;
		if (!mac[0])
			cd_vm_mac_free(cd, cmd->vm.name, (unsigned)i, n->mac);
		snprintf(n->network, sizeof(n->network), "%s", name);
		cmd->vm.net_count++;
	}
	return 0;
}

static int path_read(const json_t *request, const char *key, char out[CORE_PATH_MAX], char *error, size_t cap_bytes)
{
	const char *path = cd_field_text(request, key);

	if ((path[0] && path[0] != '/') || strlen(path) >= CORE_PATH_MAX) {
		snprintf(error, cap_bytes, "%s: expected an absolute path of up to %u bytes", key, CORE_PATH_MAX - 1);
		return -EINVAL;
	}
	snprintf(out, CORE_PATH_MAX, "%s", path);
	return 0;
}

static int field_read(const struct cd *cd, const json_t *request, uint8_t field, struct core_command *cmd, char *error,
		      size_t cap_bytes)
{
	struct core_vm_config *vm = &cmd->vm;
	json_int_t n;

	switch (field) {
	case CORE_SET_MEMORY:
		n = json_integer_value(json_object_get(request, "memory_mib"));
		vm->memory_mib = (uint32_t)n;
		if (n >= 64 && n <= 1 << 20)
			return 0;
		snprintf(error, cap_bytes, "memory %lld MiB: allowed 64 MiB to 1 TiB", (long long)n);
		return -EINVAL;
	case CORE_SET_CPUS:
		n = json_integer_value(json_object_get(request, "cpus"));
		vm->cpus = (uint16_t)n;
		if (n >= 1 && n <= CL_VM_CPUS_MAX)
			return 0;
		snprintf(error, cap_bytes, "cpus %lld: allowed 1 to %u", (long long)n, CL_VM_CPUS_MAX);
		return -EINVAL;
	case CORE_SET_KERNEL:
		return path_read(request, "kernel", vm->kernel, error, cap_bytes);
	case CORE_SET_INITRD:
		return path_read(request, "initrd", vm->initrd, error, cap_bytes);
	case CORE_SET_APPEND:
		snprintf(vm->append, sizeof(vm->append), "%s", cd_field_text(request, "append"));
		if (strlen(cd_field_text(request, "append")) < sizeof(vm->append))
			return 0;
		snprintf(error, cap_bytes, "append: %zu bytes: allowed up to %u", strlen(cd_field_text(request, "append")),
			 CORE_APPEND_MAX - 1);
		return -EINVAL;
	default:
		return nets_read(cd, request, cmd, error, cap_bytes);
	}
}

int cd_vm_machine_read(const struct cd *cd, const json_t *request, struct core_command *cmd, char *error, size_t cap_bytes)
{
	static const char *const keys[] = { "memory_mib", "cpus", "kernel", "initrd", "append", "nets" };
	int rc = 0;

	_Static_assert((1u << CL_ARRAY_LEN(keys)) - 1 == CORE_SET_MACHINE_ALL, "each field has its key");
	for (unsigned i = 0; rc == 0 && i < CL_ARRAY_LEN(keys); i++) {
		if (!json_object_get(request, keys[i]))
			continue;
		cmd->machine |= (uint8_t)(1u << i);
		rc = field_read(cd, request, (uint8_t)(1u << i), cmd, error, cap_bytes);
	}
	return rc;
}

int cd_vm_machine_check(const struct core_vm_config *vm, uint8_t set, char *error, size_t cap_bytes)
{
	int rc = set & CORE_SET_KERNEL ? cd_check_boot(vm->kernel, core_vm_nvram(vm), error, cap_bytes) : 0;

	if (rc == 0 && set & CORE_SET_INITRD && vm->initrd[0])
		rc = cd_check_file(vm->initrd, "initrd", error, cap_bytes);
	for (uint8_t i = 0; rc == 0 && set & CORE_SET_NETS && i < vm->net_count; i++)
		rc = cd_check_bridge(vm->nets[i].network, vm->nets[i].mtu, error, cap_bytes);
	return rc;
}

/* ---- vm-set --------------------------------------------------------------------------------- */

struct vm_set {
	struct cd_job job;
	struct cd *cd;
	struct cd_ipc_call *call;
	json_t *request;
	struct core_command *cmd;
	uint8_t checked; /* the fields of cmd->machine that are checked on this node */
	int rc;
	char error[1024];
};

static void vm_set_run(struct cd_job *job)
{
	struct vm_set *set = (struct vm_set *)job;

	set->rc = cd_vm_machine_check(&set->cmd->vm, set->checked, set->error, sizeof(set->error));
}

static void vm_set_done(struct cd_job *job)
{
	struct vm_set *set = (struct vm_set *)job;

	if (set->rc < 0)
		cd_ipc_reply_error(set->call, -set->rc, "vm %s: %s", set->cmd->name, set->error);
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
	if (rc == 0 && json_object_get(request, "display")) {
		set->cmd->machine |= CORE_SET_OPTIONS;
		set->cmd->vm.options = json_is_true(json_object_get(request, "display")) ? CORE_VM_DISPLAY : 0;
		if (cd_state(cd)->level < CORE_LEVEL_R3) /* older nodes could not read the entry */
			rc = cd_check_fail(set->error, sizeof(set->error), -ENOTSUP,
					   "changing the display needs functional level %u: clusterctl cluster level --raise", CORE_LEVEL_R3);
	}
	set->cmd->revert = json_is_true(json_object_get(request, "revert"));
	if (rc == 0 && set->cmd->revert && cd_state(cd)->level < CORE_LEVEL_R3)
		rc = cd_check_fail(set->error, sizeof(set->error), -ENOTSUP,
				   "pending settings need functional level %u: clusterctl cluster level --raise", CORE_LEVEL_R3);
	if (rc == 0 && !set->cmd->set && !set->cmd->machine && !set->cmd->revert) {
		snprintf(set->error, sizeof(set->error), "nothing to set");
		rc = -EINVAL;
	}
	set->rc = rc;
	set->checked = set->cmd->machine;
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
	cd_ipc_reply(call, json_pack("{s:b s:o}", "ok", 1, "settings", cd_fields_describe(cd_state(cd)->level)));
}
