/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * node-address: the node is asked first whether it has the new addresses.  One that is on no interface would cost it the
 * link, or the cluster.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/admission/join.h"
#include "clusterd/admission/member.h"
#include "clusterd/requests/request.h"
#include "clusterd/system/node_file.h"
#include "clusterd/validate/facts.h"

struct address_ask {
	struct cd_job job;
	struct cd *cd;
	struct cd_ipc_call *call;
	struct core_command *cmd;
	bool self;
	char address[CORE_ADDRESS_MAX]; /* where it answers now */
	int rc;
	char error[512];
};

static int node_ask(struct address_ask *ask, json_t **ret_list)
{
	char request[128], error[300];
	json_t *json;
	int rc;

	if (ask->self) {
		*ret_list = cd_facts_addresses();
		return 0;
	}
	snprintf(request, sizeof(request), CD_ASK_QUESTION, "addresses", "");
	rc = cd_member_ask(ask->address, request, &json, error, sizeof(error));
	if (rc < 0) {
		snprintf(ask->error, sizeof(ask->error), "cannot check the address on node %s: %s",
			 ask->cmd->name, error);
		return rc;
	}
	*ret_list = json_incref(json_object_get(json, "addresses"));
	json_decref(json);
	return 0;
}

static bool has(const json_t *list, const char *address)
{
	const json_t *item;
	size_t i;

	json_array_foreach(list, i, item)
		if (strcmp(cd_field_text(item, "address"), address) == 0)
			return true;
	return false;
}

static void ask_run(struct cd_job *job)
{
	struct address_ask *ask = (struct address_ask *)job;
	json_t *list = NULL;

	ask->rc = node_ask(ask, &list);
	for (unsigned i = 0; i < CORE_LINKS_MAX && ask->rc == 0; i++) {
		if (!ask->cmd->links[i][0] || has(list, ask->cmd->links[i]))
			continue;
		ask->rc = -EADDRNOTAVAIL;
		snprintf(ask->error, sizeof(ask->error),
			 "node %s has no address %s: assign the address to an interface there first; nothing was changed", ask->cmd->name,
			 ask->cmd->links[i]);
	}
	json_decref(list);
}

static void ask_done(struct cd_job *job)
{
	struct address_ask *ask = (struct address_ask *)job;

	if (ask->rc < 0)
		cd_ipc_reply_error(ask->call, -ask->rc, "%s", ask->error);
	else
		cd_request_propose(ask->cd, ask->call, ask->cmd);
	free(ask->cmd);
	free(ask);
}

static bool addresses_take(struct cd_ipc_call *call, const json_t *list, struct core_command *cmd)
{
	const json_t *item;
	size_t i;

	if (!json_array_size(list) || json_array_size(list) > CORE_LINKS_MAX) {
		cd_ipc_reply_error(call, EINVAL, "addresses: 1 to %u are allowed, one for each link", CORE_LINKS_MAX);
		return false;
	}
	json_array_foreach(list, i, item) {
		const char *address = json_string_value(item);

		if (!address || !cd_address_valid(address)) {
			cd_ipc_reply_error(call, EINVAL, "'%.60s' is not a numeric IP address", address ? address : "");
			return false;
		}
		snprintf(cmd->links[i], sizeof(cmd->links[i]), "%s", address);
	}
	return true;
}

void cd_request_node_address(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	const char *name = cd_request_name(call, request, "name");
	const struct core_node *n = name ? core_node_find(cd_state(cd), name) : NULL;
	struct core_command *cmd;
	struct address_ask *ask;

	if (!name)
		return;
	if (!n) {
		cd_ipc_reply_error(call, ENOENT, "node %s: there is no such node", name);
		return;
	}
	cmd = cd_request_command(CORE_CMD_NODE_ADDRESS);
	snprintf(cmd->name, sizeof(cmd->name), "%s", name);
	if (!addresses_take(call, json_object_get(request, "addresses"), cmd)) {
		free(cmd);
		return;
	}
	ask = calloc(1, sizeof(*ask));
	if (!ask)
		abort();
	ask->cd = cd;
	ask->call = call;
	ask->cmd = cmd;
	ask->self = n->id == cd->self->id;
	snprintf(ask->address, sizeof(ask->address), "%s", n->address);
	ask->job = (struct cd_job){ .run = ask_run, .done = ask_done };
	cd_pool_submit(cd->work, &ask->job);
}
