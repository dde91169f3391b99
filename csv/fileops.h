/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Disk images, for clusterd.  0 or -errno, with a line for people in error (CSVD_TEXT bytes). */
#ifndef CSV_FILEOPS_H
#define CSV_FILEOPS_H

#include "csv/owner/layout.h"
#include "csv/vol.h"

/* False cancels: a new file is deleted (-ECANCELED), and a growth ends at the size reached. */
typedef bool (*csv_progress)(void *arg, uint64_t done_bytes);

int csv_file_create(struct csv_vol *v, const char *path, uint64_t size, csv_progress fn, void *arg,
		    char *error);
int csv_file_delete(struct csv_vol *v, const char *path, char *error);
/*
 * Makes the disk of that VM larger, also while the VM runs; never smaller.  What a call that was cut short has left is taken up
 * again.  -ENOSPC: nothing has changed. *ret_size: what it has now, which may be more than size.
 */
int csv_file_grow(struct csv_vol *v, const char *path, const char *vm, uint64_t size, csv_progress fn, void *arg,
		  uint64_t *ret_size, char *error);
/*
 * Asks the owner whose disk the file is; generation 0: nobody's. -EAGAIN: no owner within
 * timeout_ms.
 */
int csv_file_whose(struct csv_vol *v, const char *path, int timeout_ms,
		   struct csv_xrecord *ret_record, char *error);
/*
 * The file is no longer the disk of that VM: another VM may have it, and it may be renamed and
 * linked.
 */
int csv_file_disown(struct csv_vol *v, const char *path, const char *vm, bool seal, char *error);

#endif
