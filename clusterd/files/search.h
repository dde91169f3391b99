/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A bounded search for files by the endings of their names. */
#ifndef CD_FILES_SEARCH_H
#define CD_FILES_SEARCH_H

#include <stdbool.h>

#include "clusterd/files/location.h"

#define CD_SEARCH_ENDINGS_MAX 256u /* bytes of the list, with the NUL */

struct cd_search {
	const char *endings; /* separated by commas */
	/* `path` is relative to the top. Returns 0, 1 to end a truncated search, or -errno. */
	int (*found)(void *arg, int dir, const char *path);
	void *arg;
};

bool cd_search_endings_valid(const char *endings);
/*
 * Reports the regular files below `top`, level by level, and follows no symbolic link. Blocks.
 * Returns 0, 1 if a bound was hit, or -errno.
 */
int cd_search_run(const struct cd_search *search, const struct cd_location *top);

#endif
