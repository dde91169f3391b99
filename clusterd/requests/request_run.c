/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Questions that another node answers; and `node-run`: an operator's command on any node, for `cluster update`. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/admission/join.h"
#include "clusterd/admission/member.h"
#include "clusterd/requests/request.h"
#include "clusterd/system/node_file.h"
#include "clusterd/validate/question.h"
#include "common/cl_cleanup.h"
#include "common/cl_ctl.h"

struct run {
	struct cd_job job;
	struct cd_ipc_call *call;
	void (*answered)(void *arg, json_t *answer); /* instead of a reply to call */
	void *arg;
	struct cd_question *here; /* or NULL: at address */
	char address[CORE_ADDRESS_MAX];
	json_t *question, *answer;
	char error[512];
};

static void run_run(struct cd_job *job)
{
	struct run *run = (struct run *)job;
	CL_CLEANUP_FREE char *text = NULL;

	if (run->here) {
		run->answer = cd_question_answer(run->here);
		return;
	}
	text = json_dumps(run->question, JSON_COMPACT);
	if (!text)
		abort();
	(void)cd_member_ask(run->address, text, &run->answer, run->error, sizeof(run->error));
}

/* A node that says no more than a sentence refuses the question. */
static int error_of(const json_t *answer)
{
	const char *code = cd_field_text(answer, "code");

	return !answer ? EHOSTDOWN : code[0] ? cl_errno_from_name(code) : EINVAL;
}

static void run_done(struct cd_job *job)
{
	struct run *run = (struct run *)job;

	if (run->answered)
		run->answered(run->arg, run->answer);
	else if (!json_is_true(json_object_get(run->answer, "ok")))
		cd_ipc_reply_error(run->call, error_of(run->answer), "%s",
				   run->answer ? cd_field_text(run->answer, "error") : run->error);
	else
		cd_ipc_reply(run->call, json_incref(run->answer));
	cd_question_free(run->here);
	json_decref(run->question);
	json_decref(run->answer);
	free(run);
}

static void run_submit(struct cd *cd, const struct run *receiver, const struct core_node *n, json_t *question)
{
	struct run *run = calloc(1, sizeof(*run));

	if (!run)
		abort();
	*run = *receiver;
	run->job = (struct cd_job){ .run = run_run, .done = run_done };
	run->question = question;
	snprintf(run->address, sizeof(run->address), "%s", n->address);
	if (n->id == cd->self->id)
		run->here = cd_question_new(cd, question);
	cd_pool_submit(cd->work, &run->job);
}

void cd_request_ask(struct cd *cd, struct cd_ipc_call *call, const struct core_node *n, json_t *question)
{
	run_submit(cd, &(struct run){ .call = call }, n, question);
}

void cd_request_inquire(struct cd *cd, const struct core_node *n, json_t *question, void (*answered)(void *arg, json_t *answer), void *arg)
{
	run_submit(cd, &(struct run){ .answered = answered, .arg = arg }, n, question);
}

void cd_request_support_report(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	const char *name = cd_field_text(request, "name");
	const struct core_node *n = name[0] ? core_node_find(cd_state(cd), name) : &cd_state(cd)->nodes[cd->self->id];

	if (!n)
		cd_ipc_reply_error(call, ENOENT, "node %.64s: there is no such node", name);
	else if (!(cd_host_status(cd).ring_nodes & CORE_NODE_BIT(n->id)) && n->id != cd->self->id)
		cd_ipc_reply_error(call, EHOSTDOWN, "node %s is not a corosync member; run `clusterctl report` there", name);
	else
		cd_request_ask(cd, call, n,
			       json_pack("{s:i s:s s:s s:s s:I}", "version", CD_JOIN_VERSION, "ask", "support-report", "id", cd_field_text(request, "id"),
					 "action", name[0] ? "node" : "cluster", "offset", (json_int_t)cd_field_count(request, "offset")));
}

void cd_request_node_run(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	const char *name = cd_request_name(call, request, "name");
	const struct core_node *n = name ? core_node_find(cd_state(cd), name) : NULL;

	if (name && !n)
		cd_ipc_reply_error(call, ENOENT, "node %s: there is no such node", name);
	else if (name)
		cd_request_ask(cd, call, n,
			       json_pack("{s:i s:s s:s s:O*}", "version", CD_JOIN_VERSION, "ask", "run", "id",
					 cd_field_text(request, "id"), "command", json_object_get(request, "command")));
}
