/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A new point in disk images: a qcow2 overlay for each disk, or the older NBD slot. */
#include "protect/backup/backup.h"
#include "protect/backup/copy.h"

static struct {
	struct pr_source *source;
	const struct pr_backup_order *order;
	json_t *points, *point, *parent;
	struct nbd_handle *exports[CL_TRACK_DISKS];
	struct extent {
		uint64_t from, end;
		bool allocated;
	} extents[CL_TRACK_DISKS]; /* the last one that each export has described */
	bool summed;		   /* the disks' digests follow each write */
} copy;

static json_t *newest(size_t skip)
{
	return json_array_get(copy.points, json_array_size(copy.points) - 1 - skip);
}

static bool has_same_disks(const json_t *point)
{
	const json_t *disk, *other;

	for (size_t i = 0;
	     disk = pr_disk_at(copy.point, i), other = pr_disk_at(point, i), disk || other; i++)
		if (pr_number(disk, "key") != pr_number(other, "key") ||
		    pr_number(disk, "size") != pr_number(other, "size"))
			return false;
	return true;
}

static void inherit(const json_t *point, const char *key)
{
	json_object_set(copy.point, key, pr_get(point, key));
}

static void slot_choose(void)
{
	const json_t *slot = newest(pr_backup_is_good(newest(0)));

	inherit(slot, "place");
	if (!has_same_disks(slot) || pr_get(slot, "problem"))
		return;
	inherit(slot, "position");
	inherit(slot, "disks");
	copy.summed = pr_backup_is_good(slot);
}

static bool can_back(const json_t *parent)
{
	const json_t *disk;

	for (size_t i = 0; (disk = pr_disk_at(copy.point, i)); i++) {
		const uint64_t size = pr_number(disk, "size"),
			       before = pr_number(pr_disk_keyed(parent, pr_number(disk, "key")),
						  "size");

		if (before > size || (before < size && before % PR_BLOCK))
			return false;
	}
	return pr_backup_is_good(parent);
}

static int file_create(json_t *disk)
{
	const json_t *before = pr_disk_keyed(copy.parent, pr_number(disk, "key"));
	const char *backing = pr_format("%s", basename(pr_backup_file(copy.parent, disk)));

	pr_set(disk, "digest", pr_number(before, "digest"));
	pr_set(disk, "backing", before ? pr_number(copy.parent, "id") : 0);
	return pr_run((const char *[]){ "qemu-img", "create", "-q", "-f", "qcow2",
					pr_backup_file(copy.point, disk),
					pr_format("%lu", pr_number(disk, "size")),
					before ? "-b" : NULL, backing, "-F", "qcow2", NULL });
}

static int files_create(const char *directory)
{
	int rc = 0;

	if (mkdir(directory, 0700) < 0 && errno != EEXIST)
		return pr_errno(directory);
	json_object_set_new(copy.point, "place",
			    json_sprintf("%s/%lu-{name}", directory, pr_number(copy.point, "id")));
	inherit(copy.parent, "position");
	copy.summed = true;
	for (size_t i = 0; rc == 0 && pr_disk_at(copy.point, i); i++)
		rc = file_create(pr_disk_at(copy.point, i));
	if (rc < 0)
		pr_files_remove(directory, pr_format("%lu-*", pr_number(copy.point, "id")));
	return rc;
}

/* A point whose files cannot be opened is neither continued nor built on. */
static bool opens(const json_t *point)
{
	for (size_t i = 0; pr_disk_at(point, i); i++) {
		PR_EXPORT_AUTO *export = NULL;

		if (pr_export_open(pr_backup_file(point, pr_disk_at(point, i)), false, 0, &export) <
		    0)
			return false;
	}
	return true;
}

static int files_choose(void)
{
	const char *directory = pr_format("%s/%s/%s", copy.order->target->location,
					  copy.order->name, copy.order->series);
	const json_t *partial = pr_is(newest(0), "state", "partial") ? newest(0) : NULL;
	json_t *parent = newest(partial != NULL);
	bool resumes = has_same_disks(partial);

	copy.parent = can_back(parent) && opens(parent) ? parent : NULL;
	for (size_t i = 0; resumes && pr_disk_at(partial, i); i++)
		resumes = pr_number(pr_disk_at(partial, i), "backing") ==
			  (pr_disk_keyed(copy.parent, pr_number(pr_disk_at(partial, i), "key"))
				   ? pr_number(parent, "id")
				   : 0);
	if (resumes && opens(partial)) {
		json_object_update(copy.point, (json_t *)partial);
		return 0;
	}
	if (partial)
		pr_files_remove(directory, pr_format("%lu-*", pr_number(partial, "id")));
	return files_create(directory);
}

/* The slots of an NBD target are named after the VM, and a backup overwrites one. */
static int owner_check(void)
{
	const char *uuid = pr_text(pr_get(copy.source->manifest, "machine"), "uuid");
	const json_t *point;

	for (size_t i = 0; (point = json_array_get(copy.points, i)); i++)
		if (!pr_backup_is_of(point, uuid))
			return pr_fail(
				-EEXIST,
				"the target has backups of another VM named %s (%.36s of cluster "
				"%.63s); use another target, or `backup-target delete`",
				copy.order->name, pr_backup_uuid(point), pr_backup_cluster(point));
	return 0;
}

static int point_open(void)
{
	const struct pr_backup_order *o = copy.order;
	int rc = pr_catalog_read(o->target->location, o->name, o->series,
				 copy.points = json_array());
	const json_t *disk;

	if (rc < 0)
		return rc;
	rc = owner_check();
	if (rc < 0)
		return rc;
	pr_set(copy.point, "id", pr_backup_id_after(newest(0)));
	if (pr_is_directory(o->target->location))
		rc = files_choose();
	else
		slot_choose();
	for (size_t i = 0; rc == 0 && (disk = pr_disk_at(copy.point, i)); i++)
		rc = pr_export_open(pr_backup_file(copy.point, disk), true, pr_number(disk, "size"),
				    &copy.exports[i]);
	return rc < 0 ? rc : pr_backup_save(copy.point);
}

static bool is_hole(size_t disk, const struct cl_record *range)
{
	struct extent *e = &copy.extents[disk];

	if (range->offset >= e->end) {
		const int64_t len = pr_export_extent(copy.exports[disk], range->offset,
						     copy.source->sync.disks[disk].size, UINT32_MAX,
						     &e->allocated);

		e->from = range->offset;
		e->end = e->from + (uint64_t)MAX(len, 0);
	}
	return !e->allocated && e->from <= range->offset && range->offset + range->len <= e->end;
}

static int hashes_give(size_t disk, const struct cl_record *request)
{
	static uint8_t data[CL_RECORD_MAX];
	const bool hole = is_hole(disk, request);
	uint8_t hashes[PR_HASHES_BYTES];
	struct cl_record answer;
	int rc = hole ? 0 : pr_export_read(copy.exports[disk], request->offset, data, request->len);

	rc = rc < 0 ? rc : pr_hashes(request, hole ? pr_zeros : data, hashes, &answer);
	return rc < 0 ? rc : pr_sync_hashes(&copy.source->sync, &answer);
}

static int write_take(struct nbd_handle *export, json_t *disk, const struct cl_record *write)
{
	const uint64_t start = write->offset / PR_BLOCK * PR_BLOCK,
		       len = MIN(roundup(write->offset + write->len, PR_BLOCK),
				 pr_number(disk, "size")) -
			     start;
	static uint8_t blocks[CL_RECORD_MAX + 2 * PR_BLOCK];
	const int rc = copy.summed ? pr_export_read(export, start, blocks, len) : 0;

	if (copy.summed) {
		const uint64_t rest = pr_number(disk, "digest") - pr_digest(start, blocks, len);

		memcpy(blocks + (write->offset - start), write->payload ? write->payload : pr_zeros,
		       write->len);
		pr_set(disk, "digest", (rest + pr_digest(start, blocks, len)) & PR_ID_MASK);
	}
	if (copy.source->freeze == PR_THAWED)
		pr_rate_wait(write->payload_bytes);
	return rc < 0 ? rc : pr_export_write(export, write->offset, write->payload, write->len);
}

static int image_open(struct pr_copy *c)
{
	const struct pr_backup_order *o = c->order;
	const int rc = pr_catalog_confine(o->target->location, o->name, o->record);

	copy.source = &c->source;
	copy.order = o;
	copy.point = c->point;
	return rc < 0 ? rc : point_open();
}

static int image_take(struct pr_copy *c, size_t disk, const struct cl_record *record)
{
	struct extent *e = &copy.extents[disk];

	if (record->kind == CL_RECORD_HASH)
		return hashes_give(disk, record);
	if (record->offset < e->end)
		e->from = MAX(e->from, record->offset + record->len);
	return write_take(copy.exports[disk], pr_disk_at(c->point, disk), record);
}

static int image_save(struct pr_copy *c)
{
	int rc = 0;

	for (size_t i = 0; rc == 0 && pr_disk_at(c->point, i); i++)
		rc = pr_export_flush(copy.exports[i]);
	return rc < 0 ? rc : pr_backup_save(c->point);
}

static int image_complete(struct pr_copy *c)
{
	int rc = image_save(c);
	uint64_t digest = 0;
	json_t *disk;

	for (size_t i = 0; rc == 0 && (disk = pr_disk_at(c->point, i)); i++) {
		pr_export_close(&copy.exports[i]);
		if (copy.summed)
			continue;
		rc = pr_backup_digest(c->point, disk, copy.parent, &digest);
		pr_set(disk, "digest", digest);
	}
	json_object_set_new(c->point, "state", json_string("complete"));
	return rc < 0 ? rc : pr_backup_save(c->point);
}

static void image_close(struct pr_copy *c, int rc)
{
	const struct pr_backup_order *o = c->order;

	for (size_t i = 0; i < CL_ARRAY_LEN(copy.exports); i++)
		pr_export_close(&copy.exports[i]);
	/* An attempt that cannot finish must not keep the space from the other VMs. */
	if (rc == -ENOSPC && o->target->kind == PR_TARGET_DIRECTORY)
		pr_files_remove(pr_format("%s/%s/%s", o->target->location, o->name, o->series),
				pr_format("%lu-*", pr_number(c->point, "id")));
}

const struct pr_destination pr_image_destination = {
	.open = image_open,
	.take = image_take,
	.save = image_save,
	.complete = image_complete,
	.close = image_close,
};
