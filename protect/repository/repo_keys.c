/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Key files and the config. Creation writes the keys first, and the config decides who has won.
 * A key file is therefore believed only if its master key opens the config, or else a snapshot.
 */
#include "common/cl_time.h"
#include "protect/repository/internal.h"

#define KEY_COPIES	 2u
#define KEYS_TRIED_MAX	 64u
#define SALT_BYTES	 64u
#define CONFIG_BYTES_MAX 4096u
#define SPARE_CONFIG	 "holdfast_config"
/* Irreducible, as restic requires. Only restic's own backups are cut by it. */
#define POLYNOMIAL "25b468838dcb75"

#define SCRYPT_N	  65536
#define SCRYPT_N_RANDOM	  16
#define SCRYPT_R	  8
#define SCRYPT_BLOCKS_MAX (1u << 21) /* N * r, of 128 bytes each */
#define SCRYPT_FACTOR_MAX 256u	     /* r and p */
#define SCRYPT_WORK_MAX	  (1u << 24) /* N * r * p: some seconds */

#define SECRET_AUTO __attribute__((cleanup(secret_free))) struct pr_buffer

static void secret_free(struct pr_buffer *buffer)
{
	if (buffer->data)
		explicit_bzero(buffer->data, buffer->capacity);
	pr_buffer_free(buffer);
}

/* Takes over the JSON. */
static void json_seal(const struct pr_seal_key *key, json_t *json, struct pr_buffer *out)
{
	char *text = json_dumps(json, JSON_COMPACT);
	const size_t len = strlen(text);

	pr_seal(key, text, len, pr_buffer_reserve(out, len + PR_SEAL_BYTES));
	out->len += len + PR_SEAL_BYTES;
	cl_secret_free(text);
	json_decref(json);
}

static json_t *json_unseal(const struct pr_seal_key *key, const struct pr_buffer *sealed)
{
	SECRET_AUTO text = { 0 };

	if (!pr_unseal(key, sealed->data, sealed->len, pr_buffer_reserve(&text, sealed->len)))
		return NULL;
	return json_loadb(text.data, sealed->len - PR_SEAL_BYTES, 0, NULL);
}

/* ---- creation ------------------------------------------------------------------------------- */

static int key_write(struct pr_repo *repo, const struct pr_repo_config *config,
		     struct pr_id *ret_id)
{
	const int n = config->random_password ? SCRYPT_N_RANDOM : SCRYPT_N;
	const struct pr_seal_key *master = &repo->key;
	PR_BUFFER_AUTO salt = { 0 }, sealed = { 0 };
	CL_CLEANUP_FREE char *text = NULL;
	json_auto_t *file = NULL;
	struct pr_seal_key user;
	char now[PR_TIME_TEXT];

	pr_random_fill(pr_buffer_reserve(&salt, SALT_BYTES), SALT_BYTES);
	salt.len = SALT_BYTES;
	if (!pr_seal_key_stretch(config->password, &salt, n, SCRYPT_R, 1, &user))
		return pr_fail(-ENOMEM, "not enough memory to derive the repository's key");
	json_seal(&user,
		  json_pack("{s:{s:o s:o} s:o}", "mac", "k",
			    pr_base64_json(master->mac_k, sizeof(master->mac_k)), "r",
			    pr_base64_json(master->mac_r, sizeof(master->mac_r)), "encrypt",
			    pr_base64_json(master->encrypt, sizeof(master->encrypt))),
		  &sealed);
	explicit_bzero(&user, sizeof(user));
	file = json_pack("{s:s s:s s:s s:i s:i s:i s:o s:o s:o}", "created",
			 pr_time_print(now, cl_clock_ms(CLOCK_REALTIME)), "username", "holdfast",
			 "kdf", "scrypt", "N", n, "r", SCRYPT_R, "p", 1, "salt",
			 pr_base64_json(salt.data, salt.len), "data",
			 pr_base64_json(sealed.data, sealed.len), SPARE_CONFIG,
			 pr_base64_json(repo->config.data, repo->config.len));
	text = json_dumps(file, JSON_COMPACT);
	pr_sha256(text, strlen(text), ret_id);
	return pr_backend_put(repo->backend, PR_OBJECT_KEY, pr_id_text(ret_id), text, strlen(text));
}

static int exists(struct pr_repo *repo)
{
	return pr_fail(-EEXIST, "%s already holds a repository", repo->backend->location);
}

static int object_refuse(void *repo, const struct pr_object *object)
{
	return exists(repo);
}

/* A repository that has lost its config is still one. */
static int emptiness_check(struct pr_repo *repo)
{
	struct pr_object config;
	int rc = pr_backend_stat(repo->backend, PR_OBJECT_CONFIG, "", &config);

	if (rc != -ENOENT)
		return rc < 0 ? rc : exists(repo);
	rc = pr_backend_list(repo->backend, PR_OBJECT_SNAPSHOT, object_refuse, repo);
	return rc < 0 ? rc : pr_backend_list(repo->backend, PR_OBJECT_PACK, object_refuse, repo);
}

/* restic gives up at the first key that the password opens, so useless keys must not stay. */
static void keys_remove(struct pr_repo *repo, const struct pr_listed *keys, size_t count)
{
	for (size_t i = 0; i < count; i++)
		(void)pr_backend_remove(repo->backend, PR_OBJECT_KEY, pr_id_text(&keys[i].id));
}

int pr_repo_keys_create(struct pr_repo *repo, const struct pr_repo_config *config)
{
	struct pr_listed own[KEY_COPIES];
	PR_BUFFER_AUTO earlier = { 0 };
	struct pr_id id;
	int rc = emptiness_check(repo);

	rc = rc < 0 ? rc : pr_repo_list(repo, PR_OBJECT_KEY, &earlier);
	pr_random_fill(&repo->key, sizeof(repo->key));
	pr_random_fill(&id, sizeof(id));
	json_seal(&repo->key,
		  json_pack("{s:i s:s s:s}", "version", 2, "id", pr_id_text(&id),
			    "chunker_polynomial", POLYNOMIAL),
		  &repo->config);
	for (size_t i = 0; rc == 0 && i < KEY_COPIES; i++)
		rc = key_write(repo, config, &own[i].id);
	if (rc != 0)
		return rc;
	rc = pr_backend_put(repo->backend, PR_OBJECT_CONFIG, "", repo->config.data,
			    repo->config.len);
	if (rc == -EEXIST) {
		keys_remove(repo, own, KEY_COPIES);
		return exists(repo);
	}
	if (rc == 0)
		keys_remove(repo, earlier.data, pr_buffer_count(&earlier, struct pr_listed));
	return rc;
}

/* ---- opening -------------------------------------------------------------------------------- */

static bool part_read(const json_t *object, const char *name, uint8_t *out, size_t len_bytes)
{
	SECRET_AUTO part = { 0 };

	if (!pr_base64_read(pr_text(object, name), &part) || part.len != len_bytes)
		return false;
	memcpy(out, part.data, len_bytes);
	return true;
}

static int key_decode(const struct pr_id *id, const json_t *file, const char *password,
		      struct pr_seal_key *key)
{
	const uint64_t n = pr_number(file, "N"), r = pr_number(file, "r"), p = pr_number(file, "p");
	PR_BUFFER_AUTO salt = { 0 }, sealed = { 0 };
	json_auto_t *master = NULL;

	if (!pr_is(file, "kdf", "scrypt") || !pr_base64_read(pr_text(file, "salt"), &salt) ||
	    !pr_base64_read(pr_text(file, "data"), &sealed))
		return pr_repo_damaged(PR_OBJECT_KEY, id, "the contents are not a scrypt key");
	if (n > SCRYPT_BLOCKS_MAX || r > SCRYPT_FACTOR_MAX || p > SCRYPT_FACTOR_MAX ||
	    n * r > SCRYPT_BLOCKS_MAX || n * r * p > SCRYPT_WORK_MAX ||
	    !pr_seal_key_stretch(password, &salt, n, r, p, key))
		return pr_fail(-EBADMSG,
			       "the repository's key %.8s has the scrypt parameters N=%lu r=%lu "
			       "p=%lu; allowed: N*r up to %u, N*r*p up to %u",
			       pr_id_text(id), n, r, p, SCRYPT_BLOCKS_MAX, SCRYPT_WORK_MAX);
	master = json_unseal(key, &sealed);
	if (!master)
		return -EKEYREJECTED;
	if (!part_read(master, "encrypt", key->encrypt, sizeof(key->encrypt)) ||
	    !part_read(pr_get(master, "mac"), "k", key->mac_k, sizeof(key->mac_k)) ||
	    !part_read(pr_get(master, "mac"), "r", key->mac_r, sizeof(key->mac_r)))
		return pr_repo_damaged(PR_OBJECT_KEY, id, "the master key is not valid");
	return 0;
}

static int snapshot_try(void *repo, const struct pr_object *object)
{
	PR_BUFFER_AUTO text = { 0 };
	struct pr_id id;
	int rc;

	if (!pr_id_parse(object->name, &id))
		return 0;
	rc = pr_repo_text_load(repo, PR_OBJECT_SNAPSHOT, &id, false, &text);
	if (rc == -EBADMSG || rc == -ENOENT)
		return 0;
	return rc < 0 ? rc : 1;
}

/* 1: repo->config is authentic now. */
static int config_recover(struct pr_repo *repo, const json_t *key_file)
{
	PR_BUFFER_AUTO spare = { 0 };
	int rc;

	if (pr_repo_bit_correct(repo, NULL, repo->config.data, repo->config.len))
		return 1;
	if (!pr_base64_read(pr_text(key_file, SPARE_CONFIG), &spare) ||
	    !pr_seal_is_authentic(&repo->key, spare.data, spare.len))
		return 0;
	rc = pr_backend_list(repo->backend, PR_OBJECT_SNAPSHOT, snapshot_try, repo);
	if (rc == 1) {
		repo->config.len = 0;
		pr_buffer_add(&repo->config, spare.data, spare.len);
	}
	return rc;
}

/* 1: the key file opens the repository; 0: the password fits, but the config does not. */
static int key_try(struct pr_repo *repo, const struct pr_id *id, const char *password, bool recover)
{
	CL_CLEANUP_FREE void *text = NULL;
	json_auto_t *file = NULL;
	size_t len = 0;
	int rc = pr_repo_file_check(repo, PR_OBJECT_KEY, id, &text, &len);

	if (rc < 0)
		return rc;
	file = json_loadb(text, len, 0, NULL);
	rc = key_decode(id, file, password, &repo->key);
	if (rc < 0)
		return rc;
	return recover ? config_recover(repo, file)
		       : pr_seal_is_authentic(&repo->key, repo->config.data, repo->config.len);
}

/* As key_try(), with the result that says the most. */
static int keys_try(struct pr_repo *repo, const struct pr_listed *keys, size_t count,
		    const char *password, bool recover)
{
	bool fits = false, rejected = false;

	if (!count)
		return pr_fail(-EBADMSG, "the repository at %s has no key file",
			       repo->backend->location);
	for (size_t i = 0; i < MIN(count, KEYS_TRIED_MAX); i++) {
		const int rc = key_try(repo, &keys[i].id, password, recover);

		if (rc == 0)
			fits = true;
		else if (rc == -EKEYREJECTED)
			rejected = true;
		else if (rc == -EBADMSG)
			repo->counters.recovered++;
		else if (rc != -ENOENT)
			return rc;
	}
	if (fits)
		return 0;
	return rejected ? pr_fail(-EKEYREJECTED, "the key does not open the repository at %s",
				  repo->backend->location)
			: -EBADMSG;
}

static int config_parse(struct pr_repo *repo)
{
	json_auto_t *config = json_unseal(&repo->key, &repo->config);
	struct pr_id id;

	if (!pr_id_parse(pr_text(config, "id"), &id))
		return pr_repo_damaged(PR_OBJECT_CONFIG, NULL, "the repository's ID is missing");
	if (pr_number(config, "version") != 2)
		return pr_fail(-EPROTONOSUPPORT,
			       "the repository at %s has format version %lu; supported: 2",
			       repo->backend->location, pr_number(config, "version"));
	pr_id_print(repo->id, &id);
	return 0;
}

static int age_compare(const void *a, const void *b)
{
	const struct pr_listed *x = a, *y = b;

	return (x->time_ms > y->time_ms) - (x->time_ms < y->time_ms);
}

int pr_repo_keys_open(struct pr_repo *repo, const char *password)
{
	const int loaded = pr_backend_load(repo->backend, PR_OBJECT_CONFIG, "", CONFIG_BYTES_MAX,
					   &repo->config.data, &repo->config.capacity);
	PR_BUFFER_AUTO keys = { 0 };
	size_t count;
	int rc;

	if (loaded < 0 && !pr_backend_error_is_damage(loaded))
		return loaded;
	repo->config.len = loaded < 0 ? 0 : repo->config.capacity;
	rc = pr_repo_list(repo, PR_OBJECT_KEY, &keys);
	if (rc < 0)
		return rc;
	count = pr_buffer_count(&keys, struct pr_listed);
	/* Oldest first, so that keys which an intruder has added cannot crowd out the real ones. */
	if (count)
		qsort(keys.data, count, sizeof(struct pr_listed), age_compare);
	rc = keys_try(repo, keys.data, count, password, false);
	if (rc == 0) {
		repo->counters.recovered++;
		rc = keys_try(repo, keys.data, count, password, true);
	}
	if (rc == 1)
		return config_parse(repo);
	if (loaded == -ENOENT && (rc == 0 || rc == -EBADMSG || rc == -EKEYREJECTED))
		return pr_fail(-ENOENT, "%s holds no repository", repo->backend->location);
	return rc < 0 ? rc : pr_repo_damaged(PR_OBJECT_CONFIG, NULL, "authentication failed");
}
