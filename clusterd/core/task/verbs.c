/* SPDX-License-Identifier: GPL-2.0-or-later */
/* CORE_CMD_TASK: cancels a task, starts a worker task, or records a worker's report. */
#include <errno.h>

#include "clusterd/core/protect/export.h"
#include "clusterd/core/internal.h"
#include "clusterd/core/protect/instant.h"
#include "clusterd/core/vm/ops/ops.h"

const char *core_task_command_name(const struct core_job *task)
{
	static const char *const names[CORE_WORKS] = { "",
						       "vm-import",
						       "vm-export",
						       "vm-backup",
						       "vm-backup",
						       "vm-cloud-init",
						       "backup-job-run",
						       "backup-target-verify",
						       "vm-restore",
						       "group",
						       "replica-failover",
						       "replica-failover",
						       "replica-test",
						       "replica-disable",
						       "backup-target-prune",
						       "backup-target-verify",
						       "backup-target-copy",
						       "backup-target-repair",
						       "backup-target-hold",
						       "backup-configuration",
						       "backup-job-test",
						       "backup-export",
						       "drill" };

	if (task->command == CORE_CMD_VM_POWER)
		return core_vm_action_name(task->action);
	return task->work ? names[task->work] : core_command_name(task->command);
}

enum cancel_method {
	CANCEL_IMPOSSIBLE,
	CANCEL_FLAG, /* the worker's node or the operation sees the task's flag */
	CANCEL_MOVE,
	CANCEL_MERGE,
	CANCEL_CREATION,
	CANCEL_START,
	CANCEL_DRAIN,
};

static enum cancel_method vm_cancel_method(const struct core_state *st, const struct core_vm *vm,
					   const struct core_job *task)
{
	uint8_t phase = vm->migration.phase;

	if (vm->op.job == task->id && vm->op.step == CORE_STEP_MOVE)
		return vm->op.move.stage == CORE_MOVE_TELL ? CANCEL_IMPOSSIBLE : CANCEL_MOVE;
	if (vm->op.job == task->id && vm->op.step == CORE_STEP_MERGE && st->level >= CORE_LEVEL_R4)
		return CANCEL_MERGE;
	if (core_task_is_interruptible(vm, task->id) ||
	    (vm->op.job == task->id && core_ops_undoable(vm)))
		return CANCEL_FLAG;
	if (vm->migration.job == task->id && (phase == CORE_MIG_INCOMING || phase == CORE_MIG_COPY))
		return CANCEL_MOVE;
	if (vm->job != task->id)
		return CANCEL_IMPOSSIBLE;
	if (vm->state == CORE_VM_CREATING && !vm->transfer.step && !vm->adopt)
		return CANCEL_CREATION;
	return vm->state == CORE_VM_WAITING && vm->run && !vm->saved ? CANCEL_START
								     : CANCEL_IMPOSSIBLE;
}

static enum cancel_method cancel_method(const struct core_state *st, const struct core_job *task)
{
	const struct core_node *n;

	if (st->level < CORE_LEVEL_R3 || task->state != CORE_JOB_RUNNING || task->parts > 1)
		return CANCEL_IMPOSSIBLE;
	if (task->work)
		return CANCEL_FLAG;
	if (task->object == CORE_OBJECT_VM && task->index < st->vm_count)
		return vm_cancel_method(st, &st->vms[task->index], task);
	if (task->command != CORE_CMD_NODE_PAUSE || task->index > CL_NODES_MAX)
		return CANCEL_IMPOSSIBLE;
	n = &st->nodes[task->index];
	return n->job == task->id && !n->shutdown && !n->leave ? CANCEL_DRAIN : CANCEL_IMPOSSIBLE;
}

bool core_task_cancellable(const struct core_state *st, const struct core_job *task)
{
	return cancel_method(st, task) != CANCEL_IMPOSSIBLE;
}

/* As with `vm delete`, only the files that the cluster created are deleted. */
static void creation_cancel(struct core_state *st, struct core_vm *vm)
{
	core_job_fail(st, &vm->job, CL_REASON_CANCELLED,
		      "creation cancelled; the incomplete VM is deleted");
	core_vm_set(st, vm, CORE_VM_DELETING, core_cause(CORE_WHY_OPERATOR, 0, 0, 0));
	core_edit_add(st, CORE_CMD_VM_DELETE, vm->config.name);
}

static void start_cancel(struct core_state *st, struct core_vm *vm)
{
	core_job_fail(st, &vm->job, CL_REASON_CANCELLED, "start cancelled");
	vm->run = false;
	vm->retry_ms = vm->wrong_ms = 0;
}

/* Migrations in progress complete. */
static void drain_cancel(struct core_state *st, struct core_node *n)
{
	core_job_fail(st, &n->job, CL_REASON_CANCELLED, "drain cancelled; the node stays paused");
	n->drain = false;
	if (n->state == CORE_NODE_DRAINING)
		core_node_set(st, n, CORE_NODE_PAUSED, core_cause(CORE_WHY_PAUSED, 0, 0, 0));
}

static void cancel(struct core_state *st, struct core_job *task, const struct core_command *cmd,
		   struct core_answer *ans)
{
	/* The worker first undoes its step. A second cancellation interrupts the worker. */
	if (task->work == CORE_WORK_DRILL && !st->drill.cancel) {
		st->drill.cancel = true;
		core_text_join(
			ans->text, sizeof(ans->text),
			"The drill ends after the cluster has recovered from its current step",
			NULL);
		return;
	}
	switch (cancel_method(st, task)) {
	case CANCEL_IMPOSSIBLE:
		CORE_REFUSE(ans, WRONG_STATE, core_task_command_name(task), " ", task->name,
			    " cannot be cancelled at this stage");
	case CANCEL_FLAG:
		break;
	case CANCEL_MOVE:
		core_op_vm_cancel(st, &st->vms[task->index], cmd, ans);
		break;
	case CANCEL_MERGE:
		(void)core_merge_cancel(st, &st->vms[task->index]);
		break;
	case CANCEL_CREATION:
		creation_cancel(st, &st->vms[task->index]);
		break;
	case CANCEL_START:
		start_cancel(st, &st->vms[task->index]);
		break;
	case CANCEL_DRAIN:
		drain_cancel(st, &st->nodes[task->index]);
		break;
	}
	if (ans->err)
		return;
	task->cancel = true;
	core_text_join(ans->text, sizeof(ans->text), "Cancellation of ",
		       core_task_command_name(task), " ", task->name, " requested", NULL);
}

static bool is_backup(uint8_t work)
{
	return work == CORE_WORK_BACKUP || work == CORE_WORK_BACKUP_FULL;
}

static void start_check(const struct core_state *st, const struct core_vm *vm,
			const struct core_command *cmd, uint8_t work, struct core_answer *ans)
{
	const struct core_job *task = core_task_of(st, cmd->name);

	if (!work || !cl_name_valid(cmd->name))
		CORE_REFUSE(ans, INVALID, "a worker task needs a kind of work and a VM name");
	if ((work == CORE_WORK_DRILL) != (cmd->kind == CORE_CMD_DRILL))
		CORE_REFUSE(ans, INVALID, "only `drill run` starts a drill");
	if (task && core_work_occupies_vm(work))
		CORE_REFUSE(ans, BUSY, "VM ", cmd->name, " already has a running ",
			    core_task_command_name(task), " task");
	if ((work == CORE_WORK_NBD_EXPORT || work == CORE_WORK_PLANNED) &&
	    st->level >= CORE_LEVEL_R4 && vm &&
	    (core_export_task(st, cmd->name) || core_export_checkpoint(vm)))
		CORE_REFUSE(ans, IN_USE, "VM ", cmd->name,
			    " has an NBD export; see `backup-export list`");
	if (work == CORE_WORK_NBD_EXPORT && task && task->work == CORE_WORK_PLANNED)
		CORE_REFUSE(ans, BUSY, "VM ", cmd->name, " is moving to another site");
	if (work >= CORE_WORK_BACKUP_JOB)
		return;
	if (work == CORE_WORK_IMPORT && vm)
		CORE_REFUSE(ans, EXISTS, "VM ", cmd->name, " already exists");
	if (work != CORE_WORK_IMPORT && !vm)
		CORE_REFUSE(ans, NOT_FOUND, "VM ", cmd->name, " does not exist");
	if (vm && vm->state != (is_backup(work) ? CORE_VM_RUNNING : CORE_VM_STOPPED) &&
	    !(work == CORE_WORK_CLOUD_INIT && vm->state == CORE_VM_RUNNING))
		CORE_REFUSE(
			ans, WRONG_STATE, "VM ", cmd->name, " is ", core_vm_state_name(vm->state),
			is_backup(work) ? "; a backup needs a running VM" : "; stop the VM first");
}

/* A backup reads from the vmm, so it runs on the VM's node; the others need only the volumes. */
void core_task_start(struct core_state *st, const struct core_command *cmd, uint8_t work,
		     uint8_t node, struct core_answer *ans)
{
	uint16_t index = CORE_NONE;
	const struct core_vm *vm = core_vm_find(st, cmd->name, &index);
	struct core_job *task;

	if (vm && vm->copies &&
	    (is_backup(work) || work == CORE_WORK_BACKUP_JOB || work == CORE_WORK_PLANNED ||
	     work == CORE_WORK_NBD_EXPORT))
		node = vm->node;
	start_check(st, vm, cmd, work, ans);
	if (!ans->err &&
	    (is_backup(work) || work == CORE_WORK_EXPORT || work == CORE_WORK_NBD_EXPORT))
		core_instant_check(st, cmd->name, ans);
	if (ans->err)
		return;
	if (!node || !core_node_ok(st, node))
		CORE_REFUSE(ans, NODE_UNAVAILABLE | EBUSY, "node ", st->nodes[node].name,
			    " is not available to run the task");
	ans->job = core_job_new(st, CORE_CMD_TASK, CORE_OBJECT_VM, index, cmd->name);
	task = (struct core_job *)core_job_find(st, ans->job);
	if (!task)
		CORE_REFUSE(ans, LIMIT_EXCEEDED | EBUSY, "the task table is full");
	task->work = work;
	task->node = node;
	task->incarnation = st->nodes[node].incarnation;
	task->progress = CORE_PROGRESS_UNKNOWN;
	core_str_copy(task->text, sizeof(task->text), cmd->text);
	core_tasks_recount(st);
}

/* A scheduled backup continues on the node that its VM has moved to. */
static bool backup_follows(struct core_state *st, struct core_job *task)
{
	const struct core_vm *vm = core_vm_find(st, task->name, NULL);

	if (task->work != CORE_WORK_BACKUP_JOB || task->cancel || !vm || !vm->copies ||
	    vm->node == task->node || !core_node_ok(st, vm->node))
		return false;
	task->node = vm->node;
	task->incarnation = st->nodes[vm->node].incarnation;
	task->progress = CORE_PROGRESS_UNKNOWN;
	core_tasks_recount(st);
	return true;
}

void core_op_task(struct core_state *st, const struct core_command *cmd, struct core_answer *ans)
{
	uint64_t id = cmd->task.id;
	struct core_job *task = (struct core_job *)core_job_find(st, id);

	if (st->level < CORE_LEVEL_R3)
		CORE_REFUSE(ans, LEVEL_TOO_LOW, "this task command needs functional level 9");
	if (cmd->task.action == CORE_TASK_START)
		core_task_start(st, cmd, cmd->task.work, cmd->task.node, ans);
	else if (!task)
		CORE_REFUSE(ans, NOT_FOUND, "the task does not exist; see `clusterctl task list`");
	else if (task->state != CORE_JOB_RUNNING)
		CORE_REFUSE(ans, ALREADY_DONE, core_task_command_name(task), " ", task->name,
			    " has already finished");
	else if (cmd->task.action == CORE_TASK_CANCEL)
		cancel(st, task, cmd, ans);
	else if (!task->work && cmd->task.action == CORE_TASK_PROGRESS)
		task->progress =
			cmd->task.progress > task->progress ? cmd->task.progress : task->progress;
	else if (!task->work || task->node != cmd->task.node)
		CORE_REFUSE(ans, DENIED | EPERM, "the task has no worker on the reporting node");
	else if (cmd->task.action == CORE_TASK_PROGRESS)
		task->progress = cmd->task.progress;
	else if (cmd->task.action == CORE_TASK_DONE || !backup_follows(st, task))
		core_job_end(st, &id, cmd->task.action == CORE_TASK_DONE, cmd->text);
}
