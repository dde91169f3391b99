/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Removes the VM of a restore test or a drill. No name or tag makes a VM one: users choose those.
 */
#include "clusterd/core/internal.h"
#include "clusterd/core/protect/runs.h"

void core_test_vm_end(struct core_state *st, const struct core_command *cmd,
		      struct core_answer *ans)
{
	struct core_vm *vm = (struct core_vm *)core_vm_find(st, cmd->name, NULL);
	const struct core_protect *job;
	const struct core_job *task;

	if (!vm || (!vm->test_task && !CORE_MUTANT(812)))
		CORE_REFUSE(ans, NOT_FOUND, "VM ", cmd->name, " is not the VM of a restore test");
	task = core_job_find(st, vm->test_task);
	if (task && task->state == CORE_JOB_RUNNING && vm->drill) {
		st->drill.cancel = true;
	} else if (task && task->state == CORE_JOB_RUNNING) {
		uint64_t id = task->id;

		core_run_interrupt(st, task, cmd->text);
		core_job_end(st, &id, false, cmd->text);
	}
	job = vm->drill ? core_protect_find(st, CORE_PROTECT_JOB, cmd->name, NULL) : NULL;
	if (job && core_str_equal(job->list, cmd->name))
		core_protect_remove(st, job);
	vm->run = false;
	vm->force = true;
	if (vm->state == CORE_VM_STOPPED || vm->state == CORE_VM_FAILED)
		core_op_vm_delete(st, vm, cmd, ans);
}
