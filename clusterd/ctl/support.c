/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `report`: support-report (conf/) in the place of this program; it needs no clusterd.  With --node, it fetches that node's part. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clusterd/ctl/ctl.h"
#include "clusterd/system/field.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"

#define PART_MS 60000
#define POLL_MS 500

static int part_append(const struct ctl *ctl, int fd, const char *file, const char *hex)
{
	const size_t len = strlen(hex) / 2;
	CL_CLEANUP_FREE uint8_t *data = malloc(len + 1);
	const int rc = !data ? -ENOMEM : cd_hex_decode(hex, data, len) < 0 ? -EBADMSG : cd_write_all(fd, data, len);

	return rc < 0 ? ctl_error(ctl, CTL_FAILED, "EIO", "%s: %s", file, strerror(-rc)) : CTL_OK;
}

static int parts_fetch(struct ctl *ctl, int fd, const char *file)
{
	const long end_ms = ctl_now_ms() + ctl->timeout_s * 1000;
	json_auto_t *reply = NULL;
	int rc = CTL_OK;

	while (rc == CTL_OK && !ctl_flag(reply, "complete")) {
		json_t *request = json_pack("{s:s s:s s:s s:I}", "do", "support-report", "name", ctl->nodes[0], "id", ctl_text(reply, "id"), "offset",
					    (json_int_t)lseek(fd, 0, SEEK_CUR));

		if (reply && !ctl_text(reply, "data")[0])
			poll(NULL, 0, POLL_MS);
		json_decref(reply);
		reply = NULL;
		rc = ctl_call(ctl, request, PART_MS, &reply);
		if (rc == CTL_OK)
			rc = part_append(ctl, fd, file, ctl_text(reply, "data"));
		if (rc == CTL_OK && !json_object_get(reply, "data") && ctl_now_ms() > end_ms)
			rc = ctl_error(ctl, CTL_TIMEOUT, "ETIMEDOUT", "node %s has not finished its report after %ld s", ctl->nodes[0], ctl->timeout_s);
	}
	return rc;
}

static int node_fetch(struct ctl *ctl)
{
	CL_CLEANUP_CLOSE int fd = -1;
	char standard[CL_NAME_MAX + 32];
	const char *file = ctl->to ? ctl->to : standard;
	int rc;

	if (ctl->n_nodes > 1 || !cl_name_valid(ctl->nodes[0]))
		return ctl_usage_error(ctl, "--node: expected the name of one node");
	snprintf(standard, sizeof(standard), "holdfast-%s.tar.gz", ctl->nodes[0]);
	fd = open(file, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0)
		return ctl_error(ctl, CTL_FAILED, "EIO", "%s: %s", file, strerror(errno));
	rc = parts_fetch(ctl, fd, file);
	if (rc != CTL_OK)
		unlink(file);
	else if (ctl->json)
		return ctl_json(json_pack("{s:b s:s*}", "ok", 1, "file", file));
	else
		puts(file);
	return rc;
}

int ctl_support_report(struct ctl *ctl)
{
	char program[CD_PATH_MAX];

	if (ctl->n_nodes)
		return node_fetch(ctl);
	cd_path_program(program, sizeof(program), "support-report");
	execl(program, program, ctl->to, (char *)NULL);
	return ctl_error(ctl, CTL_FAILED, "ENOENT", "%s: %s", program, strerror(errno));
}
