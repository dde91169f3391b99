/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The state database, configuration export, backup and volume metadata of each release open, and
 * its roles, second factors and API tokens stay valid.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clusterd/access/totp.h"
#include "clusterd/config/config_json.h"
#include "clusterd/store/store_sqlite.h"
#include "clusterd/system/field.h"
#include "clusterd/system/node_file.h"
#include "clusterd/system/paths.h"
#include "clusterd/system/pki_gnutls.h"
#include "clusterd/system/sealed_gnutls.h"
#include "clusterd/system/shared_secrets.h"
#include "csv/lun/lun.h"
#include "tests/unit/unit.h"

static const char *const releases[] = { "92eca6f", "59ed8097", "64b78b61", "bc8deb61" };
#define FIRST_WITH_ACCESS 3u /* index of the first release with roles and second factors */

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

/* Replays the release's state database into `replica`. */
static void state_load(const char *release)
{
	json_auto_t *config = json_load_file(reference(release, "config.json"), 0, NULL);
	json_t *id = json_object_get(json_object_get(config, "cluster"), "uuid");
	char path[] = "/tmp/holdfast-state-XXXXXX", *error = NULL;
	uint8_t uuid[CL_UUID_BYTES];
	struct cd_store *store;
	uint64_t commit;
	bool empty;

	CU_ASSERT_PTR_NOT_NULL_FATAL(id);
	CU_ASSERT_EQUAL_FATAL(cd_uuid_parse(json_string_value(id), uuid), 0);
	unpack(release, "state.db.xz", path);
	CU_ASSERT_EQUAL_FATAL(cd_store_open(path, uuid, 1, false, &store, &error), 0);
	replica_init(&replica, 1, uuid, 1, ignore, NULL);
	CU_ASSERT_EQUAL_FATAL(cd_store_restore(store, &replica, &commit, &empty, &error), 0);
	CU_ASSERT(replica.log.base.seq > 0); /* a snapshot, and entries after it */
	CU_ASSERT(replica.log.last.seq > replica.log.base.seq);
	CU_ASSERT_EQUAL(replica_start(&replica, 1000, replica.log.last.seq), 0);
	cd_store_close(store);
	unlink(path);
}

static void state_and_export(void)
{
	for (unsigned i = 0; i < CL_ARRAY_LEN(releases); i++) {
		json_auto_t *old = json_load_file(reference(releases[i], "config.json"), 0, NULL);
		json_auto_t *new = NULL;

		state_load(releases[i]);
		config_valid(old);
		new = cd_config_write(&replica.st);
		CU_ASSERT_TRUE(contains(new, old));
	}
}

/* The names in these three checks are those of replies.py's script. */
static void roles_check(void)
{
	const struct core_access_record *admins =
		core_access_find(&replica.st, CORE_ACCESS_GROUP, "vm admins@example.com");
	const struct core_access_record *web =
		core_access_find(&replica.st, CORE_ACCESS_GROUP, "web");

	CU_ASSERT(admins && admins->role == CORE_TOKEN_ADMIN && admins->needs_totp &&
		  !admins->tags[0]);
	CU_ASSERT(web && web->role == CORE_TOKEN_OPERATOR && !web->needs_totp &&
		  !strcmp(web->tags, "prod,sql"));
	CU_ASSERT_PTR_NULL(core_access_find(&replica.st, CORE_ACCESS_GROUP, "gone"));
}

static void second_factor_check(const json_t *facts)
{
	const struct core_access_record *user =
		core_access_find(&replica.st, CORE_ACCESS_TOTP, "root");
	const uint64_t time_s = (uint64_t)json_integer_value(json_object_get(facts, "time_s"));
	const json_t *recovery = json_object_get(facts, "recovery_codes");
	struct core_access_record match;
	json_auto_t *secrets = NULL;
	struct cd_totp_keys keys;

	CU_ASSERT_PTR_NULL(core_access_find(&replica.st, CORE_ACCESS_TOTP, "nobody"));
	CU_ASSERT(user && user->step && user->used_codes == 1 && user->failures == 1);
	secrets = cd_shared_secrets_read(user ? user->secrets_id : 0);
	CU_ASSERT_EQUAL_FATAL(
		cd_hex_decode(cd_field_text(secrets, "keys"), (uint8_t *)&keys, sizeof(keys)), 0);
	cd_totp_match(&keys, cd_field_text(facts, "code"), time_s * 1000, &match);
	CU_ASSERT_EQUAL(match.step, time_s / 30);
	CU_ASSERT_EQUAL_FATAL(json_array_size(recovery), CORE_RECOVERY_CODES);
	for (unsigned i = 0; i < CORE_RECOVERY_CODES; i++) {
		cd_totp_match(&keys, json_string_value(json_array_get(recovery, i)), 0, &match);
		CU_ASSERT_EQUAL(match.used_codes, 1u << i);
	}
}

static void token_check(const json_t *facts)
{
	uint8_t secret[32], hash[CORE_TOKEN_HASH_BYTES];
	const struct core_token *token;

	CU_ASSERT_EQUAL_FATAL(cd_hex_decode(cd_field_text(facts, "token") + strlen("hf_"), secret,
					    sizeof(secret)),
			      0);
	cd_pki_sha256(secret, sizeof(secret), hash);
	token = core_token_match(&replica.st, hash, 0);
	CU_ASSERT(token && !strcmp(token->name, "monitor") &&
		  token->grant.role == CORE_TOKEN_VIEWER && !strcmp(token->grant.tags, "prod"));
}

static void roles_and_second_factors(void)
{
	for (unsigned i = FIRST_WITH_ACCESS; i < CL_ARRAY_LEN(releases); i++) {
		char top[] = "/tmp/holdfast-access-XXXXXX", text[4300];
		json_auto_t *facts = NULL;

		CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(top));
		snprintf(text, sizeof(text), "tar -xof '%s' -C %s",
			 reference(releases[i], "access.tar.xz"), top);
		CU_ASSERT_EQUAL_FATAL(system(text), 0);
		setenv("HOLDFAST_STATE_DIR", top, 1);
		snprintf(text, sizeof(text), "%s/facts.json", top);
		facts = json_load_file(text, 0, NULL);
		CU_ASSERT_PTR_NOT_NULL_FATAL(facts);
		state_load(releases[i]);
		roles_check();
		second_factor_check(facts);
		token_check(facts);
		snprintf(text, sizeof(text), "rm -r %s", top);
		CU_ASSERT_EQUAL(system(text), 0);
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
	  { "roles, second factors and API tokens", roles_and_second_factors },
	  { "encrypted backup", encrypted_backup }, { "volume metadata", volume_metadata })
