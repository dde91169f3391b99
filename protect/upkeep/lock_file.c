/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See lock_file.h. A lock is held for as long as its file exists. Removing the lock of a live
 * process is therefore safe: that process notices before it reports success. Clocks decide only
 * when the removal is worth its cost.
 */
#include "protect/upkeep/lock_file.h"

#include <pthread.h>
#include <stdio.h>

#define SCANS_MAX 100u

static const char *const role_names[] = { "write", "read", "verify", "prune" };

struct pr_lock {
	struct pr_repo *repo;
	enum pr_lock_role role;
	uint64_t id, started_ms;
	struct pr_ticker *ticker;
	struct pr_notes notes;
	bool filters;
	_Atomic uint64_t offset_ms; /* from pr_runtime_ms() to the target's clock */
	pthread_mutex_t mutex;	    /* guards the rest */
	json_t *json;
	struct pr_id file;
	bool lost;
};

struct pr_repo *pr_lock_repo(const struct pr_lock *lock)
{
	return lock->repo;
}

struct pr_notes *pr_lock_notes(struct pr_lock *lock)
{
	return &lock->notes;
}

uint64_t pr_lock_now_ms(struct pr_lock *lock)
{
	if (CL_MUTANT(771))
		return pr_backend_now_ms(pr_repo_backend(lock->repo));
	return pr_runtime_ms() + lock->offset_ms;
}

static int file_remove(const struct pr_lock *lock, const struct pr_id *file)
{
	return pr_backend_remove(pr_repo_backend(lock->repo), PR_OBJECT_LOCK, pr_id_text(file));
}

static int file_write(struct pr_lock *lock, struct pr_id *ret_file)
{
	struct pr_backend *backend = pr_repo_backend(lock->repo);
	struct pr_object object;
	char time[PR_TIME_TEXT];
	int rc;

	pr_time_print(time, pr_backend_now_ms(backend));
	json_object_set_new(lock->json, "time", json_string(time));
	pr_set(lock->json, "held_ms", pr_runtime_ms() - lock->started_ms);
	rc = pr_repo_json_save(lock->repo, PR_OBJECT_LOCK, lock->json, ret_file);
	if (rc < 0)
		return rc;
	rc = pr_backend_stat(backend, PR_OBJECT_LOCK, pr_id_text(ret_file), &object);
	if (rc == 0)
		lock->offset_ms = object.time_ms - pr_runtime_ms();
	return rc == -ENOENT ? pr_fail(-ESTALE, "the new lock on the repository was removed") : rc;
}

static int file_check(struct pr_lock *lock)
{
	struct pr_object object;
	const int rc = pr_backend_stat(pr_repo_backend(lock->repo), PR_OBJECT_LOCK,
				       pr_id_text(&lock->file), &object);

	lock->lost |= rc == -ENOENT;
	return lock->lost ? pr_fail(-ESTALE,
				    "the lock on the repository was removed, by `restic unlock` or "
				    "because this node did not refresh the lock; try again")
			  : rc;
}

/* The old file is checked after the new one exists, which proves that there was no gap. */
static void refresh(void *arg)
{
	struct pr_lock *lock = arg;
	const bool gap_matters = lock->role == PR_LOCK_WRITE || lock->role == PR_LOCK_PRUNE;
	struct pr_id file;

	pthread_mutex_lock(&lock->mutex);
	if (!lock->lost && file_write(lock, &file) == 0) {
		if (gap_matters && !CL_MUTANT(772) && file_check(lock) < 0) {
			(void)file_remove(lock, &file);
		} else {
			(void)file_remove(lock, &lock->file);
			lock->file = file;
		}
	}
	pthread_mutex_unlock(&lock->mutex);
}

int pr_lock_confirm(void *arg)
{
	struct pr_lock *lock = arg;
	int rc;

	pthread_mutex_lock(&lock->mutex);
	rc = file_check(lock);
	pthread_mutex_unlock(&lock->mutex);
	return rc;
}

int pr_lock_create(struct pr_repo *repo, enum pr_lock_role role, const struct pr_id *tree,
		   struct pr_lock **ret_lock)
{
	PR_LOCK_AUTO *lock = pr_alloc(sizeof(*lock));
	int rc;

	lock->repo = repo;
	lock->role = role;
	lock->id = pr_runtime_random();
	lock->started_ms = pr_runtime_ms();
	pthread_mutex_init(&lock->mutex, NULL);
	lock->json = json_pack("{s:b s:s s:s s:I s:s*}", "exclusive", role == PR_LOCK_PRUNE,
			       "username", "holdfast", "role", role_names[role], "holder",
			       (json_int_t)lock->id, "tree", tree ? pr_id_text(tree) : NULL);
	pr_runtime_identify(lock->json);
	rc = file_write(lock, &lock->file);
	if (rc < 0)
		return rc;
	lock->ticker = pr_ticker_start(PR_LOCK_REFRESH_MS, refresh, lock);
	*ret_lock = cl_steal_ptr(lock);
	return 0;
}

int pr_lock_begin(struct pr_lock *lock)
{
	int rc;

	pr_index_filter(lock->repo, NULL, NULL);
	rc = pr_notes_read(lock->repo, &lock->notes);
	if (rc < 0)
		return rc;
	lock->filters = true;
	if (!CL_MUTANT(773) || lock->role != PR_LOCK_WRITE)
		pr_index_filter(lock->repo, pr_notes_allow_pack, &lock->notes);
	return pr_repo_begin(lock->repo);
}

void pr_lock_release(struct pr_lock **held)
{
	struct pr_lock *lock = cl_steal_ptr(*held);
	char error[sizeof(pr_error)];

	if (!lock)
		return;
	memcpy(error, pr_error, sizeof(error));
	pr_ticker_stop(lock->ticker);
	if (lock->filters)
		pr_index_filter(lock->repo, NULL, NULL);
	if (!pr_id_is_null(&lock->file))
		(void)file_remove(lock, &lock->file);
	pr_notes_clear(&lock->notes);
	json_decref(lock->json);
	pthread_mutex_destroy(&lock->mutex);
	free(lock);
	memcpy(pr_error, error, sizeof(error));
}

void pr_holders_clear(struct pr_holders *holders)
{
	free(holders->list);
	*holders = (struct pr_holders){ 0 };
}

void pr_holder_parse(const json_t *json, uint64_t written_ms, struct pr_holder *ret_holder)
{
	*ret_holder = (struct pr_holder){
		.role = json ? PR_LOCK_FOREIGN : PR_LOCK_WRITE,
		.id = pr_number(json, "holder"),
		.since_ms = written_ms - MIN(written_ms, pr_number(json, "held_ms")),
		.exclusive = pr_flag(json, "exclusive"),
	};
	for (unsigned role = 0; role < CL_ARRAY_LEN(role_names); role++)
		if (pr_is(json, "role", role_names[role]))
			ret_holder->role = role;
	if (!pr_id_parse(pr_text(json, "tree"), &ret_holder->tree))
		ret_holder->tree = (struct pr_id){ 0 };
	snprintf(ret_holder->host, sizeof(ret_holder->host), "%s", pr_text(json, "hostname"));
}

struct scan {
	struct pr_lock *lock;
	struct pr_holders *holders;
	struct pr_id_map seen;
	bool changed;
};

static int holder_read(void *arg, const struct pr_object *object)
{
	struct scan *s = arg;
	const uint64_t now_ms = pr_lock_now_ms(s->lock);
	json_auto_t *json = NULL;
	struct pr_holder holder;
	struct pr_id file;
	int rc;

	if (!pr_id_parse(object->name, &file) || pr_id_map_get(&s->seen, &file))
		return 0;
	pr_id_map_set(&s->seen, &file, 1);
	s->changed = true;
	rc = pr_repo_json_load(s->lock->repo, PR_OBJECT_LOCK, &file, &json);
	if (rc == -ENOENT || pr_number(json, "holder") == s->lock->id)
		return 0;
	if (rc < 0 && !pr_is_damage(rc))
		return rc;
	pr_holder_parse(json, object->time_ms, &holder);
	holder.file = file;
	holder.stale =
		now_ms > object->time_ms + PR_LOCK_STALE_MS || object->time_ms > now_ms + PR_DAY_MS;
	/* restic does not notice the loss of its lock, so only an administrator may remove one. */
	if ((holder.role != PR_LOCK_FOREIGN || CL_MUTANT(774)) &&
	    ((holder.stale && s->lock->role == PR_LOCK_PRUNE) || pr_runtime_has_ended(json)))
		return CL_MUTANT(775) ? 0 : file_remove(s->lock, &file);
	s->holders->list = pr_array_extend(s->holders->list, s->holders->count, sizeof(holder));
	s->holders->list[s->holders->count++] = holder;
	return 0;
}

/* A refresh replaces a file, and one listing can miss both. So list until nothing is new. */
int pr_lock_others(struct pr_lock *lock, struct pr_holders *holders)
{
	struct scan s = { .lock = lock, .holders = holders, .changed = true };
	int rc = 0;

	pr_holders_clear(holders);
	for (unsigned i = 0; rc == 0 && (s.changed || i < 2); i++) {
		s.changed = false;
		rc = i < SCANS_MAX ? pr_backend_list(pr_repo_backend(lock->repo), PR_OBJECT_LOCK,
						     holder_read, &s)
				   : pr_fail(-EAGAIN, "the repository's locks keep changing");
	}
	pr_id_map_clear(&s.seen);
	return rc;
}
