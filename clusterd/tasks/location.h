/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Where a task may read its source and write its result. */
#ifndef CD_TASK_LOCATION_H
#define CD_TASK_LOCATION_H

#include <limits.h>
#include <stdbool.h>

#include "common/cl_types.h"

#define CD_LOCATION_ALLOWED "VOLUME/PATH, or a path below /mnt, /media, /srv or /var/backups"

struct cd_task_location {
	char volume[CL_NAME_MAX]; /* "": outside the volumes */
	char path[PATH_MAX];
	char parent[PATH_MAX];
};

/* Checks only the text.  False: not one of CD_LOCATION_ALLOWED. */
bool cd_task_location_parse(const char *text, struct cd_task_location *ret);
/* An http or https URL that needs no quoting in a curl configuration. */
bool cd_task_location_is_url(const char *text);

#endif
