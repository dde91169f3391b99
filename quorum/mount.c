/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks the mount options of a witness share.
 *
 * A client that holds an SMB lease or an NFS delegation when it dies blocks the survivor's open()
 * until the server revokes it: 35 s on SMB (MS-SMB2 3.3.6.1), one lease time on NFS.  Linux asks
 * for an SMB lease even with O_DIRECT, and can decline a delegation only from NFS 4.1 on (RFC 8881
 * 18.16.3).
 */
#include <errno.h>
#include <limits.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "quorum/quorum.h"

static bool contains(const char *mount_point, const char *directory)
{
	size_t len = strlen(mount_point);

	return strncmp(mount_point, directory, len) == 0 &&
	       (len == 1 || directory[len] == '/' || directory[len] == '\0');
}

static const char *problem_of(const struct mntent *mount)
{
	const char *type = mount->mnt_type;

	if ((strcmp(type, "cifs") == 0 || strcmp(type, "smb3") == 0) &&
	    !hasmntopt(mount, "nolease"))
		return "the SMB share is mounted without the option nolease, so a node that dies "
		       "can block the witness for 35 s; unmount it, and mount it with nolease";
	if (strncmp(type, "nfs", 3) == 0 && hasmntopt(mount, "vers=4.0"))
		return "the share is mounted with NFS 4.0, so a node that dies can block the "
		       "witness for 90 s; unmount it, and mount it with vers=3, or 4.1 or later";
	return NULL;
}

int qrm_mount_check(const char *table, const char *directory, const char **ret_problem)
{
	char real[PATH_MAX], line[2 * PATH_MAX];
	struct mntent mount;
	bool found = false;
	FILE *file;

	*ret_problem = NULL;
	if (!realpath(directory, real))
		return -errno;
	file = setmntent(table, "re");
	if (!file)
		return -errno;
	for (size_t longest = 0; getmntent_r(file, &mount, line, sizeof(line));) {
		/* Of several mounts on one directory, the last one is visible. */
		if (!contains(mount.mnt_dir, real) || strlen(mount.mnt_dir) < longest)
			continue;
		longest = strlen(mount.mnt_dir);
		found = true;
		*ret_problem = problem_of(&mount);
	}
	endmntent(file);
	return found ? 0 : -ENOENT;
}
