/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See image_writer.h. */
#include "protect/backup/image_writer.h"

#include "protect/backup/backup.h"

bool pr_images_are_readable(const json_t *point)
{
	const json_t *disk;

	for (size_t i = 0; (disk = pr_disk_at(point, i)); i++) {
		PR_EXPORT_AUTO *export = NULL;

		if (pr_export_open(pr_backup_file(point, disk), false, 0, &export) < 0)
			return false;
	}
	return true;
}

static int file_create(const json_t *point, json_t *disk, const json_t *parent)
{
	const json_t *before = pr_disk_keyed(parent, pr_number(disk, "key"));
	const char *backing = pr_format("%s", basename(pr_backup_file(parent, before)));

	pr_set(disk, "digest", pr_number(before, "digest"));
	pr_set(disk, "backing", before ? pr_number(parent, "id") : 0);
	return pr_run((const char *[]){ "qemu-img", "create", "-q", "-f", "qcow2",
					pr_backup_file(point, disk),
					pr_format("%lu", pr_number(disk, "size")),
					before ? "-b" : NULL, backing, "-F", "qcow2", NULL });
}

int pr_images_create(json_t *point, const json_t *parent)
{
	int rc = 0;

	for (size_t i = 0; rc == 0 && pr_disk_at(point, i); i++)
		rc = file_create(point, pr_disk_at(point, i), parent);
	return rc;
}

int pr_images_open(struct pr_images *images, json_t *point)
{
	const json_t *disk;
	int rc = 0;

	images->point = point;
	for (size_t i = 0; rc == 0 && (disk = pr_disk_at(point, i)); i++)
		rc = pr_export_open(pr_backup_file(point, disk), true, pr_number(disk, "size"),
				    &images->exports[i]);
	return rc;
}

static bool is_known_hole(const struct pr_image_extent *e, uint64_t offset, uint64_t len)
{
	return !e->allocated && e->from <= offset && offset + len <= e->end;
}

/* Asks only beyond the last extent, so a pass costs one request for each extent. */
static bool is_hole(struct pr_images *images, size_t disk, const struct cl_record *range)
{
	struct pr_image_extent *e = &images->extents[disk];

	if (range->offset >= e->end) {
		const uint64_t size = pr_number(pr_disk_at(images->point, disk), "size");
		const int64_t len = pr_export_extent(images->exports[disk], range->offset, size,
						     UINT32_MAX, &e->allocated);

		e->from = range->offset;
		e->end = e->from + (uint64_t)MAX(len, 0);
	}
	return is_known_hole(e, range->offset, range->len);
}

static int hashes_give(struct pr_images *images, struct pr_sync *sync, size_t disk,
		       const struct cl_record *request)
{
	static uint8_t data[CL_RECORD_MAX];
	const bool reads = !images->write_only && !is_hole(images, disk, request);
	uint8_t hashes[PR_HASHES_BYTES];
	struct cl_record answer;
	int rc = reads ? pr_export_read(images->exports[disk], request->offset, data, request->len)
		       : 0;

	rc = rc < 0 ? rc : pr_hashes(request, reads ? data : pr_zeros, hashes, &answer);
	if (images->write_only) /* no block has this hash */
		memset(hashes, 0xff, sizeof(hashes));
	return rc < 0 ? rc : pr_sync_hashes(sync, &answer);
}

/* Before the write: replaces the old blocks' share of the digest. */
static int digest_update(struct pr_images *images, size_t index, const struct cl_record *write)
{
	static uint8_t blocks[CL_RECORD_MAX + 2 * PR_BLOCK];
	json_t *disk = pr_disk_at(images->point, index);
	const uint64_t start = write->offset / PR_BLOCK * PR_BLOCK,
		       end = MIN(roundup(write->offset + write->len, PR_BLOCK),
				 pr_number(disk, "size")),
		       len = end - start;
	uint64_t rest;
	int rc = 0;

	if (is_known_hole(&images->extents[index], start, len))
		memset(blocks, 0, len);
	else
		rc = pr_export_read(images->exports[index], start, blocks, len);
	rest = pr_number(disk, "digest") - pr_digest(start, blocks, len);
	memcpy(blocks + (write->offset - start), write->payload ? write->payload : pr_zeros,
	       write->len);
	pr_set(disk, "digest", (rest + pr_digest(start, blocks, len)) & PR_ID_MASK);
	return rc;
}

int pr_images_take(struct pr_images *images, struct pr_source *source, size_t disk,
		   const struct cl_record *record)
{
	struct pr_image_extent *e = &images->extents[disk];
	int rc;

	if (record->kind == CL_RECORD_HASH)
		return hashes_give(images, &source->sync, disk, record);
	/* That source compares nothing, and also sends the empty parts of a disk. */
	if (source->level_8 && !record->payload && is_hole(images, disk, record))
		return 0;
	rc = images->summed ? digest_update(images, disk, record) : 0;
	if (rc < 0)
		return rc;
	if (record->offset < e->end)
		e->from = MAX(e->from, record->offset + record->len);
	return pr_export_write(images->exports[disk], record->offset, record->payload, record->len);
}

int pr_images_flush(struct pr_images *images)
{
	int rc = 0;

	for (size_t i = 0; rc == 0 && pr_disk_at(images->point, i); i++)
		rc = pr_export_flush(images->exports[i]);
	return rc;
}

void pr_images_close(struct pr_images *images)
{
	for (size_t i = 0; i < CL_ARRAY_LEN(images->exports); i++)
		pr_export_close(&images->exports[i]);
}
