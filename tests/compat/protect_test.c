/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A release's replica, change map, backup series and repository open whole (record-volume). */
#undef NDEBUG
#include <assert.h>

#include "protect/backup/backup.h"
#include "protect/backup/reader.h"
#include "protect/backup/snapshot_points.h"
#include "protect/jobs/configuration.h"
#include "protect/repository/repository.h"
#include "protect/sites/sites.h"
#include "protect/worker/source.h"

#define DISK_BYTES (8u << 20)

/* The guest has written in rounds. An image of each disk after each round is in the archive. */
struct disks {
	uint8_t bytes[2][DISK_BYTES];
};

static char top[PR_PATH]; /* the unpacked archive */
static struct disks newest, older;
static json_t *facts;

static void must(int rc)
{
	if (rc < 0)
		puts(pr_error);
	assert(rc >= 0);
}

static uint8_t *image_read(uint64_t round, size_t disk)
{
	char *bytes = NULL;
	size_t len = 0;

	must(cd_file_read(pr_format("%s/round-%lu-%zu.raw", top, round, disk + 1), DISK_BYTES + 1,
			  &bytes, &len));
	assert(len == DISK_BYTES);
	return (uint8_t *)bytes;
}

static bool is_round(const struct disks *have, uint64_t round)
{
	for (size_t i = 0; i < CL_ARRAY_LEN(have->bytes); i++) {
		CL_CLEANUP_FREE uint8_t *expected = image_read(round, i);

		if (memcmp(have->bytes[i], expected, DISK_BYTES) != 0)
			return false;
	}
	return true;
}

static int rewound_write(void *arg, const struct cl_record *record)
{
	memcpy(older.bytes[record->disk - 1] + record->offset,
	       record->payload ? record->payload : pr_zeros, record->len);
	return 0;
}

/* The last round is only in the journal. Each earlier one was a point. */
static void replica_check(void)
{
	static struct pr_dir dir;
	static struct pr_store store;
	const json_t *points = pr_get(facts, "points");
	struct pr_image *image;

	dir = (struct pr_dir){ 0 };
	store = (struct pr_store){ .dir = &dir };
	pr_print(dir.path, "%s/vol1/%s", top, pr_text(facts, "replica"));
	must(pr_store_open(&store, NULL));
	assert(!store.damaged && pr_store_backlog(&store));
	must(pr_store_drain(&store));
	for (uint32_t i = 0; i < CL_ARRAY_LEN(newest.bytes); i++) {
		must(pr_store_image(&store, i + 1, &image));
		for (size_t at = 0; at < DISK_BYTES; at += CL_RECORD_MAX)
			must(pr_image_read(image, at, newest.bytes[i] + at, CL_RECORD_MAX));
	}
	assert(is_round(&newest, pr_number(facts, "rounds")) && json_array_size(points) > 1);
	for (size_t i = 0; i < json_array_size(points); i++) {
		json_auto_t *point = NULL;

		older = newest;
		must(pr_point_read(&store, i, &point));
		must(pr_point_rewind(&store, i, rewound_write, NULL));
		assert(is_round(&older, (uint64_t)json_integer_value(json_array_get(points, i))));
	}
	pr_store_close(&store);
}

static void backup_check(const json_t *point, uint64_t round)
{
	for (size_t i = 0; i < CL_ARRAY_LEN(older.bytes); i++) {
		PR_EXPORT_AUTO *export = NULL;

		must(pr_export_open(pr_backup_file(point, pr_disk_at(point, i)), false, DISK_BYTES,
				    &export));
		must(pr_export_read(export, 0, older.bytes[i], DISK_BYTES));
	}
	assert(is_round(&older, round));
}

static const struct cl_track_page *page_read(void *arg, uint32_t number)
{
	static struct cl_track_page page;
	const struct pr_source *s = arg;
	uint8_t bytes[CL_TRACK_PAGE];

	assert(pread(s->map, bytes, sizeof(bytes), (off_t)number * CL_TRACK_PAGE) == sizeof(bytes));
	cl_track_page_decode(&s->header, number, bytes, s->header.ceiling, &page);
	return &page;
}

/* With the map's changes since its position, a backup becomes the disks after the last round. */
static void map_check(const json_t *point, uint64_t round)
{
	const struct pr_position at = pr_position_read(pr_get(point, "position"));
	static uint8_t page[CL_TRACK_PAGE], ranges[CL_TRACK_CHANGES_BYTES];
	static struct pr_source s;
	uint64_t changed = 0;
	struct cl_writer w;
	struct cl_reader r;
	struct stat st;

	s.map = open(pr_format("%s/map", top), O_RDONLY);
	assert(fstat(s.map, &st) == 0 && read(s.map, page, sizeof(page)) == sizeof(page));
	assert(cl_track_header_decode(page, (uint64_t)st.st_size, &s.header));
	assert(at.basis == pr_basis(s.header.id, 0));
	backup_check(point, round);
	for (uint32_t i = 0; i < CL_ARRAY_LEN(older.bytes); i++) {
		const struct cl_track_query query = { &s.header, page_read, &s,
						      i + 1,	 at.epoch,  DISK_BYTES };

		cl_writer_init(&w, ranges, sizeof(ranges));
		assert(cl_track_changes(&query, 0, &w) == DISK_BYTES);
		for (cl_reader_init(&r, ranges, w.pos); cl_reader_left(&r);) {
			const uint64_t offset = cl_read_u64(&r), len = cl_read_u64(&r);

			memcpy(older.bytes[i] + offset, newest.bytes[i] + offset, len);
			changed += len;
		}
	}
	assert(is_round(&older, pr_number(facts, "rounds")) && changed < 2ul * DISK_BYTES);
	close(s.map);
}

/* One backup after each round but the last. Retention then merges them. */
static void series_check(void)
{
	json_auto_t *points = json_array(), *rules = json_pack("{s:i}", "keep_last", 1);
	const uint64_t count = pr_number(facts, "rounds") - 1;

	must(pr_catalog_read(pr_format("%s/target", top), "old", "*", points));
	assert(json_array_size(points) == count);
	must(pr_backups_verify(points, false));
	for (size_t i = 0; i < count; i++) {
		assert(!strcmp(pr_backup_uuid(json_array_get(points, i)), pr_text(facts, "uuid")));
		assert(!strcmp(pr_backup_cluster(json_array_get(points, i)), "main"));
		if (i + 1 < count)
			backup_check(json_array_get(points, i), i + 1);
	}
	pr_retention_mark(points, rules);
	must(pr_retention_apply(points));
	assert(json_array_size(points) == 1);
	map_check(json_array_get(points, 0), count);
}

/* Each run of a job has also stored the cluster's configuration. */
static void configurations_check(struct pr_target *target)
{
	json_auto_t *points = json_array();

	must(pr_configurations_read(target, points));
	assert(json_array_size(points) == pr_number(facts, "rounds") - 1);
	for (size_t i = 0; i < json_array_size(points); i++) {
		json_auto_t *document = NULL;
		const json_t *vm;

		must(pr_configuration_load(target, json_array_get(points, i), &document));
		vm = json_array_get(pr_get(pr_get(document, "config"), "vms"), 0);
		assert(!strcmp(pr_text(vm, "uuid"), pr_text(facts, "uuid")));
	}
}

/* The same rounds as in the series. The key comes from the node's secret file. */
static void repository_check(const json_t *record)
{
	json_auto_t *points = json_array(), *moved = json_deep_copy(record);
	PR_TARGET_AUTO target = { 0 };

	json_object_set_new(json_object_get(moved, "settings"), "location",
			    json_sprintf("repo:%s/repository", top));
	must(pr_target_init(moved, &target));
	assert(!strcmp(pr_text(target.secrets, "key"), pr_text(facts, "key")));
	must(pr_snapshot_points_find(NULL, &target, "old", points));
	assert(json_array_size(points) == pr_number(facts, "rounds") - 1);
	for (size_t i = 0; i < json_array_size(points); i++) {
		const json_t *point = json_array_get(points, i);
		PR_READER_AUTO *reader = NULL;

		assert(!strcmp(pr_backup_uuid(point), pr_text(facts, "uuid")));
		assert(!strcmp(pr_backup_cluster(point), "main"));
		assert(json_array_size(pr_get(point, "holds")) == (i == 0));
		must(pr_reader_open(&target, point, &reader));
		for (size_t disk = 0; disk < CL_ARRAY_LEN(older.bytes); disk++)
			must(pr_reader_read(reader, disk, 0, older.bytes[disk], DISK_BYTES));
		assert(is_round(&older, i + 1));
	}
	configurations_check(&target);
	assert(pr_repo_counters(target.repo)->recovered == 0);
}

static void release_check(const char *release, bool has_repository)
{
	const char *source = getenv("top_srcdir");

	pr_print(top, "/tmp/compat_protect_test.XXXXXX");
	assert(mkdtemp(top));
	must(pr_run((const char *[]){
		"tar", "-xof",
		pr_format("%s/tests/compat/%s/protect.tar.xz", source ? source : "..", release),
		"-C", top, NULL }));
	setenv("HOLDFAST_STORAGE_DIR", top, 1);
	setenv("HOLDFAST_STATE_DIR", top, 1);
	facts = json_load_file(pr_format("%s/facts.json", top), 0, NULL);
	replica_check();
	series_check();
	if (has_repository)
		repository_check(pr_get(facts, "repository"));
	json_decref(facts);
	must(pr_run((const char *[]){ "rm", "-r", top, NULL }));
	printf("ok: %s\n", release);
}

int main(void)
{
	setlinebuf(stdout);
	if (pr_run((const char *[]){ "qemu-nbd", "--version", NULL }) < 0)
		return puts("skipped: qemu-utils is missing") < 0 ? 1 : 77;
	release_check("64b78b61", false);
	release_check("bc8deb61", true);
	return 0;
}
