/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Restores into new files. A VM changes only after all of them have matched their checksums. */
#include "protect/backup/backup.h"

static struct {
	const char *name, *location;
	const json_t *request, *vm;   /* the existing one, or NULL */
	json_t *point, *files, *only; /* only: the disk that --only-disk selects */
	struct pr_dir dir;
} restore;

static const char *uuid_of(const json_t *vm)
{
	return pr_text(pr_get(vm, "machine"), "uuid");
}

static bool is_wanted(const json_t *request, const json_t *point)
{
	const char *wanted = pr_text(request, "point");

	return pr_backup_is_listed(point) && pr_backup_is_of(point, pr_text(request, "uuid")) &&
	       (!wanted[0] || !strcmp(wanted, "latest") || pr_is(point, "consistency", wanted) ||
		!strcmp(wanted, pr_format("%lu", pr_number(point, "id"))));
}

/* A restored or failed-over VM keeps its UUID, so two clusters can back up diverging copies. */
static int origin_check(const json_t *view, const json_t *wanted)
{
	const json_t *newest = json_array_get(wanted, json_array_size(wanted) - 1), *point;

	if (pr_is(view, "cluster", pr_backup_cluster(newest)))
		return 0;
	for (size_t i = 0; (point = json_array_get(wanted, i)); i++)
		if (pr_is(view, "cluster", pr_backup_cluster(point)))
			return pr_fail(-EINVAL,
				       "backup %lu by cluster %.63s is newer than this cluster's "
				       "backups of the VM; select one with --point",
				       pr_number(newest, "id"), pr_backup_cluster(newest));
	return 0;
}

int pr_restore_select(const json_t *view, const json_t *request, const json_t *points,
		      json_t **ret_point)
{
	const char *name = pr_text(request, "name"),
		   *own = pr_flag(request, "replace") ? uuid_of(pr_get(view, "vm")) : "";
	json_auto_t *wanted = json_array();
	json_t *point, *other = NULL;
	int rc;

	for (size_t i = 0; (point = json_array_get(points, i)); i++)
		if (is_wanted(request, point) && pr_backup_is_of(point, own))
			json_array_append(wanted, point);
		else if (is_wanted(request, point))
			other = point;
	point = *ret_point = json_array_get(wanted, json_array_size(wanted) - 1);
	if (!point && other)
		return pr_fail(-ESTALE,
			       "backup %lu is of another VM named %s (%.36s of cluster %.63s), so "
			       "nothing was replaced; restore it with --as",
			       pr_number(other, "id"), name, pr_backup_uuid(other),
			       pr_backup_cluster(other));
	if (!point)
		return pr_fail(
			-ENOENT,
			"target %s has no backup%s%.40s of VM %s%s; see `backup-target show`",
			pr_text(request, "target"), pr_get(request, "point") ? " " : "",
			pr_text(request, "point"), name,
			pr_get(request, "uuid") ? " with that UUID" : "");
	rc = pr_backups_identity_check(wanted, name);
	if (rc == 0 && !pr_is(point, "state", "complete"))
		return pr_fail(-EUCLEAN, "backup %lu: %s; select another with --point",
			       pr_number(point, "id"), pr_text(point, "problem"));
	return rc < 0 ? rc : origin_check(view, wanted);
}

/* The lock is that of the point's directory, which may still have the VM's former name. */
static int point_lock(const json_t *view, json_t *points)
{
	const char *name = pr_text(restore.request, "name");
	struct pr_place locked = { 0 }, place;
	int rc;

	for (bool first = true;; first = false) {
		json_array_clear(points);
		rc = pr_catalog_find(view, restore.location, name, points);
		rc = rc < 0 ? rc : pr_restore_select(view, restore.request, points, &restore.point);
		if (rc < 0)
			return rc;
		pr_backup_place(restore.point, &place);
		if (!first && !strcmp(place.vm, locked.vm))
			return 0;
		locked = place;
		rc = pr_catalog_lock(restore.location, locked.vm, LOCK_SH);
		if (rc < 0)
			return rc;
	}
}

static int request_check(void)
{
	const bool replaces = pr_flag(restore.request, "replace");
	const json_t *vm = restore.vm;

	restore.only = pr_disk_at(restore.point, pr_number(restore.request, "only_disk") - 1);
	if (pr_get(restore.request, "only_disk") && !restore.only)
		return pr_fail(-EINVAL, "--only-disk: the backup has the disks 1 to %zu",
			       json_array_size(pr_get(restore.point, "disks")));
	if (replaces && (!vm || pr_get(restore.request, "as")))
		return pr_fail(-EINVAL, "--replace needs an existing VM, and excludes --as");
	if (vm && !replaces && !restore.only)
		return pr_fail(-EEXIST, "VM %s exists; add --replace, or --as with a new name",
			       restore.name);
	if (replaces && strcmp(uuid_of(vm), uuid_of(restore.point)) != 0)
		return pr_fail(-ESTALE, "VM %s was replaced by another VM during the restore",
			       restore.name);
	if (replaces && (pr_flag(vm, "active") || pr_flag(vm, "standby") ||
			 json_array_size(pr_get(vm, "overlays"))))
		return pr_fail(-EBUSY,
			       "VM %s is running, is a standby or has checkpoints; stop it and "
			       "delete them, or use --as",
			       restore.name);
	if (replaces && restore.only && !pr_disk_keyed(vm, pr_number(restore.only, "key")))
		return pr_fail(-ENOENT,
			       "VM %s no longer has that disk; omit --replace to get a file",
			       restore.name);
	return 0;
}

/* What clusterd would refuse after the copy. */
static int definition_check(void)
{
	return restore.only
		       ? 0
		       : pr_call(json_pack("{s:s s:s s:s s:O s:O s:s s:b}", "do", "protect-place",
					   "name", restore.name, "mode", "restore", "machine",
					   pr_get(restore.point, "machine"), "disks",
					   pr_get(restore.point, "disks"), "map",
					   pr_text(restore.request, "map"), "look", 1),
				 NULL);
}

static int directory_create(void)
{
	const char *volume = pr_text(pr_get(restore.request, "volume") ? restore.request
								       : pr_disk_at(restore.vm, 0),
				     "volume");
	json_auto_t *status = NULL;
	const int rc = volume[0] ? 0 : pr_call(json_pack("{s:s}", "do", "status"), &status);
	const json_t *v;

	for (size_t i = 0, most = 0; (v = json_array_get(pr_get(status, "volumes"), i)); i++)
		if (!pr_flag(v, "pass_through") && (!volume[0] || pr_number(v, "free") > most)) {
			volume = pr_text(v, "name");
			most = pr_number(v, "free");
		}
	if (rc < 0 || !volume[0])
		return rc < 0 ? rc : pr_fail(-ENODEV, "the cluster has no volume");
	return pr_dir_open(&restore.dir, volume,
			   pr_format("restored/%s-%013lx", restore.name, pr_random()));
}

static int range_copy(struct nbd_handle *from, struct pr_image *to, uint64_t at, uint64_t end,
		      uint64_t *digest)
{
	static _Alignas(4096) uint8_t data[CL_RECORD_MAX];
	static uint64_t space_due_ms;
	int rc = 0;

	for (; rc == 0 && at < end; at += sizeof(data)) {
		const size_t len = MIN(sizeof(data), end - at);

		if (pr_is_due(&space_due_ms, 100) && pr_dir_is_full(&restore.dir))
			return pr_fail(-ENOSPC, "volume %s is full", restore.dir.volume);
		rc = pr_export_read(from, at, data, len);
		rc = rc < 0 ? rc : pr_image_write(to, at, data, len);
		*digest += pr_digest(at, data, len);
		pr_progress(at, pr_image_size(to));
	}
	return rc;
}

static int disk_fill(const json_t *file)
{
	const json_t *disk = pr_disk_keyed(restore.point, pr_number(file, "key"));
	const uint64_t size = pr_number(disk, "size");
	PR_EXPORT_AUTO *from = NULL;
	PR_IMAGE_AUTO *to = NULL;
	uint64_t digest = 0;
	int rc = pr_export_open(pr_backup_file(restore.point, disk), false, size, &from);

	rc = rc < 0 ? rc : pr_image_open(file, true, &to);
	for (uint64_t at = 0; rc == 0 && at < size;) {
		bool inside;
		const int64_t len = pr_export_extent(from, at, size, UINT32_MAX, &inside);

		rc = len < 0  ? (int)len
		     : inside ? range_copy(from, to, at, at + (uint64_t)len, &digest)
			      : 0;
		at += (uint64_t)len;
	}
	if (rc == 0 && (digest & PR_ID_MASK) != pr_number(disk, "digest"))
		return pr_fail(-EUCLEAN,
			       "backup %lu is damaged: %s does not match its checksum; select "
			       "another with --point",
			       pr_number(restore.point, "id"),
			       basename(pr_backup_file(restore.point, disk)));
	rc = rc < 0 ? rc : pr_image_close(cl_steal_ptr(to));
	pr_disk_time_set(file, disk);
	return rc;
}

static int files_fill(void *unused)
{
	int rc = pr_confine(NULL, NULL,
			    pr_is_directory(restore.location) ? restore.location : PR_NBD_KEYS,
			    restore.dir.path);

	for (size_t i = 0; rc == 0 && i < json_array_size(restore.files); i++)
		rc = disk_fill(json_array_get(restore.files, i));
	return rc;
}

static int files_create(void)
{
	json_t *disk, *file;
	int rc = 0;

	restore.files = json_array();
	for (size_t i = 0; rc == 0 && (disk = pr_disk_at(restore.point, i)); i++) {
		if (restore.only && disk != restore.only)
			continue;
		json_array_append_new(restore.files, file = json_copy(disk));
		rc = pr_dir_disk_create(&restore.dir, file);
	}
	return rc < 0 ? rc : pr_attempt(files_fill, NULL);
}

static bool is_replaced(const json_t *disk)
{
	return !restore.only || pr_number(disk, "key") == pr_number(restore.only, "key");
}

static int place(void)
{
	json_auto_t *disks = restore.only ? json_array() : json_incref(restore.files);
	json_t *disk;
	int rc;

	for (size_t i = 0; restore.only && (disk = pr_disk_at(restore.vm, i)); i++)
		json_array_append(disks,
				  is_replaced(disk) ? json_array_get(restore.files, 0) : disk);
	rc = pr_change(json_pack("{s:s s:s s:s s:O s:O s:I s:s}", "do", "protect-place", "name",
				 restore.name, "mode",
				 restore.vm			 ? "replace"
				 : pr_get(restore.request, "as") ? "copy"
								 : "restore",
				 "machine",
				 pr_get(restore.only ? restore.vm : restore.point, "machine"),
				 "disks", disks, "reverts", (json_int_t)(pr_random() >> 22), "map",
				 pr_text(restore.request, "map")));
	/* A disk that is newer than the backup is only detached. */
	for (size_t i = 0; rc == 0 && (disk = pr_disk_at(restore.vm, i)); i++)
		if (is_replaced(disk) && pr_flag(disk, "created") && !pr_flag(disk, "sealed") &&
		    !pr_disk_is_constant(disk) &&
		    pr_disk_keyed(restore.point, pr_number(disk, "key")))
			pr_disk_remove(disk);
	return rc;
}

/* The copy takes hours. Only the disks that the VM has at its end are replaced and deleted. */
static int place_checked(void)
{
	json_auto_t *view = NULL;
	int rc = pr_view(restore.name, &view);

	restore.vm = pr_get(view, "vm");
	rc = rc < 0 ? rc : request_check();
	return rc < 0 ? rc : place();
}

int pr_restore_run(const char *name, const json_t *request)
{
	const bool file_only = pr_get(request, "only_disk") && !pr_flag(request, "replace");
	json_auto_t *view = NULL, *points = json_array();
	int rc = pr_names_view(name, &view);

	restore.name = name;
	restore.request = request;
	restore.vm = pr_get(view, "vm");
	restore.location = pr_target_location(view, pr_text(request, "target"));
	rc = rc < 0 ? rc : point_lock(view, points);
	rc = rc < 0 ? rc : request_check();
	rc = rc < 0 ? rc : definition_check();
	rc = rc < 0 ? rc : directory_create();
	if (rc < 0)
		return rc;
	rc = files_create();
	rc = rc < 0 || file_only ? rc : place_checked();
	if (rc == -ETIMEDOUT || rc == -ENOLINK) /* the log may have the VM all the same */
		return pr_fail(rc, "%s; the restored files remain in %s", pr_error,
			       restore.dir.path);
	if (rc < 0)
		pr_files_remove(restore.dir.path, "*");
	else if (file_only)
		printf("the disk is restored as %s\n",
		       pr_disk_file(json_array_get(restore.files, 0), 0));
	else
		printf("VM %s is restored from backup %lu of cluster %s, and is stopped\n", name,
		       pr_number(restore.point, "id"),
		       cl_name_valid(pr_backup_cluster(restore.point))
			       ? pr_backup_cluster(restore.point)
			       : "?");
	return rc;
}
