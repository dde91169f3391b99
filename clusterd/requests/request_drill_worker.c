/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the drill's worker and agents ask of clusterd.  Only root can send these requests. */
#include <errno.h>
#include <string.h>

#include "clusterd/admission/join.h"
#include "clusterd/admission/secrets.h"
#include "clusterd/drill/drill.h"
#include "clusterd/requests/protect/protect.h"
#include "clusterd/requests/request_drill.h"
#include "clusterd/system/node_file.h"
#include "common/cl_cleanup.h"

void cd_request_drill_state(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	cd_ipc_reply(call, cd_drill_state(cd_state(cd), (uint8_t)cd->self->id,
					  json_is_true(json_object_get(request, "brief"))));
}

/* The result is in every node's state and in reports, so it is one line of ASCII. */
static void line_copy(char *out, size_t cap_bytes, const char *text)
{
	(void)snprintf(out, cap_bytes, "%s", text);
	for (; *out; out++)
		if (*out < ' ' || *out > '~')
			*out = '?';
}

void cd_request_drill_act(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	CL_CLEANUP_FREE struct core_command *cmd = cd_drill_command(
		cd, cd_choice_index(CORE_DRILL_WORKER_ACTIONS, cd_field_text(request, "action")));
	struct core_drill_item *item = &cmd->drill.item;

	if (!cd_request_level(cd, call, CORE_LEVEL_R5, "a drill needs"))
		return;
	if (cd_field_count(request, "step") >= CORE_DRILL_STEPS ||
	    cd_field_count(request, "finding") >= CORE_FINDINGS) {
		cd_ipc_reply_error(call, EINVAL, "the step or the finding is unknown");
		return;
	}
	cmd->generation = cd_field_count(request, "task");
	cmd->delta_ms = (uint32_t)cd_field_count(request, "hold_ms");
	item->step = (uint8_t)cd_field_count(request, "step");
	item->finding = (uint8_t)cd_field_count(request, "finding");
	for (unsigned i = 0; i < CORE_FIGURES; i++)
		item->figures[i] = (uint32_t)json_integer_value(
			json_array_get(json_object_get(request, "figures"), i));
	line_copy(cmd->name, sizeof(cmd->name), cd_field_text(request, "name"));
	line_copy(item->node, sizeof(item->node), cd_field_text(request, "node"));
	line_copy(item->subject, sizeof(item->subject), cd_field_text(request, "subject"));
	line_copy(item->text, sizeof(item->text), cd_field_text(request, "text"));
	cd_request_propose(cd, call, cmd);
}

/* NULL: the client has its error. */
static const struct core_node *node_named(struct cd *cd, struct cd_ipc_call *call,
					  const json_t *request)
{
	const struct core_node *n = core_node_find(cd_state(cd), cd_field_text(request, "name"));

	if (!n)
		cd_ipc_reply_error(call, ENOENT, "node %.64s does not exist",
				   cd_field_text(request, "name"));
	return n;
}

void cd_request_drill_journal(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	const struct core_node *n = node_named(cd, call, request);

	if (n)
		cd_request_ask(cd, call, n,
			       json_pack("{s:i s:s}", "version", CD_JOIN_VERSION, "ask", "drill"));
}

void cd_request_drill_check(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	const struct core_node *n = node_named(cd, call, request);

	if (n)
		cd_request_ask(cd, call, n,
			       json_pack("{s:i s:s s:o*}", "version", CD_JOIN_VERSION, "ask",
					 "drill-check", "disks",
					 json_deep_copy(json_object_get(request, "disks"))));
}

struct switching {
	struct cd_job job;
	struct cd_ipc_call *call;
	struct cd_power *power;
	uint8_t node;
	bool on;
	struct fencing_result result;
};

static void switching_run(struct cd_job *job)
{
	struct switching *s = (struct switching *)job;
	const struct cd_power *power = s->power;

	for (unsigned i = 0; i < power->n; i++) /* the agent's failure names what is missing */
		(void)cd_secrets_ensure(&power->configs[i], power->addresses, s->result.evidence);
	(s->on ? fencing_on : fencing_off)(&power->way, power->devices, power->n,
					   power->names[s->node], &s->result);
}

static void switching_done(struct cd_job *job)
{
	struct switching *s = (struct switching *)job;

	if (s->result.outcome == CL_DONE)
		cd_ipc_reply(s->call, json_pack("{s:b}", "ok", 1));
	else
		cd_ipc_reply_error(s->call, EIO, "%s", s->result.evidence);
	cd_power_free(s->power);
	free(s);
}

/* To the cluster this is a power failure: what the device says is no proof. */
void cd_request_drill_power(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	const struct core_node *n = node_named(cd, call, request);
	const bool on = json_is_true(json_object_get(request, "on"));
	struct switching *s;

	if (!n || (!on && !cd_request_quorate(cd, call)))
		return;
	if (!on && !core_drill_may_power_off(cd_state(cd), n->id)) {
		cd_ipc_reply_error(call, CL_REASON_WRONG_STATE,
				   "no drill has an order to power node %s off", n->name);
		return;
	}
	s = calloc(1, sizeof(*s));
	if (!s)
		abort();
	s->job = (struct cd_job){ .run = switching_run, .done = switching_done };
	s->call = call;
	s->power = cd_power_copy(cd_state(cd), (uint8_t)cd->self->id, CORE_NODE_BIT(n->id));
	s->node = n->id;
	s->on = on;
	cd_pool_submit(cd->work, &s->job);
}
