/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a target says about its backups: manifests, snapshots' tags, and configurations. The input
 * edits a valid manifest, whose checksum is made to fit, and supplies a snapshot's tags. Each three
 * bytes set one member; a 0 byte ends them, and the tags follow. The code that writes is never
 * called, so its symbols stay unresolved.
 *
 * fuzz-sources: protect/backup/catalog.c protect/backup/in_use.c protect/backup/retain.c
 * fuzz-sources: protect/backup/select.c protect/backup/series.c protect/backup/snapshot_points.c
 * fuzz-sources: protect/jobs/configuration_store.c protect/jobs/excluded.c protect/worker/process.c
 * fuzz-sources: protect/engine/base.c protect/engine/hash_xxhash.c protect/repository/id.c
 * fuzz-sources: protect/repository/snapshot.c protect/backup/export_nbd.c common/cl_types.c
 * fuzz-sources: common/cl_file.c common/cl_spawn.c clusterd/system/retention.c
 * fuzz-flags: -ljansson -lxxhash -Wl,--unresolved-symbols=ignore-all,-z,lazy
 */
#include <assert.h>

#include "protect/backup/backup.h"
#include "protect/backup/snapshot_points.h"
#include "protect/jobs/configuration.h"
#include "protect/jobs/excluded.h"
#include "protect/upkeep/upkeep.h"

#define MANIFEST                                                                                   \
	"{\"version\":1,\"id\":7,\"state\":\"complete\",\"job\":\"j\",\"config\":{},"              \
	"\"machine\":{\"uuid\":\"u\",\"cluster\":\"c\"},\"excluded\":[{\"index\":1,\"name\":"      \
	"\"n\"}],"                                                                                 \
	"\"disks\":[{\"key\":1,\"size\":512,\"sector\":512,\"role\":\"disk\"}]}"
#define TAGS "holdfast,configuration,uuid=u,cluster-uuid=u,job=j,cluster=c,point=20240101000000"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char *const words[] = { "id",	  "state",     "job",	   "machine",  "uuid",
				     "cluster",	  "excluded",  "index",	   "name",     "disks",
				     "key",	  "size",      "role",	   "backing",  "image",
				     "place",	  "vm",	       "series",   "tree",     "snapshot",
				     "snapshots", "holds",     "surplus",  "retired",  "once",
				     "expiring",  "problem",   "time_ms",  "position", "omit",
				     "ca_key",	  "resources", "complete", "expired",  "/../%s\n" };
static char *text, *tags;

int cd_file_read(const char *path, size_t max_bytes, char **ret_data, size_t *ret_len_bytes)
{
	*ret_data = strdup(text);
	*ret_len_bytes = strlen(text);
	return 0;
}

int pr_lock_confirm(void *lock)
{
	abort();
}

int pr_target_open(struct pr_target *target)
{
	return 0;
}

int pr_snapshot_states(struct pr_repo *repo, json_t **ret_states)
{
	*ret_states = json_object();
	return 0;
}

int pr_snapshots_each(struct pr_repo *repo, pr_snapshot_fn *each, void *arg)
{
	return each(arg, &(struct pr_snapshot){ .hostname = "web",
						.tags = TAGS,
						.manifest = MANIFEST }) +
	       each(arg,
		    &(struct pr_snapshot){ .hostname = "web", .tags = tags, .manifest = text });
}

static json_t *value_make(uint8_t kind, uint8_t n)
{
	const char *word = words[n % CL_ARRAY_LEN(words)];

	switch (kind % 6) {
	case 0:
		return json_string(word);
	case 1:
		return json_integer((json_int_t)((1ul << n % 64) - n / 64));
	case 2:
		return json_pack("[s i {s:i} n []]", word, n, word, n);
	case 3:
		return json_pack("{s:i}", word, n);
	case 4:
		return json_sprintf("%*s", 8 * n, word);
	default:
		return json_boolean(n % 2);
	}
}

static void target_make(const uint8_t *data, size_t size)
{
	json_auto_t *manifest = json_loads(MANIFEST, 0, NULL);

	for (; size >= 3 && data[0]; data += 3, size -= 3) {
		json_t *const objects[] = { manifest, pr_get(manifest, "machine"),
					    pr_get(manifest, "config"), pr_disk_at(manifest, 0),
					    json_array_get(pr_get(manifest, "excluded"), 0) };

		json_object_set_new(objects[data[1] / 6 % CL_ARRAY_LEN(objects)],
				    words[data[0] % CL_ARRAY_LEN(words)],
				    value_make(data[1], data[2]));
	}
	pr_set(manifest, "check", pr_json_hash(manifest));
	text = json_dumps(manifest, JSON_COMPACT);
	if (asprintf(&tags, "%.*s," TAGS, size ? (int)size - 1 : 0,
		     size ? (const char *)data + 1 : "") < 0)
		abort();
}

static void point_use(const json_t *point)
{
	const json_t *disk = NULL;

	json_decref(pr_backup_row(point));
	(void)pr_position_read(pr_get(point, "position"));
	(void)pr_excluded_digest(point);
	assert(!strchr(pr_excluded_note(point, point), '\n'));
	for (uint64_t number = 0; number < 4; number++)
		if (pr_disk_numbered(point, number, &disk) == 0)
			assert(pr_number(disk, "size") &&
			       !strstr(pr_backup_file(point, disk), ".."));
}

/* Whatever a manifest says, retention keeps a good backup. */
static void points_use(json_t *points)
{
	json_auto_t *request = json_pack("{s:s}", "name", "web"), *counts = json_object();
	bool kept = false;
	json_t *point;

	(void)pr_restore_select(NULL, request, points, &point);
	json_decref(pr_series_split(points));
	pr_series_count(points, counts);
	pr_retention_mark(points, NULL);
	pr_retention_plan(points);
	for (size_t i = 0; (point = json_array_get(points, i)); i++) {
		kept |= pr_backup_is_good(point) && !pr_flag(point, "surplus");
		point_use(point);
	}
	assert(kept || !pr_number(counts, "points"));
	json_array_clear(points);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct pr_target directory = { .kind = PR_TARGET_DIRECTORY },
			 repository = { .kind = PR_TARGET_REPOSITORY,
					.repo = (struct pr_repo *)&directory };
	json_auto_t *points = json_array(), *reply = json_object(), *document = NULL;

	target_make(data, size);
	(void)pr_backup_load("/nonexistent/web/j-u/7-manifest.json", points);
	(void)pr_backup_load("/nonexistent/web/j-u/6-expired.json", points);
	points_use(points);
	(void)pr_snapshot_points_find(NULL, &repository, "", points);
	points_use(points);
	(void)pr_snapshot_series_read(&repository, "c/j/u", points);
	points_use(points);
	(void)pr_configuration_series_read(&repository, "u", "j", points);
	points_use(points);
	(void)pr_configurations_show(&repository, reply);
	(void)pr_configuration_load(&directory, NULL, &document);
	assert(!pr_get(document, "ca_key") && !pr_get(pr_get(document, "config"), "resources"));
	free(text);
	free(tags);
	return 0;
}
