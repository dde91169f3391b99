/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Zeroing and copying by the array (docs/design/volumes.md#offload).  The caller has begun a change
 * of the target file and holds its io lock for writing.  A function that does less than it was
 * asked, or nothing, leaves the rest to ordinary writes.
 */
#ifndef CSV_OWNER_OFFLOAD_H
#define CSV_OWNER_OFFLOAD_H

#include "csv/owner/fs.h"
#include "csv/owner/owner.h"

#define CSV_OFFLOAD_STEP (256ull << 20)

struct csv_cancel;
struct csv_lun;
struct csv_offload;

/* Of a file, in bytes: multiples of CSV_FS_BLOCK. */
struct csv_span {
	uint64_t off, len;
};

/* NULL: the mount's map is not available.  Borrows both arguments. */
struct csv_offload *csv_offload_new(const struct csv_owner_config *config, struct csv_lun *lun);
/* After the unmount.  This and the following take NULL. */
void csv_offload_free(struct csv_offload *o);
/* The device to mount. */
const char *csv_offload_device(const struct csv_offload *o, const char *data_device);
/* After the data partition has grown. */
int csv_offload_resize(struct csv_offload *o);
bool csv_offload_copies(const struct csv_offload *o);
json_t *csv_offload_status(const struct csv_offload *o);

/*
 * Flushes the LUN, and has XFS record these disjoint ranges as written without changing their
 * blocks.  The file grows to their end.  Repeatable, and durable after csv_fs_fsync().  Each call
 * swaps the map's table twice.  -ENXIO: a range has a hole; -EOPNOTSUPP: o is NULL.
 */
int csv_offload_mark(struct csv_offload *o, struct csv_fs_file *file, const struct csv_span *ranges,
		     size_t n);

/* These return the number of bytes that are done, or -errno.  -ECANCELED: the file is unchanged. */
int64_t csv_offload_zero_unless(struct csv_offload *o, struct csv_fs_file *file, uint64_t off,
				uint64_t len, const struct csv_cancel *cancel);
int64_t csv_offload_zero(struct csv_offload *o, struct csv_fs_file *file, uint64_t off,
			 uint64_t len);
/* from: a place on the data partition that stays written meanwhile. */
int64_t csv_offload_copy(struct csv_offload *o, uint64_t from, struct csv_fs_file *file,
			 uint64_t off, uint64_t len);

#endif
