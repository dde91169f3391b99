/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs an agent by libcrmservice.  Its way for fence agents (standard "stonith") gives the
 * parameters on standard input, so that they are in no command line and no environment.  The
 * library forks, waits for SIGCHLD and logs as it likes: each call has a process of its own
 * (supervise.h), which has no log.
 */
#include "fencing/agent/agent.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <crm/services.h>

#include "fencing/agent/supervise.h"

#define AGENT_DIR "/usr/sbin" /* where libstonithd looks, too */

struct call {
	const struct agent *agent;
	const char *action;
};

static void parameter_add(GHashTable *table, const char *name, const char *value)
{
	g_hash_table_replace(table, strdup(name), strdup(value));
}

static void output_take(char out[AGENT_OUTPUT_MAX], const char *data)
{
	if (data)
		snprintf(out, AGENT_OUTPUT_MAX, "%s", data);
}

/* In the child. */
static void work(void *arg, int fd)
{
	const struct call *call = arg;
	struct agent_answer answer = { 0 };
	svc_action_t *op;
	char path[128];

	snprintf(path, sizeof(path), AGENT_DIR "/%s", call->agent->name);
	op = services_action_create_generic(path, NULL);
	op->id = strdup(call->action);
	op->standard = strdup(PCMK_RESOURCE_CLASS_STONITH);
	op->agent = strdup(call->agent->name);
	op->action = strdup(call->action);
	op->timeout = -1; /* supervise() has the clock */
	op->params = g_hash_table_new_full(g_str_hash, g_str_equal, free, free);
	for (unsigned i = 0; i < call->agent->n; i++)
		parameter_add(op->params, call->agent->parameters[i].name,
			      call->agent->parameters[i].value);
	parameter_add(op->params, "action", call->action);
	services_action_sync(op); /* what it returns says nothing that is not in op */
	answer.exited = op->status == PCMK_EXEC_DONE;
	answer.status = op->rc;
	if (!answer.exited)
		snprintf(answer.trouble, sizeof(answer.trouble), "%s",
			 op->status == PCMK_EXEC_NOT_INSTALLED ? "cannot be run"
							       : "killed by a signal");
	output_take(answer.out, op->stdout_data);
	output_take(answer.err, op->stderr_data);
	if (write(fd, &answer, sizeof(answer)) != (ssize_t)sizeof(answer))
		_exit(1);
}

void agent_run(const struct agent *agent, const char *action, unsigned timeout_ms,
	       struct agent_answer *ret)
{
	struct call call = { agent, action };
	struct agent_answer answer;
	enum supervise_end end;
	size_t len;

	end = supervise(work, &call, timeout_ms, &answer, sizeof(answer), &len);
	if (end == SUPERVISE_OK && len == sizeof(answer)) {
		*ret = answer;
		return;
	}
	memset(ret, 0, sizeof(*ret));
	switch (end) {
	case SUPERVISE_LATE:
		snprintf(ret->trouble, sizeof(ret->trouble), "no answer in %u ms", timeout_ms);
		break;
	case SUPERVISE_FLOOD:
		snprintf(ret->trouble, sizeof(ret->trouble), "killed because of excessive output");
		break;
	case SUPERVISE_UNWANTED:
		exit(1);
	default:
		snprintf(ret->trouble, sizeof(ret->trouble), "could not be run by libcrmservice");
	}
}
