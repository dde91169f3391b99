/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A new VM like one that is there, with copies of its disks.
 *
 * It is made as any other (disk.c), but that DISK_COPY fills its images from the other VM's, one after the other.  What is its own
 * (name, UUID, MACs, where its disks are) comes with the command; the rest is as the other VM has it.
 *
 * A linked clone's disks are hard links to a template's sealed files, with the overlay of a first checkpoint on each.
 *
 * A running source first gets a temporary checkpoint (checkpoint.c), which is one instant of all its disks.  The copies are of the files
 * below the new overlay, so the source may stop, start, migrate or fail over meanwhile.  That checkpoint has no name, and only the
 * conflict with the clone keeps it from being merged: however the clone ends, the merge follows.
 *
 * A stopped source stays stopped, with the disks that it has, until the last copy is there: half of a copy would be from before, half from
 * after.  If the new VM is deleted first, or a copy fails, what was made of it goes as with any VM that could not be made.
 */
#include "clusterd/core/internal.h"
#include "clusterd/core/vm/disk_format.h"

#include <errno.h>
#include <string.h>

#define REFUSE CORE_REFUSE

/* Disk by disk the same, but for where it is. */
static bool like(const struct core_state *st, const struct core_vm *vm, const struct core_command *cmd)
{
	const struct core_vm_config *have = &vm->config, *want = core_spec(&cmd->vm);

	for (uint8_t d = 0; d < have->disk_count && d < want->disk_count; d++)
		if (have->disks[d].size_bytes != want->disks[d].size_bytes || have->disks[d].readonly != want->disks[d].readonly ||
		    have->disks[d].role != want->disks[d].role ||
		    (have->disks[d].volume == CORE_NONE) != !cmd->volume_names[d][0])
			return false;
	return have->disk_count == want->disk_count;
}

static void link_check(const struct core_state *st, const struct core_vm *vm, const struct core_command *cmd, struct core_answer *ans)
{
	const char *name = vm->config.name;
	struct core_vm_spec source;

	core_nvram_track(core_spec_copy(&source, &vm->config));
	if (!vm->policy.template)
		REFUSE(ans, WRONG_STATE | EINVAL, "VM ", name, " is not a template; a linked clone needs `vm set ", name, " --template on`");
	if (vm->layers.count)
		REFUSE(ans, HAS_CHECKPOINTS, "VM ", name, " has checkpoints; make a full clone, and use that as the template");
	for (uint8_t d = 0; d < vm->config.disk_count; d++) {
		const struct core_disk *disk = &source.disks[d];

		if (cmd->vm.disks[d].sealed != core_disk_layered(disk) || (disk->volume == CORE_NONE && !disk->readonly))
			REFUSE(ans, INVALID, "VM ", name, ": disk ", disk->path, " cannot be linked");
		if (core_disk_layered(disk) && core_disk_format(disk->path) == CORE_DISK_FORMAT_VHD)
			REFUSE(ans, UNSUPPORTED, "VM ", name, ": disk ", disk->path, " is a VHD; linked clones need raw or VHDX disks");
		if (core_disk_layered(disk) && disk->volume != core_volume_named(st, cmd->volume_names[d]))
			REFUSE(ans, UNSUPPORTED | EXDEV, "VM ", name, ": a linked clone stays on volume ", st->volumes[disk->volume].name,
			       "; make a full clone of the template on the other volume first");
	}
	core_maximum_check(st->level, CORE_MAX_CLUSTER_LAYERS, core_pool_count(st, CORE_POOL_LAYERS) + 2, "VM", cmd->vm.name, ans);
}

static void layers_make(struct core_state *st, struct core_vm *vm)
{
	vm->layers.count = 2;
	vm->layers.current = 1;
	vm->layers.last = CORE_LINK_FILE;
	core_vm_resize(st, vm);
	vm->layers.list[0] = (struct core_layer){ .name = "template", .wall_ms = st->wall_ms };
	/* A checkpoint without a name is merged as soon as its files are private. */
	if (memcmp(core_disk_sealed(&vm->config)->path, CORE_LINK_PREFIX, sizeof(CORE_LINK_PREFIX) - 1) == 0)
		vm->layers.list[0] = (struct core_layer){ 0 };
	vm->layers.list[1] = (struct core_layer){ .file = core_layer_id_new(st, vm, CORE_LINK_FILE), .below = 1 };
}

static void running_check(const struct core_state *st, const struct core_vm *vm, bool linked, struct core_answer *ans)
{
	const char *name = vm->config.name;
	char why[CORE_TEXT_MAX];

	if (linked)
		REFUSE(ans, WRONG_STATE, "VM ", name, " is running; a linked or instant clone needs a stopped template");
	core_disks_free(st, vm, "the disks can be copied", ans);
	if (ans->err)
		return;
	/* The temporary checkpoint would stay. */
	if (core_merge_state(st, vm) == CORE_MERGE_CANCELLED)
		REFUSE(ans, WRONG_STATE, "VM ", name, " has a cancelled merge; run `vm checkpoint merge`, or stop the VM to clone it");
	core_checkpoint_disks_check(st, vm, ans);
	if (!ans->err)
		return;
	core_str_copy(why, sizeof(why), ans->text);
	core_text_join(ans->text, sizeof(ans->text), why, "; the clone of a running VM needs a temporary checkpoint, so stop the VM to clone it", NULL);
}

void core_op_vm_clone(struct core_state *st, struct core_vm *vm, const struct core_command *cmd,
		      struct core_answer *ans)
{
	uint16_t number = (uint16_t)(core_vm_index(st, vm) + 1);
	bool linked = core_disk_sealed(core_spec(&cmd->vm));
	bool running = st->level >= CORE_LEVEL_R5 && core_vm_runs(st, vm);
	struct core_vm *new;

	if (st->level < CORE_LEVEL_R2)
		REFUSE(ans, LEVEL_TOO_LOW, "the cluster's functional level is too low to clone a VM: clusterctl cluster level --raise");
	if (!running && st->level >= CORE_LEVEL_R5 && vm->state != CORE_VM_STOPPED && vm->state != CORE_VM_FAILED)
		REFUSE(ans, WRONG_STATE, "VM ", vm->config.name, vm->state == CORE_VM_RUNNING ? " is changing its state" : " is ",
		       vm->state == CORE_VM_RUNNING ? "" : core_vm_state_name(vm->state), "; try again when the VM is running or stopped");
	if (!running)
		core_disks_rest(st, vm, "the disks can be copied", ans);
	core_raw_refuse_any(st, vm, "cannot be cloned", ans);
	if (running && !ans->err)
		running_check(st, vm, linked, ans);
	if (ans->err)
		return;
	if (!like(st, vm, cmd))
		REFUSE(ans, STALE, "VM ", vm->config.name, ": the disks changed after the command was issued; nothing was changed, try again");
	if (linked)
		link_check(st, vm, cmd, ans);
	if (!ans->err)
		core_op_vm_create(st, cmd, ans);
	if (ans->err)
		return;
	new = (struct core_vm *)core_vm_find(st, cmd->vm.name, NULL);
	new->policy = vm->policy;
	new->policy.manager = CORE_MANAGER_CLUSTER;
	new->policy.template = false;
	new->from = number;
	new->from_running = running;
	if (running)
		core_checkpoint_temporary_begin(st, vm);
	if (!linked)
		return;
	layers_make(st, new);
	core_nvram_track(&vm->config);
	for (uint8_t d = 0; d < vm->config.disk_count; d++)
		vm->config.disks[d].sealed = new->config.disks[d].sealed;
}
