/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `vm-create`, `vm-disk-add` and `vm-cdrom`.  A new VM's configuration is checked field by field; a worker then checks what it names on
 * this node (kernel, initrd, existing disks, bridges).  Whether the cluster accepts the VM is decided by the core.
 */
#include "clusterd/requests/request.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "clusterd/config/guest_os.h"
#include "clusterd/config/policy_json.h"
#include "clusterd/core/vm/machine_type.h"
#include "clusterd/core/vm/settings/platform.h"
#include "clusterd/system/check.h"
#include "clusterd/system/clock.h"
#include "clusterd/system/free_name.h"
#include "clusterd/system/node_file.h"
#include "clusterd/system/paths.h"
#include "clusterd/system/pki_gnutls.h"
#include "clusterd/volumes/csvd.h"
#include "clusterd/core/vm/settings/device_count.h"
#include "clusterd/core/vm/disk_size.h"
#include "clusterd/system/disk_measure.h"
#include "common/cl_cleanup.h"

static void copy(char *to, size_t cap_bytes, const char *from)
{
	snprintf(to, cap_bytes, "%s", from);
}

#define WHOSE_MS 30000

struct vm_create {
	struct cd_job job;
	uint32_t defined; /* cd_vm_nics_defined() */
	struct cd *cd;
	struct cd_ipc_call *call;
	struct core_command *cmd;
	bool whose; /* owners can be asked whose disk a file is */
	bool plan;
	bool adds_nvram; /* the last disk is not the request's, and has a generated name */
	bool uncopied; /* the plan's disks have no files yet */
	bool measures; /* the log records the sizes of existing images */
	bool limited; /* by overcommit-percent, so that an unknown size is refused */
	bool raw[CORE_DISKS_MAX]; /* that disk is a pass-through LUN */
	int rc;
	char error[1024];
};

/* The core compares paths; the volume's owner also knows a file by its other names. */
int cd_disk_unclaimed(const char *volume, const struct core_disk *disk, const char *vm, char *error,
		    size_t cap_bytes)
{
	CL_CLEANUP_FREE char *text = NULL;
	json_t *result = NULL;
	int rc = cd_csvd_call("file-whose",
			      json_pack("{s:s s:s}", "volume", volume, "path", disk->path), WHOSE_MS,
			      &result, &text);
	const char *of = cd_field_text(result, "vm");

	if (rc < 0)
		snprintf(error, cap_bytes, "disk %s/%s: cannot check whether another VM uses the file: %s", volume,
			 disk->path, text ? text : strerror(-rc));
	else if (of[0] && strcmp(of, vm) != 0 && !core_disk_cdrom(disk->role)) { /* the core decides who shares a CD */
		snprintf(error, cap_bytes,
			 "disk %s/%s is a disk of VM %s, under this name or another; allowed is an image "
			 "that no other VM has",
			 volume, disk->path, of);
		rc = -EBUSY;
	}
	json_decref(result);
	return rc;
}

/* An existing file must be visible here.  While the volume is not, that cannot be told. */
static int disk_seen(const char *volume, const struct core_disk *disk, char *error, size_t cap_bytes)
{
	CL_CLEANUP_CLOSE int top = cd_volume_open(volume);
	char path[CD_PATH_MAX];
	struct stat file;

	if (top == -ENOTCONN) {
		snprintf(error, cap_bytes,
			 "disk %s/%s: this node does not have the volume at the moment; try again later or on "
			 "another node",
			 volume, disk->path);
		return top;
	}
	cd_path(path, sizeof(path), CD_DIR_STORAGE, "%s/%s", volume, disk->path);
	/* Another name may be a sealed template, and a hole has no block to write directly. */
	if (disk->shared && stat(path, &file) == 0 && (file.st_nlink > 1 || file.st_blocks * 512 < file.st_size || file.st_size % 4096))
		return cd_check_fail(error, cap_bytes, -EINVAL, "disk %s/%s: a shared disk is fully written, a multiple of 4096 bytes, and no hard link", volume, disk->path);
	return cd_check_file(path, "disk", error, cap_bytes);
}

static int overlays_seen(struct vm_create *create, uint8_t index)
{
	const struct core_command *cmd = create->cmd;
	struct core_disk file = cmd->vm.disks[index];
	int rc = 0;

	if (cmd->kind != CORE_CMD_VM_CREATE || create->plan || file.readonly || file.role)
		return 0;
	for (uint8_t i = 0; rc == 0 && i < cmd->layers.count; i++) {
		(void)core_layer_path(cmd->vm.disks[index].path, i, file.path, sizeof(file.path));
		rc = disk_seen(cmd->volume_names[index], &file, create->error, sizeof(create->error));
	}
	return rc;
}

static int disk_measure(struct vm_create *create, uint8_t index)
{
	struct core_command *cmd = create->cmd;
	struct core_disk *disk = &cmd->vm.disks[index];
	char top[CORE_PATH_MAX];
	int rc;

	if (!create->measures || create->plan || !core_disk_is_unmeasured(disk) || (cmd->kind != CORE_CMD_VM_CREATE && cmd->kind != CORE_CMD_DISK_ADD))
		return 0;
	(void)core_layer_path(disk->path, cmd->layers.count && !disk->readonly ? cmd->layers.list[cmd->layers.current].file : 0, top, sizeof(top));
	rc = cd_disk_measure(cmd->volume_names[index], top, &disk->virtual_bytes, create->error, sizeof(create->error));
	return create->limited && !disk->readonly ? rc : 0;
}

static void vm_create_run(struct cd_job *job)
{
	struct vm_create *create = (struct vm_create *)job;
	const struct core_vm_config *vm = core_spec(&create->cmd->vm);

	if (create->adds_nvram)
		cd_free_name_choose(create->cmd->volume_names[vm->disk_count - 1], vm, create->cmd->vm.disks[vm->disk_count - 1].path);
	create->rc = cd_vm_machine_check(vm, create->cmd->machine, create->defined, create->error, sizeof(create->error));
	for (uint8_t i = 0; create->rc == 0 && i < vm->disk_count; i++)
		create->rc = overlays_seen(create, i);
	for (uint8_t i = 0; create->rc == 0 && i < vm->disk_count; i++) {
		if (vm->disks[i].size_bytes || create->uncopied || create->raw[i] || !vm->disks[i].path[0])
			continue; /* will be created, or is no file */
		create->rc = disk_seen(create->cmd->volume_names[i], &vm->disks[i], create->error,
				       sizeof(create->error));
		if (create->rc == 0 && create->whose)
			create->rc = cd_disk_unclaimed(create->cmd->volume_names[i], &vm->disks[i],
						     vm->name, create->error,
						     sizeof(create->error));
		if (create->rc == 0)
			create->rc = disk_measure(create, i);
	}
}

static void vm_create_done(struct cd_job *job)
{
	struct vm_create *create = (struct vm_create *)job;

	if (create->rc < 0)
		cd_ipc_reply_error(create->call, create->rc == -EBUSY ? CL_REASON_IN_USE : -create->rc, "%s", create->error);
	else if (create->plan)
		cd_request_plan(create->cd, create->call, create->cmd);
	else
		cd_request_propose(create->cd, create->call, create->cmd);
	free(create->cmd);
	free(create);
}

/* Appends the disk to cmd->vm. */
static int disk_read(const struct cd *cd, const json_t *disk, struct core_command *cmd, char *error, size_t cap_bytes)
{
	static const char *const others[] = { "volume", "nvram", "cdrom", "first" };
	json_auto_t *settings = json_deep_copy(disk);
	json_auto_t *rest = json_object();
	const char *volume = cd_field_text(disk, "volume");
	struct core_disk *d = &cmd->vm.disks[cmd->vm.disk_count];
	int rc;

	for (size_t i = 0; i < CL_ARRAY_LEN(others); i++)
		if (json_object_del(settings, others[i]) == 0)
			json_object_set(rest, others[i], json_object_get(disk, others[i]));
	if (!cd_members_check(rest, "volume:s nvram:b cdrom:b first:b", error, cap_bytes))
		return -EINVAL;
	rc = cd_vm_device_read(cd, CORE_SCOPE_DISK, settings, d, error, cap_bytes);
	if (rc < 0)
		return -(cl_reason_of(-rc) | EINVAL);
	if (!cl_name_valid(volume) || !core_volume_find(cd_state(cd), volume, NULL))
		return cd_check_fail(error, cap_bytes, -ENOENT, "there is no volume '%.64s'", volume);
	if (!cd_check_path_valid(d->path))
		return cd_check_fail(error, cap_bytes, -EINVAL, "path '%.80s': allowed is a path below the volume without '..', up to %u bytes",
				     d->path, CORE_PATH_MAX - 1);
	if (d->size_bytes % 4096)
		return cd_check_fail(error, cap_bytes, -EINVAL, "size %llu: allowed are multiples of 4096 up to 64T", (unsigned long long)d->size_bytes);
	if (d->thin && !d->size_bytes)
		return cd_check_fail(error, cap_bytes, -EINVAL, "thin: needs a size; an existing image keeps its allocation");
	if (json_is_true(json_object_get(disk, "nvram")))
		d->role = CORE_DISK_NVRAM;
	else if (json_is_true(json_object_get(disk, "cdrom")))
		d->role = json_is_true(json_object_get(disk, "first")) ? CORE_DISK_CDROM_FIRST : CORE_DISK_CDROM;
	d->readonly |= core_disk_cdrom(d->role);
	if (d->readonly && (d->size_bytes || cd_state(cd)->level < CORE_LEVEL_R2))
		return cd_check_fail(error, cap_bytes, d->size_bytes ? -EINVAL : -(CL_REASON_LEVEL_TOO_LOW | EINVAL), "readonly: %s",
				     d->size_bytes ? "a disk that is created now is empty; allowed without size" : "the cluster's functional level is too low");
	copy(cmd->volume_names[cmd->vm.disk_count++], CL_NAME_MAX, volume);
	return 0;
}

static int vm_disks_read(const struct cd *cd, const json_t *request, struct core_command *cmd,
			 char *error, size_t cap_bytes)
{
	const json_t *disks = json_object_get(request, "disks"), *disk;
	size_t i;

	if (json_array_size(disks) > CORE_DISKS_MAX) {
		snprintf(error, cap_bytes, "%zu disks: the limit is %u disks per VM", json_array_size(disks),
			 CORE_DATA_DISKS_MAX);
		return -EINVAL;
	}
	json_array_foreach(disks, i, disk) {
		char wrong[256];
		int rc = disk_read(cd, disk, cmd, wrong, sizeof(wrong));

		if (rc < 0)
			return cd_check_fail(error, cap_bytes, rc, "disk %zu: %s", i, wrong);
	}
	return 0;
}

static int firmware_read(const struct cd *cd, const json_t *request, struct core_command *cmd, char *error, size_t cap_bytes)
{
	bool uefi = strcmp(cd_field_text(request, "firmware"), "uefi") == 0 ||
		    (!json_object_get(request, "firmware") && (cmd->vm.tpm || cmd->vm.secure_boot || (cd_os_prefers_uefi(cmd->vm.os) && !cmd->vm.kernel[0])));

	if (cd_field_text(request, "firmware")[0] && cmd->vm.kernel[0])
		snprintf(error, cap_bytes, "firmware: not available with direct kernel boot (--kernel)");
	else if (uefi && cd_state(cd)->level < CORE_LEVEL_R2)
		return cd_check_fail(error, cap_bytes, -(CL_REASON_LEVEL_TOO_LOW | EINVAL),
				     "firmware: UEFI needs functional level %u: clusterctl cluster level --raise", CORE_LEVEL_R2);
	else if (uefi && !core_vm_nvram(core_spec(&cmd->vm)) && cmd->vm.disk_count == CORE_DISKS_MAX)
		return cd_check_fail(error, cap_bytes, -(CL_REASON_LIMIT_EXCEEDED | EINVAL), "%u disks: the limit is %u disks per VM", CORE_DISKS_MAX, CORE_DATA_DISKS_MAX);
	else {
		if (uefi && !core_vm_nvram(core_spec(&cmd->vm)))
			cd_nvram_add(cd, cmd->volume_names[0], cmd);
		return 0;
	}
	return -EINVAL;
}

/* Every writable disk exists with the overlays PATH.1.avhdx and up.  The files below the last become checkpoints. */
static int overlays_read(const struct cd *cd, const json_t *request, struct core_command *cmd, char *error, size_t cap_bytes)
{
	json_int_t n = json_integer_value(json_object_get(request, "overlays"));

	if (!n)
		return 0;
	if (n < 0 || n > CORE_CHECKPOINTS_MAX || cd_state(cd)->level < CORE_LEVEL_R3)
		return cd_check_fail(error, cap_bytes, n < 0 || n > CORE_CHECKPOINTS_MAX ? -EINVAL : -(CL_REASON_LEVEL_TOO_LOW | EINVAL),
				     "overlays %lld: allowed are up to %u, from functional level 9", n, CORE_CHECKPOINTS_MAX);
	cmd->layers.view = (struct core_layers){ .count = (uint8_t)(n + 1), .current = (uint8_t)n, .last = (uint32_t)n };
	for (uint8_t i = 0; i <= n; i++) {
		cmd->layers.list[i] = (struct core_layer){ .file = i, .below = i, .wall_ms = i < n ? cd_wall_ms() : 0 };
		if (i < n)
			snprintf(cmd->layers.list[i].name, CL_NAME_MAX, "imported-%u", i + 1);
	}
	return 0;
}

static void windows_defaults(struct core_command *cmd)
{
	if (!(cmd->machine & CORE_SET_OPTIONS) && !cmd->vm.kernel[0])
		cmd->vm.options = CORE_VM_DISPLAY;
	if (!(cmd->set & CORE_SET_SCSI))
		cmd->policy.scsi = CORE_BUS_SATA;
	if (!(cmd->set & CORE_SET_HYPERV))
		cmd->policy.hyperv = true;
	cmd->set |= CORE_SET_SCSI | CORE_SET_HYPERV;
}

static int vm_config_read(const struct cd *cd, const json_t *request, struct core_command *cmd,
			  char *error, size_t cap_bytes)
{
	struct core_vm_config *vm = core_spec(&cmd->vm);
	int rc = cd_vm_machine_read(cd, request, cmd, error, cap_bytes);

	if (rc < 0)
		return rc;
	if (~cmd->machine & (CORE_SET_MEMORY | CORE_SET_CPUS) && !(cmd->machine & CORE_SET_OS)) {
		snprintf(error, cap_bytes, "memory_mib and cpus are needed, unless os is given");
		return -EINVAL;
	}
	if (!(cmd->machine & CORE_SET_MACHINE_TYPE))
		vm->machine_type = core_machine_type_default(cd_state(cd)->level);
	core_machine_os_default(vm);
	if (!vm->kernel[0])
		rc = cd_boots_disk(cd_state(cd)->level, vm->initrd, vm->append, json_array_size(json_object_get(request, "disks")), error, cap_bytes);
	if (rc < 0)
		return rc;
	if (json_is_true(json_object_get(request, "display"))) {
		if (vm->kernel[0] || cd_state(cd)->level < CORE_LEVEL_R2) {
			snprintf(error, cap_bytes, vm->kernel[0] ? "display: only for a VM that boots from its disk; one with a kernel has the serial console" :
								   "display: the cluster's functional level is too low");
			return vm->kernel[0] ? -EINVAL : -(CL_REASON_LEVEL_TOO_LOW | EINVAL);
		}
		vm->options = CORE_VM_DISPLAY;
	}
	cd_pki_random(vm->uuid, sizeof(vm->uuid));
	rc = vm_disks_read(cd, request, cmd, error, cap_bytes);
	if (rc == 0)
		rc = overlays_read(cd, request, cmd, error, cap_bytes);
	if (rc == 0)
		rc = cd_policy_read(cd_state(cd), json_object_get(request, "policy"), &cmd->policy, &cmd->set, error, cap_bytes);
	cd_os_defaults_apply(cd_state(cd)->level, strcmp(cd_field_text(request, "firmware"), "bios") == 0, cmd);
	if (rc == 0)
		rc = firmware_read(cd, request, cmd, error, cap_bytes);
	if (core_runs_windows(vm))
		windows_defaults(cmd);
	/* Without the port, installing the agent in the guest achieves nothing.  A legacy machine has few slots.  Below level 11,
	 * backups take the port for an agent (protect/worker/freeze.c). */
	if (cd_state(cd)->level >= CORE_LEVEL_R5 && vm->os && !vm->kernel[0] && !(cmd->set & CORE_SET_AGENT)) {
		cmd->policy.agent = true;
		cmd->set |= CORE_SET_AGENT;
	}
	return rc;
}

/* Whether the cluster has such a VM is decided in the log: this node's state may be behind. */
static struct vm_create *create_new(struct cd *cd, struct cd_ipc_call *call, enum core_command_kind kind, const char *name)
{
	struct vm_create *create = calloc(1, sizeof(*create));

	if (!create)
		abort();
	create->job = (struct cd_job){ .run = vm_create_run, .done = vm_create_done };
	create->cd = cd;
	create->call = call;
	create->cmd = cd_request_command(kind);
	create->measures = cd_state(cd)->level >= CORE_LEVEL_R4;
	create->limited = cd_state(cd)->settings.overcommit_percent != 0;
	create->whose = cd_state(cd)->level >= CORE_LEVEL_R2;
	copy(create->cmd->name, sizeof(create->cmd->name), name);
	copy(create->cmd->vm.name, sizeof(create->cmd->vm.name), name);
	return create;
}

/* What the request says was read: a worker looks for what it names, if that is right. */
static void create_go(struct vm_create *create, int rc)
{
	struct core_answer answer = { 0 };

	core_device_count_check(cd_state(create->cd)->level, core_spec(&create->cmd->vm), NULL, &answer);
	if (!answer.err) /* before it is proposed: a node of an older release could not decode the entry */
		core_machine_config_check(cd_state(create->cd)->level, core_spec(&create->cmd->vm), &answer);
	if (rc == 0 && answer.err)
		rc = cd_check_fail(create->error, sizeof(create->error), -core_answer_code(&answer), "%s", answer.text);
	for (uint8_t i = 0; i < create->cmd->vm.disk_count; i++) {
		const struct core_volume *v = core_volume_find(cd_state(create->cd), create->cmd->volume_names[i], NULL);

		create->raw[i] = v && v->raw;
	}
	create->defined = cd_vm_nics_defined(create->cd, core_spec(&create->cmd->vm));
	create->rc = rc;
	if (rc < 0)
		vm_create_done(&create->job);
	else
		cd_pool_submit(create->cd->work, &create->job);
}

static void create_request(struct cd *cd, struct cd_ipc_call *call, const json_t *request, bool plan)
{
	const char *name = cd_request_name(call, request, "name");
	struct vm_create *create;
	int rc;

	if (!name)
		return;
	create = create_new(cd, call, CORE_CMD_VM_CREATE, name);
	create->plan = plan;
	rc = vm_config_read(cd, request, create->cmd, create->error, sizeof(create->error));
	create->adds_nvram = create->cmd->vm.disk_count > json_array_size(json_object_get(request, "disks"));
	create->cmd->machine = CORE_SET_MACHINE_ALL;
	create_go(create, rc);
}

void cd_request_vm_create(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	create_request(cd, call, request, false);
}

void cd_request_vm_check(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	create_request(cd, call, request, true);
}

static void command_request(struct cd *cd, struct cd_ipc_call *call, const struct core_command *cmd, bool plan)
{
	struct vm_create *create = create_new(cd, call, cmd->kind, cmd->vm.name);

	*create->cmd = *cmd;
	create->cmd->machine = CORE_SET_MACHINE_ALL;
	create->plan = create->uncopied = plan;
	create_go(create, 0);
}

void cd_request_vm_propose(struct cd *cd, struct cd_ipc_call *call, const struct core_command *cmd)
{
	command_request(cd, call, cmd, false);
}

void cd_request_vm_try(struct cd *cd, struct cd_ipc_call *call, const struct core_command *cmd)
{
	command_request(cd, call, cmd, true);
}

static void disk_request(struct cd *cd, struct cd_ipc_call *call, const json_t *request, enum core_command_kind kind)
{
	const char *name = cd_request_name(call, request, "name");
	json_auto_t *disk = json_deep_copy(request);
	struct vm_create *create;

	if (!name)
		return;
	create = create_new(cd, call, kind, name);
	create->plan = json_is_true(json_object_get(request, "plan"));
	json_object_del(disk, "do");
	json_object_del(disk, "name");
	json_object_del(disk, "plan");
	if (kind == CORE_CMD_VM_MEDIA && json_object_size(disk) == (json_object_get(disk, "slot") != NULL)) { /* eject */
		int rc = cd_vm_device_read(cd, CORE_SCOPE_DISK, disk, create->cmd->vm.disks, create->error, sizeof(create->error));

		create->cmd->vm.disks[create->cmd->vm.disk_count++].role = CORE_DISK_CDROM;
		create_go(create, rc);
		return;
	}
	if (kind == CORE_CMD_VM_MEDIA)
		json_object_set_new(disk, "cdrom", json_true());
	create_go(create, disk_read(cd, disk, create->cmd, create->error, sizeof(create->error)));
}

void cd_request_vm_disk_add(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	disk_request(cd, call, request, CORE_CMD_DISK_ADD);
}

void cd_request_vm_seed(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	json_auto_t *disk = json_pack("{s:s s:s s:b}", "volume", cd_field_text(request, "volume"), "path", cd_field_text(request, "path"), "readonly", 1);
	const char *name = cd_request_name(call, request, "name");
	struct vm_create *create;

	if (!name)
		return;
	if (cd_state(cd)->level < CORE_LEVEL_R3) {
		cd_ipc_reply_error(call, CL_REASON_LEVEL_TOO_LOW, "vm-seed needs functional level %u: clusterctl cluster level --raise", CORE_LEVEL_R3);
		return;
	}
	create = create_new(cd, call, CORE_CMD_VM_MEDIA, name);
	copy(create->cmd->text, sizeof(create->cmd->text), cd_field_text(request, "replaces"));
	create_go(create, disk_read(cd, disk, create->cmd, create->error, sizeof(create->error)));
}

void cd_request_vm_cdrom(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	if (cd_state(cd)->level < CORE_LEVEL_R3)
		cd_ipc_reply_error(call, CL_REASON_LEVEL_TOO_LOW, "vm-cdrom needs functional level %u: clusterctl cluster level --raise", CORE_LEVEL_R3);
	else
		disk_request(cd, call, request, CORE_CMD_VM_MEDIA);
}
