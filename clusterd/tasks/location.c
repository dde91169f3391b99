/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See location.h. */
#include "clusterd/tasks/location.h"

#include <string.h>

#include "clusterd/system/paths.h"

/* The rest of path after "directory/", or NULL. */
static const char *below(const char *path, const char *directory)
{
	size_t len = strlen(directory);

	return strncmp(path, directory, len) == 0 && path[len] == '/' ? path + len + 1 : NULL;
}

/* No component is empty, "." or ".."; one trailing slash is allowed. */
static bool plain(const char *path)
{
	do {
		size_t len = strcspn(path, "/");

		if (len <= 2 && strspn(path, ".") == len)
			return false;
		path += len + (path[len] == '/');
	} while (*path);
	return true;
}

static bool volume_parse(const char *text, struct cd_task_location *ret)
{
	size_t len = strcspn(text, "/");

	if (len >= CL_NAME_MAX || !text[len] || !plain(text + len + 1))
		return false;
	memcpy(ret->volume, text, len);
	cd_path(ret->path, sizeof(ret->path), CD_DIR_STORAGE, "%s", text);
	return cl_name_valid(ret->volume);
}

static bool outside_parse(const char *text, struct cd_task_location *ret)
{
	static const char *const roots[] = { "/mnt", "/media", "/srv", "/var/backups" };

	memcpy(ret->path, text, strlen(text) + 1);
	for (size_t i = 0; i < CL_ARRAY_LEN(roots); i++)
		if (below(text, roots[i]))
			return plain(text + strlen(roots[i]) + 1);
	return false;
}

bool cd_task_location_parse(const char *text, struct cd_task_location *ret)
{
	const char *on_volume = text[0] == '/' ? below(text, cd_path_dir(CD_DIR_STORAGE)) : text;
	size_t len;

	memset(ret, 0, sizeof(*ret));
	if (strlen(text) >= PATH_MAX - CD_PATH_MAX)
		return false;
	if (on_volume ? !volume_parse(on_volume, ret) : !outside_parse(text, ret))
		return false;
	len = strlen(ret->path) - 1;
	if (ret->path[len] == '/')
		ret->path[len] = '\0';
	while (ret->path[len] != '/')
		len--;
	memcpy(ret->parent, ret->path, len);
	return true;
}

bool cd_task_location_is_url(const char *text)
{
	for (const char *p = text; *p; p++)
		if ((unsigned char)*p <= ' ' || *p == '"' || *p == '\\')
			return false;
	return below(text, "http:/") || below(text, "https:/");
}
