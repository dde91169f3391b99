/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `vm-clone`: the new VM's configuration, made of the other one's.  What must be its own is new: name, UUID, MACs, and the names of
 * its disks, which are its own name's, as `vm import` makes them.  The core looks whether the other VM is still as it was here.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/requests/request.h"
#include "clusterd/system/pki_gnutls.h"

/* "NEW.img", "NEW-2.img": the end says what a file is, and stays. */
static void disk_name(const struct core_disk *disk, const char *prefix, const char *name, unsigned number, char out[CORE_PATH_MAX])
{
	const char *slash = strrchr(disk->path, '/'), *end = strrchr(slash ? slash : disk->path, '.');
	char more[12] = "";

	if (number)
		snprintf(more, sizeof(more), "-%u", number + 1);
	snprintf(out, CORE_PATH_MAX, "%s%s%s%.40s", prefix, name, more, end ? end : "");
}

static void config_make(const struct cd *cd, const struct core_vm *from, const char *volume, bool linked, bool instant, struct core_command *cmd,
			bool ret_generated[CORE_DISKS_MAX])
{
	const struct core_state *st = cd_state(cd);
	char name[CL_NAME_MAX];

	memcpy(name, cmd->vm.name, sizeof(name));
	core_spec_copy(&cmd->vm, &from->config);
	memcpy(cmd->vm.name, name, sizeof(name));
	cd_pki_random(cmd->vm.uuid, sizeof(cmd->vm.uuid));
	cmd->vm.bios_uuid[0] = cmd->vm.serial_number[0] = '\0';
	if (cmd->vm.os)
		cmd->vm.tpm_id = cl_hash64(1, cmd->vm.uuid, sizeof(cmd->vm.uuid)) >> 1 | 1;
	if (linked)
		core_nvram_track(core_spec(&cmd->vm));
	for (uint8_t i = 0; i < cmd->vm.net_count; i++)
		cd_vm_mac_free(cd, name, i, cmd->vm.nets[i].mac);
	for (uint8_t i = 0; i < cmd->vm.disk_count; i++) {
		const struct core_disk *disk = &from->config.disks[i];
		bool shares = linked && core_disk_shareable(st, disk);

		if (disk->volume >= st->volume_count)
			continue; /* a file of each node, which all may read */
		cmd->vm.disks[i].sealed = linked && core_disk_layered(&cmd->vm.disks[i]);
		snprintf(cmd->volume_names[i], CL_NAME_MAX, "%s", volume[0] && !shares ? volume : st->volumes[disk->volume].name);
		ret_generated[i] = !shares;
		if (!shares)
			disk_name(disk, instant && cmd->vm.disks[i].sealed ? CORE_LINK_PREFIX : "", name, i, cmd->vm.disks[i].path);
	}
}

void cd_request_vm_clone(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	const char *name = cd_request_name(call, request, "name"), *to = name ? cd_request_name(call, request, "to") : NULL;
	const struct core_vm *from = name ? core_vm_find(cd_state(cd), name, NULL) : NULL;
	bool instant = json_is_true(json_object_get(request, "instant"));
	bool linked = instant || json_is_true(json_object_get(request, "linked"));
	bool generated[CORE_DISKS_MAX] = { false };
	struct core_command *cmd;

	if (!to)
		return;
	if (!from) {
		cd_ipc_reply_error(call, ENOENT, "VM %s: there is no such VM", name);
		return;
	}
	if (instant && json_is_true(json_object_get(request, "linked"))) {
		cd_ipc_reply_error(call, EINVAL, "a clone is either linked or instant");
		return;
	}
	if (linked && cd_state(cd)->level < CORE_LEVEL_R3) {
		cd_ipc_reply_error(call, CL_REASON_LEVEL_TOO_LOW, "a linked clone needs functional level 9: clusterctl cluster level --raise");
		return;
	}
	if (!linked && from->state == CORE_VM_RUNNING && cd_state(cd)->level < CORE_LEVEL_R5) {
		cd_ipc_reply_error(call, CL_REASON_LEVEL_TOO_LOW | EBUSY,
				   "VM %s is running: stop the VM, or raise the functional level to 11: clusterctl cluster level --raise", name);
		return;
	}
	cmd = cd_request_command(CORE_CMD_VM_CLONE);
	snprintf(cmd->name, sizeof(cmd->name), "%s", name);
	snprintf(cmd->vm.name, sizeof(cmd->vm.name), "%s", to);
	core_command_mean(cd_state(cd), cmd);
	config_make(cd, from, cd_field_text(request, "volume"), linked, instant, cmd, generated);
	cd_request_propose_generated(cd, call, cmd, generated, json_is_true(json_object_get(request, "plan")));
}
