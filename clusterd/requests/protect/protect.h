/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The requests of replicas and backups (docs/formats/ipc.md). */
#ifndef CD_REQUESTS_PROTECT_H
#define CD_REQUESTS_PROTECT_H

#include <errno.h>
#include <stdio.h>

#include "clusterd/config/protect_json.h"
#include "clusterd/protect/keeper.h"
#include "clusterd/requests/request.h"
#include "common/cl_cleanup.h"

/* define.c */
void cd_request_protect_define(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_vm_untrack(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_protect_remove(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_protect_list(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_protect_points(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
/* These three have sent the error if they fail. */
bool cd_protect_ready(struct cd *cd, struct cd_ipc_call *call);
const struct core_protect *cd_protect_named(struct cd *cd, struct cd_ipc_call *call, uint8_t kind,
					    const char *name);
/* The request's "peer", or the only one. */
const struct core_protect *cd_protect_peer(struct cd *cd, struct cd_ipc_call *call,
					   const json_t *request);
/* Starts protect-worker on this node. The request becomes the text of the task. */
void cd_protect_task_start(struct cd *cd, struct cd_ipc_call *call, uint8_t work, const char *name,
			   const json_t *request);
/* Likewise for a row of protect/routines.c, whose result the cluster records. */
void cd_protect_routine_start(struct cd *cd, struct cd_ipc_call *call, const char *routine,
			      const struct core_protect *subject, const json_t *request);
/* False: the call is answered, because the functional level lacks one of the options. */
bool cd_protect_options_check(struct cd *cd, struct cd_ipc_call *call,
			      const struct core_protect *def);
void cd_protect_propose(struct cd *cd, struct cd_ipc_call *call, uint8_t action,
			const struct core_protect *p);
/* Answers the call with what protect-worker reads from the target in that role. */
void cd_protect_target_ask(struct cd *cd, struct cd_ipc_call *call, const char *role,
			   const struct core_protect *target, const json_t *request);

/* A question for protect-worker, which answers with a reply. */
struct cd_protect_question {
	struct cd_job job;
	struct cd *cd;
	struct cd_ipc_call *call;
	json_t *reply;
	/* Set by the caller; the functions may be NULL. */
	const char *role;
	struct core_protect record;
	char *subject; /* a VM's name, or JSON; other processes can see it */
	/* In the pool. A result is the reply, and the worker is not asked. */
	json_t *(*before)(struct cd_protect_question *q);
	/* Answers the call. */
	void (*answered)(struct cd_protect_question *q);
};
/* Takes over the question and its subject. */
void cd_protect_question_ask(struct cd *cd, struct cd_ipc_call *call,
			     struct cd_protect_question *q);

/* target_define.c */
void cd_request_target_define(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_target_sheet(struct cd *cd, struct cd_ipc_call *call, const json_t *request);

/* schedule_preview.c */
void cd_request_schedule_preview(struct cd *cd, struct cd_ipc_call *call, const json_t *request);

/* upkeep_verbs.c */
void cd_request_backup_verify(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_backup_copy(struct cd *cd, struct cd_ipc_call *call, const json_t *request);

/* operate.c */
void cd_request_replica(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_replica_seed(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_backup_hold(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_backup_read(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_backup_repair(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_backup_prune(struct cd *cd, struct cd_ipc_call *call, const json_t *request);

/* request_instant.c */
void cd_request_restore_set(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
/* Of `vm-restore`. False: the error was sent. */
bool cd_instant_request_check(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
/* The record for a `protect-place` request that has the member "instant". */
int cd_instant_record_read(const struct core_state *st, const json_t *place, struct core_protect *p,
			   char *error, size_t cap_bytes);
/* backup_jobs.c */
void cd_request_backup_run(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_backup_exclude(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_backup_report(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_backup_screenshot(struct cd *cd, struct cd_ipc_call *call, const json_t *request);

/* describe.c, place.c: for protect-worker */
void cd_request_protect_vm(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_protect_act(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_protect_place(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
/* Why the guest cannot move to another site while it runs, or NULL. */
const char *cd_protect_live_problem(const struct core_vm *vm);
/* The place of word among choices that are separated by '|'; 0 if it is none. */
uint8_t cd_choice_index(const char *choices, const char *word);

#endif
