/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See reader.h. A disk is opened at its first use. */
#include "protect/backup/reader.h"

#include "protect/backup/backup.h"

struct pr_reader {
	struct pr_target *target;
	json_t *point;
	struct nbd_handle *exports[CL_TRACK_DISKS];
};

int pr_reader_open(struct pr_target *target, const json_t *point, struct pr_reader **ret_reader)
{
	PR_READER_AUTO *reader = pr_alloc(sizeof(*reader));
	int rc = pr_manifest_check(point);
	struct pr_place place;

	reader->target = target;
	reader->point = json_deep_copy(point);
	pr_backup_place(point, &place);
	rc = rc < 0 ? rc : pr_catalog_lock(target->location, place.vm, LOCK_SH);
	if (rc == 0)
		*ret_reader = cl_steal_ptr(reader);
	return rc;
}

static int range_open(struct pr_reader *reader, size_t index, uint64_t offset, uint64_t len)
{
	const json_t *disk = pr_disk_at(reader->point, index);
	const uint64_t size = pr_number(disk, "size");

	if (!len || offset > size || len > size - offset)
		return pr_fail(-EINVAL, "a read is outside disk %zu of the backup", index + 1);
	if (reader->exports[index])
		return 0;
	return pr_export_open(pr_backup_file(reader->point, disk), false, size,
			      &reader->exports[index]);
}

int pr_reader_read(struct pr_reader *reader, size_t disk, uint64_t offset, void *data,
		   size_t len_bytes)
{
	int rc = range_open(reader, disk, offset, len_bytes);

	for (size_t at = 0; rc == 0 && at < len_bytes; at += CL_RECORD_MAX)
		rc = pr_export_read(reader->exports[disk], offset + at, (uint8_t *)data + at,
				    MIN(len_bytes - at, CL_RECORD_MAX));
	return rc;
}

int64_t pr_reader_extent(struct pr_reader *reader, size_t disk, uint64_t offset, uint64_t end,
			 bool *ret_data)
{
	const int rc = range_open(reader, disk, offset, end - offset);

	if (rc < 0)
		return rc;
	return pr_export_extent(reader->exports[disk], offset, end, UINT32_MAX, ret_data);
}

bool pr_reader_verifies(const struct pr_reader *reader)
{
	return reader->target->kind == PR_TARGET_REPOSITORY;
}

void pr_reader_close(struct pr_reader **reader)
{
	struct pr_reader *r = cl_steal_ptr(*reader);

	if (!r)
		return;
	for (size_t i = 0; i < CL_TRACK_DISKS; i++)
		pr_export_close(&r->exports[i]);
	json_decref(r->point);
	free(r);
}
