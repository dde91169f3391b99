/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One committed entry changes the state; then everything that the change made
 * possible is decided (reconcile), until nothing changes any more.
 */
#include "clusterd/core/capacity/idle.h"
#include "clusterd/core/internal.h"
#include "clusterd/core/vm/ops/ops.h"
#include "clusterd/core/vm/place.h"
#include "clusterd/core/vm/processor.h"
#include "clusterd/core/vm/settings/pending.h"
#include "clusterd/core/node/hold.h"
#include "clusterd/core/service/services.h"
#include "clusterd/core/tolerance/tolerance.h"
#include "clusterd/core/volume/space.h"

#include <errno.h>
#include <string.h>

#define ROUNDS_MAX 8
#define IDLE_FROM_VMS 64 /* smaller clusters gain nothing from skipping idle VMs */
#define START_GROUP   64

/* Placement reads all VMs, so a long queue of starts advances in groups. */
static bool starts_deferred(const struct core_state *st)
{
	unsigned used = 0;

	if (st->level < CORE_LEVEL_R3 || st->effect_count <= CORE_VM_EFFECTS_MAX - START_GROUP)
		return false;
	for (uint16_t i = 0; i < st->effect_count; i++)
		used += st->effects[i].kind == CORE_FX_VM_START;
	return used > CORE_VM_EFFECTS_MAX - START_GROUP;
}

static void vms_reconcile(struct core_state *st)
{
	struct core_pass pass;

	core_pass_begin(&pass);
	pass.starts_deferred = starts_deferred(st);
	CORE_EACH_BUSY_VM(st, i) {
		struct core_vm *vm = &st->vms[i];
		uint64_t due_ms = core_restart_due_ms(vm);

		if (vm->pooled[CORE_POOL_PENDING])
			core_pending_reconcile(st, vm);
		core_vm_reconcile(st, &pass, i);
		if (pass.room_filled)
			core_room_update(st, &pass.room, i);
		if (due_ms != core_restart_due_ms(vm))
			pass.queues_known = 0;
	}
}

static void reconcile(struct core_state *st)
{
	unsigned round;

	/* Decisions enable each other (proof, then owner, then start); new effects or traces say so. */
	for (round = 0; round < ROUNDS_MAX; round++) {
		uint64_t effects = st->next_effect, traces = st->trace_total;
		uint16_t i;
		uint8_t id;

		core_balance_reconcile(st); /* before anything moves its VM again */
		for (id = 1; id <= CL_NODES_MAX; id++)
			core_node_reconcile(st, &st->nodes[id]);
		for (i = 0; i < st->volume_count; i++)
			core_volume_reconcile(st, i);
		core_owner_balance_reconcile(st);
		core_net_round_reconcile(st);
		vms_reconcile(st);
		/* The last VM that a node waits for may have come home just now, and no other entry may come for long. */
		for (id = 1; id <= CL_NODES_MAX; id++)
			if (st->nodes[id].failback && st->level >= CORE_LEVEL_R2)
				core_drain_reconcile(st, &st->nodes[id]);
		core_services_reconcile(st);
		core_keys_reconcile(st);
		core_devices_reconcile(st);
		core_margin_reconcile(st);
		if (effects == st->next_effect && traces == st->trace_total)
			break;
	}
}

static void effect_result(struct core_state *st, const struct core_result *result)
{
	struct core_effect fx;
	uint16_t i;

	for (i = 0; i < st->effect_count; i++)
		if (st->effects[i].kind && st->effects[i].id == result->id)
			break;
	if (i == st->effect_count)
		return;
	fx = st->effects[i];
	if (fx.vm != CORE_NONE)
		core_vm_wake(st, &st->vms[fx.vm]);
	core_effect_drop(st, &st->effects[i]);
	st->told = result->outcome == CL_DONE ? NULL : result->text;
	st->told_errno = result->outcome == CL_FAILED ? result->code : 0;
	switch (fx.kind) {
	case CORE_FX_NODE_RESET:
	case CORE_FX_FENCE:
		core_node_result(st, &fx, result);
		break;
	case CORE_FX_VOL_FORMAT:
	case CORE_FX_VOL_JOIN:
	case CORE_FX_VOL_OWN:
	case CORE_FX_VOL_RELEASE:
	case CORE_FX_VOL_GONE:
		core_volume_result(st, &fx, result);
		break;
	case CORE_FX_VOL_LEAVE:
	case CORE_FX_VOL_CLEAR:
		core_volume_remove_result(st, &fx, result);
		break;
	case CORE_FX_VOL_GROW:
		core_volume_grow_result(st, &fx, result);
		break;
	case CORE_FX_VOL_REDIRECT:
	case CORE_FX_VOL_DIRECT:
		(void)core_redirect_result(st, &fx, result);
		break;
	case CORE_FX_VOL_MODE:
		core_mode_result(st, &fx, result);
		break;
	case CORE_FX_KEYS:
		core_keys_result(st, &fx, result);
		break;
	case CORE_FX_POWER_OFF:
		core_power_result(st, &fx, result);
		break;
	case CORE_FX_POWER_TEST:
		core_device_result(st, &fx, result);
		break;
	case CORE_FX_SERVICE_START:
	case CORE_FX_SERVICE_STOP:
		core_service_result(st, &fx, result);
		break;
	case CORE_FX_DISK_GROW:
		core_vm_result(st, &fx, result);
		if (result->outcome == CL_DONE)
			core_edit_add(st, CORE_CMD_DISK_GROW, st->vms[fx.vm].config.name);
		break;
	default:
		core_vm_result(st, &fx, result);
		break;
	}
	st->told = NULL;
	st->told_errno = 0;
}

static void vote(struct core_state *st, const struct core_command *cmd)
{
	if (st->nodes[cmd->node].state != CORE_NODE_UNUSED)
		st->nodes[cmd->node].voter = true;
}

/*
 * Cluster time never runs ahead of a real clock: the proposer measured delta_ms by its own clock
 * after it had applied entry seen_seq, and no other TICK counted any of that.
 */
static void tick(struct core_state *st, const struct core_command *cmd)
{
	/* What passed at the slow pace does not count for deadlines that were set since. */
	if (cmd->seen_seq < st->tick_seq || cmd->seen_seq < st->fast_seq)
		return;
	st->tick_seq = st->applied_seq;
	st->now_ms += CORE_MUTANT(14) ? 4 * cmd->delta_ms : cmd->delta_ms;
}

void core_apply(struct core_state *st, uint64_t seq, const void *data, size_t len_bytes,
		struct core_command *scratch, struct core_answer *ret_answer)
{
	struct core_command *cmd = scratch;
	uint32_t pace;

	memset(ret_answer, 0, sizeof(*ret_answer));
	st->applied_seq = seq;
	if (core_command_decode(cmd, data, len_bytes) || ((cmd->tagged || cmd->user[0] || cmd->kind > CORE_CMD_SECOND_RANGE ||
							   cmd->report_count > core_maximum(st->level, CORE_MAX_NODE_VMS)) && st->level < CORE_LEVEL_R3)) {
		/* Every node refuses it alike. */
		core_answer_refuse(ret_answer, CL_REASON_MALFORMED);
		core_str_copy(ret_answer->text, sizeof(ret_answer->text), "malformed entry");
		return;
	}
	if (cmd->wall_ms > st->wall_ms)
		st->wall_ms = cmd->wall_ms;
	st->clock_ms = cmd->wall_ms;
	core_command_wake(st, cmd);
	switch (cmd->kind) {
	case CORE_CMD_MEMBERS:
		core_node_members(st, cmd);
		break;
	case CORE_CMD_HELLO:
		core_node_hello(st, cmd);
		core_net_node_joined(st);
		break;
	case CORE_CMD_VOTE:
		if (cmd->node == CORE_WITNESS)
			core_witness_vote(st, cmd->generation == st->witness.id);
		else
			vote(st, cmd);
		break;
	case CORE_CMD_UNVOTE:
		if (cmd->node == CORE_WITNESS)
			core_witness_vote(st, false);
		else
			core_node_unvote(st, cmd);
		break;
	case CORE_CMD_ANSWERED:
		core_hold_said(st, cmd);
		break;
	case CORE_CMD_FAST_FACTS:
	case CORE_CMD_FAST_REPORT:
	case CORE_CMD_FAST_SUSPECT:
		core_fast_apply(st, cmd);
		break;
	case CORE_CMD_TICK:
		tick(st, cmd);
		break;
	case CORE_CMD_RESULT:
		effect_result(st, &cmd->result);
		break;
	case CORE_CMD_VM_EXIT:
		st->told = cmd->text;
		core_vm_exit(st, cmd);
		st->told = NULL;
		break;
	case CORE_CMD_VM_TROUBLE:
		st->told = cmd->text;
		core_vm_trouble(st, cmd);
		st->told = NULL;
		break;
	case CORE_CMD_KEY_LOST:
		core_node_key_lost(st, cmd);
		break;
	case CORE_CMD_CSVD_LOST:
		core_node_csvd_lost(st, cmd);
		break;
	case CORE_CMD_STORAGE:
		core_storage_said(st, cmd);
		break;
	case CORE_CMD_SPACE:
		core_node_space(st, cmd);
		break;
	case CORE_CMD_THAWED:
		core_node_thawed(st, cmd);
		break;
	case CORE_CMD_CERTS:
		core_node_certs(st, cmd);
		break;
	case CORE_CMD_SESSION:
		core_witness_session(st, cmd, ret_answer);
		break;
	case CORE_CMD_WITNESS_REACH:
		core_witness_reach(st, cmd);
		break;
	case CORE_CMD_WATCHDOG:
		core_watchdog_said(st, cmd);
		break;
	case CORE_CMD_PROCESSOR:
		core_processor_said(st, cmd);
		break;
	case CORE_CMD_SERVICE_FAILED:
		st->told = cmd->text;
		core_service_failed(st, cmd);
		st->told = NULL;
		break;
	case CORE_CMD_NOTIFIED:
		core_notified(st, cmd);
		break;
	case CORE_CMD_DRILL:
	case CORE_CMD_NODE_HEALTH:
	case CORE_CMD_NET_REPORT:
	case CORE_CMD_DISK_RESERVE:
	case CORE_CMD_VM_CLOCK:
	case CORE_CMD_STANDBY_LOST:
	case CORE_CMD_MERGE_PROGRESS:
	case CORE_CMD_DISK_SIZE:
	case CORE_CMD_ACCESS:
	case CORE_CMD_VOLUME_GRACE:
	case CORE_CMD_VOLUME_SPACE: /* neither a task nor an edit */
		core_operator(st, cmd, ret_answer);
		break;
	default:
		if (core_task_admit(st, cmd, ret_answer) && core_overcommit_admit(st, cmd, ret_answer))
			core_operator(st, cmd, ret_answer);
		if (!ret_answer->err)
			core_edit_note(st, cmd);
		break;
	}
	core_drill_reconcile(st, cmd); /* first, so that VMs which wait for a drill start at its end */
	reconcile(st);
	core_fast_reconcile(st);
	core_tasks_reconcile(st, cmd);
	core_drill_reconcile(st, cmd);
	if (st->vm_count >= IDLE_FROM_VMS)
		core_idle_update(st);
	pace = core_timer_ms(st);
	/* A deadline was set: time that passed before it does not count. */
	if (pace == CORE_TICK_MS && st->tick_ms != CORE_TICK_MS)
		st->fast_seq = seq;
	st->tick_ms = pace;
}

/* A retry that is waited for with fast ticks. */
static bool retry_near(const struct core_state *st, uint64_t retry_ms)
{
	return retry_ms > st->now_ms &&
	       (st->level < CORE_LEVEL_R2 || retry_ms - st->now_ms < CORE_NEAR_MS);
}

static bool vm_near(const struct core_state *st, const struct core_vm *vm)
{
	return retry_near(st, vm->retry_ms) || retry_near(st, core_ops_retry_ms(st, vm)) ||
	       vm->hold_until_ms > st->now_ms ||
	       (vm->doubt && retry_near(st, vm->doubt_ms)) ||
	       (vm->avoid && vm->state == CORE_VM_RUNNING) ||
	       (vm->state == CORE_VM_WAITING && vm->cause.reason == CORE_WHY_VM_WAIT_CLASS) || core_memory_waits(st, vm) ||
	       retry_near(st, core_standby_due_ms(st, vm));
}

/* One that is further away. */
static bool retry_far(const struct core_state *st)
{
	if (st->keys.retry_ms > st->now_ms || core_net_due_ms(st))
		return true;
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (st->nodes[id].state != CORE_NODE_UNUSED &&
		    (st->nodes[id].retry_ms > st->now_ms || st->power[id].retry_ms > st->now_ms ||
		     core_failback_until_ms(st, &st->nodes[id]) > st->now_ms))
			return true;
	for (uint8_t i = 0; i < st->device_count; i++)
		if (st->devices[i].retry_ms > st->now_ms)
			return true;
	for (uint16_t i = 0; i < st->volume_count; i++)
		if (st->volumes[i].state != CORE_VOLUME_UNUSED &&
		    (st->volumes[i].retry_ms > st->now_ms || st->volumes[i].access.retry_ms > st->now_ms ||
		     st->volumes[i].grow_retry_ms > st->now_ms ||
		     core_redirect_due_ms(st, &st->volumes[i])))
			return true;
	return core_services_wait_ms(st) > st->now_ms || core_owner_balance_due_ms(st) > st->now_ms;
}

static bool vm_far(const struct core_state *st, const struct core_vm *vm)
{
	return st->level >= CORE_LEVEL_R2 &&
	       (vm->retry_ms > st->now_ms || core_ops_retry_ms(st, vm) || core_standby_due_ms(st, vm) || (vm->doubt && vm->doubt_ms > st->now_ms));
}

/* The pace that the VMs need.  One pass: with thousands of busy VMs, each visit misses the TLB. */
static uint32_t vms_timer_ms(const struct core_state *st)
{
	bool slow = false;

	CORE_EACH_BUSY_VM(st, i) {
		const struct core_vm *vm = &st->vms[i];
		bool used = vm->state != CORE_VM_UNUSED;

		if (used && vm_near(st, vm))
			return CORE_TICK_MS;
		slow = slow || (used && vm_far(st, vm)) || core_failback_waits(st, vm) || core_restart_counts(st, vm);
	}
	return slow ? CORE_TICK_SLOW_MS : 0;
}

/* Something of a node that was given up ends soon: its hold, an operator's word, the wait for the next try. */
static bool node_near(const struct core_state *st, const struct core_node *n)
{
	return st->level < CORE_LEVEL_R2 || n->hold_until_ms > st->now_ms || n->word_ms > st->now_ms ||
	       retry_near(st, n->retry_ms) || retry_near(st, st->power[n->id].retry_ms);
}

/* Something is near. */
static bool timer_near(const struct core_state *st)
{
	uint8_t id;

	if (retry_near(st, st->keys.retry_ms) || retry_near(st, core_net_due_ms(st)))
		return true;
	for (uint8_t k = 0; k < st->device_count; k++)
		if (retry_near(st, st->devices[k].retry_ms))
			return true;
	for (id = 1; id <= CL_NODES_MAX; id++) {
		const struct core_node *n = &st->nodes[id];

		switch (n->state) {
		case CORE_NODE_LOST:
		case CORE_NODE_FENCING:
			if (!st->disarmed && node_near(st, n))
				return true;
			break;
		case CORE_NODE_SILENT:
			if (!st->disarmed)
				return true;
			break;
		case CORE_NODE_FENCED:
			if (node_near(st, n))
				return true;
			break;
		case CORE_NODE_UNUSED:
			break;
		default:
			if (retry_near(st, n->retry_ms) || retry_near(st, core_failback_until_ms(st, n)) ||
			    (core_isolated_waits(st, n) && retry_near(st, n->hold_until_ms)))
				return true;
		}
	}
	for (uint16_t i = 0; i < st->volume_count; i++)
		if (st->volumes[i].state != CORE_VOLUME_UNUSED &&
		    (retry_near(st, st->volumes[i].retry_ms) || retry_near(st, st->volumes[i].access.retry_ms) ||
		     retry_near(st, st->volumes[i].grow_retry_ms) ||
		     retry_near(st, core_redirect_due_ms(st, &st->volumes[i])) ||
		     (st->volumes[i].failed && (st->level < CORE_LEVEL_R2)) ||
		     core_storage_waits(st, &st->volumes[i])))
			return true;
	return retry_near(st, core_services_wait_ms(st));
}

uint32_t core_timer_ms(const struct core_state *st)
{
	uint32_t pace = timer_near(st) ? CORE_TICK_MS : vms_timer_ms(st);
	uint8_t id;

	if (pace == CORE_TICK_MS)
		return CORE_TICK_MS;
	if (core_pause_timer_ms(st))
		return core_pause_timer_ms(st);
	if (st->level >= CORE_LEVEL_R2 && retry_far(st))
		return CORE_TICK_SLOW_MS;
	for (id = 1; id <= CL_NODES_MAX; id++)
		if (core_quarantine_waits(st, &st->nodes[id]) || core_isolated_waits(st, &st->nodes[id]))
			return CORE_TICK_SLOW_MS;
	return pace;
}
