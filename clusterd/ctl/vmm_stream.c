/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Asks a vmm on this node for a stream of records (common/cl_backup.h): a move to another cluster. */
#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "clusterd/ctl/ctl.h"
#include "clusterd/system/paths.h"
#include "common/cl_ctl.h"

#define ASK_MS 60000

int ctl_vmm_stream(const char *vm, const char *verb, json_t *args, json_t **ret_reply, char **ret_error)
{
	struct cl_ctl_client *client = NULL;
	char path[CD_PATH_MAX];
	int pair[2], rc;

	cd_path(path, sizeof(path), CD_DIR_RUN, "vm/%s/control.sock", vm);
	rc = cl_ctl_client_connect(path, &client);
	if (rc == 0 && socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0) {
		rc = -errno;
		cl_ctl_client_free(client);
	}
	if (rc < 0) {
		json_decref(args);
		return rc;
	}
	rc = cl_ctl_client_call_fd(client, &(struct cl_ctl_call){ .verb = verb, .args = args, .fd = pair[1], .timeout_ms = ASK_MS }, ret_reply,
				   ret_error);
	cl_ctl_client_free(client);
	close(pair[1]);
	if (rc < 0)
		close(pair[0]);
	return rc < 0 ? rc : pair[0];
}
