/* SPDX-License-Identifier: GPL-2.0-or-later */
/* multipathd's drop-in; see multipath.h. */
#include "clusterd/system/multipath.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clusterd/core/objects.h"
#include "clusterd/system/exec.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"
#include "common/cl_types.h"

#define LINE_BYTES 80u /* for an id of 64 digits */
#define TEXT_MAX  (256u + CORE_VOLUMES_MAX * LINE_BYTES)
#define RELOAD_MS 20000

/* scsi_id's names: the designator's type, then its value.  An id of another kind has none that is certain. */
static char prefix_of(const char *id)
{
	return strncmp(id, "naa.", 4) == 0 ? '3' : strncmp(id, "eui.", 4) == 0 ? '2' : 0;
}

static void compose(const char *const ids[], unsigned n, char out[TEXT_MAX])
{
	size_t len = (size_t)snprintf(out, TEXT_MAX, "# Written by Holdfast's clusterd; changes are overwritten.\n"
						     "# Holdfast manages the paths to its LUNs itself.\nblacklist {\n");

	assert(n <= CORE_VOLUMES_MAX);
	for (unsigned i = 0; i < n; i++)
		if (prefix_of(ids[i]))
			len += (size_t)snprintf(out + len, TEXT_MAX - len, "\twwid \"%c%.64s\"\n", prefix_of(ids[i]),
						ids[i] + 4);
	snprintf(out + len, TEXT_MAX - len, "}\n");
}

enum cd_multipath cd_multipath_look(const char *const ids[], unsigned n)
{
	CL_CLEANUP_FREE char *there = NULL;
	char path[CD_PATH_MAX], want[TEXT_MAX];

	if (access(cd_path_dir(CD_DIR_MULTIPATH), F_OK) < 0)
		return CD_MULTIPATH_NONE;
	cd_path(path, sizeof(path), CD_DIR_MULTIPATH, CD_MULTIPATH_FILE);
	if (cd_file_read(path, TEXT_MAX, &there, NULL) < 0)
		return access(path, F_OK) < 0 ? CD_MULTIPATH_MISSING : CD_MULTIPATH_OTHER;
	compose(ids, n, want);
	if (strcmp(there, want) != 0)
		return CD_MULTIPATH_OTHER;
	for (unsigned i = 0; i < n; i++)
		if (!prefix_of(ids[i]))
			return CD_MULTIPATH_PARTIAL;
	return CD_MULTIPATH_RIGHT;
}

bool cd_multipath_lists(const char *id)
{
	CL_CLEANUP_FREE char *there = NULL;
	char path[CD_PATH_MAX], wwid[80];

	if (!prefix_of(id))
		return false;
	snprintf(wwid, sizeof(wwid), "\"%c%.64s\"", prefix_of(id), id + 4);
	cd_path(path, sizeof(path), CD_DIR_MULTIPATH, CD_MULTIPATH_FILE);
	return cd_file_read(path, TEXT_MAX, &there, NULL) >= 0 && strstr(there, wwid);
}

int cd_multipath_write(const char *const ids[], unsigned n)
{
	const char *const argv[] = { "multipathd", "reconfigure", NULL };
	char path[CD_PATH_MAX], want[TEXT_MAX], out[256];
	int rc;

	cd_path(path, sizeof(path), CD_DIR_MULTIPATH, CD_MULTIPATH_FILE);
	compose(ids, n, want);
	rc = cd_file_write(path, 0644, want, strlen(want));
	if (rc == 0)
		(void)cd_exec_run(argv, RELOAD_MS, out, sizeof(out)); /* one that does not run reads it when it starts */
	return rc;
}

const char *cd_multipath_name(enum cd_multipath state)
{
	static const char *const names[] = { "none", "right", "missing", "other", "partial" };

	return (unsigned)state < CL_ARRAY_LEN(names) ? names[state] : "?";
}
