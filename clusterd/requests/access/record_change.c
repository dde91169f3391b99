/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Changes an access record or a storage definition. Its secrets reach the disk before the log names
 * them. */
#include <errno.h>
#include <stdio.h>

#include "clusterd/requests/access/access_requests.h"
#include "clusterd/system/pki_gnutls.h"
#include "clusterd/system/shared_secrets.h"
#include "common/cl_cleanup.h"

struct change {
	struct cd_job job;
	struct cd *cd;
	struct cd_ipc_call *call;
	struct core_command *cmd;
	json_t *secrets, *reply;
	int rc;
	char error[FENCING_LINE_MAX];
};

struct core_command *cd_record_command(struct cd *cd, struct cd_ipc_call *call, uint8_t action,
				       uint8_t kind, const char *name)
{
	struct core_command *cmd;

	if (!cd_request_level(cd, call, CORE_LEVEL_R4, "this request needs"))
		return NULL;
	if (!name[0] || strlen(name) >= CORE_ACCESS_NAME_MAX) {
		cd_ipc_reply_error(call, EINVAL, "the name has %zu bytes; allowed are 1 to %u",
				   strlen(name), CORE_ACCESS_NAME_MAX - 1);
		return NULL;
	}
	if (!cd_request_quorate(cd, call))
		return NULL;
	cmd = cd_request_command(CORE_CMD_ACCESS);
	cmd->level = action;
	cmd->access.kind = kind;
	memcpy(cmd->access.name, name, strlen(name) + 1);
	return cmd;
}

json_t *cd_record_reply(const char *format, ...)
{
	json_t *text;
	va_list args;

	va_start(args, format);
	text = json_vsprintf(format, args);
	va_end(args);
	return json_pack("{s:b s:i s:s s:o*}", "ok", 1, "job", 0, "state", "done", "text", text);
}

static void change_free(struct change *c)
{
	json_decref(c->secrets);
	json_decref(c->reply);
	free(c->cmd);
	free(c);
}

static void committed(struct cd *cd, void *arg, int err, const struct core_answer *answer)
{
	struct change *c = arg;

	if (err)
		cd_request_answer(cd, c->call, err, answer);
	else
		cd_ipc_reply(c->call, cl_steal_ptr(c->reply));
	change_free(c);
}

static void secrets_write(struct cd_job *job)
{
	struct change *c = (struct change *)job;
	uint64_t *id = c->cmd->kind == CORE_CMD_ACCESS ? &c->cmd->access.secrets_id
						       : &c->cmd->netdef.secrets_id;

	cd_pki_random(id, sizeof(*id));
	*id = *id % CD_TARGET_SECRETS_NEW | 1;
	c->rc = cd_shared_secrets_write(*id, c->secrets, c->error);
}

static void command_send(struct cd_job *job)
{
	struct change *c = (struct change *)job;
	CL_CLEANUP_FREE struct core_command *cmd = cl_steal_ptr(c->cmd);

	if (c->rc == 0 && cd_request_quorate(c->cd, c->call)) {
		cd_host_command(c->cd, cmd, 0, committed, c);
		return;
	}
	if (c->rc < 0)
		cd_ipc_reply_error(c->call, EIO, "%s", c->error);
	change_free(c);
}

void cd_record_propose(struct cd *cd, struct cd_ipc_call *call, struct core_command *cmd,
		       json_t *secrets, json_t *reply)
{
	struct change *c = malloc(sizeof(*c));

	if (!c)
		abort();
	*c = (struct change){ .job = { .run = secrets_write, .done = command_send },
			      .cd = cd,
			      .call = call,
			      .cmd = cmd,
			      .secrets = secrets,
			      .reply = reply };
	if (secrets)
		cd_pool_submit(cd->work, &c->job);
	else
		command_send(&c->job);
}
