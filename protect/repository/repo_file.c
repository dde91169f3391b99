/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The files that are read as a whole: all but packs. */
#include "protect/repository/internal.h"

#define ENCODING_ZSTD	2
#define KEY_BYTES_MAX	(64u << 10)
#define SMALL_BYTES_MAX (8u << 20)
#define LARGE_BYTES_MAX (128u << 20)

/* Trying each bit costs the square of the size. The total bounds what junk files can cost. */
#define CORRECTION_FILE_BYTES  (16u << 10)
#define CORRECTION_TOTAL_BYTES (4ull << 30)

static size_t size_limit(enum pr_object_type type)
{
	if (type == PR_OBJECT_KEY || type == PR_OBJECT_CONFIG)
		return KEY_BYTES_MAX;
	return type == PR_OBJECT_SNAPSHOT || type == PR_OBJECT_LOCK ? SMALL_BYTES_MAX
								    : LARGE_BYTES_MAX;
}

bool pr_backend_error_is_damage(int rc)
{
	return rc == -ENOENT || rc == -ERANGE || rc == -EFBIG || rc == -EUCLEAN;
}

int pr_repo_damaged(enum pr_object_type type, const struct pr_id *id, const char *problem)
{
	char path[PR_OBJECT_PATH];

	return pr_fail(-EBADMSG, "the repository's file %s is damaged: %s",
		       pr_object_path(path, type, id ? pr_id_text(id) : ""), problem);
}

static int listed_add(void *files, const struct pr_object *object)
{
	struct pr_listed file = { .size_bytes = object->size_bytes, .time_ms = object->time_ms };

	if (pr_id_parse(object->name, &file.id))
		pr_buffer_add(files, &file, sizeof(file));
	return 0;
}

int pr_repo_list(struct pr_repo *repo, enum pr_object_type type, struct pr_buffer *ret_files)
{
	const int rc = pr_backend_list(repo->backend, type, listed_add, ret_files);

	pr_buffer_sort(ret_files, sizeof(struct pr_listed));
	return rc;
}

static bool has_hash(const struct pr_id *id, const void *data, size_t len_bytes)
{
	struct pr_id actual;

	pr_sha256(data, len_bytes, &actual);
	return pr_id_equal(&actual, id);
}

bool pr_repo_bit_correct(struct pr_repo *repo, const struct pr_id *id, uint8_t *data,
			 size_t len_bytes)
{
	if (len_bytes > CORRECTION_FILE_BYTES)
		return false;
	for (size_t bit = 0; bit < 8 * len_bytes; bit++) {
		repo->correction_bytes += len_bytes;
		if (repo->correction_bytes > CORRECTION_TOTAL_BYTES)
			return false;
		data[bit / 8] ^= 1u << bit % 8;
		if (id ? has_hash(id, data, len_bytes)
		       : pr_seal_is_authentic(&repo->key, data, len_bytes))
			return true;
		data[bit / 8] ^= 1u << bit % 8;
	}
	return false;
}

static int bytes_load(struct pr_repo *repo, enum pr_object_type type, const struct pr_id *id,
		      void **ret_data, size_t *ret_len_bytes)
{
	const int rc = pr_backend_load(repo->backend, type, id ? pr_id_text(id) : "",
				       size_limit(type), ret_data, ret_len_bytes);

	return rc != -ENOENT && pr_backend_error_is_damage(rc) ? -EBADMSG : rc;
}

static int config_check(struct pr_repo *repo, void **ret_data, size_t *ret_len_bytes)
{
	CL_CLEANUP_FREE void *stored = NULL;
	size_t len = 0;
	const int rc = bytes_load(repo, PR_OBJECT_CONFIG, NULL, &stored, &len);

	if (rc < 0 && rc != -ENOENT && rc != -EBADMSG)
		return rc;
	*ret_data = memcpy(pr_alloc(repo->config.len + 1), repo->config.data, repo->config.len);
	*ret_len_bytes = repo->config.len;
	return rc < 0 || !pr_seal_is_authentic(&repo->key, stored, len);
}

int pr_repo_file_check(struct pr_repo *repo, enum pr_object_type type, const struct pr_id *id,
		       void **ret_data, size_t *ret_len_bytes)
{
	CL_CLEANUP_FREE void *data = NULL;
	size_t len = 0;
	int rc;

	if (type == PR_OBJECT_CONFIG)
		return config_check(repo, ret_data, ret_len_bytes);
	rc = bytes_load(repo, type, id, &data, &len);
	if (rc < 0)
		return rc;
	if (!has_hash(id, data, len)) {
		/* The MAC is the faster test, but a key file has none. */
		if (!pr_repo_bit_correct(repo, type == PR_OBJECT_KEY ? id : NULL, data, len) ||
		    !has_hash(id, data, len))
			return pr_repo_damaged(type, id, "the contents do not match the name");
		repo->counters.recovered++;
		rc = 1;
	}
	*ret_data = cl_steal_ptr(data);
	*ret_len_bytes = len;
	return rc;
}

int pr_repo_text_load(struct pr_repo *repo, enum pr_object_type type, const struct pr_id *id,
		      bool check_name, struct pr_buffer *text)
{
	CL_CLEANUP_FREE void *sealed = NULL;
	uint8_t *plain;
	size_t len = 0;
	const int rc = check_name ? pr_repo_file_check(repo, type, id, &sealed, &len)
				  : bytes_load(repo, type, id, &sealed, &len);

	if (rc < 0)
		return rc;
	if (len <= PR_SEAL_BYTES)
		return pr_repo_damaged(type, id, "the file is too short");
	plain = (uint8_t *)sealed + PR_NONCE_BYTES;
	if (!pr_unseal(&repo->key, sealed, len, plain))
		return pr_repo_damaged(type, id, "authentication failed");
	len -= PR_SEAL_BYTES;
	if (plain[0] == '{' || plain[0] == '[')
		pr_buffer_add(text, plain, len);
	else if (plain[0] != ENCODING_ZSTD ||
		 !pr_zstd_expand_any(plain + 1, len - 1, size_limit(type), text))
		return pr_repo_damaged(type, id, "decompression failed");
	return 0;
}

int pr_repo_text_save(struct pr_repo *repo, enum pr_object_type type, const void *text,
		      size_t len_bytes, struct pr_listed *ret_file)
{
	static const uint8_t start[PR_NONCE_BYTES + 1] = { [PR_NONCE_BYTES] = ENCODING_ZSTD };
	PR_BUFFER_AUTO file = { 0 };

	if (len_bytes > size_limit(type))
		return pr_fail(-EFBIG, "a file for %s/ has %zu bytes; the maximum is %zu",
			       pr_object_directory(type), len_bytes, size_limit(type));
	pr_buffer_add(&file, start, sizeof(start));
	pr_zstd_compress(text, len_bytes, true, &file);
	pr_buffer_add(&file, pr_zeros, PR_SEAL_BYTES - PR_NONCE_BYTES);
	pr_seal(&repo->key, (char *)file.data + PR_NONCE_BYTES, file.len - PR_SEAL_BYTES,
		file.data);
	*ret_file = (struct pr_listed){ .size_bytes = file.len };
	pr_sha256(file.data, file.len, &ret_file->id);
	return pr_backend_put(repo->backend, type, pr_id_text(&ret_file->id), file.data, file.len);
}

int pr_repo_json_save(struct pr_repo *repo, enum pr_object_type type, const json_t *json,
		      struct pr_id *ret_id)
{
	CL_CLEANUP_FREE char *text = json_dumps(json, JSON_COMPACT);
	struct pr_listed file = { 0 };
	const int rc = text ? pr_repo_text_save(repo, type, text, strlen(text), &file)
			    : pr_fail(-EINVAL, "cannot encode a file for %s/ as JSON",
				      pr_object_directory(type));

	/* Also after a failure, because the put may have taken effect. */
	if (ret_id)
		*ret_id = file.id;
	return rc;
}

int pr_repo_json_load(struct pr_repo *repo, enum pr_object_type type, const struct pr_id *id,
		      json_t **ret_json)
{
	PR_BUFFER_AUTO text = { 0 };
	const int rc = pr_repo_text_load(repo, type, id, true, &text);

	if (rc < 0)
		return rc;
	repo->index_stale = true;
	*ret_json = json_loadb(text.data, text.len, 0, NULL);
	return *ret_json ? 0 : pr_repo_damaged(type, id, "the contents are not JSON");
}
