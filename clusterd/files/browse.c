/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `volume-files`: one directory of a volume, sorted by name, in pages that fit into a reply. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "clusterd/files/files.h"
#include "clusterd/files/location.h"
#include "clusterd/host/host.h"
#include "clusterd/access/access.h"
#include "clusterd/system/field.h"

#define PAGE_FILES 2000u

struct listing {
	struct cd_job job;
	struct cd_ipc_call *call;
	struct cd_location at;
	char after[NAME_MAX + 1];
	json_t *users, *files;
	bool more;
	int rc;
};

static int entry_add(struct listing *l, int dir, const char *name)
{
	char path[CORE_PATH_MAX + NAME_MAX + 2];
	struct stat st;
	json_t *text;

	snprintf(path, sizeof(path), "%s%s%s", l->at.path, l->at.path[0] ? "/" : "", name);
	if (strcmp(name, l->after) <= 0 || strcmp(name, ".") == 0 || strcmp(name, "..") == 0 ||
	    strcmp(path, ".holdfast") == 0)
		return 0;
	l->more = json_array_size(l->files) == PAGE_FILES;
	if (l->more)
		return 0;
	if (fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
		return errno == ENOENT ? 0 : -errno;
	text = json_string(name);
	json_array_append_new(l->files, json_pack("{s:o s:b s:I s:I s:O?}", "name",
						  text ? text : json_string("(name is not UTF-8)"),
						  "directory", S_ISDIR(st.st_mode), "size",
						  (json_int_t)st.st_size, "modified_ms",
						  (json_int_t)st.st_mtime * 1000, "vm",
						  cd_location_user(l->users, path)));
	return 0;
}

static void listing_run(struct cd_job *job)
{
	struct listing *l = (struct listing *)job;
	struct dirent **entries = NULL;
	int dir = cd_location_open(&l->at, false), count;

	if (dir < 0) {
		l->rc = dir;
		return;
	}
	count = scandirat(dir, ".", &entries, NULL, alphasort);
	l->rc = count < 0 ? -errno : 0;
	for (int i = 0; i < count; i++) {
		if (l->rc == 0)
			l->rc = entry_add(l, dir, entries[i]->d_name);
		free(entries[i]);
	}
	free(entries);
	close(dir);
}

static void listing_done(struct cd_job *job)
{
	struct listing *l = (struct listing *)job;

	if (l->rc < 0)
		cd_location_reply_error(l->call, &l->at, l->rc);
	else
		cd_ipc_reply(l->call, json_pack("{s:b s:O s:b}", "ok", 1, "files", l->files, "more",
						l->more));
	json_decref(l->files);
	json_decref(l->users);
	free(l);
}

void cd_request_volume_files(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	struct cd_location at;
	struct listing *l;

	if (cd_access_restricted()) {
		cd_ipc_reply_error(call, EACCES, "browsing a volume requires the admin role");
		return;
	}
	if (!cd_location_read(cd_state(cd), call, request, &at))
		return;
	l = malloc(sizeof(*l));
	if (!l)
		abort();
	*l = (struct listing){ .call = call, .at = at, .files = json_array() };
	l->users = cd_location_users(cd_state(cd), at.volume);
	snprintf(l->after, sizeof(l->after), "%s", cd_field_text(request, "after"));
	/* A volume that hangs occupies one worker. */
	l->job = (struct cd_job){ .run = listing_run,
				  .done = listing_done,
				  .key = cd_pool_key("files", at.volume) };
	cd_pool_submit(cd->work, &l->job);
}
