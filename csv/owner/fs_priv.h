/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Shared by the fs*.c files only.
 */
#ifndef CSV_FS_PRIV_H
#define CSV_FS_PRIV_H

#include "csv/owner/fs.h"

struct csv_fs {
	int root;     /* fd of the root directory */
	int orphan;   /* fd of the hidden folder, -1 until it is needed */
	int handle_type;
	char device[128];
	struct csv_fh root_fh;
};

struct csv_fs_file {
	int direct;   /* O_RDWR | O_DIRECT */
	int buffered; /* O_RDWR */
};

/* An fd of the inode. */
int csv_fs_fd(struct csv_fs *fs, struct csv_fh fh, int flags);
/* fremovexattr() that also works on a full volume.  0 or -errno. */
int csv_fs_attribute_remove(int fd, const char *name);

#endif
