/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Replaces clusterctl's IPC client.  Each request is appended to $MOCK_CLUSTERD/requests, and is
 * answered with $MOCK_CLUSTERD/VERB.json, or with success if there is no such file.
 */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "clusterd/system/ipc_qb.h"
#include "clusterd/system/ipc_redirect.h"

struct cd_ipc_client {
	const char *directory;
};

int cd_ipc_client_connect(const char *service, int timeout_ms, struct cd_ipc_client **ret_client)
{
	static struct cd_ipc_client client;

	client.directory = getenv("MOCK_CLUSTERD");
	if (!client.directory)
		return -ENOENT;
	*ret_client = &client;
	return 0;
}

void cd_ipc_client_free(struct cd_ipc_client *client)
{
}

int cd_ipc_client_call(struct cd_ipc_client *client, const json_t *request, int timeout_ms,
		       json_t **ret_reply)
{
	char path[PATH_MAX];
	FILE *log;

	(void)snprintf(path, sizeof(path), "%s/requests", client->directory);
	log = fopen(path, "ae");
	if (!log || json_dumpf(request, log, JSON_COMPACT) < 0 || fputc('\n', log) < 0 ||
	    fclose(log))
		abort();
	(void)snprintf(path, sizeof(path), "%s/%s.json", client->directory,
		       json_string_value(json_object_get(request, "do")));
	*ret_reply = json_load_file(path, 0, NULL);
	if (!*ret_reply)
		*ret_reply = json_pack("{s:b}", "ok", 1);
	return 0;
}

/* Only a task worker redirects its requests. */
void cd_ipc_client_redirect(cd_ipc_transport transport)
{
	abort();
}

bool cd_ipc_client_is_connected(struct cd_ipc_client *client)
{
	return true;
}
