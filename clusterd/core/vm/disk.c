/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A VM's disks: made when it is created, as new images or as copies (clone.c), removed with it if they were made, one at a time, at the owner of their volume.
 * An outcome that is not known is asked for again, with the word that what is there may be ours.
 */
#include "clusterd/core/internal.h"
#include "clusterd/core/vm/clone_source.h"
#include "clusterd/core/vm/file_error.h"
#include "clusterd/core/vm/sharing/sharing.h"

void core_disk_result(struct core_state *st, struct core_vm *vm, const struct core_effect *fx,
		      const struct core_result *result)
{
	struct core_disk *disk = &vm->config.disks[fx->disk];
	char text[CORE_TEXT_MAX];

	if (fx->kind == CORE_FX_DISK_DELETE && fx->flags & CORE_FLAG_KEEP) {
		/* FAILED: it is not there, or another's.  Either way it is nothing of this VM. */
		if (result->outcome == CL_UNKNOWN)
			vm->retry_ms = core_retry_wrong(st, &vm->wrong_ms);
		else
			disk->volume = CORE_NONE;
		return;
	}
	if (fx->kind == CORE_FX_DISK_DELETE) {
		if (result->outcome == CL_DONE) {
			disk->created = false;
			vm->wrong_ms = 0;
			core_vm_trace(st, vm, CORE_WHY_DISK_DELETED, fx->node, fx->disk, 0);
		} else if (core_file_error_final(st, result)) {
			core_text_join(text, sizeof(text), "the VM was deleted, but disk ", disk->path, " could not be deleted: ", result->text, NULL);
			core_job_end(st, &vm->job, false, text);
			disk->created = false;
		} else {
			vm->retry_ms = core_retry_wrong(st, &vm->wrong_ms);
		}
		return;
	}
	if (vm->state != CORE_VM_CREATING) {
		/* Deleted meanwhile.  After an unknown outcome the executor decides whether the file is ours. */
		disk->created |= result->outcome != CL_FAILED;
		vm->again |= result->outcome == CL_UNKNOWN && st->level >= CORE_LEVEL_R3;
		return;
	}
	/* A node that no longer owns the running source's volume is refused its files: the new owner copies them. */
	switch (result->outcome == CL_FAILED && vm->from_running && fx->node != core_clone_node(st, vm, fx->disk) ? CL_UNKNOWN : result->outcome) {
	case CL_DONE:
		disk->created = true;
		/* Of an image that was brought nobody knew it. */
		if (fx->kind == CORE_FX_DISK_COPY && !disk->readonly && !disk->size_bytes &&
		    result->values[0] % CORE_DISK_UNIT == 0 && result->values[0] <= CORE_DISK_MAX)
			disk->size_bytes = result->values[0];
		vm->wrong_ms = 0;
		core_vm_trace(st, vm, CORE_WHY_DISK_CREATED, fx->node, fx->disk, 0);
		break;
	case CL_FAILED:
		core_text_join(text, sizeof(text), "disk ", disk->path, ": ",
			       result->text[0] ? result->text : "could not be created", NULL);
		core_job_end(st, &vm->job, false, text);
		core_vm_set(st, vm, CORE_VM_DELETING,
			    core_cause(CORE_WHY_DISK_FAILED, fx->node, fx->disk, result->code));
		break;
	default:
		vm->again = true;
		vm->retry_ms = core_retry_wrong(st, &vm->wrong_ms);
		break;
	}
}

void core_clone_abort(struct core_state *st, const struct core_vm *source, const char *why)
{
	struct core_vm *clone = (struct core_vm *)core_live_clone_of(st, source);
	char text[CORE_TEXT_MAX];

	if (!clone || CORE_MUTANT(1602))
		return;
	core_text_join(text, sizeof(text), "VM ", source->config.name, " was not cloned: ", why,
		       NULL);
	core_job_end(st, &clone->job, false, text);
	core_vm_set(st, clone, CORE_VM_DELETING, core_cause(CORE_WHY_CLONE_ABORTED, 0, 0, 0));
}

/* The source's vmm may still write to the layer that the clone wants. */
static bool checkpoint_is_pending(const struct core_vm *source)
{
	return source->op.step == CORE_STEP_LAYER || source->op.step == CORE_STEP_REMAKE ||
	       (source->op.step == CORE_STEP_SWITCH && !CORE_MUTANT(1600));
}

/* Nothing writes to the files that the clone copies, and their volume is available. */
static bool clone_may_copy(const struct core_state *st, const struct core_vm *clone, uint8_t disk)
{
	const struct core_vm *source = &st->vms[clone->from - 1];
	const struct core_volume *v;

	if (core_vm_held(st, source))
		return false;
	if (!clone->from_running)
		return true;
	v = &st->volumes[source->config.disks[disk].volume];
	return !checkpoint_is_pending(source) && v->state == CORE_VOLUME_ACTIVE &&
	       core_node_ok(st, v->owner);
}

bool core_disks_step(struct core_state *st, uint16_t index, enum core_effect_kind kind)
{
	struct core_vm *vm = &st->vms[index];
	bool copies = kind == CORE_FX_DISK_CREATE && vm->from;
	uint8_t i;

	for (i = 0; i < vm->config.disk_count; i++) {
		struct core_disk *disk = &vm->config.disks[i];
		struct core_volume *v;
		struct core_effect *fx;
		bool keep;

		if (disk->volume == CORE_NONE)
			continue;
		if (kind == CORE_FX_DISK_DELETE)
			core_sharing_leave(st, disk);
		keep = kind == CORE_FX_DISK_DELETE && !disk->created;
		if (kind == CORE_FX_DISK_CREATE ? (disk->created || (!disk->size_bytes && !core_clone_copies(st, vm, i))) :
						  keep && st->level < CORE_LEVEL_R2)
			continue;
		v = &st->volumes[disk->volume];
		if (st->now_ms < vm->retry_ms || core_effect_find(st, 0, 0, CORE_NONE, index) ||
		    (copies && !clone_may_copy(st, vm, i)))
			return false;
		if (v->state != CORE_VOLUME_ACTIVE || !core_node_ok(st, v->owner)) {
			core_vm_why(vm, CORE_WHY_VM_WAIT_VOLUME, 0, 0);
			return false;
		}
		fx = core_effect_new(st, copies ? CORE_FX_DISK_COPY : kind, copies ? core_clone_node(st, vm, i) : v->owner, disk->volume, index);
		if (fx && kind == CORE_FX_DISK_DELETE && vm->again && st->level >= CORE_LEVEL_R3) {
			fx->disk = i;
			fx->flags = keep ? CORE_FLAG_KEEP : CORE_FLAG_FRESH;
		} else if (fx) {
			fx->disk = i;
			fx->flags = keep		     ? CORE_FLAG_KEEP :
				    vm->again || vm->adopt ? CORE_FLAG_AGAIN :
							     0;
			vm->again = false;
		}
		return false;
	}
	return true;
}
