/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A batch: commands that take effect in one entry, all or none (`config import`).
 *
 * An entry is too small for them, so the bytes (u16 length and an encoded command, again and again) come in
 * parts and are kept in the state until BATCH_APPLY.  That checks every command against the state and
 * against those before it in the batch, and then runs them; a check that passed means that the
 * command is taken.  A change of membership drops what was collected.
 */
#include <errno.h>
#include <string.h>

#include "clusterd/core/internal.h"
#include "clusterd/core/service/services.h"
#include "clusterd/core/vm/checkpoint_description.h"

#define REFUSE CORE_REFUSE

void core_batch_part(struct core_state *st, const struct core_command *cmd, struct core_answer *ans)
{
	struct core_batch *b = &st->batch;

	if (!cmd->batch)
		REFUSE(ans, INVALID, "a batch needs a number");
	if (!cmd->offset) {
		b->id = cmd->batch;
		b->len_bytes = 0;
	}
	if (b->id != cmd->batch || b->len_bytes != cmd->offset)
		REFUSE(ans, STALE, "another import started in the meantime; nothing was changed: try again");
	if (!core_maximum_check(st->level, CORE_MAX_IMPORT_BYTES, b->len_bytes + cmd->part_len, "config", "import", ans)) {
		ans->err = -EFBIG;
		return;
	}
	memcpy(b->bytes + b->len_bytes, cmd->part, cmd->part_len);
	b->len_bytes += cmd->part_len;
}

/* ---- checking ------------------------------------------------------------------------------- */

#define DISKS_R2 1024u /* new disks in one import, below CORE_LEVEL_R3 */

/* What the commands before this one in the batch take, beside their claims in the lookup table. */
struct taken {
	uint64_t targets[64]; /* hashes of the names of backup targets */
	unsigned n_targets, n_protects;
	char created[CL_NAME_MAX], changed[CL_NAME_MAX], grown[CL_NAME_MAX]; /* VMs come in the order of their names */
	bool set;
	unsigned vms, disks, volume_disks, layers, description_records;
	struct core_coming coming;
};

static void protect_check(const struct core_state *st, const struct core_command *cmd, struct taken *taken, struct core_answer *ans)
{
	const struct core_protect *def = &cmd->protect;
	bool has_target = def->kind != CORE_PROTECT_JOB || core_protect_find(st, CORE_PROTECT_TARGET, def->storage, NULL);

	if (cmd->level != CORE_PROTECT_DEFINE || def->kind >= CORE_PROTECT_OUTGOING || strcmp(cmd->name, def->name) != 0 ||
	    taken->n_targets == CL_ARRAY_LEN(taken->targets) || st->protect_count + ++taken->n_protects > CORE_PROTECTS_MAX)
		REFUSE(ans, INVALID, "an import takes only peers, backup jobs, and up to 63 backup targets");
	if (def->kind == CORE_PROTECT_TARGET)
		taken->targets[taken->n_targets++] = core_name_hash(def->name);
	for (unsigned i = 0; i < taken->n_targets; i++)
		has_target |= taken->targets[i] == core_name_hash(def->storage);
	if (!has_target)
		REFUSE(ans, NOT_FOUND, "backup-target ", def->storage, " does not exist");
	core_protect_check(st, def, ans);
}

static void create_check(struct core_state *st, const struct core_command *cmd,
			 struct taken *taken, struct core_answer *ans)
{
	const struct core_vm_spec *vm = &cmd->vm;

	core_vm_create_check(st, cmd, ans);
	if (ans->err)
		return;
	if (strcmp(vm->name, taken->created) <= 0)
		REFUSE(ans, EXISTS | EINVAL, "VM ", vm->name, " already exists");
	core_str_copy(taken->created, sizeof(taken->created), vm->name);
	taken->disks += vm->disk_count;
	taken->layers += cmd->layers.count;
	core_vms_fit_check(st, ++taken->vms, taken->disks, taken->layers, vm->name, ans);
	taken->description_records += core_layers_description_records(core_layers_of(&cmd->layers));
	if (!ans->err)
		core_descriptions_fit_check(st, taken->description_records, vm->name, ans);
	if (ans->err)
		return;
	core_lookup_claim(st, core_key_of(CORE_KEY_VM, vm->name));
	for (uint8_t k = 0; k < vm->net_count && st->level >= CORE_LEVEL_R2; k++)
		if (!core_lookup_claim(st, core_key_of_mac(vm->nets[k].mac)))
			REFUSE(ans, IN_USE | EEXIST, "VM ", vm->name, ": another VM of this import has the same MAC address");
	for (uint8_t d = 0; d < vm->disk_count; d++) {
		if (!cmd->volume_names[d][0])
			continue;
		/* The import's reader has refused a shareable file that another VM of the import writes. */
		if (!core_disk_shareable(st, &vm->disks[d]) && !vm->disks[d].shared &&
		    !core_lookup_claim(st, core_key_of(CORE_KEY_DISK + core_volume_named(st, cmd->volume_names[d]), vm->disks[d].path)))
			REFUSE(ans, IN_USE, "VM ", vm->name, ": disk ", vm->disks[d].path, " belongs to another VM");
		if (++taken->volume_disks > DISKS_R2 && st->level < CORE_LEVEL_R3)
			REFUSE(ans, LEVEL_TOO_LOW | EFBIG, "more than 1024 disks in one import need functional level 9: clusterctl cluster level --raise");
	}
}

static void set_check(const struct core_state *st, const struct core_command *cmd,
		      struct core_answer *ans)
{
	const struct core_vm *vm = core_vm_find(st, cmd->name, NULL);
	struct core_vm_policy policy;

	if (!vm)
		REFUSE(ans, NOT_FOUND, "VM ", cmd->name, ": there is no such VM");
	if (vm->state == CORE_VM_DELETING)
		REFUSE(ans, WRONG_STATE, "VM ", cmd->name, " is being deleted");
	policy = vm->policy;
	core_policy_take(st, &policy, cmd, cmd->name, ans);
}

/* A VM's disks grow one after the other, so only one of them can in an import. */
static void grow_check(const struct core_state *st, const struct core_command *cmd, struct taken *taken, struct core_answer *ans)
{
	const struct core_vm *vm = core_vm_find(st, cmd->name, NULL);

	if (!vm || vm->state == CORE_VM_DELETING)
		REFUSE(ans, NOT_FOUND, "VM ", cmd->name, ": there is no such VM");
	core_disk_grow_check(st, vm, cmd, ans);
	if (!ans->err && strcmp(cmd->name, taken->grown) <= 0)
		REFUSE(ans, BUSY, "VM ", cmd->name, ": one disk can grow at a time: import again when the first disk has grown");
	core_str_copy(taken->grown, sizeof(taken->grown), cmd->name);
}

static void limit_check(const struct core_state *st, const struct core_command *cmd, struct core_answer *ans)
{
	const struct core_vm *vm = core_vm_find(st, cmd->name, NULL);

	if (!vm || vm->state == CORE_VM_DELETING)
		REFUSE(ans, NOT_FOUND, "VM ", cmd->name, ": there is no such VM");
	core_disk_limit_check(st, vm, cmd, ans);
}

/* Each name once, so there is room for all that the cluster can have. */
static void service_take(const struct core_command *cmd, struct taken *taken)
{
	struct core_coming *coming = &taken->coming;

	core_str_copy(coming->service[coming->services], CL_NAME_MAX, cmd->service.name);
	memcpy(coming->after[coming->services++], cmd->service.after, sizeof(cmd->service.after));
}

static void one_check(struct core_state *st, const struct core_command *cmd,
		      struct taken *taken, struct core_answer *ans)
{
	switch (cmd->kind) {
	case CORE_CMD_CLUSTER_SET:
		if (taken->set)
			REFUSE(ans, INVALID, "the cluster settings are specified twice");
		taken->set = true;
		core_answer_refuse(ans, -core_settings_check(st, cmd->sets, cmd->set_count, ans->text, sizeof(ans->text)));
		return;
	case CORE_CMD_VM_CREATE:
		create_check(st, cmd, taken, ans);
		return;
	case CORE_CMD_SERVICE_ADD:
		core_service_add_check(st, &cmd->service, &taken->coming, ans);
		if (!ans->err)
			service_take(cmd, taken);
		taken->coming.added += !ans->err;
		return;
	case CORE_CMD_SERVICE_SET:
		core_service_set_check(st, &cmd->service, &taken->coming, ans);
		if (!ans->err)
			service_take(cmd, taken);
		return;
	case CORE_CMD_NET_DEFINE: /* in the table, without a seq, until the batch is checked */
		if (st->level < CORE_LEVEL_R3 || !cmd->adopt || cmd->netdef.seq)
			break;
		core_netdef_check(st, &cmd->netdef, ans);
		if (!ans->err)
			core_netdef_put(st, &cmd->netdef);
		return;
	case CORE_CMD_VM_SET:
		set_check(st, cmd, ans);
		return;
	case CORE_CMD_VM_MACHINE: /* by itself, for --if-unchanged */
		core_vm_machine_check(st, cmd, ans);
		return;
	case CORE_CMD_PROTECT:
		protect_check(st, cmd, taken, ans);
		return;
	case CORE_CMD_DISK_GROW:
		grow_check(st, cmd, taken, ans);
		return;
	case CORE_CMD_DISK_LIMIT:
		limit_check(st, cmd, ans);
		return;
	case CORE_CMD_VM_CHANGE:
		core_vm_change_check(st, cmd, ans);
		if (!ans->err && strcmp(cmd->vm.name, taken->changed) <= 0)
			REFUSE(ans, INVALID, "VM ", cmd->vm.name, " is named twice");
		core_str_copy(taken->changed, sizeof(taken->changed), cmd->vm.name);
		return;
	}
	REFUSE(ans, INVALID, core_command_name(cmd->kind), ": this command is not allowed in an import");
}

/* Takes the command at *at; false at the end or at what is no command (then *ret_bad). */
static bool next(const struct core_batch *b, uint32_t *at, struct core_command *cmd, bool *ret_bad)
{
	uint32_t len;

	*ret_bad = false;
	if (*at == b->len_bytes)
		return false;
	*ret_bad = true;
	if (b->len_bytes - *at < 2)
		return false;
	len = b->bytes[*at] | (uint32_t)b->bytes[*at + 1] << 8;
	*at += 2;
	if (len > b->len_bytes - *at || core_command_decode(cmd, b->bytes + *at, len))
		return false;
	*at += len;
	*ret_bad = false;
	return true;
}

bool core_batch_check(struct core_state *st, const struct core_command *cmd, struct core_answer *ans)
{
	struct core_batch *b = &st->batch;
	struct taken taken;
	struct core_command one;
	uint32_t at = 0;
	bool bad;

	if (b->id != cmd->batch || b->len_bytes != cmd->offset) {
		core_answer_refuse(ans, CL_REASON_STALE);
		core_str_copy(ans->text, sizeof(ans->text),
			      "the import was interrupted; nothing was changed: try again");
		return false;
	}
	b->id = 0;
	memset(&taken, 0, offsetof(struct taken, coming.service));
	core_lookup_rebuild(st, b->len_bytes / 8); /* no name, NIC or disk takes fewer bytes */
	st->lookup.complete = true;
	while (next(b, &at, &one, &bad)) {
		bad = one.tagged && st->level < CORE_LEVEL_R3;
		if (bad)
			break;
		one_check(st, &one, &taken, ans);
		if (ans->err)
			break;
	}
	for (unsigned i = st->networks.count; i--;)
		if (!st->netdefs[i].seq)
			core_netdef_remove(st, &st->netdefs[i]);
	if (bad && !ans->err) {
		core_answer_refuse(ans, CL_REASON_MALFORMED);
		core_str_copy(ans->text, sizeof(ans->text), "malformed batch");
	}
	return true;
}

bool core_batch_next(const struct core_batch *b, uint32_t *at, struct core_command *ret_cmd)
{
	bool bad;

	return next(b, at, ret_cmd, &bad);
}
