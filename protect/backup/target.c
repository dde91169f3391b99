/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See target.h. */
#include "protect/backup/target.h"

#include <sys/mman.h>

#include "clusterd/core/protect/syntax.h"
#include "clusterd/system/shared_secrets.h"
#include "common/cl_cleanup.h"
#include "common/cl_text.h"
#include "protect/backup/backup.h"
#include "protect/repository/repository.h"
#include "protect/storage/bucket.h"

#define SECRETS_WAIT_MS 10000u /* clusterd may be fetching them */
#define CA_BYTES_MAX	(1u << 20)

static int secrets_load(struct pr_target *t)
{
	const uint64_t id = pr_number(t->record, "secrets_id"),
		       end_ms = cl_now_ms() + SECRETS_WAIT_MS;

	while (id && !(t->secrets = cd_shared_secrets_read(id))) {
		if (cl_now_ms() >= end_ms)
			return pr_fail(-EACCES,
				       "no reachable node has the key of target %s; supply it with "
				       "`backup-target set --sheet-file`",
				       t->name);
		poll(NULL, 0, 100);
	}
	return 0;
}

static int ca_load(struct pr_target *t)
{
	const char *path = pr_text(pr_get(t->record, "settings"), "ca_file");
	CL_CLEANUP_FREE char *data = NULL;
	size_t len_bytes;
	int rc;

	if (!path[0])
		return 0;
	rc = cd_file_read(path, CA_BYTES_MAX, &data, &len_bytes);
	if (rc < 0)
		return pr_fail(rc, "CA file %s: %s; every node needs it", path, strerror(-rc));
	t->ca_pem = calloc(1, CL_TEXT_DECODED_MAX(len_bytes));
	if (!t->ca_pem)
		abort();
	/* A file that is not text is used up to its first NUL, which some exports append. */
	if (cl_text_decode(data, len_bytes, t->ca_pem, &len_bytes) < 0)
		memcpy(t->ca_pem, data, strlen(data) + 1);
	return !strstr(t->ca_pem, "-----BEGIN ")
		       ? pr_fail(-EINVAL, "CA file %s has no certificate in PEM format", path)
		       : 0;
}

/* The end of the setting's second, or 0. A confined process may not know the time zone. */
static uint64_t as_of_read(const struct pr_target *t)
{
	const time_t local_s = core_date_local_s(pr_text(pr_get(t->record, "settings"), "as_of"));
	struct tm local;

	if (local_s < 0 || !gmtime_r(&local_s, &local))
		return 0;
	local.tm_isdst = -1;
	return (uint64_t)mktime(&local) * 1000 + 999;
}

static int repository_init(struct pr_target *t)
{
	const int rc = secrets_load(t);

	t->as_of_ms = as_of_read(t);
	t->tampered = pr_shared_alloc(sizeof(*t->tampered));
	pr_print(t->cache, "%s/" CD_TARGET_CACHES "/%s", cd_path_dir(CD_DIR_STATE), t->name);
	if (!t->secrets || cd_path_mkdirs(t->cache, 0700) < 0)
		t->cache[0] = 0;
	if (pr_is_directory(t->location))
		pr_print(t->locks, "%s/%s", t->location, pr_object_directory(PR_OBJECT_LOCK));
	return rc < 0 ? rc : ca_load(t);
}

int pr_target_init(const json_t *record, struct pr_target *ret)
{
	*ret = (struct pr_target){ .record = json_deep_copy(record) };
	ret->name = pr_text(ret->record, "name");
	ret->location = pr_text(pr_get(ret->record, "settings"), "location");
	ret->kind = pr_is_directory(ret->location) ? PR_TARGET_DIRECTORY : PR_TARGET_NBD;
	if (!core_repository_location(ret->location))
		return 0;
	ret->kind = PR_TARGET_REPOSITORY;
	ret->location = core_repository_location(ret->location);
	return repository_init(ret);
}

int pr_target_load(const char *name, struct pr_target *ret)
{
	json_auto_t *view = NULL;
	const int rc = pr_view("", &view);
	const json_t *record = pr_record(view, "backup-target", name);

	if (rc < 0)
		return rc;
	return record ? pr_target_init(record, ret)
		      : pr_fail(-ENOENT, "the backup target does not exist");
}

static void path_add(const char *paths[CD_CONFINE_PATHS], const char *path)
{
	for (size_t i = 0; i < CD_CONFINE_PATHS; i++)
		if (!paths[i]) {
			paths[i] = path;
			return;
		}
	abort();
}

void pr_target_grant(const struct pr_target *target, bool write, struct cd_confinement *c)
{
	if (pr_is_directory(target->location))
		path_add(write ? c->writable : c->readable, target->location);
	else
		c->network = true;
	if (target->kind == PR_TARGET_NBD)
		path_add(c->readable, PR_NBD_KEYS);
	if (target->cache[0])
		path_add(c->writable, target->cache);
	if (target->locks[0] && !write)
		path_add(c->writable, target->locks);
}

int pr_target_confine(const struct pr_target *target, const char *mode, const char *name)
{
	struct cd_confinement confinement = { 0 };

	if (!strcmp(mode, "restore"))
		confinement.writable[0] = cd_path_dir(CD_DIR_STORAGE);
	pr_target_grant(target, !strcmp(mode, "prune"), &confinement);
	return pr_confine_as(
		json_pack("{s:s s:s s:s*}", "do", "catalog", "mode", mode, "name", name),
		&confinement);
}

int pr_target_job_confine(const struct pr_target *target, const char *vm, const json_t *record)
{
	struct cd_confinement confinement = { .readable = { cd_path_dir(CD_DIR_STORAGE) } };

	if (target->kind != PR_TARGET_REPOSITORY)
		return pr_catalog_confine(target->location, vm, record);
	pr_target_grant(target, true, &confinement);
	return pr_confine_as(pr_record_scope(record), &confinement);
}

static int backend_open(struct pr_target *t, bool create)
{
	const json_t *settings = pr_get(t->record, "settings");
	const struct pr_backend_config config = {
		.location = t->location,
		.create = create,
		.retain_ms = pr_number(settings, "object_lock_s") * 1000,
		.access_key = pr_text(t->secrets, "access_key"),
		.secret_key = pr_text(t->secrets, "secret_key"),
		.as_of_ms = t->as_of_ms,
		.region = pr_text(settings, "region"),
		.ca_pem = t->ca_pem,
		.style = pr_is(settings, "s3_style", "auto") ? "" : pr_text(settings, "s3_style"),
		.patience_ms = t->patience_ms,
	};

	return pr_backend_open(&config, &t->backend);
}

static int repository_open(struct pr_target *t, bool create)
{
	struct pr_repo_config config = { .password = pr_text(t->secrets, "key"),
					 .cache = t->cache[0] ? t->cache : NULL,
					 .random_password = true };
	int rc;

	if (!config.password[0])
		return pr_fail(
			-EACCES,
			"target %s has no key; supply it with `backup-target set --sheet-file`",
			t->name);
	rc = backend_open(t, create);
	if (rc < 0)
		return rc;
	config.backend = t->backend;
	if (create)
		rc = pr_repo_create(&config);
	if (rc == 0 || rc == -EEXIST)
		rc = pr_repo_open(&config, &t->repo);
	if (rc < 0)
		pr_target_close(t);
	if (rc == -EKEYREJECTED && create)
		return pr_fail(-EEXIST, "%s has a repository already; add --sheet-file to use it",
			       t->location);
	if (rc == -EKEYREJECTED)
		return pr_fail(-EACCES,
			       "the key does not open the repository %s; check that the recovery "
			       "sheet is the right one",
			       t->location);
	return pr_target_absence_explain(t, rc);
}

int pr_target_open(struct pr_target *target)
{
	if (target->kind != PR_TARGET_REPOSITORY)
		return pr_target_check(target->location);
	return target->repo ? 0 : repository_open(target, false);
}

void pr_target_horizon_set(const struct pr_target *target, const json_t *point)
{
	/* Without object lock, an intruder deletes the backup, and a prune replaces index files. */
	if (target->backend->object_lock && pr_number(point, "stored_ms"))
		pr_repo_horizon_set(target->repo, pr_number(point, "stored_ms"));
}

const char *pr_target_warning(const struct pr_target *target)
{
	return (target->tampered && *target->tampered) ||
			       (target->backend && target->backend->counters.tampered)
		       ? "objects in the bucket were deleted or overwritten, and the locked "
			 "originals were used; run `backup-target repair`"
		       : "";
}

const char *pr_target_as_of_note(const struct pr_target *target)
{
	static char note[96];

	if (!target->as_of_ms)
		return "";
	snprintf(note, sizeof(note), "objects stored after %s are ignored (--as-of)",
		 pr_text(pr_get(target->record, "settings"), "as_of"));
	return note;
}

int pr_target_absence_explain(const struct pr_target *target, int rc)
{
	if (!target->as_of_ms || (rc != -ENOENT && rc != -EUCLEAN && rc != -EBADMSG))
		return rc;
	return pr_fail(rc, "%s; %s", pr_error, pr_target_as_of_note(target));
}

void pr_target_line_end(const struct pr_target *target)
{
	const char *warning = target->as_of_ms ? pr_target_as_of_note(target)
					       : pr_bucket_space_warning(target->backend);

	printf("%s%s\n", warning[0] ? "; warning: " : "", warning);
}

const char *pr_target_freed_word(const struct pr_target *target)
{
	return pr_bucket_keeps_deleted(target->backend) ? "left as noncurrent versions" : "freed";
}

void pr_target_close(struct pr_target *target)
{
	if (target->tampered && pr_target_warning(target)[0])
		*target->tampered = true;
	pr_repo_close(cl_steal_ptr(target->repo));
	pr_backend_close(cl_steal_ptr(target->backend));
}

void pr_target_free(struct pr_target *target)
{
	pr_target_close(target);
	json_decref(target->record);
	json_decref(target->secrets);
	free(target->ca_pem);
	if (target->tampered)
		munmap(target->tampered, sizeof(*target->tampered));
	*target = (struct pr_target){ 0 };
}

int pr_target_add(const char *record_text, const char *location, json_t *reply)
{
	json_auto_t *record = json_loads(record_text, 0, NULL);
	const bool create = pr_flag(record, "create");
	struct cd_confinement confinement = { 0 };
	PR_TARGET_AUTO target = { 0 };
	int rc;

	if (!core_repository_location(location))
		return pr_target_prepare("", location, reply);
	rc = pr_target_init(record, &target);
	if (rc < 0)
		return rc;
	target.patience_ms = PR_QUESTION_PATIENCE_MS;
	target.cache[0] = 0;
	pr_target_grant(&target, create, &confinement);
	rc = pr_confine_as(NULL, &confinement);
	return rc < 0 ? rc : repository_open(&target, create);
}
