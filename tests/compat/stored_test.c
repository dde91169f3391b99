/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The state database, configuration export, backup and volume metadata of each release open. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clusterd/config/config_json.h"
#include "clusterd/store/store_sqlite.h"
#include "clusterd/system/node_file.h"
#include "clusterd/system/paths.h"
#include "clusterd/system/sealed_gnutls.h"
#include "csv/lun/lun.h"
#include "tests/unit/unit.h"

static const char *const releases[] = { "92eca6f", "59ed8097", "64b78b61" };
static struct replica replica;

static const char *reference(const char *release, const char *name)
{
	static char path[4096];

	snprintf(path, sizeof(path), "%s/tests/compat/%s/%s", getenv("top_srcdir") ?: "..", release,
		 name);
	return path;
}

/* A private copy of a compressed reference file; path is a template for mkstemp(). */
static void unpack(const char *release, const char *name, char *path)
{
	char command[4300];
	int fd = mkstemp(path);

	CU_ASSERT_FATAL(fd >= 0);
	close(fd);
	snprintf(command, sizeof(command), "xz -dc '%s' > %s", reference(release, name), path);
	CU_ASSERT_EQUAL_FATAL(system(command), 0);
}

/* Every value of the old document is in the new one, which may have more members. */
static bool contains(const json_t *new, const json_t *old)
{
	bool all = json_array_size(new) == json_array_size(old);
	const char *key;
	json_t *value;
	size_t i;

	if (!json_is_object(old) && !json_is_array(old))
		return json_equal(new, old);
	json_object_foreach((json_t *)old, key, value)
	{
		if (!contains(json_object_get(new, key), value)) {
			printf("\ndiffers: %s", key);
			all = false;
		}
	}
	json_array_foreach(old, i, value) all = contains(json_array_get(new, i), value) && all;
	return all;
}

static void config_valid(const json_t *document)
{
	struct cd_config *config = cd_config_read(document, NULL);

	for (unsigned i = 0; i < config->problem_count; i++)
		printf("\n%s: %s", config->problems[i].path, config->problems[i].text);
	CU_ASSERT_EQUAL(config->problem_count, 0);
	CU_ASSERT_EQUAL(config->n_vms, 2);
	cd_config_free(config);
}

static void ignore(void *arg, const struct replica_out *out)
{
}

static void state_and_export(void)
{
	for (unsigned i = 0; i < CL_ARRAY_LEN(releases); i++) {
		json_t *old = json_load_file(reference(releases[i], "config.json"), 0, NULL), *new;
		json_t *id = json_object_get(json_object_get(old, "cluster"), "uuid");
		char path[] = "/tmp/holdfast-state-XXXXXX", *error = NULL;
		uint8_t uuid[CL_UUID_BYTES];
		struct cd_store *store;
		uint64_t commit;
		bool empty;

		CU_ASSERT_PTR_NOT_NULL_FATAL(id);
		config_valid(old);
		CU_ASSERT_EQUAL_FATAL(cd_uuid_parse(json_string_value(id), uuid), 0);
		unpack(releases[i], "state.db.xz", path);
		CU_ASSERT_EQUAL_FATAL(cd_store_open(path, uuid, 1, false, &store, &error), 0);
		replica_init(&replica, 1, uuid, 1, ignore, NULL);
		CU_ASSERT_EQUAL_FATAL(cd_store_restore(store, &replica, &commit, &empty, &error),
				      0);
		CU_ASSERT(replica.log.base.seq > 0); /* a snapshot, and entries after it */
		CU_ASSERT(replica.log.last.seq > replica.log.base.seq);
		CU_ASSERT_EQUAL(replica_start(&replica, 1000, replica.log.last.seq), 0);
		new = cd_config_write(&replica.st);
		CU_ASSERT_TRUE(contains(new, old));
		cd_store_close(store);
		unlink(path);
		json_decref(new);
		json_decref(old);
	}
}

static void backup_open(const char *release)
{
	json_t *document, *config = json_load_file(reference(release, "config.json"), 0, NULL);
	char *sealed, *text;
	size_t len;

	CU_ASSERT_FATAL(cd_file_read(reference(release, "backup.bin"), 1u << 20, &sealed, &len) ==
			0);
	CU_ASSERT_EQUAL_FATAL(cd_unseal("reference passphrase", sealed, len, &text), 0);
	document = json_loads(text, 0, NULL);
	config_valid(json_object_get(document, "config"));
	CU_ASSERT_TRUE(json_equal(json_object_get(document, "config"), config));
	CU_ASSERT_PTR_NOT_NULL(json_object_get(document, "ca_key"));
	json_decref(config);
	json_decref(document);
	free(text);
	free(sealed);
}

static void encrypted_backup(void)
{
	for (unsigned i = 1; i < CL_ARRAY_LEN(releases); i++) /* the first release had none */
		backup_open(releases[i]);
}

static void volume_metadata(void)
{
	for (unsigned i = 0; i < CL_ARRAY_LEN(releases); i++) {
		char path[] = "/tmp/holdfast-lun-XXXXXX", *head;
		const uint8_t *meta;
		struct csv_super super;
		struct csv_term term;
		size_t len;

		unpack(releases[i], "lun-head.xz", path);
		CU_ASSERT_EQUAL_FATAL(cd_file_read(path, 4u << 20, &head, &len), 0);
		CU_ASSERT_EQUAL_FATAL(len, 2u << 20);
		meta = (const uint8_t *)head + CSV_LUN_META_OFF;
		CU_ASSERT_EQUAL(
			csv_super_decode(meta + CSV_LUN_BLOCK_SUPER * CSV_LUN_BLOCK, &super), 0);
		CU_ASSERT_EQUAL(csv_term_decode(meta + CSV_LUN_BLOCK_TERM * CSV_LUN_BLOCK, &term),
				0);
		CU_ASSERT_STRING_EQUAL(super.name, "vol1");
		CU_ASSERT_EQUAL(super.data_off, CSV_LUN_DATA_OFF);
		CU_ASSERT_EQUAL(memcmp(term.volume_uuid, super.volume_uuid, CL_UUID_BYTES), 0);
		CU_ASSERT_EQUAL(term.owner, 1);
		CU_ASSERT_EQUAL(term.state, CSV_TERM_ACTIVE);
		free(head);
		unlink(path);
	}
}

UNIT_MAIN("files of releases", { "state database and configuration export", state_and_export },
	  { "encrypted backup", encrypted_backup }, { "volume metadata", volume_metadata })
