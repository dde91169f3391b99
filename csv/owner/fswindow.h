/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Windows of reserved blocks on the owner's XFS. The caller holds the file's io lock for writing.
 */
#ifndef CSV_OWNER_FSWINDOW_H
#define CSV_OWNER_FSWINDOW_H

#include "csv/owner/fs.h"

/*
 * One extent of up to len bytes at off, durably the file's. *ret_spare: it was allocated for this
 * call. Sets the modification time.
 */
int csv_fs_window_reserve(struct csv_fs_file *file, uint64_t off, uint64_t len,
			  struct csv_wire_extent *ret_window, bool *ret_spare);
/* 1: all of e is written and below the file's end; 0: not yet; -ESTALE: e is not the file's. */
int csv_fs_window_check(struct csv_fs_file *file, struct csv_wire_extent e);
/* Reads e from the device, and writes it through XFS. buf: 1 MiB, aligned. */
int csv_fs_window_rewrite(struct csv_fs_file *file, const char *device, struct csv_wire_extent e,
			  void *buf);
/* Frees the unwritten blocks of a range. */
int csv_fs_window_free(struct csv_fs_file *file, uint64_t off, uint64_t len);

#endif
