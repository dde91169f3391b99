/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See tagged.h. */
#include "clusterd/core/vm/settings/platform.h"
#include "clusterd/core/vm/settings/tagged.h"

static void value_code(struct coder *c, const struct core_field *f, void *object)
{
	void *at = core_field_at(f, object);
	uint16_t len = f->size;

	if (core_field_is_text(f)) {
		code_str(c, at, f->size);
		return;
	}
	code_u16(c, &len);
	if (len != f->size)
		c->r->bad = true;
	else if (!core_field_is_number(f) || len == 1)
		code_bytes(c, at, len);
	else if (len == 2)
		code_u16(c, at);
	else if (len == 4)
		code_u32(c, at);
	else
		code_u64(c, at);
}

/* Wider than core_field_valid() where the rules of a release let other values into the state. */
static bool storable(const struct core_field *f, const void *object)
{
	if (f->type == CORE_FIELD_NUMBER)
		return core_field_get(f, object) <= (f->stored_max ? f->stored_max : f->max);
	return (core_field_is_text(f) && f->level < CORE_LEVEL_R3) || core_field_valid(f, object);
}

static bool selected(const struct core_field *f, uint64_t set)
{
	return set == CORE_ALL_FIELDS || set & f->bit;
}

static void fields_read(struct coder *c, enum core_scope scope, void *object, uint64_t set)
{
	uint8_t tag = cl_read_u8(c->r);

	core_fields_default(scope, object);
	for (const struct core_field *f = core_fields(scope); f->tag && tag; f++) {
		if (f->tag != tag || !selected(f, set))
			continue;
		value_code(c, f, object);
		if (c->r->bad || core_field_is_default(f, object) || !storable(f, object))
			break;
		tag = cl_read_u8(c->r);
	}
	if (tag) {
		c->r->bad = true;
		core_fields_default(scope, object);
	}
}

void core_tagged_code(struct coder *c, enum core_scope scope, void *object, uint64_t set)
{
	if (!c->w) {
		fields_read(c, scope, object, set);
		return;
	}
	for (const struct core_field *f = core_fields(scope); f->tag; f++) {
		if (!selected(f, set) || core_field_is_default(f, object))
			continue;
		cl_write_u8(c->w, f->tag);
		value_code(c, f, object);
	}
	cl_write_u8(c->w, 0);
}

void core_tagged_config_code(struct coder *c, struct core_vm_config *config)
{
	CODE_STR(c, config->name);
	code_bytes(c, config->uuid, sizeof(config->uuid));
	core_tagged_code(c, CORE_SCOPE_VM, config, CORE_ALL_FIELDS);
	code_device_counts(c, config, CORE_DISKS_MAX, CORE_NETS_MAX);
	for (uint8_t i = 0; i < config->disk_count; i++)
		core_tagged_code(c, CORE_SCOPE_DISK, &config->disks[i], CORE_ALL_FIELDS);
	for (uint8_t i = 0; i < config->net_count; i++)
		core_tagged_code(c, CORE_SCOPE_NIC, &config->nets[i], CORE_ALL_FIELDS);
}

static bool has_new_field(enum core_scope scope, const void *object)
{
	for (const struct core_field *f = core_fields(scope); f->tag; f++)
		if (f->level >= CORE_LEVEL_R3 && f->key && !core_field_is_default(f, object))
			return true;
	return false;
}

bool core_command_needs_tags(const struct core_command *cmd)
{
	const struct core_vm_spec *vm = &cmd->vm;
	bool needs = cmd->revert || cmd->set & ~(uint64_t)CORE_SET_VM_ALL ||
		     cmd->machine > (CORE_SET_MACHINE_ALL | CORE_SET_OPTIONS) ||
		     cmd->policy.scsi > CORE_BUS_SCSI || vm->disk_count > CORE_DISKS_R2 ||
		     vm->net_count > CORE_NETS_R2 || has_new_field(CORE_SCOPE_VM, vm);

	for (uint8_t i = 0; !needs && i < vm->disk_count; i++)
		needs = has_new_field(CORE_SCOPE_DISK, &vm->disks[i]) || vm->disks[i].virtual_bytes;
	for (uint8_t i = 0; !needs && i < vm->net_count; i++)
		needs = has_new_field(CORE_SCOPE_NIC, &vm->nets[i]);
	return needs;
}
