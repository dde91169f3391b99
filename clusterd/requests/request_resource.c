/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `resource add` and `resource set`: the agent is asked on this node whether the parameters fit, and then it is proposed.
 * A change names only what changes; the core gets the whole.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/config/resource_json.h"
#include "clusterd/access/access.h"
#include "clusterd/requests/request.h"
#include "clusterd/vms/service.h"

struct ask {
	struct cd_job job;
	struct cd *cd;
	struct cd_ipc_call *call;
	json_t *request;
	struct core_command *cmd;
	struct core_service_config was; /* of a change */
	int rc;
	char error[256];
};

static void ask_free(struct ask *ask)
{
	json_decref(ask->request);
	free(ask->cmd);
	free(ask);
}

static void ask_run(struct cd_job *job)
{
	struct ask *ask = (struct ask *)job;

	ask->rc = cd_service_check(&ask->cmd->service, ask->error, sizeof(ask->error));
}

static void ask_done(struct cd_job *job)
{
	struct ask *ask = (struct ask *)job;
	const char *name = ask->cmd->service.name;
	const struct core_service *s = core_service_find(cd_state(ask->cd), name);

	if (ask->rc < 0)
		cd_ipc_reply_error(ask->call, -ask->rc, "resource %s: %s", name, ask->error);
	else if (ask->was.name[0] && (!s || memcmp(&s->config, &ask->was, sizeof(ask->was)) != 0))
		cd_ipc_reply_error(ask->call, ESTALE, "resource %s was modified concurrently; nothing was changed: check the settings and try again",
				   name);
	else if (json_is_true(json_object_get(ask->request, "plan")))
		cd_request_plan(ask->cd, ask->call, ask->cmd);
	else
		cd_request_propose_unchanged(ask->cd, ask->call, ask->request, ask->cmd);
	ask_free(ask);
}

static struct ask *ask_new(struct cd *cd, struct cd_ipc_call *call, const json_t *request, enum core_command_kind kind)
{
	struct ask *ask = calloc(1, sizeof(*ask));

	if (!ask)
		abort();
	ask->job = (struct cd_job){ .run = ask_run, .done = ask_done };
	ask->cd = cd;
	ask->call = call;
	ask->request = json_incref((json_t *)request);
	ask->cmd = cd_request_command(kind);
	return ask;
}

/* Reads what it is to be, and goes on; only a resource that may start otherwise is a question for its agent. */
static void ask_begin(struct ask *ask, const json_t *wanted, bool agent)
{
	ask->rc = cd_resource_read(cd_state(ask->cd), wanted, &ask->cmd->service, ask->error, sizeof(ask->error));
	if (ask->rc == 0 && agent && cd_access_skips(CD_UNCHECKED_AGENT)) {
		cd_resource_times_assume(&ask->cmd->service);
		agent = false;
	}
	if (ask->rc == 0 && agent)
		cd_pool_submit(ask->cd->work, &ask->job);
	else
		ask_done(&ask->job);
}

void cd_request_resource_add(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	const char *name = cd_request_name(call, request, "name");

	if (!name)
		return;
	if (core_service_find(cd_state(cd), name)) {
		cd_ipc_reply_error(call, EEXIST, "resource %s already exists", name);
		return;
	}
	ask_begin(ask_new(cd, call, request, CORE_CMD_SERVICE_ADD), request, true);
}

/* Parameters one by one, of which null removes one; of the rest each as a whole.  True: its agent has a say in that. */
static bool merge(json_t *config, const json_t *request)
{
	json_t *parameters = json_object_get(config, "parameters"), *value;
	bool agent = false;
	const char *key;

	json_object_foreach(json_object_get(request, "parameters"), key, value) {
		if (json_is_null(value))
			json_object_del(parameters, key);
		else
			json_object_set(parameters, key, value);
		agent = true;
	}
	json_object_foreach((json_t *)request, key, value) {
		if (strcmp(key, "parameters") == 0 || !json_object_get(config, key))
			continue;
		json_object_set(config, key, value);
		agent = agent || json_is_integer(value);
	}
	return agent;
}

void cd_request_resource_set(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	const char *name = cd_request_name(call, request, "name");
	const struct core_service *s = name ? core_service_find(cd_state(cd), name) : NULL;
	struct ask *ask;
	json_t *config;
	bool agent;

	if (!name)
		return;
	if (!s) {
		cd_ipc_reply_error(call, ENOENT, "resource %s: there is no such resource", name);
		return;
	}
	config = cd_resource_json(cd_state(cd), &s->config);
	agent = merge(config, request);
	ask = ask_new(cd, call, request, CORE_CMD_SERVICE_SET);
	memcpy(&ask->was, &s->config, sizeof(ask->was));
	ask_begin(ask, config, agent);
	json_decref(config);
}
