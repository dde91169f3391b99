/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See export_json.h. */
#include "clusterd/config/export_json.h"

#include <stdlib.h>
#include <string.h>

#include "clusterd/core/protect/export.h"

static json_t *access_json(const char *address, const char *checkpoint)
{
	const bool ipv6 = strchr(address, ':');
	char *rest;
	const long port = strtol(checkpoint + strlen(CORE_EXPORT_PREFIX), &rest, 10);

	return json_pack("{s:s s:I s:s s:o}", "state", "ready", "port", (json_int_t)port,
			 "change_id", rest + (*rest == '-'), "uri",
			 json_sprintf("nbds://" CORE_EXPORT_USER "@%s%s%s:%ld", ipv6 ? "[" : "",
				      address, ipv6 ? "]" : "", port));
}

/* The worker reports 100 % when it begins to serve. */
static json_t *running_json(const struct core_state *st, const struct core_job *task)
{
	const struct core_vm *vm = core_vm_find(st, task->name, NULL);
	const char *checkpoint = vm ? core_export_checkpoint(vm) : NULL;
	json_t *row = json_pack("{s:s s:s s:I s:s s:I}", "name", task->name, "state",
				task->cancel ? "stopping" : "starting", "task",
				(json_int_t)task->id, "node", st->nodes[task->node].name,
				"started_ms", (json_int_t)task->started_ms);

	if (checkpoint && task->progress == 100 && !task->cancel)
		json_object_update_new(row, access_json(st->nodes[task->node].address, checkpoint));
	return row;
}

json_t *cd_exports_json(const struct core_state *st)
{
	json_t *rows = json_array();

	for (const struct core_job *task = st->jobs; task < st->jobs + st->job_count; task++)
		if (task->state == CORE_JOB_RUNNING && task->work == CORE_WORK_NBD_EXPORT)
			json_array_append_new(rows, running_json(st, task));
	for (const struct core_vm *vm = st->vms; vm < st->vms + st->vm_count; vm++)
		if (core_export_checkpoint(vm) && !core_export_task(st, vm->config.name))
			json_array_append_new(rows, json_pack("{s:s s:s}", "name", vm->config.name,
							      "state", "stopping"));
	return rows;
}
