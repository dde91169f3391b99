/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What an operator asks of the drill. */
#include "clusterd/requests/request_drill.h"

#include <errno.h>
#include <string.h>

#include "clusterd/balance/others.h"
#include "clusterd/drill/drill.h"
#include "clusterd/system/node_file.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"
#include "common/cl_time.h"

#define INVENTORY_MS  20000u
#define REPORT_FORMAT 1

static bool flag(const json_t *request, const char *key)
{
	return json_is_true(json_object_get(request, key));
}

/* With the request's options; free() it.  NULL: the client has its error. */
static struct core_command *command_read(struct cd *cd, struct cd_ipc_call *call,
					 const json_t *request, enum core_drill_action action)
{
	CL_CLEANUP_FREE struct core_command *cmd = cd_drill_command(cd, action);
	char error[CORE_TEXT_MAX];
	int rc;

	if (!cd_request_level(cd, call, CORE_LEVEL_R5, "a drill needs"))
		return NULL;
	rc = cd_drill_options_read(cd_state(cd), request, &cmd->drill.options, error,
				   sizeof(error));
	if (rc == 0)
		return cl_steal_ptr(cmd);
	cd_ipc_reply_error(call, -rc, "%s", error);
	return NULL;
}

struct start {
	struct cd_job job;
	struct cd *cd;
	struct cd_ipc_call *call;
	struct core_command *cmd;
	bool plan;
	char volumes[CORE_VOLUMES_MAX]
		    [CL_NAME_MAX]; /* by index: those that are searched for files */
};

static void start_run(struct cd_job *job)
{
	struct start *start = (struct start *)job;

	for (unsigned i = 0; i < CORE_VOLUMES_MAX; i++)
		if (start->volumes[i][0] &&
		    cd_drill_directory_is_occupied(cd_volume_open(start->volumes[i])))
			start->cmd->drill.options.occupied[i / 8] |= (uint8_t)(1u << i % 8);
}

static void start_done(struct cd_job *job)
{
	struct start *start = (struct start *)job;

	if (start->plan)
		cd_ipc_reply(start->call,
			     cd_drill_plan(cd_state(start->cd), &start->cmd->drill.options));
	else
		cd_request_propose(start->cd, start->call, start->cmd);
	free(start->cmd);
	free(start);
}

void cd_request_drill_run(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	struct core_command *cmd = command_read(cd, call, request, CORE_DRILL_START);
	const struct core_state *st = cd_state(cd);
	struct start *start;

	if (!cmd)
		return;
	start = calloc(1, sizeof(*start));
	if (!start)
		abort();
	start->job = (struct cd_job){ .run = start_run, .done = start_done };
	start->cd = cd;
	start->call = call;
	start->cmd = cmd;
	start->plan = flag(request, "plan");
	cmd->force = flag(request, "disruptive");
	for (unsigned i = 0; cmd->drill.options.steps & ~CORE_DRILL_SAFE && i < st->volume_count;
	     i++)
		if (st->volumes[i].state != CORE_VOLUME_UNUSED && !st->volumes[i].raw)
			memcpy(start->volumes[i], st->volumes[i].name, CL_NAME_MAX);
	cd_pool_submit(cd->work, &start->job);
}

void cd_request_drill_schedule(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	CL_CLEANUP_FREE struct core_command *cmd =
		command_read(cd, call, request, CORE_DRILL_SCHEDULE);
	const char *when = cd_field_text(request, "schedule");

	if (!cmd)
		return;
	if (!when[0] || strlen(when) >= CORE_DRILL_SCHEDULE_MAX) {
		cd_ipc_reply_error(call, EINVAL,
				   "schedule: expected [DAYS] HH:MM[,HH:MM]..., every TIME, or "
				   "manual, in at most 95 bytes");
		return;
	}
	if (strcmp(when, "manual") != 0)
		memcpy(cmd->text, when, strlen(when) + 1);
	cd_request_propose(cd, call, cmd);
}

void cd_request_drill_continue(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	CL_CLEANUP_FREE struct core_command *cmd =
		command_read(cd, call, request, CORE_DRILL_ANSWER);

	if (!cmd)
		return;
	cmd->force = flag(request, "skip");
	cd_request_propose(cd, call, cmd);
}

void cd_request_drill_cancel(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	const struct core_drill *d = &cd_state(cd)->drill;
	json_auto_t *cancel = json_pack("{s:I}", "id", (json_int_t)d->task);

	if (d->state != CORE_DRILL_RUNNING)
		cd_ipc_reply_error(call, CL_REASON_WRONG_STATE, "no drill is running");
	else if (d->cancel)
		cd_ipc_reply_error(call, CL_REASON_ALREADY_DONE,
				   "the drill is ending; `task cancel %llu` interrupts it at once",
				   (unsigned long long)d->task);
	else
		cd_request_task_cancel(cd, call, cancel);
}

void cd_request_drill_show(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	json_t *reply = cd_drill_results(cd_state(cd));

	json_object_set_new(reply, "ok", json_true());
	cd_ipc_reply(call, reply);
}

struct report {
	struct cd_job job;
	struct cd *cd;
	struct cd_ipc_call *call;
	struct cd_others *others;
	bool anonymous;
	json_t *luns, *hardware, *silent;
};

static void report_run(struct cd_job *job)
{
	struct report *r = (struct report *)job;

	json_array_append_new(r->hardware, cd_inventory_read("", r->cd->self->name, r->luns));
	cd_others_read(r->others, INVENTORY_MS, r->hardware, r->silent);
}

static json_t *report_new(const struct report *r)
{
	const struct core_state *st = cd_state(r->cd);
	json_auto_t *report = cd_drill_results(st);
	json_t *hardware = json_array(), *node;

	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		for (size_t i = 0; (node = json_array_get(r->hardware, i)); i++)
			if (core_nodes_in(st) & CORE_NODE_BIT(id) &&
			    !strcmp(cd_field_text(node, "node"), st->nodes[id].name)) {
				json_object_set_new(node, "version",
						    json_string(st->nodes[id].version));
				json_array_append(hardware, node);
			}
	json_object_update_new(report, json_pack("{s:i s:s s:I s:o s:O}", "format", REPORT_FORMAT,
						 "cluster", st->name, "ts_ms",
						 (json_int_t)cl_clock_ms(CLOCK_REALTIME),
						 "hardware", hardware, "silent", r->silent));
	return r->anonymous ? cd_drill_report_anonymous(report) : json_incref(report);
}

static void report_done(struct cd_job *job)
{
	struct report *r = (struct report *)job;
	json_t *report = report_new(r);
	CL_CLEANUP_FREE char *html = NULL;
	size_t len;
	FILE *out = open_memstream(&html, &len);

	if (!out)
		abort();
	cd_drill_page_write(out, report);
	if (fclose(out))
		abort();
	cd_ipc_reply(r->call, json_pack("{s:b s:o s:s}", "ok", 1, "report", report, "html", html));
	cd_others_free(r->others);
	json_decref(r->luns);
	json_decref(r->hardware);
	json_decref(r->silent);
	free(r);
}

void cd_request_drill_report(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	struct report *r = malloc(sizeof(*r));

	if (!r)
		abort();
	*r = (struct report){ .job = { .run = report_run, .done = report_done },
			      .cd = cd,
			      .call = call,
			      .others = cd_others_new(cd, core_nodes_in(cd_state(cd)), "inventory"),
			      .anonymous = flag(request, "anonymous"),
			      .luns = cd_inventory_luns(cd_state(cd)),
			      .hardware = json_array(),
			      .silent = json_object() };
	cd_pool_submit(cd->work, &r->job);
}
