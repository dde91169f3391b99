/* SPDX-License-Identifier: GPL-2.0-or-later */
/* CORE_CMD_DRILL, and the drill's task, which outlives the node that runs it. */
#include <string.h>

#include "clusterd/core/internal.h"
#include "clusterd/core/protect/syntax.h"

/* The lowest node that can take the task, other than the order's victim. */
static void task_move(struct core_state *st, struct core_job *task)
{
	const struct core_drill_order *order = &st->drill.order;

	for (uint8_t id = 1; id <= CL_NODES_MAX; id++) {
		if (!core_node_ok(st, id) ||
		    (order->phase == CORE_ORDER_PREPARE && id == order->node))
			continue;
		task->node = id;
		task->incarnation = st->nodes[id].incarnation;
		task->progress = CORE_PROGRESS_UNKNOWN;
		core_tasks_recount(st);
		return;
	}
}

static void start(struct core_state *st, const struct core_command *cmd,
		  const struct core_drill_options *options, struct core_answer *ans)
{
	struct core_drill *d = &st->drill;

	if (d->state == CORE_DRILL_RUNNING)
		CORE_REFUSE(ans, BUSY, "a drill is running; see `clusterctl drill show`");
	if (options->steps & ~CORE_DRILL_SAFE && !cmd->force && !CORE_MUTANT(1404))
		CORE_REFUSE(ans, INVALID,
			    "these steps disrupt the cluster; read their risks with --plan, and "
			    "consent with --disruptive");
	for (const struct core_vm *vm = st->vms; vm < st->vms + st->vm_count; vm++)
		if (vm->state != CORE_VM_UNUSED && vm->drill)
			CORE_REFUSE(ans, BUSY, "VM ", vm->config.name,
				    " of the last drill is still being deleted");
	core_task_start(st, cmd, CORE_WORK_DRILL, cmd->node, ans);
	if (ans->err)
		return;
	d->state = CORE_DRILL_RUNNING;
	d->cancel = false;
	d->finished = 0;
	d->guests = 0;
	d->task = ans->job;
	d->started_ms = st->clock_ms;
	d->ended_ms = 0;
	d->options = *options;
	d->options.steps |= 1u << CORE_DRILL_CHECKER;
}

static void start_due(struct core_state *st, const struct core_command *cmd,
		      struct core_answer *ans)
{
	struct core_drill *d = &st->drill;

	if (!d->schedule[0] || cmd->generation == d->scheduled_ms || cmd->force)
		CORE_REFUSE(ans, ALREADY_DONE, "no drill is due");
	start(st, cmd, &d->scheduled, ans);
	if (!ans->err)
		d->scheduled_ms = cmd->generation;
}

static void schedule(struct core_state *st, const struct core_command *cmd, struct core_answer *ans)
{
	struct core_drill *d = &st->drill;

	if (cmd->text[0] &&
	    (strlen(cmd->text) >= sizeof(d->schedule) || !core_schedule_valid(cmd->text)))
		CORE_REFUSE(ans, INVALID, "schedule '", cmd->text,
			    "': expected [DAYS] HH:MM[,HH:MM]..., every TIME, or manual");
	if (cmd->drill.options.steps & ~CORE_DRILL_SAFE)
		CORE_REFUSE(ans, INVALID,
			    "only the steps network, migrate and backup can be scheduled");
	core_str_copy(d->schedule, sizeof(d->schedule), cmd->text);
	d->scheduled = cmd->drill.options;
	d->scheduled_ms = st->clock_ms;
}

static void answer(struct core_state *st, const struct core_command *cmd, struct core_answer *ans)
{
	struct core_drill_order *order = &st->drill.order;

	if (order->phase != CORE_ORDER_GO || CORE_DRILL_UNATTENDED >> order->step & 1)
		CORE_REFUSE(ans, WRONG_STATE, "no drill waits for the operator");
	order->phase = cmd->force ? CORE_ORDER_SKIPPED : CORE_ORDER_CONFIRMED;
}

static void order_check(const struct core_state *st, uint8_t step, uint8_t node,
			struct core_answer *ans)
{
	if (st->drill.cancel)
		CORE_REFUSE(ans, CANCELLED, "the drill was cancelled");
	if (!(st->drill.options.steps >> step & 1))
		CORE_REFUSE(ans, INVALID, "the step is no part of this drill");
	core_drill_check(st, &st->drill.options, step, node, ans);
}

static void prepare(struct core_state *st, struct core_job *task, const struct core_command *cmd,
		    struct core_answer *ans)
{
	const struct core_drill_item *item = &cmd->drill.item;
	const struct core_node *victim = core_node_find(st, item->node);
	struct core_drill_order *order = &st->drill.order;

	if (order->phase >= CORE_ORDER_GO)
		CORE_REFUSE(ans, BUSY, "the last step has no result yet");
	if (item->node[0] && !victim)
		CORE_REFUSE(ans, NOT_FOUND, "node ", item->node, " does not exist");
	order_check(st, item->step, victim ? victim->id : 0, ans);
	if (ans->err)
		return;
	*order = (struct core_drill_order){ .id = st->applied_seq,
					    .phase = CORE_ORDER_PREPARE,
					    .step = item->step,
					    .node = victim ? victim->id : 0,
					    .hold_ms = cmd->delta_ms };
	core_str_copy(order->subject, sizeof(order->subject), item->subject);
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		order->incarnations[id] = st->nodes[id].incarnation;
	if (order->node == task->node && order->step >= CORE_DRILL_EVICT)
		task_move(st, task);
}

/* Checks again, because a VM may have started since PREPARE. */
static void go(struct core_state *st, struct core_answer *ans)
{
	struct core_drill_order *order = &st->drill.order;
	struct core_cause cause = core_cause(CORE_WHY_DRILL_DISRUPTS, 0, 0, 0);

	if (order->phase == CORE_ORDER_NONE)
		CORE_REFUSE(ans, WRONG_STATE, "no step is prepared");
	if (order->phase != CORE_ORDER_PREPARE)
		return;
	if (!CORE_MUTANT(1405))
		order_check(st, order->step, order->node, ans);
	if (ans->err)
		return;
	order->phase = CORE_ORDER_GO;
	core_text_join(cause.text, sizeof(cause.text), core_drill_step(order->step)->name,
		       order->node ? " on node " : "", st->nodes[order->node].name,
		       order->subject[0] ? ": " : "", order->subject, NULL);
	if (core_drill_disrupts(st))
		core_trace_add(st, CORE_OBJECT_CLUSTER, st->name, 1, 1, cause);
}

static void worker_act(struct core_state *st, const struct core_command *cmd,
		       struct core_answer *ans)
{
	struct core_drill *d = &st->drill;
	struct core_job *task = (struct core_job *)core_job_find(st, d->task);

	if (d->state != CORE_DRILL_RUNNING || !task || cmd->generation != d->task ||
	    task->node != cmd->node)
		CORE_REFUSE(ans, STALE, "another worker has taken the drill over");
	switch (cmd->level) {
	case CORE_DRILL_CLAIM:
		core_str_copy(d->claim, sizeof(d->claim), cmd->name);
		d->guests++;
		break;
	case CORE_DRILL_PREPARE:
		prepare(st, task, cmd, ans);
		break;
	case CORE_DRILL_GO:
		go(st, ans);
		break;
	case CORE_DRILL_RESULT:
		d->order.phase = CORE_ORDER_NONE;
		core_drill_item_put(st, &cmd->drill.item, ans);
		break;
	default:
		core_drill_step_finish(st, cmd->drill.item.step);
	}
}

void core_op_drill(struct core_state *st, const struct core_command *cmd, struct core_answer *ans)
{
	if (st->level < CORE_LEVEL_R5)
		CORE_REFUSE(ans, LEVEL_TOO_LOW, "a drill needs functional level 11");
	if (cmd->level == CORE_DRILL_START)
		start(st, cmd, &cmd->drill.options, ans);
	else if (cmd->level == CORE_DRILL_START_DUE)
		start_due(st, cmd, ans);
	else if (cmd->level == CORE_DRILL_SCHEDULE)
		schedule(st, cmd, ans);
	else if (cmd->level == CORE_DRILL_ANSWER)
		answer(st, cmd, ans);
	else if (cmd->level == CORE_DRILL_FIRMWARE && st->drill.state != CORE_DRILL_NEVER)
		core_drill_firmware_note(st, cmd->node, cmd->generation);
	else
		worker_act(st, cmd, ans);
}

void core_drill_reconcile(struct core_state *st, const struct core_command *cmd)
{
	struct core_job *task;

	if (st->drill.state != CORE_DRILL_RUNNING)
		return;
	task = (struct core_job *)core_job_find(st, st->drill.task);
	if (cmd->kind == CORE_CMD_KEY_LOST && cmd->name[0])
		st->drill.order.keys_lost |= CORE_NODE_BIT(cmd->node);
	if (!task || task->state != CORE_JOB_RUNNING)
		core_drill_conclude(st);
	else if ((!core_node_ok(st, task->node) ||
		  task->incarnation != st->nodes[task->node].incarnation) &&
		 !CORE_MUTANT(1406))
		task_move(st, task);
}
