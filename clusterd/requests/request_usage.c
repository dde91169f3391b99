/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `usage` and `vm-usage`: checks the request and hands it to the usage history. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "clusterd/history/history.h"
#include "clusterd/requests/request.h"

/* False after the call was answered with an error. */
static bool name_copy(struct cd_ipc_call *call, const json_t *request, const char *key,
		      char out[CL_NAME_MAX])
{
	const char *name = cd_request_name(call, request, key);

	if (name)
		snprintf(out, CL_NAME_MAX, "%s", name);
	return name != NULL;
}

static bool subject_exists(const struct core_state *st, const struct cd_history_query *query)
{
	uint16_t index;

	if (query->node)
		return core_node_find(st, query->name) != NULL;
	return core_vm_find(st, query->name, &index) != NULL;
}

static void query_submit(struct cd *cd, struct cd_ipc_call *call, const json_t *request,
			 struct cd_history_query *query)
{
	/* The verb's row admits only known periods. */
	query->period = cd_period_find(cd_field_text(request, "period"));
	if (!query->period)
		query->period = cd_period_find("day");
	if (query->name[0] && !subject_exists(cd_state(cd), query))
		cd_ipc_reply_error(call, ENOENT, "there is no %s %s", query->node ? "node" : "VM",
				   query->name);
	else
		cd_history_ask(cd, call, query);
}

void cd_request_usage(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	struct cd_history_query query = {
		.points = true,
		.node = strcmp(cd_field_text(request, "object"), "node") == 0,
	};

	if (name_copy(call, request, "name", query.name))
		query_submit(cd, call, request, &query);
}

void cd_request_vm_usage(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	struct cd_history_query query = { 0 };

	if (json_object_get(request, "name") && !name_copy(call, request, "name", query.name))
		return;
	if (json_object_get(request, "after") && !name_copy(call, request, "after", query.after))
		return;
	query_submit(cd, call, request, &query);
}
