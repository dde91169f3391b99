/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What protection requires of a VM's life. Two logs cannot fence each other, so a replicated VM
 * starts only in the entry of a permit, which no earlier outage can leave behind.
 */
#include <errno.h>
#include <string.h>

#include "clusterd/core/internal.h"
#include "clusterd/core/protect/instant.h"

uint32_t core_disk_key(const struct core_vm_config *c, uint8_t index)
{
	return c->disks[index].id ? c->disks[index].id : index + 1u;
}

void core_track_path(const uint8_t uuid[CL_UUID_BYTES], uint64_t seq, char out[CORE_PATH_MAX])
{
	struct core_text t;

	core_text_init(&t, out, CORE_PATH_MAX);
	core_text_add(&t, CORE_TRACK_DIRECTORY "/");
	core_text_u64(&t, seq);
	core_text_add(&t, "-");
	core_text_hex(&t, cl_hash64(0, uuid, CL_UUID_BYTES));
}

void core_track_renew(struct core_state *st, struct core_vm *vm)
{
	const bool possible = vm->config.disk_count && vm->config.disks[0].volume != CORE_NONE;

	vm->track_seq = possible ? st->applied_seq + st->forced : 0;
	vm->track_volume = possible ? vm->config.disks[0].volume : 0;
	if (possible)
		st->track_named = vm->track_seq;
}

bool core_track_stranded(const struct core_vm *vm)
{
	for (uint8_t i = 0; i < vm->config.disk_count; i++)
		if (vm->config.disks[i].volume == vm->track_volume)
			return false;
	return vm->track_seq;
}

static bool has_readers(const struct core_state *st, const struct core_vm *vm)
{
	return vm->track_seq || vm->track_kept ||
	       core_protect_find(st, CORE_PROTECT_OUTGOING, vm->config.name, NULL) ||
	       core_protect_find(st, CORE_PROTECT_BACKUP, vm->config.name, NULL);
}

void core_track_distrust(struct core_state *st, uint16_t volume)
{
	for (struct core_vm *vm = st->vms; vm < st->vms + st->vm_count && !CORE_MUTANT(665); vm++)
		for (uint8_t i = 0; vm->state != CORE_VM_UNUSED && i < vm->config.disk_count; i++)
			if (vm->config.disks[i].volume == volume && !vm->copies &&
			    has_readers(st, vm))
				core_track_renew(st, vm);
}

const struct core_protect *core_protect_unconfirmed(const struct core_state *st, const char *vm,
						    uint64_t seq)
{
	const struct core_protect *p = core_protect_find(st, CORE_PROTECT_OUTGOING, vm, NULL);

	while (p && !(core_protect_sends(p) && p->lineage && p->confirmed_seq <= seq))
		p = core_protect_next(st, p);
	return p;
}

void core_protect_confirm(struct core_state *st, const char *vm)
{
	for (struct core_protect *p = core_protect_find(st, CORE_PROTECT_OUTGOING, vm, NULL); p;
	     p = core_protect_next(st, p))
		p->confirmed_seq = st->applied_seq;
}

bool core_protect_gate(struct core_state *st, struct core_vm *vm)
{
	if (core_track_stranded(vm))
		vm->track_seq = 0;
	if (!core_protect_unconfirmed(st, vm->config.name, st->applied_seq - 1) || CORE_MUTANT(661))
		return false;
	core_vm_why(vm, CORE_WHY_REPLICA_ASKS, 0, 0);
	return true;
}

/* Nothing of a user's may become part of a VM that is deleted without being asked. */
static bool test_vm_accepts(uint8_t command)
{
	return command == CORE_CMD_VM_START || command == CORE_CMD_VM_STOP_TIMED ||
	       command == CORE_CMD_VM_DELETE || command == CORE_CMD_VM_CLOCK ||
	       command == CORE_CMD_VM_MEMORY || CORE_MUTANT(813);
}

void core_protect_guard(const struct core_state *st, const struct core_vm *vm, uint8_t command,
			struct core_answer *ans)
{
	const char *name = vm->config.name;
	const struct core_protect *p = core_protect_find(st, CORE_PROTECT_INCOMING, name, NULL);

	core_instant_guard(st, name, command, ans);
	if (ans->err || command == CORE_CMD_VM_STOP || command == CORE_CMD_VM_WHOLE ||
	    command == CORE_CMD_DISK_SIZE || command == CORE_CMD_STANDBY_LOST ||
	    (command == CORE_CMD_VM_CLAIM && vm->transfer.step == CORE_TRANSFER_WHOLE))
		return;
	if (vm->drill && !test_vm_accepts(command) && command != CORE_CMD_VM_MIGRATE &&
	    command != CORE_CMD_VM_CANCEL && command != CORE_CMD_CHECKPOINT_CREATE &&
	    command != CORE_CMD_CHECKPOINT_DELETE)
		CORE_REFUSE(ans, WRONG_STATE | EPERM, "VM ", name,
			    " belongs to a drill and will be deleted");
	if (vm->test_task && !vm->drill && !test_vm_accepts(command))
		CORE_REFUSE(
			ans, WRONG_STATE | EPERM, "VM ", name,
			" belongs to a restore test and will be deleted; use `vm restore --as`");
	if (p && vm->transfer.step)
		CORE_REFUSE(ans, WRONG_SITE, "VM ", name, " is a replica of the VM at site ",
			    p->other, "; use `replica failover` or `replica disable`");
	for (p = core_protect_find(st, CORE_PROTECT_OUTGOING, name, NULL); p;
	     p = core_protect_next(st, p)) {
		if (p->state == CORE_PROTECT_SUPERSEDED &&
		    (command == CORE_CMD_VM_START || command == CORE_CMD_VM_CLAIM))
			CORE_REFUSE(ans, WRONG_SITE, "VM ", name, " has failed over to site ",
				    p->other,
				    "; run `replica reverse` there, or `replica disable` and `vm "
				    "claim` here");
		if (command == CORE_CMD_VM_DELETE || command == CORE_CMD_VM_RENAME ||
		    command == CORE_CMD_VM_LEAVE)
			CORE_REFUSE(ans, IN_USE | (command == CORE_CMD_VM_LEAVE ? ESTALE : EBUSY),
				    "VM ", name, " is replicated to site ", p->other,
				    "; run `replica disable` first");
	}
}

void core_protect_eligible(const struct core_vm *vm, bool omits_shared, struct core_answer *ans)
{
	const struct core_vm_config *c = &vm->config;

	if (vm->test_task && !(vm->drill && omits_shared)) /* a drill tests backups */
		CORE_REFUSE(ans, INVALID, "VM ", c->name, " belongs to a restore test");
	if (!c->disk_count)
		CORE_REFUSE(ans, INVALID, "VM ", c->name, " has no disk");
	for (const struct core_disk *d = c->disks; d < c->disks + c->disk_count; d++)
		if (d->shared ? !omits_shared : d->volume == CORE_NONE)
			CORE_REFUSE(
				ans, UNSUPPORTED | EINVAL, "VM ", c->name, ": disk ", d->path,
				" is shared or not on a volume, so its changes cannot be tracked");
}
