/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See machine_type.h. */
#include "clusterd/core/vm/machine_type.h"

#include <string.h>

#include "clusterd/core/coder.h"
#include "clusterd/core/internal.h"
#include "clusterd/core/vm/checkpoint_description.h"
#include "clusterd/core/vm/settings/field.h"
#include "clusterd/core/vm/settings/platform.h"

#define ID_ATTACHED 0x80000000u /* keeps the ids of attached disks apart from positions */
#define UUID_DIGITS 12u

void core_machine_os_default(struct core_vm_config *c)
{
	if (c->machine_type && !c->os)
		c->os = c->kernel[0] ? CORE_OS_LINUX : CORE_OS_OTHER;
}

void core_machine_config_check(uint32_t level, const struct core_vm_config *c,
			       struct core_answer *ans)
{
	if (level < CORE_LEVEL_R5 && c->machine_type >= CORE_MACHINE_V6)
		CORE_REFUSE(ans, LEVEL_TOO_LOW, "VM ", c->name,
			    ": machine type v6 needs functional level 11: "
			    "clusterctl cluster level --raise");
	if (level < CORE_LEVEL_R5 && c->os != core_os_family(c->os))
		CORE_REFUSE(ans, LEVEL_TOO_LOW, "VM ", c->name,
			    ": a version of Windows in --os needs functional level 11: "
			    "clusterctl cluster level --raise");
	if (level < CORE_LEVEL_R4 && (c->machine_type || core_os_family(c->os) > CORE_OS_WINDOWS))
		CORE_REFUSE(ans, LEVEL_TOO_LOW, "VM ", c->name,
			    ": machine type v5, --os bsd and --os other need functional level 10: "
			    "clusterctl cluster level --raise");
	if (!c->machine_type && core_os_family(c->os) > CORE_OS_WINDOWS)
		CORE_REFUSE(ans, INVALID, "VM ", c->name,
			    ": --os bsd and --os other need --machine-type v5 or v6");
	if (c->machine_type && !c->os)
		CORE_REFUSE(ans, INVALID, "VM ", c->name,
			    ": machine types v5 and v6 need a guest OS, such as --os other");
}

/* Resets the fields that came after the level, or those in `set`.  True if that changed one. */
static bool fields_reset(enum core_scope scope, void *object, uint32_t level, uint64_t set)
{
	bool changed = false;

	for (const struct core_field *f = core_fields(scope); f->tag; f++) {
		if ((core_field_level(f, object) <= level && !(f->bit & set)) ||
		    core_field_is_default(f, object))
			continue;
		if (core_field_is_number(f))
			core_field_put(f, object, f->value);
		else
			memset(core_field_at(f, object), 0, f->size);
		changed = true;
	}
	return changed;
}

bool core_machine_to_level(struct core_command *cmd, uint32_t level)
{
	struct core_vm_config *c = core_spec(&cmd->vm);
	const uint64_t known = core_fields_at_level(CORE_SCOPE_POLICY, level);
	const uint8_t newest = core_machine_type_default(level);
	uint64_t unusable = 0;
	bool changed = cmd->set & ~known;

	/* The memory of a newer type's guest is of no use there.  No node has this CPU, so a live
	 * move is refused before the guest leaves; a cold start chooses the CPU again. */
	if (c->machine_type > newest) {
		cmd->cpu.vendor = CL_CPU_OTHER;
		c->machine_type = newest;
		changed = true;
	}
	if (level < CORE_LEVEL_R5 && c->os != core_os_family(c->os)) {
		c->os = core_os_family(c->os);
		changed = true;
	}
	if (!c->machine_type && core_os_family(c->os) > CORE_OS_WINDOWS)
		c->os = CORE_OS_LINUX;
	/* A legacy VM has slots only with firmware. */
	if (!c->machine_type && c->os && c->kernel[0])
		unusable = CORE_SET_PLATFORM | CORE_SET_IDENTITY;
	changed |= fields_reset(CORE_SCOPE_VM, c, level, unusable);
	for (uint8_t i = 0; i < c->disk_count; i++)
		changed |= fields_reset(CORE_SCOPE_DISK, &c->disks[i], level, 0);
	for (uint8_t i = 0; i < c->net_count; i++)
		changed |= fields_reset(CORE_SCOPE_NIC, &c->nets[i], level, 0);
	cmd->set &= known;
	return changed;
}

void core_machine_type_give(const struct core_state *st, struct core_vm *vm, uint32_t memory)
{
	if (st->level < CORE_LEVEL_R3)
		return;
	vm->machine_version = CORE_MACHINE_VERSION;
	for (uint8_t i = 0; memory && !vm->config.machine_type && i < vm->layers.count; i++)
		if (vm->layers.list[i].memory == memory)
			vm->machine_version = vm->layers.list[i].machine_version;
	if (vm->machine_version)
		cl_cpu_hide_emulated(&vm->cpu);
	if (vm->config.machine_type)
		cl_cpu_permit(&vm->cpu);
	else if (st->level >= CORE_LEVEL_R4 && !memory) /* saved memory may need the features */
		cl_cpu_hide_cet(&vm->cpu);
}

unsigned core_machine_version(const struct core_vm *vm)
{
	if (vm->machine_version)
		return vm->machine_version;
	return vm->devices & CORE_GUEST_TYPE2 ? 2 : 1;
}

void core_machine_type_check(const struct core_state *st, const struct core_command *cmd,
			     struct core_answer *ans)
{
	bool needs_level = cmd->guest.machine_version != 0;

	for (uint8_t i = 0; i < cmd->vm.disk_count; i++)
		needs_level |= cmd->vm.disks[i].id != 0;
	if (needs_level && st->level < CORE_LEVEL_R3)
		CORE_REFUSE(ans, LEVEL_TOO_LOW, "VM ", cmd->vm.name,
			    ": the machine type needs functional level 9 in cluster ", st->name,
			    ": clusterctl cluster level --raise");
	for (uint8_t i = 0; i < cmd->layers.count && st->level < CORE_LEVEL_R4; i++)
		if (cmd->layers.list[i].file & CORE_LAYER_QCOW2)
			CORE_REFUSE(ans, LEVEL_TOO_LOW, "VM ", cmd->vm.name,
				    ": qcow2 overlays need functional level 10 in cluster ",
				    st->name, "; raise the level, or delete the checkpoints");
	if (needs_level && !core_disk_ids_unique(core_spec(&cmd->vm)))
		CORE_REFUSE(ans, INVALID, "VM ", cmd->vm.name, ": two disks have the same id");
	core_machine_config_check(st->level, core_spec(&cmd->vm), ans);
	if (!ans->err)
		core_descriptions_fit_check(
			st, core_layers_description_records(core_layers_of(&cmd->layers)),
			cmd->vm.name, ans);
}

void core_machine_type_code(struct coder *c, struct core_vm *vm)
{
	bool bad;

	code_u8(c, &vm->machine_version);
	code_limit8(c, &vm->clock_basis, CORE_CLOCK_LOCAL);
	if (vm->clock_basis)
		code_u64(c, &vm->clock_offset_s);
	bad = vm->machine_version > CORE_MACHINE_VERSION;
	for (uint8_t i = 0; i < vm->layers.count; i++) {
		code_u8(c, &vm->layers.list[i].machine_version);
		core_layer_recorded_code(c, &vm->layers.list[i]);
		bad |= vm->layers.list[i].machine_version > CORE_MACHINE_VERSION;
	}
	if (c->r && bad)
		c->r->bad = true;
}

static uint32_t id_of(const struct core_vm_config *c, uint8_t index)
{
	return c->disks[index].id ? c->disks[index].id : index + 1u;
}

static bool id_used(const struct core_vm_config *c, uint8_t count, uint32_t id)
{
	for (uint8_t i = 0; i < count; i++)
		if (id_of(c, i) == id)
			return true;
	return false;
}

/* Derived from the path, so that a new disk does not inherit the serial number of a detached one.
 */
uint32_t core_disk_id_new(const struct core_state *st, const struct core_vm_config *c,
			  const char *path)
{
	uint32_t id = (uint32_t)cl_hash64(1, path, strlen(path)) | ID_ATTACHED;

	if (st->level < CORE_LEVEL_R3)
		return 0;
	while (id_used(c, c->disk_count, id))
		id = (id + 1) | ID_ATTACHED;
	return id;
}

void core_disk_ids_pin(const struct core_state *st, struct core_vm_config *c)
{
	for (uint8_t i = 0; st->level >= CORE_LEVEL_R3 && i < c->disk_count; i++)
		c->disks[i].id = id_of(c, i);
}

bool core_disk_ids_unique(const struct core_vm_config *c)
{
	for (uint8_t i = 0; i < c->disk_count; i++)
		if (id_used(c, i, id_of(c, i)))
			return false;
	return true;
}

void core_disk_serial(const struct core_vm_config *c, uint8_t index,
		      char out[CORE_DISK_SERIAL_BYTES])
{
	static const char digits[] = "0123456789abcdef";
	const struct core_disk *disk = &c->disks[index];
	uint64_t id = disk->shared ? cl_hash64(disk->volume + 1u, disk->path, strlen(disk->path))
				   : id_of(c, index);

	for (unsigned i = 0; i < UUID_DIGITS; i++)
		out[i] = digits[c->uuid[i / 2] >> (i % 2 ? 0 : 4) & 15];
	for (unsigned i = CORE_DISK_SERIAL_BYTES - 1; i > (disk->shared ? 0 : UUID_DIGITS);
	     id >>= 4)
		out[--i] = digits[id & 15];
	out[CORE_DISK_SERIAL_BYTES - 1] = '\0';
}
