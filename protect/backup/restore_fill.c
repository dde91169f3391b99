/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The copy of a restore, in a process that can write only to the new directory. */
#include "protect/backup/backup.h"
#include "protect/backup/restore.h"

#define DAMAGE_FILE  "damage.txt"
#define RANGES_NAMED 2u /* in the task's result */

struct fill {
	struct pr_restore *restore;
	const json_t *files;
	struct pr_reader *reader;
	uint64_t space_due_ms, done_bytes, total_bytes;
	/* The disk in work: */
	size_t index;
	struct pr_image *image;
	uint64_t digest;
	uint64_t lost_from, lost_end; /* the last damaged range, which is not listed yet */
	/* For --salvage: */
	FILE *list;
	size_t listed;
	char summary[PR_PATH];
};

static int damage_list(struct fill *f, const char *what)
{
	const char *path = pr_format("%s/" DAMAGE_FILE, f->restore->dir.path),
		   *before = pr_format("%s%s", f->summary, f->listed ? ", " : "");

	if (f->listed++ < RANGES_NAMED)
		pr_print(f->summary, "%sdisk %zu %s", before, f->index + 1, what);
	if (!f->list)
		f->list = fopen(path, "ae");
	return f->list && fprintf(f->list, "disk %zu %s\n", f->index + 1, what) > 0
		       ? 0
		       : pr_errno(path);
}

static int lost_list(struct fill *f)
{
	return f->lost_end
		       ? damage_list(f, pr_format("bytes %lu-%lu", f->lost_from, f->lost_end - 1))
		       : 0;
}

/* With the cause in pr_error. */
static int damage_refuse(const struct fill *f)
{
	if (pr_flag(f->restore->request, "salvage"))
		return 0;
	return pr_fail(
		-EUCLEAN,
		"backup %lu is damaged: %.160s; select another with --point, or add --salvage",
		pr_number(f->restore->point, "id"), pr_error);
}

/* The range stays zeros. */
static int range_lose(struct fill *f, uint64_t from, uint64_t end)
{
	int rc = damage_refuse(f);

	if (rc == 0 && from != f->lost_end) {
		rc = lost_list(f);
		f->lost_from = from;
	}
	f->lost_end = end;
	return rc;
}

static int piece_salvage(struct fill *f, uint64_t offset, uint8_t *data, size_t len_bytes)
{
	int rc = 0;

	for (size_t at = 0; rc == 0 && at < len_bytes; at += PR_READER_GRAIN) {
		const size_t len = MIN(PR_READER_GRAIN, len_bytes - at);

		rc = pr_reader_read(f->reader, f->index, offset + at, data + at, len);
		if (rc != -EUCLEAN)
			continue;
		memset(data + at, 0, len);
		rc = range_lose(f, offset + at, offset + at + len);
	}
	return rc;
}

static int range_copy(struct fill *f, uint64_t at, uint64_t end)
{
	static _Alignas(4096) uint8_t data[CL_RECORD_MAX];
	int rc = 0;

	for (size_t len; rc == 0 && at < end; at += len) {
		len = MIN(sizeof(data) - at % sizeof(data), end - at);
		if (pr_is_due(&f->space_due_ms, 100) && pr_dir_is_full(&f->restore->dir))
			return pr_fail(-ENOSPC, "volume %s is full", f->restore->dir.volume);
		rc = pr_reader_read(f->reader, f->index, at, data, len);
		if (rc == -EUCLEAN)
			rc = piece_salvage(f, at, data, len);
		rc = rc < 0 ? rc : pr_image_write(f->image, at, data, len);
		if (!pr_reader_verifies(f->reader))
			f->digest += pr_digest(at, data, len);
		pr_progress(f->done_bytes + at, f->total_bytes);
	}
	return rc;
}

static int extents_copy(struct fill *f, uint64_t size)
{
	int rc = 0;

	for (uint64_t at = 0; rc == 0 && at < size;) {
		bool data;
		const int64_t len = pr_reader_extent(f->reader, f->index, at, size, &data);

		if (len < 0)
			return len == -EUCLEAN ? range_lose(f, at, size) : (int)len;
		rc = data ? range_copy(f, at, at + (uint64_t)len) : 0;
		at += (uint64_t)len;
	}
	return rc;
}

/* An image has one checksum, which cannot say where the damage is. */
static int digest_check(struct fill *f, const json_t *disk)
{
	int rc;

	if (pr_reader_verifies(f->reader) || (f->digest & PR_ID_MASK) == pr_number(disk, "digest"))
		return 0;
	pr_error_set("%s does not match its checksum",
		     basename(pr_backup_file(f->restore->point, disk)));
	rc = damage_refuse(f);
	return rc < 0 ? rc : damage_list(f, "at unknown offsets");
}

static int disk_fill(struct fill *f, const json_t *file)
{
	const json_t *point = f->restore->point,
		     *disk = pr_disk_keyed(point, pr_number(file, "key"));
	int rc = pr_image_open(file, true, &f->image);

	f->index = f->digest = f->lost_from = f->lost_end = 0;
	while (pr_disk_at(point, f->index) != disk)
		f->index++;
	rc = rc < 0 ? rc : extents_copy(f, pr_number(disk, "size"));
	rc = rc < 0 ? rc : lost_list(f);
	rc = rc < 0 ? rc : digest_check(f, disk);
	rc = rc < 0 ? rc : pr_image_close(cl_steal_ptr(f->image));
	pr_reader_release(f->reader, f->index);
	pr_disk_time_set(file, disk);
	f->done_bytes += pr_number(disk, "size");
	return rc;
}

/* After a success, pr_error carries the summary to the parent. */
static int damage_report(struct fill *f)
{
	if (!f->list)
		return pr_fail(0, "%s", "");
	if (fclose(f->list) != 0)
		return pr_errno(DAMAGE_FILE);
	return pr_fail(0, "%s%s; see %s/%s/" DAMAGE_FILE, f->summary,
		       f->listed > RANGES_NAMED
			       ? pr_format(" and %zu more", f->listed - RANGES_NAMED)
			       : "",
		       f->restore->dir.volume, f->restore->dir.relative);
}

static int files_fill(void *arg)
{
	struct fill *f = arg;
	struct pr_restore *r = f->restore;
	struct cd_confinement confinement = { .readable = { cd_path_dir(CD_DIR_STORAGE) },
					      .writable = { r->dir.path } };
	int rc;

	for (size_t i = 0; i < json_array_size(f->files); i++)
		f->total_bytes += pr_number(json_array_get(f->files, i), "size");
	pr_target_grant(&r->target, false, &confinement);
	rc = pr_confine_as(NULL, &confinement);
	rc = rc < 0 ? rc : pr_reader_open(&r->target, r->point, &f->reader);
	for (size_t i = 0; rc == 0 && i < json_array_size(f->files); i++)
		rc = disk_fill(f, json_array_get(f->files, i));
	pr_reader_close(&f->reader);
	pr_target_close(&r->target);
	return rc < 0 ? rc : damage_report(f);
}

int pr_restore_fill(struct pr_restore *r, const json_t *files)
{
	const int rc = pr_attempt(files_fill, &(struct fill){ .restore = r, .files = files });

	if (rc == 0)
		pr_print(r->damage, "%s", pr_error);
	return rc;
}
