/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A new point in disk images: a qcow2 overlay for each disk, or the older NBD slot. */
#include "protect/backup/backup.h"
#include "protect/backup/copy.h"
#include "protect/backup/image_writer.h"

static struct {
	struct pr_source *source;
	const struct pr_backup_order *order;
	json_t *points, *point, *parent;
	struct pr_images images;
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
	copy.images.summed = pr_backup_is_good(slot);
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

static int files_create(const char *directory)
{
	int rc;

	if (mkdir(directory, 0700) < 0 && errno != EEXIST)
		return pr_errno(directory);
	json_object_set_new(copy.point, "place",
			    json_sprintf("%s/%lu-{name}", directory, pr_number(copy.point, "id")));
	inherit(copy.parent, "position");
	copy.images.summed = true;
	rc = pr_images_create(copy.point, copy.parent);
	if (rc < 0)
		pr_files_remove(directory, pr_format("%lu-*", pr_number(copy.point, "id")));
	return rc;
}

static int files_choose(void)
{
	const char *directory = pr_format("%s/%s/%s", copy.order->target->location,
					  copy.order->name, copy.order->series);
	const json_t *partial = pr_is(newest(0), "state", "partial") ? newest(0) : NULL;
	json_t *parent = newest(partial != NULL);
	bool resumes = has_same_disks(partial);

	copy.parent = can_back(parent) && pr_images_are_readable(parent) ? parent : NULL;
	for (size_t i = 0; resumes && pr_disk_at(partial, i); i++)
		resumes = pr_number(pr_disk_at(partial, i), "backing") ==
			  (pr_disk_keyed(copy.parent, pr_number(pr_disk_at(partial, i), "key"))
				   ? pr_number(parent, "id")
				   : 0);
	if (resumes && pr_images_are_readable(partial)) {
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
	rc = rc < 0 ? rc : pr_images_open(&copy.images, copy.point);
	return rc < 0 ? rc : pr_backup_save(copy.point);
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
	if (record->kind == CL_RECORD_WRITE && c->source.freeze == PR_THAWED)
		pr_rate_wait(record->payload_bytes);
	if (record->kind == CL_RECORD_WRITE)
		pr_compare_differs(&c->compare, &c->source.sync, disk, record->offset, record->len);
	return pr_images_take(&copy.images, &c->source, disk, record);
}

static int image_save(struct pr_copy *c)
{
	const int rc = pr_images_flush(&copy.images);

	return rc < 0 ? rc : pr_backup_save(c->point);
}

static int image_complete(struct pr_copy *c)
{
	int rc = image_save(c);
	uint64_t digest = 0;
	json_t *disk;

	pr_copy_compared(c);
	pr_images_close(&copy.images);
	for (size_t i = 0; rc == 0 && !copy.images.summed && (disk = pr_disk_at(c->point, i));
	     i++) {
		rc = pr_backup_digest(c->point, disk, copy.parent, &digest);
		pr_set(disk, "digest", digest);
	}
	json_object_set_new(c->point, "state", json_string("complete"));
	return rc < 0 ? rc : pr_backup_save(c->point);
}

static void image_close(struct pr_copy *c, int rc)
{
	const struct pr_backup_order *o = c->order;

	pr_images_close(&copy.images);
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
