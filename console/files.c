/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See files.h. */
#include "console/files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/cl_cleanup.h"
#include "common/cl_file.h"
#include "common/cl_types.h"

static const char *type_of(const char *name)
{
	static const struct {
		const char *ending, *type;
	} types[] = { { ".html", "text/html; charset=utf-8" },
		      { ".css", "text/css; charset=utf-8" },
		      { ".js", "text/javascript; charset=utf-8" },
		      { ".json", "application/json" },
		      { ".svg", "image/svg+xml" } };
	const char *ending = strrchr(name, '.');

	for (unsigned i = 0; ending && ending != name && i < CL_ARRAY_LEN(types); i++)
		if (strcmp(types[i].ending, ending) == 0)
			return types[i].type;
	return NULL;
}

static void etag_set(struct con_file *file)
{
	snprintf(file->etag, sizeof(file->etag), "\"%016llx\"", (unsigned long long)cl_hash64(0, file->data, file->len_bytes));
}

void con_file_replace(struct con_file *file, char *data, size_t len_bytes)
{
	free(file->data);
	file->data = data;
	file->len_bytes = len_bytes;
	etag_set(file);
}

static int file_read(int folder, const char *name, struct con_file *file)
{
	CL_CLEANUP_CLOSE int fd = openat(folder, name, O_RDONLY | O_CLOEXEC);
	struct stat st;
	ssize_t n;

	if (fd < 0 || fstat(fd, &st) < 0)
		return -errno;
	if (!S_ISREG(st.st_mode))
		return -EISDIR;
	if (st.st_size > (off_t)CON_FILE_MAX)
		return -EFBIG;
	file->data = malloc((size_t)st.st_size + 1);
	if (!file->data)
		return -ENOMEM;
	n = cl_read_up_to(fd, file->data, (size_t)st.st_size, 0);
	file->len_bytes = n < 0 ? 0 : (size_t)n;
	etag_set(file);
	return n < 0 ? (int)n : 0;
}

int con_file_wrap(struct con_file *file)
{
	char *text;
	int len = asprintf(&text, "export default function (require, exports, module) {%.*s\n}\n", (int)file->len_bytes, file->data);

	if (len < 0)
		return -ENOMEM;
	con_file_replace(file, text, (size_t)len);
	return 0;
}

int con_files_add(struct con_files *files, const char *folder, const char *prefix, char *error, size_t cap_bytes)
{
	DIR *dir = opendir(folder);
	struct dirent *entry;
	unsigned before = files->count;
	int rc = dir ? 0 : -errno;

	if (rc < 0)
		snprintf(error, cap_bytes, "%s: %s", folder, strerror(-rc));
	while (rc == 0 && (entry = readdir(dir))) {
		struct con_file *file = &files->list[files->count];
		const char *type = type_of(entry->d_name);

		if (!type)
			continue;
		if (files->count == CON_FILES_MAX || strlen(entry->d_name) + strlen(prefix) + 2 > sizeof(file->path)) {
			snprintf(error, cap_bytes, "%s: more than %u files, or too long a name", folder, CON_FILES_MAX);
			rc = -E2BIG;
			break;
		}
		*file = (struct con_file){ .type = type };
		snprintf(file->path, sizeof(file->path), "%s/%.100s", prefix, entry->d_name);
		rc = file_read(dirfd(dir), entry->d_name, file);
		files->count++;
		if (rc < 0)
			snprintf(error, cap_bytes, "%s/%s: %s", folder, entry->d_name, strerror(-rc));
	}
	if (dir)
		closedir(dir);
	if (rc == 0 && files->count == before) {
		snprintf(error, cap_bytes, "%s: no web pages found", folder);
		rc = -ENOENT;
	}
	return rc;
}

const struct con_file *con_file_find(const struct con_files *files, const char *path)
{
	if (strcmp(path, "/") == 0)
		path = "/index.html";
	for (unsigned i = 0; i < files->count; i++)
		if (strcmp(files->list[i].path, path) == 0)
			return &files->list[i];
	return NULL;
}
