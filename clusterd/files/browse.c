/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `volume-files`: one directory of a volume, sorted by name, in pages that fit into a reply; or the
 * files of a tree that have certain endings.
 */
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
#include "clusterd/files/search.h"
#include "clusterd/host/host.h"
#include "clusterd/access/access.h"
#include "clusterd/system/field.h"

#define PAGE_FILES 2000u

struct listing {
	struct cd_job job;
	struct cd_ipc_call *call;
	struct cd_location at;
	char after[NAME_MAX + 1], find[CD_SEARCH_ENDINGS_MAX];
	json_t *users, *files;
	bool more, truncated;
	int rc;
};

/* `name` is relative to the listed directory, and `dir` is its parent. */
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
	if (fstatat(dir, basename(name), &st, AT_SYMLINK_NOFOLLOW) < 0)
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

/* Keeps the list sorted. */
static int match_add(void *arg, int dir, const char *path)
{
	struct listing *l = arg;
	const size_t last = json_array_size(l->files);
	const int rc = entry_add(l, dir, path);
	size_t i = last;

	if (json_array_size(l->files) == last)
		return rc < 0 ? rc : l->more;
	while (i && strcmp(cd_field_text(json_array_get(l->files, i - 1), "name"), path) > 0)
		i--;
	json_array_insert(l->files, i, json_array_get(l->files, last));
	json_array_remove(l->files, last + 1);
	return 0;
}

static void search_run(struct cd_job *job)
{
	struct listing *l = (struct listing *)job;

	l->rc = cd_search_run(&(struct cd_search){ l->find, match_add, l }, &l->at);
	l->truncated = l->rc > 0;
	l->more = false;
}

static void listing_done(struct cd_job *job)
{
	struct listing *l = (struct listing *)job;

	if (l->rc < 0)
		cd_location_reply_error(l->call, &l->at, l->rc);
	else
		cd_ipc_reply(l->call, json_pack("{s:b s:O s:b s:b}", "ok", 1, "files", l->files,
						"more", l->more, "truncated", l->truncated));
	json_decref(l->files);
	json_decref(l->users);
	free(l);
}

void cd_request_volume_files(struct cd *cd, struct cd_ipc_call *call, const json_t *request)
{
	const char *find = json_string_value(json_object_get(request, "find"));
	struct cd_location at;
	struct listing *l;

	if (cd_access_restricted()) {
		cd_ipc_reply_error(call, EACCES, "browsing a volume requires the admin role");
		return;
	}
	if (find && !cd_search_endings_valid(find)) {
		cd_ipc_reply_error(
			call, EINVAL,
			"find '%.80s': expected file name endings, separated by commas, as "
			".iso,.img; at most %u bytes",
			find, CD_SEARCH_ENDINGS_MAX - 1);
		return;
	}
	if (find && json_object_get(request, "after")) {
		cd_ipc_reply_error(call, EINVAL, "find and after exclude each other");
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
	snprintf(l->find, sizeof(l->find), "%s", find ? find : "");
	/* A volume that hangs occupies one worker. */
	l->job = (struct cd_job){ .run = find ? search_run : listing_run,
				  .done = listing_done,
				  .key = cd_pool_key("files", at.volume) };
	cd_pool_submit(cd->work, &l->job);
}
