/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See search.h. */
#include "clusterd/files/search.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define DEPTH_MAX	8u /* levels of directories below the top */
#define DIRECTORIES_MAX 10000u
#define ENTRIES_MAX	100000u

struct walk {
	const struct cd_search *search;
	size_t top_len; /* with the slash */
	unsigned entries, queued;
	bool truncated;
	struct directory {
		struct cd_location at;
		unsigned depth;
	} queue[DIRECTORIES_MAX];
};

bool cd_search_endings_valid(const char *endings)
{
	const size_t len = strlen(endings);

	return len && len < CD_SEARCH_ENDINGS_MAX && !strchr(endings, '/') && endings[0] != ',' &&
	       endings[len - 1] != ',' && !strstr(endings, ",,");
}

static bool has_ending(const char *name, const char *endings)
{
	const size_t name_len = strlen(name);

	while (*endings) {
		const size_t len = strcspn(endings, ",");

		if (len <= name_len && !strncasecmp(name + name_len - len, endings, len))
			return true;
		endings += len + (endings[len] == ',');
	}
	return false;
}

static int entry_visit(struct walk *w, const struct directory *parent, int dir,
		       const struct dirent *entry)
{
	struct directory child = { parent->at, parent->depth + 1 };
	const char *name = entry->d_name;
	unsigned type = entry->d_type;
	struct stat st;
	int len;

	if (!strcmp(name, ".") || !strcmp(name, "..") ||
	    !strncmp(name, ".holdfast", strlen(".holdfast")))
		return 0;
	if (type == DT_UNKNOWN) {
		if (fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
			return errno == ENOENT ? 0 : -errno;
		type = IFTODT(st.st_mode);
	}
	if (type != DT_DIR && (type != DT_REG || !has_ending(name, w->search->endings)))
		return 0;
	len = snprintf(child.at.path, sizeof(child.at.path), "%s%s%s", parent->at.path,
		       parent->at.path[0] ? "/" : "", name);
	if ((size_t)len >= sizeof(child.at.path) ||
	    (type == DT_DIR && (child.depth > DEPTH_MAX || w->queued == DIRECTORIES_MAX)))
		w->truncated = true;
	else if (type == DT_DIR)
		w->queue[w->queued++] = child;
	else
		return w->search->found(w->search->arg, dir, child.at.path + w->top_len);
	return 0;
}

static int directory_visit(struct walk *w, const struct directory *directory)
{
	const int fd = cd_location_open(&directory->at, false);
	DIR *dir = fd < 0 ? NULL : fdopendir(fd);
	int rc = 0;

	if (fd < 0) /* a subdirectory may have been deleted meanwhile */
		return directory->depth && (fd == -ENOENT || fd == -ENOTDIR) ? 0 : fd;
	if (!dir) {
		close(fd);
		return -ENOMEM;
	}
	while (rc == 0) {
		const struct dirent *entry;

		errno = 0;
		entry = readdir(dir);
		if (!entry) {
			rc = -errno;
			break;
		}
		rc = ++w->entries > ENTRIES_MAX ? 1 : entry_visit(w, directory, fd, entry);
	}
	closedir(dir);
	return rc;
}

int cd_search_run(const struct cd_search *search, const struct cd_location *top)
{
	struct walk *w = calloc(1, sizeof(*w));
	int rc = 0;

	if (!w)
		return -ENOMEM;
	w->search = search;
	w->top_len = top->path[0] ? strlen(top->path) + 1 : 0;
	w->queue[w->queued++].at = *top;
	for (unsigned i = 0; rc == 0 && i < w->queued; i++)
		rc = directory_visit(w, &w->queue[i]);
	rc = rc ? rc : w->truncated;
	free(w);
	return rc;
}
