/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The cluster's functional level in a file of its own.  A release that does not know the level cannot read this node's log, and
 * would call it damaged: the package of such a release looks here before it replaces the programs, and its clusterd before it
 * opens the state.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/host/host_int.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"
#include "common/cl_log.h"

#define FILE_NAME "level"

int cd_level_check(struct cd *cd, char **ret_error)
{
	CL_CLEANUP_FREE char *text = NULL;
	char path[CD_PATH_MAX], *end;
	unsigned long level;

	cd_path(path, sizeof(path), CD_DIR_STATE, FILE_NAME);
	if (cd_file_read(path, 16, &text, NULL) < 0)
		return 0; /* written by the next change; the log says it too, if less clearly */
	level = strtoul(text, &end, 10);
	if (end == text || (*end && *end != '\n'))
		return 0;
	cd->host->level = (uint32_t)level;
	if (core_level_unreleased(level)) {
		if (asprintf(ret_error, "functional level %lu is that of a development build: raise the cluster to level %u with the second "
					"release first", level, CORE_LEVEL_R2) < 0)
			*ret_error = NULL;
		return -EPROTONOSUPPORT;
	}
	if (level <= CORE_LEVEL)
		return 0;
	if (asprintf(ret_error, "the cluster is at functional level %lu, and this release supports "
				"up to %u: install the release that the other nodes have", level, CORE_LEVEL) < 0)
		*ret_error = NULL;
	return -EPROTONOSUPPORT;
}

void cd_level_keep(struct cd *cd)
{
	const struct core_state *st = &cd->host->replica->st;
	char path[CD_PATH_MAX], text[16];
	int len, rc;

	if (!st->applied_seq || st->level == cd->host->level)
		return;
	/* Tried once: a disk that cannot be written has its own messages. */
	cd->host->level = st->level;
	cd_path(path, sizeof(path), CD_DIR_STATE, FILE_NAME);
	len = snprintf(text, sizeof(text), "%u\n", st->level);
	rc = cd_file_write(path, 0644, text, (size_t)len);
	if (rc < 0)
		cl_warning("%s: %s; a downgrade to an incompatible release will not be detected", path, strerror(-rc));
}
