/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `vm backup`: when a backup may build on the last one, and which backups are listed. */
#undef NDEBUG
#include <assert.h>

#include "protect/backup/backup.h"
#include "protect/backup/image_writer.h"
#include "protect/once/chain.h"
#include "protect/once/once.h"
#include "protect/once/since.h"

#define OWN   "aaaaaaaa-0000-0000-0000-000000000000"
#define OLD   "db-20260101T000000Z"
#define BASIS 77u

static char directory[] = "/tmp/protect_once_test.XXXXXX";

static json_t *point_new(void)
{
	return json_pack("{s:s s:{s:s s:s} s:[{s:i s:i s:s s:i s:i}]}", "state", "complete",
			 "machine", "name", "db", "uuid", OWN, "disks", "key", 5, "image", 1,
			 "role", "disk", "sector", 512, "size", 1 << 20);
}

static uint64_t since_at(json_t *point, uint64_t epoch)
{
	json_object_set_new(
		point, "position",
		pr_position_json(&(struct pr_position){ .basis = BASIS, .epoch = epoch }));
	return pr_since_encode(point);
}

static void since_fits_only_its_map_and_disks(void)
{
	static const char *const members[] = { "key", "image", "size" };
	json_auto_t *point = point_new(), *next = point_new();
	const uint64_t since = since_at(point, 9);

	assert(pr_since_decode(next, BASIS, since));
	assert(json_equal(pr_get(next, "position"), pr_get(point, "position")));
	assert(!pr_since_decode(next, BASIS + 2, since) && !pr_since_decode(next, BASIS, 0));
	assert(!pr_since_decode(next, BASIS, since_at(point, 0)));
	assert(since_at(point, UINT32_MAX) <= PR_ID_MASK);
	for (size_t i = 0; i < CL_ARRAY_LEN(members); i++) {
		json_auto_t *other = point_new();

		pr_set(pr_disk_at(other, 0), members[i], 512);
		assert(!pr_since_decode(other, BASIS, since));
	}
}

static void file_write(const char *name, const char *text)
{
	assert(cd_file_write(pr_format("%s/%s", directory, name), 0600, text, strlen(text)) == 0);
}

static void last_write(const char *prefix, const char *uuid, unsigned length, const char *file)
{
	file_write("db.last", pr_format("%s{\"id\":1,\"uuid\":\"%s\",\"stem\":\"" OLD "\",\r\n"
					"\"length\":%u,\"files\":[\"%s\"]}\r\n",
					prefix, uuid, length, file));
}

/* 1: a new backup would be incremental. That backup is abandoned, and must leave nothing. */
static int builds(uint64_t size)
{
	json_auto_t *point = point_new();
	json_t *disk = pr_disk_at(point, 0);
	struct pr_chain chain = { 0 };
	int rc;

	pr_set(disk, "size", size);
	rc = pr_chain_open(&chain, directory, point, false);
	pr_chain_close(&chain);
	assert(access(pr_backup_file(point, disk), F_OK) < 0);
	return rc < 0 ? rc : pr_number(disk, "backing") != 0;
}

static size_t listed(const char *name, const char *state)
{
	const struct pr_target target = { .kind = PR_TARGET_DIRECTORY, .location = directory };
	json_auto_t *points = json_array();
	const json_t *point;

	assert(pr_once_points_add(&target, name, points) == 0);
	point = json_array_get(points, 0);
	assert(!point || (pr_is(point, "vm", "db") && pr_is(point, "state", state) &&
			  pr_number(point, "id") == 20260101000000));
	return json_array_size(points);
}

static void chains(void)
{
	json_auto_t *old = point_new();

	pr_set(old, "id", 20260101000000);
	json_object_set_new(old, "place", json_sprintf("%s/" OLD "-{name}", directory));
	assert(pr_images_create(old, NULL) == 0);
	file_write(OLD ".ovf", "");
	last_write("\xef\xbb\xbf", OWN, 63, OLD "-disk1.qcow2");
	assert(builds(1 << 20) == 0 && listed("db", "") == 0); /* as a release has left it */
	assert(pr_backup_save(old) == 0);
	assert(builds(1 << 20) == 1 && builds(2 << 20) == 0);
	assert(listed("db", "complete") == 1 && listed("", "complete") == 1 &&
	       listed("d", "") == 0);
	last_write("", OWN, 64, OLD "-disk1.qcow2");
	assert(builds(1 << 20) == 0);
	last_write("", OWN, 2, "missing.qcow2");
	assert(builds(1 << 20) == 0);
	last_write("", "bbbbbbbb", 1, OLD "-disk1.qcow2");
	assert(builds(1 << 20) == -EEXIST && strstr(pr_error, "bbbbbbbb"));
	last_write("", OWN, 1, OLD "-disk1.qcow2");
	file_write(OLD "-manifest.json", "{");
	assert(builds(1 << 20) == 0 && listed("db", "unreadable") == 1);
	assert(unlink(pr_format("%s/" OLD ".ovf", directory)) == 0 && listed("db", "") == 0);
}

int main(void)
{
	since_fits_only_its_map_and_disks();
	assert(mkdtemp(directory));
	chains();
	pr_files_remove(directory, "*");
	return 0;
}
