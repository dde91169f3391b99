/* SPDX-License-Identifier: GPL-2.0-or-later */
/* CORE_CMD_TASK: cancels a task, starts a worker task, or records a worker's report. */
#include <errno.h>

#include "clusterd/core/internal.h"

const char *core_task_command_name(const struct core_job *task)
{
	static const char *const names[CORE_WORKS] = { "", "vm-import", "vm-export", "vm-backup",
						       "vm-backup" };

	return task->work ? names[task->work] : core_command_name(task->command);
}

bool core_task_cancellable(const struct core_state *st, const struct core_job *task)
{
	const struct core_vm *vm;

	if (st->level < CORE_LEVEL_R3 || task->state != CORE_JOB_RUNNING)
		return false;
	if (task->work)
		return true;
	if (task->object != CORE_OBJECT_VM || task->index >= st->vm_count)
		return false;
	vm = &st->vms[task->index];
	return task->command == CORE_CMD_DISK_MOVE ||
	       (vm->migration.job == task->id && vm->state == CORE_VM_LIVE &&
		(vm->migration.phase == CORE_MIG_INCOMING || vm->migration.phase == CORE_MIG_COPY));
}

static void cancel(struct core_state *st, struct core_job *task, const struct core_command *cmd,
		   struct core_answer *ans)
{
	if (!core_task_cancellable(st, task))
		CORE_REFUSE(ans, EBUSY, core_task_command_name(task), " ", task->name,
			    " cannot be cancelled; only imports, exports, backups, disk moves and "
			    "live migrations before the switchover can");
	if (!task->work)
		core_op_vm_cancel(st, &st->vms[task->index], cmd, ans);
	if (ans->err)
		return;
	task->cancel = true;
	core_text_join(ans->text, sizeof(ans->text), "Cancellation of ",
		       core_task_command_name(task), " ", task->name, " requested", NULL);
}

static void start_check(const struct core_state *st, const struct core_vm *vm,
			const struct core_command *cmd, struct core_answer *ans)
{
	uint8_t work = cmd->task.work;

	if (!work || !cl_name_valid(cmd->name))
		CORE_REFUSE(ans, EINVAL, "a worker task needs a kind of work and a VM name");
	if (work == CORE_WORK_IMPORT && vm)
		CORE_REFUSE(ans, EEXIST, "VM ", cmd->name, " already exists");
	if (work != CORE_WORK_IMPORT && !vm)
		CORE_REFUSE(ans, ENOENT, "VM ", cmd->name, " does not exist");
	if (vm && vm->state != (work == CORE_WORK_EXPORT ? CORE_VM_STOPPED : CORE_VM_RUNNING))
		CORE_REFUSE(ans, EBUSY, "VM ", cmd->name, " is ", core_vm_state_name(vm->state),
			    "; a backup needs a running VM, an export a stopped VM");
	for (const struct core_job *task = st->jobs; task < st->jobs + st->job_count; task++)
		if (task->state == CORE_JOB_RUNNING && task->work &&
		    core_str_equal(task->name, cmd->name))
			CORE_REFUSE(ans, EBUSY, "VM ", cmd->name, " already has a running ",
				    core_task_command_name(task), " task");
}

/* A backup reads from the vmm, so it runs on the VM's node; the others need only the volumes. */
static void start(struct core_state *st, const struct core_command *cmd, struct core_answer *ans)
{
	uint16_t index = CORE_NONE;
	const struct core_vm *vm = core_vm_find(st, cmd->name, &index);
	uint8_t node = vm && cmd->task.work >= CORE_WORK_BACKUP ? vm->node : cmd->task.node;
	struct core_job *task;

	start_check(st, vm, cmd, ans);
	if (ans->err)
		return;
	if (!node || !core_node_ok(st, node))
		CORE_REFUSE(ans, EBUSY, "node ", st->nodes[node].name,
			    " is not available to run the task");
	ans->job = core_job_new(st, cmd->kind, CORE_OBJECT_VM, index, cmd->name);
	task = (struct core_job *)core_job_find(st, ans->job);
	if (!task)
		CORE_REFUSE(ans, EBUSY, "the task table is full");
	task->work = cmd->task.work;
	task->node = node;
	task->incarnation = st->nodes[node].incarnation;
	task->progress = CORE_PROGRESS_UNKNOWN;
	core_str_copy(task->text, sizeof(task->text), cmd->text);
}

void core_op_task(struct core_state *st, const struct core_command *cmd, struct core_answer *ans)
{
	uint64_t id = cmd->task.id;
	struct core_job *task = (struct core_job *)core_job_find(st, id);

	if (st->level < CORE_LEVEL_R3)
		CORE_REFUSE(ans, EOPNOTSUPP, "this task command needs functional level 9");
	if (cmd->task.action == CORE_TASK_START)
		start(st, cmd, ans);
	else if (!task)
		CORE_REFUSE(ans, ENOENT, "the task does not exist; see `clusterctl task list`");
	else if (task->state != CORE_JOB_RUNNING)
		CORE_REFUSE(ans, EALREADY, core_task_command_name(task), " ", task->name,
			    " has already finished");
	else if (cmd->task.action == CORE_TASK_CANCEL)
		cancel(st, task, cmd, ans);
	else if (!task->work || task->node != cmd->task.node)
		CORE_REFUSE(ans, EPERM, "the task has no worker on the reporting node");
	else if (cmd->task.action == CORE_TASK_PROGRESS)
		task->progress = cmd->task.progress;
	else
		core_job_end(st, &id, cmd->task.action == CORE_TASK_DONE, cmd->text);
}
