/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See support_report.h.  RUN/reports has ID.log, then ID.tar.gz, and last of all ID.status. */
#include "clusterd/validate/support_report.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "clusterd/system/field.h"
#include "clusterd/system/paths.h"
#include "clusterd/system/pki_gnutls.h"
#include "clusterd/system/unconfined.h"
#include "common/cl_cleanup.h"
#include "common/cl_reason.h"

#define PART_BYTES  (256u << 10)
#define ID_BYTES    8u
#define ABANDONED_S 3600
#define FILES_MAX   24u /* /run is memory */

static const char script[] = "f=$1; shift; \"$@\"; echo $? > \"$f.new\"; mv \"$f.new\" \"$f\"";

static const char *file_of(const char *id, const char *ending, char out[CD_PATH_MAX])
{
	cd_path(out, CD_PATH_MAX, CD_DIR_RUN, "reports/%s%s", id, ending);
	return out;
}

/* Returns the number of the files that stay. */
static unsigned abandoned_remove(void)
{
	char path[CD_PATH_MAX];
	DIR *directory;
	unsigned count = 0;
	struct stat st;

	(void)mkdir(file_of("", "", path), 0700);
	directory = opendir(path);
	if (!directory)
		return 0;
	for (const struct dirent *entry; (entry = readdir(directory));)
		if (fstatat(dirfd(directory), entry->d_name, &st, 0) == 0 && S_ISREG(st.st_mode))
			count += time(NULL) - st.st_mtime < ABANDONED_S ||
				 unlinkat(dirfd(directory), entry->d_name, 0) < 0;
	closedir(directory);
	return count;
}

static json_t *begin(bool whole_cluster)
{
	char id[2 * ID_BYTES + 1], program[CD_PATH_MAX], archive[CD_PATH_MAX], status[CD_PATH_MAX],
		log[CD_PATH_MAX];
	const char *const argv[] = { "/bin/sh", "-c",
				     script,	"sh",
				     status,	program,
				     archive,	whole_cluster ? NULL : "this-node",
				     NULL };
	uint8_t random[ID_BYTES];
	int rc;

	if (abandoned_remove() >= FILES_MAX)
		return cl_refusal(EBUSY,
				  "too many reports wait on this node; try again in an hour");
	cd_pki_random(random, sizeof(random));
	cd_hex_encode(random, sizeof(random), id);
	cd_path_program(program, sizeof(program), "support-report");
	file_of(id, ".tar.gz", archive);
	file_of(id, ".status", status);
	rc = cd_unconfined_start(argv, "a support report", file_of(id, ".log", log));
	return rc < 0 ? cl_refusal(-rc, "the report cannot be started")
		      : json_pack("{s:b s:s s:b}", "ok", 1, "id", id, "complete", 0);
}

static json_t *part_read(const char *id, json_int_t offset)
{
	char *data = malloc(3 * PART_BYTES + 1);
	json_t *reply = NULL;
	char path[CD_PATH_MAX];
	CL_CLEANUP_CLOSE int fd = open(file_of(id, ".tar.gz", path), O_RDONLY | O_CLOEXEC);
	const ssize_t len = data && fd >= 0 ? pread(fd, data, PART_BYTES, offset) : -1;
	struct stat st;

	if (len >= 0 && fstat(fd, &st) == 0) {
		cd_hex_encode(data, (size_t)len, data + PART_BYTES);
		reply = json_pack("{s:b s:s s:b s:I s:s}", "ok", 1, "id", id, "complete",
				  offset + len >= st.st_size, "size", (json_int_t)st.st_size,
				  "data", data + PART_BYTES);
	}
	free(data);
	return reply ? reply : cl_refusal(EIO, "the report cannot be read at this offset");
}

static json_t *failure_read(const char *id)
{
	char path[CD_PATH_MAX], text[300] = "the report has failed: ";

	(void)cl_attribute_read(text + strlen(text), sizeof(text) - strlen(text), "%s",
				file_of(id, ".log", path));
	for (char *at = text; *at; at++)
		if (*at < ' ' || *at > '~')
			*at = ' ';
	return cl_refusal(EIO, text);
}

json_t *cd_support_report(const char *id, bool whole_cluster, json_int_t offset)
{
	static const char *const endings[] = { ".tar.gz", ".status", ".log" };
	char path[CD_PATH_MAX], status[16];
	uint8_t bytes[ID_BYTES];
	json_t *answer;

	if (!id[0])
		return begin(whole_cluster);
	if (cd_hex_decode(id, bytes, sizeof(bytes)) < 0 ||
	    access(file_of(id, ".log", path), F_OK) < 0)
		return cl_refusal(ENOENT, "this node has no report with that ID");
	if (cl_attribute_read(status, sizeof(status), "%s", file_of(id, ".status", path)) < 0)
		return json_pack("{s:b s:s s:b}", "ok", 1, "id", id, "complete", 0);
	answer = strcmp(status, "0\n") ? failure_read(id) : part_read(id, offset);
	for (size_t i = 0; i < 3 && !json_is_false(json_object_get(answer, "complete")); i++)
		(void)unlink(file_of(id, endings[i], path));
	return answer;
}
