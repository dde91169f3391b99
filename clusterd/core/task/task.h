/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tasks: the record of each command that takes time.  The protocol calls a task a "job".
 *
 * Below CORE_LEVEL_R3 the table is a ring of CORE_JOBS_MAX slots.  From that level on the table
 * is sorted by id: new tasks are appended, and expired ones are removed in groups.  Creating a task
 * can therefore move the others.
 */
#ifndef CORE_TASK_H
#define CORE_TASK_H

#include "clusterd/core/objects.h"

#define CORE_USER_MAX 64u
/* With this many tasks running, VM commands are refused; the other slots serve the other objects.
 */
#define CORE_TASKS_RUNNING_MAX (2u * CORE_VMS_MAX)
#define CORE_TASKS_MAX	       (CORE_TASKS_RUNNING_MAX + CORE_SERVICES_MAX + 2u * CORE_VOLUMES_MAX + 128u)
#define CORE_TASKS_KEPT	       256u /* finished tasks that are kept regardless of their age */
#define CORE_TASK_KEEP_MS      600000u
#define CORE_PROGRESS_UNKNOWN  255u

enum core_job_state {
	CORE_JOB_NONE = 0,
	CORE_JOB_RUNNING,
	CORE_JOB_DONE,
	CORE_JOB_FAILED,
};

/* What a worker process does for the task. */
enum core_work {
	CORE_WORK_NONE = 0, /* the core runs the task by effects */
	CORE_WORK_IMPORT,
	CORE_WORK_EXPORT,
	CORE_WORK_BACKUP,
	CORE_WORK_BACKUP_FULL,
	CORE_WORK_CLOUD_INIT,
	/* Of protect-worker; the task's text is its request. */
	CORE_WORK_BACKUP_JOB,
	CORE_WORK_VERIFY,
	CORE_WORK_RESTORE, /* from here on, tasks do not queue behind backups */
	CORE_WORK_GROUP,
	CORE_WORK_FAILOVER, /* from here on, tasks take the place of the sender or receiver */
	CORE_WORK_PLANNED,
	CORE_WORK_TEST,
	CORE_WORK_REMOVE,
	/* From CORE_LEVEL_R4 on. These run beside a VM's own task, and take nobody's place. */
	CORE_WORK_PRUNE,
	CORE_WORK_CHECK, /* the verification of a repository */
	CORE_WORK_COPY,
	CORE_WORK_REPAIR,
	CORE_WORK_HOLD,
	CORE_WORK_CONFIGURATION,
	CORE_WORK_RESTORE_TEST,
	CORE_WORK_NBD_EXPORT,
	CORE_WORK_DRILL, /* from CORE_LEVEL_R5 on; the task moves to another node instead of failing
			  */
	CORE_WORKS,
};

/* The task's name is that of a VM, which can have only one such task at a time. */
static inline bool core_work_occupies_vm(uint8_t work)
{
	return work && work != CORE_WORK_GROUP && work < CORE_WORK_PRUNE;
}

struct core_job {
	uint64_t id;	 /* seq of the command's entry */
	uint8_t state;	 /* enum core_job_state */
	uint8_t command; /* enum core_command_kind */
	uint8_t object;
	uint16_t index;
	char name[CL_NAME_MAX];
	char text[CORE_TEXT_MAX]; /* the result; while a worker runs, its destination */
	/* From CORE_LEVEL_R3 on: */
	char user[CORE_USER_MAX];      /* "": the cluster itself */
	uint64_t started_ms, ended_ms; /* wall clock; 0: not recorded */
	uint32_t parts;		       /* the commands of a batch share one task */
	bool failed;		       /* a part has failed */
	bool cancel;		       /* cancellation was requested */
	uint8_t action;		       /* of CORE_CMD_VM_POWER: enum core_vm_action */
	uint8_t work;		       /* enum core_work */
	uint8_t node;		       /* of the worker */
	uint8_t progress;	       /* in percent; without a worker, 0 is unknown */
	uint32_t incarnation;	       /* of that node */
	int code; /* of a failure (common/cl_reason.h), or 0; not in snapshots */
};

/* Derived from the table; not in snapshots. */
struct core_task_totals {
	uint32_t running;
	core_nodes worker_nodes;		 /* may have running workers */
	uint32_t incarnations[CL_NODES_MAX + 1]; /* of those workers */
};

enum core_task_action {
	CORE_TASK_CANCEL = 0, /* id */
	CORE_TASK_START,      /* work, node; the command's name and text */
	CORE_TASK_PROGRESS,   /* id, node, progress */
	CORE_TASK_DONE,	      /* id, node; the command's text */
	CORE_TASK_FAILED,     /* id, node; the command's text */
};

/* The fields of CORE_CMD_TASK. */
struct core_task_command {
	uint64_t id;
	uint8_t action, work, node, progress;
};

struct coder;
struct core_answer;
struct core_command;
struct core_effect;
struct core_state;

/* table.c */
/* How many slots of st->jobs are valid. */
uint32_t core_task_slots(const struct core_state *st);
/* After the table was decoded, or a task got a worker. */
void core_tasks_recount(struct core_state *st);
/* Whether the table has room for cmd; otherwise ans has the refusal. */
bool core_task_admit(const struct core_state *st, const struct core_command *cmd,
		     struct core_answer *ans);
/* After each entry: records the user of a new task, and fails the workers of lost nodes. */
void core_tasks_reconcile(struct core_state *st, const struct core_command *cmd);

/* verbs.c */
const char *core_task_command_name(const struct core_job *task);
bool core_task_cancellable(const struct core_state *st, const struct core_job *task);
/* The running worker task of a VM, or NULL. */
const struct core_job *core_task_of(const struct core_state *st, const char *name);
/* With the command's name and text. node: for work that does not need the VM's vmm. */
void core_task_start(struct core_state *st, const struct core_command *cmd, uint8_t work,
		     uint8_t node, struct core_answer *ans);
void core_op_task(struct core_state *st, const struct core_command *cmd, struct core_answer *ans);

/* interrupt.c */
/* The task that waits for a long effect, while the effect may be interrupted; else NULL. */
const struct core_job *core_effect_task(const struct core_state *st, const struct core_effect *fx);
/* Whether the executor should end the effect early, with CL_FAILED and ECANCELED. */
bool core_effect_interrupted(const struct core_state *st, const struct core_effect *fx);
bool core_task_is_interruptible(const struct core_vm *vm, uint64_t id);

/* encoding.c */
void core_tasks_code(struct coder *c, struct core_state *st);
void core_task_command_code(struct coder *c, struct core_task_command *task);
/* The time and the user of an entry. */
void core_origin_code(struct coder *c, struct core_command *cmd);

#endif
