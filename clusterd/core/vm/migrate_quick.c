/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Quick migration: the source saves the VM, and the target restores it.
 *
 *   SAVE -> SAVED -> RESTORE -> (runs on the target)
 *     +-> UNSAVE -> (runs on the source)
 *
 * The commit is the entry that says "saved".  From then on the saved image is the VM, and may be
 * used only once.
 */
#include "clusterd/core/vm/migrate.h"
#include "clusterd/core/vm/place.h"
#include "clusterd/core/vm/processor.h"

static void quick_saved(struct core_state *st, struct core_vm *vm, uint64_t bytes)
{
	struct core_migration *m = &vm->migration;

	vm->saved = true;
	m->tries = 0; /* of the restore, from here on */
	if (m->drain && !vm->home)
		vm->home = m->source;
	core_mig_phase(st, vm, CORE_MIG_SAVED, CORE_WHY_SAVED, m->source, bytes);
	core_vm_kill(st, vm, m->source, vm->generation);
}

/* Where it was meant to go, else the best, else back on the draining node rather than nowhere. */
static uint8_t quick_place(const struct core_state *st, const struct core_vm *vm)
{
	const struct core_migration *m = &vm->migration;
	uint16_t index = core_vm_index(st, vm);
	struct core_verdict verdict;
	struct core_room room;
	uint8_t node;

	core_room_fill(st, &room);
	if (m->target && core_room_judge(st, &room, index, m->target, &verdict))
		return m->target;
	node = core_room_place(st, &room, index, 0);
	if (node)
		return node;
	room.unreserved = true; /* the guest is saved, and must continue somewhere */
	if (core_node_ok(st, m->source))
		room.up |= CORE_NODE_BIT(m->source);
	if (core_node_ok(st, m->source) && core_room_judge(st, &room, index, m->source, &verdict))
		return m->source;
	return core_room_place(st, &room, index, 0);
}

/* The image may have been used, or cannot be: a fresh boot. */
static void quick_drop(struct core_state *st, struct core_vm *vm, uint8_t node)
{
	vm->saved = false;
	core_vm_copy_ended(st, vm, node, CORE_WHY_SAVE_DROPPED, false, 0);
}

/* An image that an operator has saved is kept where that of a migration is dropped.  False: it is a
 * migration's. */
static bool quick_keep(struct core_state *st, struct core_vm *vm, struct core_cause cause)
{
	if (!vm->power.save.step)
		return false;
	core_cause_tell(st, &cause);
	core_save_keep(st, vm, &cause);
	return true;
}

/* SAVED and nobody has a copy: restore it somewhere. */
static void quick_restore(struct core_state *st, struct core_vm *vm)
{
	struct core_migration *m = &vm->migration;
	enum core_reason why;
	struct core_effect *fx;
	uint8_t node;

	if ((!vm->run || vm->power.save.step == CORE_SAVE_WRITING) &&
	    quick_keep(st, vm, core_cause(CORE_WHY_POWER_SAVED, 0, 0, 0)))
		return;
	if (!vm->run) {
		/* Asked to stop meanwhile: the image was the running VM, and is dropped with it. */
		vm->saved = false;
		core_vm_copy_ended(st, vm, vm->node, CORE_WHY_SAVE_DROPPED, false, 0);
		return;
	}
	if (st->now_ms < vm->hold_until_ms) {
		core_vm_why(vm, CORE_WHY_VM_WAIT_HOLD, vm->node, vm->hold_until_ms - st->now_ms);
		return;
	}
	why = core_place_volumes(st, vm, &node);
	if (why) {
		core_vm_why(vm, why, node, 0);
		return;
	}
	node = quick_place(st, vm);
	if (!node && !core_node_ok(st, m->source) && core_processor_nowhere(st, vm, 0)) {
		/* Who could have gone on with it is gone, as after the loss of a VM's node. */
		if (!quick_keep(st, vm, core_cause(CORE_WHY_POWER_NO_CPU, 0, 0, 0)))
			quick_drop(st, vm, m->source);
		return;
	}
	if (!node) {
		core_vm_why(vm, CORE_WHY_VM_NO_ROOM, 0, core_memory_mib(vm));
		return;
	}
	/* What was asked before the restore says nothing of what the restore makes. */
	core_mig_drop(st, vm, CORE_FX_VM_QUERY);
	fx = core_mig_effect(st, vm, CORE_FX_VM_RESTORE, node, vm->generation_last + 1);
	if (!fx)
		return;
	vm->generation = ++vm->generation_last;
	vm->node = node;
	m->target = node;
	m->generation = vm->generation;
	m->ready = false;
	core_mig_copy_begins(st, vm, node);
	core_mig_phase(st, vm, CORE_MIG_RESTORE, CORE_WHY_MIG_COMMITTED, node, vm->generation);
}

static void quick_unsave(struct core_state *st, struct core_vm *vm, uint64_t code)
{
	core_mig_first_keep(st, vm, CORE_WHY_SAVE_FAILED, vm->node, code);
	core_mig_phase(st, vm, CORE_MIG_UNSAVE, CORE_WHY_SAVE_FAILED, vm->node, code);
	core_mig_effect(st, vm, CORE_FX_VM_RESUME, vm->node, vm->generation);
}

void core_quick_result(struct core_state *st, struct core_vm *vm, const struct core_effect *fx,
		       const struct core_result *result)
{
	struct core_migration *m = &vm->migration;

	switch (fx->kind) {
	case CORE_FX_VM_SAVE:
		if (m->phase != CORE_MIG_SAVE || fx->generation != vm->generation)
			return;
		if (result->outcome == CL_DONE)
			quick_saved(st, vm, result->values[0]);
		else if (result->outcome == CL_FAILED) {
			m->spent = true;
			quick_unsave(st, vm, result->code);
		} else {
			core_vm_query_anew(st, vm, fx->node);
		}
		return;
	case CORE_FX_VM_RESUME:
		if (m->phase != CORE_MIG_UNSAVE)
			return;
		if (result->outcome == CL_DONE)
			core_mig_end(st, vm, false, CORE_WHY_MIG_RESUMED_SOURCE, vm->generation);
		else
			core_vm_query_anew(st, vm, vm->node);
		return;
	case CORE_FX_VM_RESTORE:
		if (m->phase != CORE_MIG_RESTORE || fx->generation != vm->generation)
			return;
		switch (result->outcome) {
		case CL_DONE:
			vm->saved = false;
			core_mig_end(st, vm, true, CORE_WHY_RESTORED, vm->generation);
			return;
		case CL_FAILED:
			vm->copies &= (core_nodes)~CORE_NODE_BIT(fx->node);
			if (++m->tries >= CORE_RESTORE_TRIES) {
				if (!quick_keep(st, vm,
						core_cause(CORE_WHY_POWER_NOT_RESTORED, fx->node,
							   result->code, 0)))
					quick_drop(st, vm, fx->node);
				return;
			}
			core_mig_phase(st, vm, CORE_MIG_SAVED, CORE_WHY_RESTORE_FAILED, fx->node,
				       result->code);
			vm->retry_ms = core_retry_wrong(st, &vm->wrong_ms);
			if (m->target == fx->node)
				m->target = 0;
			return;
		default:
			if (CORE_MUTANT(13)) { /* planted: the image is used again */
				vm->copies &= (core_nodes)~CORE_NODE_BIT(fx->node);
				core_mig_phase(st, vm, CORE_MIG_SAVED, CORE_WHY_RESTORE_FAILED,
					       fx->node, 0);
				return;
			}
			/* An earlier query may have come before the vmm. */
			if (st->level >= CORE_LEVEL_R5)
				core_vm_query_anew(st, vm, fx->node);
			else
				core_vm_query(st, vm, fx->node);
			return;
		}
	}
}

void core_quick_seen(struct core_state *st, struct core_vm *vm, uint8_t node, uint8_t seen)
{
	struct core_migration *m = &vm->migration;
	bool none = seen == CORE_SEEN_NONE;

	switch (m->phase) {
	case CORE_MIG_SAVE:
	case CORE_MIG_UNSAVE:
		if (none) {
			core_mig_drop(st, vm, CORE_FX_VM_SAVE);
			core_mig_drop(st, vm, CORE_FX_VM_RESUME);
			core_vm_copy_ended(st, vm, node, CORE_WHY_VM_DIED, true, 0);
		} else if (seen == CORE_SEEN_SAVED && m->phase == CORE_MIG_SAVE) {
			core_mig_drop(st, vm, CORE_FX_VM_SAVE);
			quick_saved(st, vm, 0);
		} else if (seen == CORE_SEEN_RUNNING && m->phase == CORE_MIG_SAVE &&
			   core_effect_find(st, CORE_FX_VM_SAVE, node, CORE_NONE,
					    core_vm_index(st, vm))) {
			break; /* it has not begun yet, and will say itself what came of it */
		} else if (seen == CORE_SEEN_RUNNING) {
			core_mig_end(st, vm, false, CORE_WHY_MIG_RESUMED_SOURCE, vm->generation);
		} else if (!core_effect_find(st, CORE_FX_VM_SAVE, node, CORE_NONE,
					     core_vm_index(st, vm))) {
			quick_unsave(st, vm, 0);
		}
		break;
	case CORE_MIG_SAVED:
		if (none)
			vm->copies &= (core_nodes)~CORE_NODE_BIT(node);
		break;
	case CORE_MIG_RESTORE:
		if (node != vm->node) {
			if (none)
				vm->copies &= (core_nodes)~CORE_NODE_BIT(node);
			break;
		}
		if (seen == CORE_SEEN_RUNNING) {
			vm->saved = false;
			core_mig_end(st, vm, true, CORE_WHY_RESTORED, vm->generation);
		} else if (seen == CORE_SEEN_PAUSED && vm->power.suspend.step) {
			/* Only the restore's own result says whether the disks are open. */
			m->ready = true;
			vm->retry_ms = core_retry_wrong(st, &vm->wrong_ms);
		} else if (none && st->level >= CORE_LEVEL_R5 && !CORE_MUTANT(1194) &&
			   core_effect_find(st, CORE_FX_VM_RESTORE, node, CORE_NONE,
					    core_vm_index(st, vm))) {
			/* The restore may not have started its vmm yet, and reports by itself. */
			break;
		} else if (none) {
			quick_drop(st, vm, node);
		} else {
			vm->retry_ms = core_retry_wrong(st, &vm->wrong_ms);
		}
		break;
	}
}

void core_quick_node_over(struct core_state *st, struct core_vm *vm, const struct core_node *n)
{
	uint8_t phase = vm->migration.phase;

	if (phase == CORE_MIG_SAVE || phase == CORE_MIG_UNSAVE)
		core_vm_copy_ended(st, vm, n->id, CORE_WHY_VM_HOST_PROVEN, false, 0);
	else if (phase == CORE_MIG_RESTORE && n->id == vm->node)
		quick_drop(st, vm, n->id);
}

void core_quick_reconcile(struct core_state *st, struct core_vm *vm)
{
	struct core_migration *m = &vm->migration;
	uint16_t index = core_vm_index(st, vm);

	switch (m->phase) {
	case CORE_MIG_SAVE:
		if (core_node_ok(st, vm->node) && !core_effect_steps(st, vm->node, index))
			core_vm_query(st, vm, vm->node);
		break;
	case CORE_MIG_UNSAVE:
		if (core_node_ok(st, vm->node) && !core_effect_steps(st, vm->node, index))
			core_mig_effect(st, vm, CORE_FX_VM_RESUME, vm->node, vm->generation);
		break;
	case CORE_MIG_SAVED:
		if (!vm->copies) {
			quick_restore(st, vm);
			break;
		}
		if (core_node_ok(st, (uint8_t)(__builtin_ctz(vm->copies) + 1)))
			core_vm_kill(st, vm, (uint8_t)(__builtin_ctz(vm->copies) + 1),
				     vm->generation_last);
		break;
	case CORE_MIG_RESTORE:
		if (!core_node_ok(st, vm->node) || core_effect_steps(st, vm->node, index))
			break;
		if (m->ready)
			core_mig_effect(st, vm, CORE_FX_VM_RESTORE, vm->node, vm->generation);
		else
			core_vm_query(st, vm, vm->node);
		m->ready = false;
		break;
	}
}
