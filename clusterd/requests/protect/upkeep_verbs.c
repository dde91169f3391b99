/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `backup-target verify` and `copy`. */
#include "clusterd/core/protect/syntax.h"
#include "clusterd/requests/protect/protect.h"

/* NULL: the error was sent. */
static const struct core_protect *target_of(struct cd *cd, struct cd_ipc_call *call,
					    const json_t *request)
{
	if ((json_object_get(request, "vm") && !cd_request_name(call, request, "vm")) ||
	    (json_object_get(request, "job") && !cd_request_name(call, request, "job")))
		return NULL;
	return cd_protect_named(cd, call, CORE_PROTECT_TARGET, cd_field_text(request, "name"));
}

void cd_request_backup_verify(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	const struct core_protect *target = target_of(cd, call, request);
	const bool whole = !json_object_get(request, "vm");

	if (!target)
		return;
	if (core_repository_location(target->place) && whole)
		cd_protect_routine_start(cd, call, "verify", target, request);
	else if (core_repository_location(target->place))
		cd_protect_task_start(cd, call, CORE_WORK_CHECK, target->name, request);
	else if (whole)
		cd_ipc_reply_error(call, EINVAL,
				   "backup-target %s is not a repository; name the VM to verify",
				   target->name);
	else
		cd_request_backup_read(cd, call, request);
}

void cd_request_backup_copy(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	const struct core_protect *from = target_of(cd, call, request), *to;

	if (!from)
		return;
	if (!json_object_get(request, "to")) {
		cd_ipc_reply_error(call, EINVAL, "name the destination with --to TARGET");
		return;
	}
	to = cd_protect_named(cd, call, CORE_PROTECT_TARGET, cd_field_text(request, "to"));
	if (to)
		cd_protect_task_start(cd, call, CORE_WORK_COPY, from->name, request);
}
