/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which nodes csvd may serve, from the log's state; see grants.h and csv/owner/grants.h. */
#include "clusterd/volumes/grants.h"

#include <string.h>

uint64_t cd_grants_generation(const struct core_vm *vm, uint8_t node)
{
	const struct core_migration *m = &vm->migration;
	uint64_t generation = vm->copies & CORE_NODE_BIT(node) ? vm->generation : 0;

	if (m->phase != CORE_MIG_NONE && m->target == node && m->generation > generation)
		generation = m->generation;
	return generation;
}

bool cd_grants_any(const struct core_vm *vm)
{
	return vm->state != CORE_VM_UNUSED && (vm->copies || vm->migration.phase != CORE_MIG_NONE);
}

uint8_t cd_grants_disks(const struct core_vm *vm)
{
	return (uint8_t)(vm->config.disk_count + (vm->op.step == CORE_STEP_PLUG || vm->op.step == CORE_STEP_MOVE));
}

static json_t *holders_json(const struct core_vm *vm)
{
	json_t *list = json_array();

	for (uint8_t id = 1; id <= CL_NODES_MAX; id++) {
		uint64_t generation = cd_grants_generation(vm, id);

		if (generation)
			json_array_append_new(list, json_pack("{s:i s:I}", "node", id, "generation",
							      (json_int_t)generation));
	}
	return list;
}

#define ENTRY_FILES 4u /* CSV_GRANTS_DISKS: csvd refuses the whole table where an entry has more */

/* A shared disk is written through a gate (gate.h).  A vmm writes the destination of a move, also of a read-only disk. */
static bool is_shared(const struct core_state *st, const struct core_vm *vm, uint8_t index)
{
	const struct core_disk *disk = &vm->config.disks[index];

	return disk->sealed || disk->shared || (core_disk_shareable(st, disk) && !(index == vm->config.disk_count && vm->op.step == CORE_STEP_MOVE));
}

/* A VM with checkpoints has many files: then it has several entries, with the same holders. */
static void vm_add(json_t *list, const struct core_state *st, const struct core_vm *vm, uint16_t volume, bool shared)
{
	json_t *disks = json_array(), *holders, *entry = NULL, *file;
	size_t n;

	for (uint8_t i = 0; i < cd_grants_disks(vm); i++) {
		const struct core_disk *disk = &vm->config.disks[i];

		if (disk->volume != volume)
			continue;
		if (shared == is_shared(st, vm, i))
			json_array_append_new(disks, json_string(disk->path));
		for (uint8_t k = 0; !shared && core_disk_layered(disk) && k < vm->layers.count; k++) {
			char path[CORE_PATH_MAX];

			(void)core_layer_path(disk->path, vm->layers.list[k].file, path, sizeof(path));
			if (vm->layers.list[k].file)
				json_array_append_new(disks, json_string(path));
		}
	}
	if (!shared && vm->track_seq && vm->track_volume == volume) {
		char path[CORE_PATH_MAX];

		core_track_path(vm->config.uuid, vm->track_seq, path);
		json_array_append_new(disks, json_string(path));
	}
	holders = json_array_size(disks) ? holders_json(vm) : NULL;
	json_array_foreach(disks, n, file) {
		if (!json_array_size(holders))
			break;
		if (n % ENTRY_FILES == 0) {
			entry = json_pack("{s:s s:[] s:O}", "vm", vm->config.name, "disks", "holders", holders);
			if (shared)
				json_object_set_new(entry, "shared", json_true());
			json_array_append_new(list, entry);
		}
		json_array_append(json_object_get(entry, "disks"), file);
	}
	json_decref(disks);
	json_decref(holders);
}

static bool uses_volume(const struct core_vm *vm, uint16_t volume)
{
	for (uint8_t i = 0; i < cd_grants_disks(vm); i++)
		if (vm->config.disks[i].volume == volume)
			return true;
	return vm->track_seq && vm->track_volume == volume;
}

json_t *cd_grants_json(const struct core_state *st, uint16_t volume)
{
	json_t *list = json_array();

	for (uint16_t i = 0; i < st->vm_count; i++)
		if (cd_grants_any(&st->vms[i]) && uses_volume(&st->vms[i], volume)) {
			vm_add(list, st, &st->vms[i], volume, false);
			vm_add(list, st, &st->vms[i], volume, true);
		}
	return json_pack("{s:I s:o}", "seq", (json_int_t)st->applied_seq, "vms", list);
}
