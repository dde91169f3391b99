/* SPDX-License-Identifier: GPL-2.0-or-later */
/* An operator's command on this node; see operator_run.h. */
#include "clusterd/validate/operator_run.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clusterd/system/paths.h"
#include "clusterd/system/unconfined.h"
#include "common/cl_cleanup.h"
#include "common/cl_log.h"
#include "common/cl_types.h"

/* The status is there last, and whole: $1 is the command, $2 its file. */
static const char script[] = "sh -c \"$1\"; echo $? > \"$2.new\"; mv \"$2.new\" \"$2\"";

static json_t *refuse(const char *error)
{
	return json_pack("{s:b s:s}", "ok", 0, "error", error);
}

/* The end of the file as text that JSON can have. */
static json_t *output_read(const char *path)
{
	char text[CD_RUN_OUTPUT_MAX + 1];
	FILE *file = fopen(path, "re");
	size_t len = 0;

	if (file) {
		if (fseek(file, -(long)CD_RUN_OUTPUT_MAX, SEEK_END) < 0)
			rewind(file);
		len = fread(text, 1, CD_RUN_OUTPUT_MAX, file);
		fclose(file);
	}
	for (size_t i = 0; i < len; i++)
		if (((unsigned char)text[i] < ' ' && text[i] != '\n' && text[i] != '\t') || (unsigned char)text[i] > '~')
			text[i] = '?';
	text[len] = '\0';
	return json_string(text);
}

json_t *cd_operator_run(const char *id, const char *command, bool may_run)
{
	char log[CD_PATH_MAX], status[CD_PATH_MAX], error[160];
	CL_CLEANUP_FREE char *text = NULL;
	int rc;

	if (!cl_name_valid(id))
		return refuse("invalid command id");
	cd_path(log, sizeof(log), CD_DIR_RUN, "run-%s.log", id);
	cd_path(status, sizeof(status), CD_DIR_RUN, "run-%s.status", id);
	if (access(log, F_OK) < 0) {
		if (!command)
			return json_pack("{s:b s:s}", "ok", 1, "state", "none");
		if (!may_run)
			return refuse("commands run only on a node that is paused and has no VM and no volume");
		cl_notice("running an operator's command on this node: %.400s", command);
		rc = cd_unconfined_start((const char *[]){ "/bin/sh", "-c", script, "sh", command, status, NULL }, "an operator's command", log);
		if (rc < 0) {
			unlink(log);
			snprintf(error, sizeof(error), "the command cannot be started: %s", strerror(-rc));
			return refuse(error);
		}
	}
	if (cd_file_read(status, 16, &text, NULL) < 0)
		return json_pack("{s:b s:s s:o}", "ok", 1, "state", "running", "output", output_read(log));
	return json_pack("{s:b s:s s:i s:o s:b}", "ok", 1, "state", "ended", "exit", atoi(text), "output", output_read(log), "reboot",
			 access("/run/reboot-required", F_OK) == 0 || access("/var/run/reboot-required", F_OK) == 0);
}
