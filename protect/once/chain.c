/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See chain.h. */
#include "protect/once/chain.h"

#include "clusterd/system/node_file.h"
#include "protect/backup/backup.h"
#include "protect/backup/copy.h"
#include "protect/backup/image_writer.h"

#define LENGTH_MAX	64u /* backups in a chain */
#define LAST_BYTES	(1u << 20)
#define DIRECTORY_BYTES (PR_PATH - 2 * CL_NAME_MAX)
#define BOM		"\xef\xbb\xbf"

static const char *uuid_of(const json_t *point)
{
	return pr_text(pr_get(point, "machine"), "uuid");
}

/* The files are named after the VM, so a restore could not tell two VMs of one name apart. */
static int last_read(struct pr_chain *chain)
{
	CL_CLEANUP_FREE char *text = NULL;
	const char *uuid;
	size_t len;

	if (cd_file_read(pr_format("%s/%s.last", chain->directory, chain->name), LAST_BYTES, &text,
			 &len) == 0)
		chain->last = json_loads(text + (strncmp(text, BOM, 3) ? 0 : 3), 0, NULL);
	uuid = pr_text(chain->last, "uuid");
	if (uuid[0] && strcasecmp(uuid, uuid_of(chain->point)) != 0)
		return pr_fail(
			-EEXIST,
			"%.200s has backups of another VM named %s (UUID %.39s); use another "
			"directory, or move those backups and %s.last away",
			chain->directory, chain->name, uuid, chain->name);
	return 0;
}

static bool has_all_files(const struct pr_chain *chain)
{
	const json_t *files = pr_get(chain->last, "files");

	for (size_t i = 0; i < json_array_size(files); i++) {
		const char *file = json_string_value(json_array_get(files, i));

		if (!file || access(pr_format("%s/%s", chain->directory, file), R_OK) < 0)
			return false;
	}
	return json_array_size(files);
}

/* A disk whose size has changed is copied whole. */
static void resized_disks_drop(json_t *parent, const json_t *point)
{
	json_t *disks = pr_get(parent, "disks");

	for (size_t i = json_array_size(disks); i--;) {
		const json_t *before = json_array_get(disks, i),
			     *now = pr_disk_keyed(point, pr_number(before, "key"));

		if (pr_number(before, "size") != pr_number(now, "size"))
			json_array_remove(disks, i);
	}
}

/* NULL: the last backup is unusable, or is of a release that wrote no manifest. */
static json_t *parent_read(const struct pr_chain *chain)
{
	const char *stem = pr_text(chain->last, "stem");
	json_auto_t *points = json_array();
	json_t *parent;

	/* In the name of a backing file, a colon would select a protocol. */
	if (pr_number(chain->last, "length") >= LENGTH_MAX || strpbrk(stem, "/:") ||
	    !has_all_files(chain) ||
	    pr_backup_load(pr_format("%s/%s-manifest.json", chain->directory, stem), points) < 0)
		return NULL;
	parent = json_array_get(points, 0);
	if (!pr_backup_is_good(parent) || strcmp(uuid_of(parent), uuid_of(chain->point)) != 0)
		return NULL;
	resized_disks_drop(parent, chain->point);
	return pr_images_are_readable(parent) ? json_incref(parent) : NULL;
}

static void stem_choose(struct pr_chain *chain)
{
	uint64_t id;

	for (;;) {
		id = pr_backup_id_after(NULL);
		pr_print(chain->stem, "%s-%08luT%06luZ", chain->name, id / 1000000, id % 1000000);
		if (access(pr_format("%s/%s.ovf", chain->directory, chain->stem), F_OK) < 0)
			break;
		poll(NULL, 0, 200);
	}
	pr_set(chain->point, "id", id);
	json_object_set_new(
		chain->point, "place",
		json_string_nocheck(pr_format("%s/%s-{name}", chain->directory, chain->stem)));
}

/* qemu-img would overwrite the files of a backup that has begun in the same second. */
static int files_claim(struct pr_chain *chain)
{
	for (const json_t *disk; (disk = pr_disk_at(chain->point, chain->claimed));
	     chain->claimed++) {
		const char *file = pr_backup_file(chain->point, disk);
		const int fd = open(file, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

		if (fd < 0)
			return pr_fail(-EIO, "%.300s: %m", file);
		close(fd);
	}
	return 0;
}

int pr_chain_open(struct pr_chain *chain, const char *directory, json_t *point, bool full)
{
	json_auto_t *parent = NULL;
	int rc;

	chain->point = point;
	snprintf(chain->name, sizeof(chain->name), "%s", pr_text(pr_get(point, "machine"), "name"));
	if ((mkdir(directory, 0700) < 0 && errno != EEXIST) ||
	    !realpath(directory, chain->directory))
		return pr_fail(-EIO, "%.300s: %m", directory);
	if (strlen(chain->directory) > DIRECTORY_BYTES)
		return pr_fail(-EIO, "%.100s...: the path has %zu bytes; the limit is %u",
			       chain->directory, strlen(chain->directory), DIRECTORY_BYTES);
	rc = last_read(chain);
	if (rc < 0)
		return rc;
	parent = full ? NULL : parent_read(chain);
	if (parent)
		json_object_set(point, "position", pr_get(parent, "position"));
	stem_choose(chain);
	rc = files_claim(chain);
	return rc < 0 ? rc : pr_images_create(point, parent);
}

int pr_chain_keep(struct pr_chain *chain, uint64_t id)
{
	bool continues = false;
	const json_t *disk;
	json_t *files, *last;
	int rc;

	chain->claimed = 0;
	for (size_t i = 0; (disk = pr_disk_at(chain->point, i)); i++)
		continues |= pr_number(disk, "backing") != 0;
	files = continues ? json_copy(pr_get(chain->last, "files")) : json_array();
	for (size_t i = 0; (disk = pr_disk_at(chain->point, i)); i++)
		json_array_append_new(files,
				      json_string(basename(pr_backup_file(chain->point, disk))));
	last = json_pack("{s:I s:s s:s s:I s:o}", "id", (json_int_t)id, "uuid",
			 uuid_of(chain->point), "stem", chain->stem, "length",
			 (json_int_t)(continues ? pr_number(chain->last, "length") + 1 : 1),
			 "files", files);
	rc = cd_json_write(pr_format("%s/%s.last", chain->directory, chain->name), last);
	if (rc < 0)
		return pr_fail(
			-EIO,
			"%.300s: %s; %s is complete, but the next backup will not build on it",
			chain->directory, strerror(-rc), chain->stem);
	return 0;
}

void pr_chain_close(struct pr_chain *chain)
{
	if (chain->claimed) {
		(void)unlink(pr_format("%s/%s.ovf", chain->directory, chain->stem));
		(void)unlink(pr_backup_file(chain->point, NULL));
	}
	while (chain->claimed)
		(void)unlink(
			pr_backup_file(chain->point, pr_disk_at(chain->point, --chain->claimed)));
	json_decref(cl_steal_ptr(chain->last));
}
