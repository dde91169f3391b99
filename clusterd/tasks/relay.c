/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See relay.h.  Each message is a line of JSON: [timeout, request] or [-errno, reply]. */
#include "clusterd/tasks/relay.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "clusterd/system/field.h"
#include "clusterd/system/ipc_qb.h"
#include "clusterd/system/ipc_redirect.h"
#include "clusterd/tasks/scope.h"
#include "common/cl_cleanup.h"

#define CONNECT_MS    1000
#define CONNECT_TRIES 30 /* clusterd may be restarting */

static FILE *channel;

static bool message_send(int number, const json_t *object)
{
	json_auto_t *message = json_pack("[i O?]", number, object);
	CL_CLEANUP_FREE char *text = json_dumps(message, JSON_COMPACT);

	return text && dprintf(fileno(channel), "%s\n", text) > 0;
}

static bool message_receive(int *ret_number, json_t **ret_object)
{
	json_auto_t *message = json_loadf(channel, JSON_DISABLE_EOF_CHECK, NULL);

	return json_unpack(message, "[i O]", ret_number, ret_object) == 0;
}

/* The connection is kept: a replica's worker asks every second, and a new one clears 3 MiB. */
static int forward(const json_t *request, int timeout_ms, json_t **ret_reply)
{
	static struct cd_ipc_client *client;
	int rc;

	if (client && !cd_ipc_client_is_connected(client))
		cd_ipc_client_free(cl_steal_ptr(client));
	for (int tries = 1; !client && cd_ipc_client_connect(NULL, CONNECT_MS, &client) < 0;
	     tries++) {
		if (tries == CONNECT_TRIES)
			return -ETIMEDOUT;
		(void)poll(NULL, 0, CONNECT_MS);
	}
	rc = cd_ipc_client_call(client, request, timeout_ms, ret_reply);
	if (rc < 0)
		cd_ipc_client_free(cl_steal_ptr(client));
	return rc;
}

static bool serve_one(const json_t *task)
{
	json_auto_t *request = NULL, *reply = NULL;
	int timeout_ms, rc = 0;

	if (!message_receive(&timeout_ms, &request))
		return false;
	if (cd_task_scope_allows(task, request))
		rc = forward(request, timeout_ms, &reply);
	else
		reply = json_pack("{s:b s:s s:s+}", "ok", 0, "code", "EACCES", "error",
				  "the request is outside the scope of the task: ",
				  cd_field_text(request, "do"));
	return message_send(rc, reply);
}

/* A cancellation must not interrupt a message. */
static int call(const json_t *request, int timeout_ms, json_t **ret_reply)
{
	json_auto_t *reply = NULL;
	sigset_t all, before;
	int rc;

	sigfillset(&all);
	sigprocmask(SIG_BLOCK, &all, &before);
	if (!message_send(timeout_ms, request) || !message_receive(&rc, &reply))
		rc = -EPIPE;
	sigprocmask(SIG_SETMASK, &before, NULL);
	if (rc == 0)
		*ret_reply = json_incref(reply);
	return rc;
}

int cd_task_relay_start(const json_t *task)
{
	int pair[2];
	pid_t relay;

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0)
		return -errno;
	relay = fork();
	if (relay < 0)
		return -errno;
	close(pair[relay ? 1 : 0]);
	channel = fdopen(pair[relay ? 0 : 1], "r");
	if (relay) {
		cd_ipc_client_redirect(call);
		return channel ? 0 : -ENOMEM;
	}
	(void)signal(SIGINT, SIG_IGN); /* a cancelled backup still thaws the guest */
	while (channel && serve_one(task))
		continue;
	_exit(0);
}
