/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The copy of a restore, in a process that can write only to the new directory. */
#include "protect/backup/backup.h"
#include "protect/backup/restore.h"

struct fill {
	struct pr_restore *restore;
	const json_t *files;
	struct pr_reader *reader;
	uint64_t space_due_ms;
	/* The disk in work: */
	size_t index;
	struct pr_image *image;
	uint64_t digest;
};

static int range_copy(struct fill *f, uint64_t at, uint64_t end)
{
	static _Alignas(4096) uint8_t data[CL_RECORD_MAX];
	int rc = 0;

	for (; rc == 0 && at < end; at += sizeof(data)) {
		const size_t len = MIN(sizeof(data), end - at);

		if (pr_is_due(&f->space_due_ms, 100) && pr_dir_is_full(&f->restore->dir))
			return pr_fail(-ENOSPC, "volume %s is full", f->restore->dir.volume);
		rc = pr_reader_read(f->reader, f->index, at, data, len);
		rc = rc < 0 ? rc : pr_image_write(f->image, at, data, len);
		f->digest += pr_digest(at, data, len);
		pr_progress(at, pr_image_size(f->image));
	}
	return rc;
}

static int disk_fill(struct fill *f, const json_t *file)
{
	const json_t *point = f->restore->point,
		     *disk = pr_disk_keyed(point, pr_number(file, "key"));
	const uint64_t size = pr_number(disk, "size");
	int rc = pr_image_open(file, true, &f->image);

	f->index = f->digest = 0;
	while (pr_disk_at(point, f->index) != disk)
		f->index++;
	for (uint64_t at = 0; rc == 0 && at < size;) {
		bool data;
		const int64_t len = pr_reader_extent(f->reader, f->index, at, size, &data);

		if (len < 0)
			return (int)len;
		rc = data ? range_copy(f, at, at + (uint64_t)len) : 0;
		at += (uint64_t)len;
	}
	if (rc == 0 && (f->digest & PR_ID_MASK) != pr_number(disk, "digest"))
		return pr_fail(-EUCLEAN,
			       "backup %lu is damaged: %s does not match its checksum; select "
			       "another with --point",
			       pr_number(point, "id"), basename(pr_backup_file(point, disk)));
	rc = rc < 0 ? rc : pr_image_close(cl_steal_ptr(f->image));
	pr_disk_time_set(file, disk);
	return rc;
}

static int files_fill(void *arg)
{
	struct fill *f = arg;
	struct pr_restore *r = f->restore;
	struct cd_confinement confinement = { .readable = { cd_path_dir(CD_DIR_STORAGE) },
					      .writable = { r->dir.path } };
	int rc;

	pr_target_grant(&r->target, false, &confinement);
	rc = pr_confine_as(NULL, &confinement);
	rc = rc < 0 ? rc : pr_reader_open(&r->target, r->point, &f->reader);
	for (size_t i = 0; rc == 0 && i < json_array_size(f->files); i++)
		rc = disk_fill(f, json_array_get(f->files, i));
	pr_reader_close(&f->reader);
	return rc;
}

int pr_restore_fill(struct pr_restore *r, const json_t *files)
{
	return pr_attempt(files_fill, &(struct fill){ .restore = r, .files = files });
}
