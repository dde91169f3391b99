/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads one backup of any kind of target. Load the target and confine the process first (target.h).
 *
 * A point is a backup's manifest: "id", "time_ms", "machine", and "disks" with each disk's "key",
 * "role", "size" and "sector". A point may be stored as text, and opened later or on another node.
 */
#ifndef PROTECT_READER_H
#define PROTECT_READER_H

#include "protect/backup/target.h"

#define PR_READER_AUTO __attribute__((cleanup(pr_reader_close))) struct pr_reader
/* A repository reads, and loses to damage, aligned ranges of this size. */
#define PR_READER_GRAIN (256u << 10)

struct pr_reader;

/*
 * The backup that `vm restore` would take. The request has "name", and may have "uuid", "point" and
 * "replace". Asks clusterd for `status` and `protect-vm`. The target is closed afterwards, so the
 * caller may fork. The caller frees *ret_point.
 */
int pr_reader_select(struct pr_target *target, const json_t *request, json_t **ret_point);

/*
 * Keeps a prune from the backup's data, unless the target is read-only. Needs no clusterd. The
 * target must outlive the reader. One thread at a time may use a reader.
 */
int pr_reader_open(struct pr_target *target, const json_t *point, struct pr_reader **ret_reader);
/* disk: an index in "disks". Any range of the disk. -EUCLEAN: a part of the range is damaged. */
int pr_reader_read(struct pr_reader *reader, size_t disk, uint64_t offset, void *data,
		   size_t len_bytes);
/* A length above 0, from offset to at most end, that is all stored data or all zeros; or -errno. */
int64_t pr_reader_extent(struct pr_reader *reader, size_t disk, uint64_t offset, uint64_t end,
			 bool *ret_data);
/*
 * True: each read is authenticated. False: damage may show only in the sum of pr_digest() over a
 * whole disk, which must equal the disk's "digest" within PR_ID_MASK.
 */
bool pr_reader_verifies(const struct pr_reader *reader);
/* Frees the buffers of a disk that is not needed for now. */
void pr_reader_release(struct pr_reader *reader, size_t disk);
void pr_reader_close(struct pr_reader **reader);

#endif
