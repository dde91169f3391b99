/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Makes a VM's files from a recovery point. The replica stays whole until the log has the VM. */
#include "protect/sites/sites.h"
#include "protect/worker/source.h"
#include "images/image.h"

static int point_find(const struct pr_replica *r, const char *wanted, size_t *ret_index)
{
	for (size_t i = json_array_size(r->store.points); i--;) {
		const json_t *point = json_array_get(r->store.points, *ret_index = i);

		if (!strcmp(wanted, "application")
			    ? pr_flag(point, "application")
			    : !strcmp(wanted, pr_format("%lu", pr_number(point, "id"))))
			return 0;
	}
	return pr_fail(-ENOENT, "VM %s has no recovery point '%.40s'; `replica points` lists them",
		       r->name, wanted);
}

int pr_promotion_begin(struct pr_replica *r, const char *point, struct pr_promotion *p)
{
	int rc = r->store.frozen || pr_replica_is_tested(r) ? pr_fail(-EBUSY, PR_TEST_RUNS)
							    : pr_store_drain(&r->store);
	const json_t *disk;

	*p = (struct pr_promotion){ .index = SIZE_MAX,
				    .files = json_pack("{s:[]}", "disks"),
				    .map_id = pr_random() };
	if (rc == 0 && !r->store.time_ms && pr_number(r->store.state, "last_point"))
		rc = pr_fail(-ENODATA,
			     "the replica of VM %s is damaged and has no recovery point; "
			     "the primary site must resynchronize it",
			     r->name);
	if (rc == 0 && !r->store.time_ms)
		rc = pr_fail(-ENODATA, "the first copy of VM %s is not complete", r->name);
	rc = rc < 0 ? rc : pr_store_images_close(&r->store);
	if (rc == 0 && point[0] && strcmp(point, "latest") != 0) {
		rc = point_find(r, point, &p->index);
		rc = rc < 0 ? rc : pr_point_read(&r->store, p->index, &p->point);
	} else {
		p->point = json_copy(r->store.state);
	}
	for (size_t i = 0; rc == 0 && (disk = pr_disk_at(pr_get(p->point, "manifest"), i)); i++) {
		json_t *file =
			json_deep_copy(pr_disk_keyed(r->store.state, pr_number(disk, "key")));

		/* With the original's time, the other site would take it for the original. */
		if (pr_flag(file, "own") &&
		    pr_cd_is_incomplete(disk, pr_position_read(pr_get(p->point, "position"))))
			json_object_set_new(file, "incomplete", json_true());
		else if (pr_flag(file, "own"))
			pr_disk_time_set(file, disk);
		if (json_array_append_new(pr_get(p->files, "disks"), file) < 0)
			rc = pr_fail(-EUCLEAN, "the replica lacks a disk of that point");
	}
	return rc;
}

/* `disk` then describes the copy. */
static int disk_copy(json_t *disk, struct pr_dir *to)
{
	PR_IMAGE_AUTO *from = NULL, *copy = NULL;
	static uint8_t data[CL_RECORD_MAX];
	const uint64_t size = pr_number(disk, "size");
	int rc = pr_image_open(disk, false, &from);

	rc = rc < 0 ? rc : pr_dir_disk_create(to, disk);
	rc = rc < 0 ? rc : pr_image_open(disk, true, &copy);
	for (uint64_t at = 0; rc == 0 && at < size; at += sizeof(data)) {
		if (pr_image_is_hole(from, at, MIN(sizeof(data), size - at)))
			continue;
		rc = pr_image_read(from, at, data, sizeof(data));
		rc = rc < 0 ? rc : pr_image_write(copy, at, data, MIN(sizeof(data), size - at));
		pr_progress(at, size);
	}
	return rc < 0 ? rc : pr_image_close(cl_steal_ptr(copy));
}

/* A second name lets the test VM have the file as a read-only base, whatever else names it. */
static int disk_share(json_t *disk, struct pr_dir *test)
{
	const char *name = pr_format("%s", pr_test_link_name(disk));

	json_object_del(disk, "layered");
	if (pr_is(disk, "role", "nvram") || pr_disk_files(disk) > 1 ||
	    img_format_named(name) == IMG_VHD ||
	    link(pr_disk_file(disk, 0), pr_format("%s/%s", test->path, name)) < 0)
		return disk_copy(disk, test);
	json_object_update_new(disk, json_pack("{s:s s:b s:b}", "path",
					       pr_format("%s/%s", test->relative, name), "sealed",
					       !pr_disk_is_constant(disk), "created",
					       !pr_disk_is_constant(disk)));
	return 0;
}

/* A disk that the standby VM did not have needs an overlay for each of that VM's checkpoints. */
static int overlays_match(json_t *disk, const json_t *vm)
{
	json_auto_t *chains = json_pack("{s:[i]}", "0", 0);
	json_int_t number, below;
	int rc = 0;

	for (size_t i = 0; rc == 0 && json_unpack(json_array_get(pr_get(vm, "overlays"), i), "[II]",
						  &number, &below) == 0;
	     i++) {
		if (json_object_set_new(disk, "chain",
					json_copy(pr_get(chains, pr_format("%lld", below)))) < 0)
			return pr_fail(-EINVAL,
				       "the standby VM's checkpoints do not fit a new disk");
		rc = pr_disk_overlay(disk, (uint64_t)number);
		json_object_set(chains, pr_format("%lld", number), pr_get(disk, "chain"));
	}
	for (size_t i = 0; pr_disk_at(vm, i); i++)
		if (pr_flag(pr_disk_at(vm, i), "layered"))
			json_object_set_new(disk, "chain",
					    json_copy(pr_get(pr_disk_at(vm, i), "chain")));
	return rc;
}

/* A failover to an older point may have been refused after its overlay was made. */
static void leftover_remove(const struct pr_replica *r, json_t *disk)
{
	json_auto_t *overlay = json_copy(disk);

	json_object_set_new(
		overlay, "chain",
		json_pack("[I]", (json_int_t)pr_number(pr_get(r->view, "vm"), "last_overlay") + 1));
	pr_disk_remove(overlay);
}

static int disk_prepare(struct pr_replica *r, const struct pr_promotion *p, json_t *disk,
			struct pr_dir *test)
{
	const bool data = pr_is(disk, "role", "disk");
	int rc = test				? disk_share(disk, test)
		 : data && pr_flag(disk, "own") ? overlays_match(disk, pr_get(r->view, "vm"))
						: 0;
	struct pr_dir older;

	if (!test && !pr_disk_is_constant(disk))
		leftover_remove(r, disk);
	if (rc < 0 || !p->overlay || pr_disk_is_constant(disk))
		return rc;
	if (data || pr_flag(disk, "layered"))
		return pr_disk_overlay(disk, p->overlay);
	if (test)
		return 0;
	rc = pr_dir_open(&older, r->dir.volume, pr_format("%s/point", r->dir.relative));
	return rc < 0 ? rc : disk_copy(disk, &older);
}

struct rewind {
	const json_t *files;
	struct pr_image *images[CL_TRACK_DISKS];
};

static int rewound_write(void *arg, const struct cl_record *record)
{
	struct rewind *w = arg;
	const json_t *disk;

	for (size_t i = 0; (disk = pr_disk_at(w->files, i)); i++)
		if (pr_number(disk, "key") == record->disk && !pr_disk_is_constant(disk)) {
			const int rc = w->images[i] ? 0 : pr_image_open(disk, true, &w->images[i]);

			return rc < 0 ? rc
				      : pr_image_write(w->images[i], record->offset,
						       record->payload, record->len);
		}
	return 0;
}

int pr_promotion_files(struct pr_replica *r, struct pr_promotion *p, struct pr_dir *test)
{
	struct rewind w = { .files = p->files };
	int rc = 0;

	p->overlay = test		    ? 1
		     : p->index == SIZE_MAX ? 0
					    : pr_number(pr_get(r->view, "vm"), "last_overlay") + 1;
	for (size_t i = 0; rc == 0 && pr_disk_at(p->files, i); i++)
		rc = disk_prepare(r, p, pr_disk_at(p->files, i), test);
	if (rc == 0 && test && pr_replica_is_tested(r)) {
		pr_dir_close(&r->dir);
		close(cl_steal_fd(&r->lock));
	}
	if (rc == 0 && p->index != SIZE_MAX)
		rc = pr_point_rewind(&r->store, p->index, rewound_write, &w);
	for (size_t i = 0; i < CL_ARRAY_LEN(w.images); i++) {
		const int closed = pr_image_close(w.images[i]);

		rc = rc < 0 ? rc : closed;
	}
	return rc;
}

json_t *pr_promotion_request(const struct pr_replica *r, const struct pr_promotion *p,
			     const char *mode)
{
	const bool planned = !strcmp(mode, "planned") || !strcmp(mode, "live");
	json_t *machine = pr_get(pr_get(p->point, "manifest"), "machine");
	const uint32_t reverts =
		(uint32_t)(planned ? pr_number(machine, "reverts") : p->map_id >> 22);
	const struct pr_position at = pr_position_read(pr_get(p->point, "position"));
	const bool exact = !pr_get(p->point, "own_changes");

	return json_pack("{s:s s:s s:s s:s s:O s:O s:I s:I s:{s:O s:s}}", "do", "protect-place",
			 "name", r->name, "replica", r->name, "mode", mode, "machine", machine,
			 "disks", pr_get(p->files, "disks"), "overlay", (json_int_t)p->overlay,
			 "reverts", (json_int_t)reverts, "values", "session",
			 pr_get(r->record, "session"), "origin",
			 pr_format("%lu %lu %lu %d", at.basis, exact ? at.epoch : 0,
				   pr_basis(p->map_id, reverts), planned));
}
