/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See restore_tests.h. */
#include "clusterd/protect/restore_tests.h"

#include <stdio.h>
#include <string.h>

#include "clusterd/daemon.h"
#include "clusterd/host/host.h"
#include "clusterd/protect/proposals.h"
#include "clusterd/protect/routines.h"

struct core_command *cd_restore_test_command(const struct cd *cd, const char *vm, const char *job)
{
	json_auto_t *request = json_pack("{s:s}", "job", job);
	struct core_protect key;

	core_protect_init(&key, CORE_PROTECT_TEST, vm, job);
	return cd_run_command(cd, &key, CORE_WORK_RESTORE_TEST, request);
}

/* By index, the VMs that lacked capacity while no test VM existed, and have done so ever since. */
static char unplaceable[CORE_VMS_MAX][CL_NAME_MAX];

static bool lacks_capacity(const struct core_state *st, const struct core_vm *vm)
{
	return !vm->test_task && vm->run &&
	       (vm->cause.reason == CORE_WHY_VM_NO_ROOM ||
		(vm->cause.reason == CORE_WHY_DRAIN_NO_TARGET && st->nodes[vm->node].drain));
}

static void unplaceable_note(const struct core_state *st)
{
	bool testing = false;

	for (uint16_t i = 0; i < st->vm_count; i++)
		testing |= st->vms[i].test_task != 0;
	for (uint16_t i = 0; i < st->vm_count; i++)
		if (!lacks_capacity(st, &st->vms[i]))
			unplaceable[i][0] = 0;
		else if (!testing)
			memcpy(unplaceable[i], st->vms[i].config.name, CL_NAME_MAX);
}

/* A VM that does not fit without a test either must not prevent all tests. */
static const struct core_vm *vm_without_capacity(const struct core_state *st)
{
	for (uint16_t i = 0; i < st->vm_count; i++)
		if (lacks_capacity(st, &st->vms[i]) &&
		    strcmp(unplaceable[i], st->vms[i].config.name) != 0)
			return &st->vms[i];
	return NULL;
}

/* Removes the VM of a test that was cut off, or that is in the way. */
static void test_vm_keep(struct cd *cd, const struct core_vm *vm)
{
	const struct core_state *st = cd_state(cd);
	const struct core_vm *needy = vm_without_capacity(st);
	const bool tested = vm->drill ? st->drill.state == CORE_DRILL_RUNNING
				      : core_run_of(st, vm->test_task) != NULL,
		   stopped = vm->state == CORE_VM_STOPPED || vm->state == CORE_VM_FAILED,
		   evicted = vm->copies && (vm->drill ? st->nodes[vm->node].drain
						      : st->nodes[vm->node].state != CORE_NODE_UP);
	struct core_command *cmd;
	struct core_protect key;

	if (tested ? (!needy && !evicted) || (vm->drill && !vm->run)
		   : !stopped && !vm->run && vm->force)
		return;
	core_protect_init(&key, CORE_PROTECT_TEST, vm->config.name, "");
	cmd = cd_protect_command(cd, CORE_PROTECT_TEST_END, &key);
	if (needy)
		snprintf(cmd->text, sizeof(cmd->text), "interrupted: VM %s needs the capacity",
			 needy->config.name);
	else
		snprintf(cmd->text, sizeof(cmd->text), "interrupted: node %s is %s",
			 st->nodes[vm->node].name, core_node_state_name(st->nodes[vm->node].state));
	cd_keeper_submit(cd, cmd);
}

/* A result says nothing about a later VM of the same name. */
static void record_keep(struct cd *cd, const struct core_protect *p)
{
	const struct core_state *st = cd_state(cd);
	const struct core_protect *job = core_protect_find(st, CORE_PROTECT_JOB, p->other, NULL);
	const struct core_vm *vm = core_vm_find(st, p->name, NULL);

	if (p->state != CORE_PROTECT_COPYING &&
	    (!job || !vm || !core_job_selects(job, vm) ||
	     memcmp(p->uuid, vm->config.uuid, CL_UUID_BYTES) != 0))
		cd_keeper_propose(cd, CORE_PROTECT_DELETE, p);
}

/* When the backup's VM was last tested, if its test is due; otherwise UINT64_MAX. */
static uint64_t waiting_since_ms(const struct core_state *st, const struct core_protect *backup,
				 uint64_t now_ms)
{
	const struct cd_routine_turn turn = {
		.st = st,
		.subject = core_protect_find(st, CORE_PROTECT_JOB, backup->other, NULL),
		.last = core_protect_find(st, CORE_PROTECT_TEST, backup->name, backup->other),
		.now_ms = now_ms,
	};

	if (!turn.subject || !turn.subject->test_schedule[0] || !backup->point_ms ||
	    backup->state == CORE_PROTECT_COPYING || !core_vm_find(st, backup->name, NULL) ||
	    !cd_run_is_due(&turn, cd_routine_at(&turn, turn.subject->test_schedule), 0))
		return UINT64_MAX;
	return turn.last ? turn.last->started_ms : 0;
}

/*
 * Scheduled tests run one at a time, which leaves a place for a test on request. The longest wait
 * goes first, so every VM gets its turn even if a round outlasts the schedule's period.
 */
void cd_restore_tests_keep(struct cd *cd, uint64_t now_ms)
{
	const struct core_state *st = cd_state(cd);
	const struct core_protect *next = NULL;
	uint64_t next_ms = UINT64_MAX;

	if (st->level < CORE_LEVEL_R4)
		return;
	unplaceable_note(st);
	for (const struct core_vm *vm = st->vms; vm < st->vms + st->vm_count; vm++)
		if (vm->test_task && vm->state != CORE_VM_DELETING)
			test_vm_keep(cd, vm);
	for (const struct core_protect *p = st->protects; p < st->protects + st->protect_count;
	     p++) {
		const uint64_t since_ms = p->kind == CORE_PROTECT_BACKUP
						  ? waiting_since_ms(st, p, now_ms)
						  : UINT64_MAX;

		if (p->kind == CORE_PROTECT_TEST)
			record_keep(cd, p);
		if (since_ms < next_ms) {
			next = p;
			next_ms = since_ms;
		}
	}
	if (next && !core_restore_tests(st))
		cd_keeper_submit(cd, cd_restore_test_command(cd, next->name, next->other));
}
