/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Where things are on a node (docs/design/architecture.md, "Paths"), and whole-file
 * reads and atomic writes.  HOLDFAST_RUN_DIR, HOLDFAST_STATE_DIR,
 * HOLDFAST_STORAGE_DIR, HOLDFAST_COROSYNC_DIR and HOLDFAST_MULTIPATH_DIR move the folders for tests, HOLDFAST_LIBEXEC_DIR the programs.
 */
#ifndef CD_PATHS_H
#define CD_PATHS_H

#include <stddef.h>
#include <sys/types.h>

#include "common/cl_file.h"

#define CD_PATH_MAX 512u

enum cd_dir { CD_DIR_RUN, CD_DIR_STATE, CD_DIR_STORAGE, CD_DIR_COROSYNC, CD_DIR_MULTIPATH };

/* A saved VM's memory is CD_SAVE_DIR/VM/CD_SAVE_NAME on a volume.  A complete save may still be named CD_SAVE_PART, which then counts. */
#define CD_SAVE_DIR  ".holdfast/save"
#define CD_SAVE_NAME "image"
#define CD_SAVE_PART CD_SAVE_NAME ".tmp"

/* Borrowed for the life of the program. */
const char *cd_path_dir(enum cd_dir dir);
/* DIR/format...; aborts if longer than cap_bytes (names are bounded by cl_name_valid). */
void cd_path(char *out, size_t cap_bytes, enum cd_dir dir, const char *format, ...)
	__attribute__((format(printf, 4, 5)));
/* vmm or csvd: from HOLDFAST_LIBEXEC_DIR if that is set, else where it was installed. */
void cd_path_program(char *out, size_t cap_bytes, const char *name);
/*
 * The top folder of a volume: fd, or -ENOTCONN where csvd does not show it now (what is written into the bare folder lands on
 * this node's own disk), or -errno.
 */
int cd_volume_open(const char *volume);

/* Whole file with a NUL after it, at most max_bytes (-EFBIG).  0 or -errno; caller frees. */
int cd_file_read(const char *path, size_t max_bytes, char **ret_data, size_t *ret_len);
#define cd_write_all		       cl_write_all
#define cd_path_mkdirs		       cl_path_mkdirs
#define cd_path_sync		       cl_path_sync
#define cd_file_write(path, mode, ...) cl_file_replace(path, mode, __VA_ARGS__, CL_FILE_SYNC)

#endif
