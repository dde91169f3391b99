/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A path on a volume that a request names. Resolving the path never follows a symbolic link. */
#ifndef CD_LOCATION_H
#define CD_LOCATION_H

#include "clusterd/core/core.h"
#include "clusterd/system/ipc_qb.h"

struct cd_location {
	char volume[CL_NAME_MAX];
	char path[CORE_PATH_MAX]; /* "": the volume's root */
};

/* Reads the members `volume` and `path`. False: the error was sent. */
bool cd_location_read(const struct core_state *st, struct cd_ipc_call *call, const json_t *request,
		      struct cd_location *ret_location);
/* A new object that maps the path of each disk, kernel and initrd on the volume to its VM. */
json_t *cd_location_users(const struct core_state *st, const char *volume);
/* The name of the VM that uses the file, also as an overlay of a disk; borrowed, or NULL. */
json_t *cd_location_user(const json_t *users, const char *path);
/* Opens a directory, optionally creating it and its parents durably. Blocks. fd or -errno. */
int cd_location_open(const struct cd_location *directory, bool create);
/* The same for the directory that contains `file`. *ret_name points into file->path. */
int cd_location_open_parent(const struct cd_location *file, bool create, const char **ret_name);
void cd_location_reply_error(struct cd_ipc_call *call, const struct cd_location *at, int rc);

#endif
