/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Creates a file on a volume so that a repeated effect can tell it from anybody else's file.
 *
 * The file is filled under a temporary name, stamped, and renamed without replacing anything.  The
 * stamp is a hash of the VM, the path and the operation.  It is stored in the nanoseconds of the
 * access time, which a volume never updates by itself.
 *
 * Paths are relative to the volume.  All calls block.
 */
#ifndef CD_NEW_FILE_H
#define CD_NEW_FILE_H

#include "clusterd/effects/effect.h"

#define CD_NEW_FILE_TEMP_MAX (CORE_PATH_MAX + 32)

/*
 * 0: this operation created the file and no VM has opened it; -ENOENT: the name is free; -EEXIST:
 * the file is somebody else's; other -errno: not known.
 */
int cd_new_file_check(const struct cd_effect *fx, const char *volume, const char *path);
/* Gives the temporary name for path, and deletes what an earlier attempt left under that name. */
void cd_new_file_reset(const struct cd_effect *fx, const char *volume, const char *path,
		       char ret_temp[CD_NEW_FILE_TEMP_MAX]);
/* Stamps the temporary file and renames it to path.  0, -EEXIST, or -errno: outcome not known. */
int cd_new_file_publish(const struct cd_effect *fx, const char *volume, const char *path);
/* Only the stamp, for a file `name` in directory `dir` that will become path.  0 or -errno. */
int cd_new_file_stamp(const struct cd_effect *fx, const char *path, int dir, const char *name);

#endif
