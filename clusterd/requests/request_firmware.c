/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The firmware of a VM that boots its disk: UEFI is a disk with its variables, a BIOS is none. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/core/vm/settings/pending.h"
#include "clusterd/requests/request.h"
#include "common/uefi/nvram.h"

static bool disk_taken(const struct core_state *st, const char *volume, const char *path)
{
	for (uint16_t i = 0; i < st->vm_count; i++)
		for (uint8_t d = 0; st->vms[i].state != CORE_VM_UNUSED && d < st->vms[i].config.disk_count; d++) {
			const struct core_disk *disk = &st->vms[i].config.disks[d];

			if (disk->volume < st->volume_count && strcmp(disk->path, path) == 0 && strcmp(st->volumes[disk->volume].name, volume) == 0)
				return true;
		}
	return false;
}

/* A VM that was renamed has its own under its old name. */
void cd_nvram_add(const struct cd *cd, const char *volume, struct core_command *cmd)
{
	struct core_disk *d = &cmd->vm.disks[cmd->vm.disk_count];

	snprintf(d->path, sizeof(d->path), "%s.nvram", cmd->vm.name);
	for (unsigned n = 2; n < 100 && disk_taken(cd_state(cd), volume, d->path); n++)
		snprintf(d->path, sizeof(d->path), "%s-%u.nvram", cmd->vm.name, n);
	d->size_bytes = cmd->vm.tpm ? CL_NVRAM_FIRMWARE_BYTES : CL_NVRAM_BYTES;
	d->role = CORE_DISK_NVRAM;
	snprintf(cmd->volume_names[cmd->vm.disk_count++], CL_NAME_MAX, "%s", volume);
}

/* UEFI is a disk that comes, a BIOS one that leaves. */
void cd_request_vm_firmware(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	const struct core_state *st = cd_state(cd);
	const char *name = cd_request_name(call, request, "name");
	const struct core_vm *vm = name ? core_vm_find(st, name, NULL) : NULL;
	const struct core_disk *nvram = vm ? core_vm_nvram(&vm->config) : NULL;
	bool uefi = strcmp(cd_field_text(request, "firmware"), "uefi") == 0, plan = json_is_true(json_object_get(request, "plan"));
	struct core_vm_spec wanted;
	struct core_command *cmd;

	if (!name)
		return;
	if (!vm || core_pending_config(vm, &wanted)->kernel[0] || !vm->config.disk_count || vm->config.disks[0].volume >= st->volume_count) {
		cd_ipc_reply_error(call, vm ? EINVAL : ENOENT, "VM %s%s", name,
				   !vm ? ": there is no such VM" : ": firmware applies only to VMs that boot a disk on a volume");
		return;
	}
	if (json_object_size(request) != 3u + (json_object_get(request, "plan") != NULL)) {
		cd_ipc_reply_error(call, EINVAL, "VM %s: firmware must be set alone; change other settings in a second command", name);
		return;
	}
	if (uefi == (nvram != NULL) && !vm->pending.media) {
		cd_ipc_reply(call, json_pack("{s:b s:i s:s s:s}", "ok", 1, "job", 0, "state", "done", "text", "nothing to change"));
		return;
	}
	cmd = cd_request_command(st->level >= CORE_LEVEL_R3 ? CORE_CMD_VM_MEDIA : uefi ? CORE_CMD_DISK_ADD : CORE_CMD_DISK_REMOVE);
	snprintf(cmd->name, sizeof(cmd->name), "%s", name);
	snprintf(cmd->vm.name, sizeof(cmd->vm.name), "%s", name);
	if (uefi)
		cd_nvram_add(cd, st->volumes[vm->config.disks[0].volume].name, cmd);
	else if (cmd->kind == CORE_CMD_VM_MEDIA)
		cmd->vm.disks[cmd->vm.disk_count++].role = CORE_DISK_NVRAM;
	else
		snprintf(cmd->disk, sizeof(cmd->disk), "%s/%s", st->volumes[nvram->volume].name, nvram->path);
	core_command_mean(st, cmd);
	cd_request_propose_generated(cd, call, cmd, (const bool[CORE_DISKS_MAX]){ uefi }, plan);
}
