/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps every object locked that was not released, without reading a tree.
 *
 * Each object has its own dates, one step apart, and is always retained until one of them. A record
 * in the notes says: each object from before `listed_ms` is retained until its first date after
 * `horizon_ms`. Moving the horizon by a day therefore touches only the objects with a date in that
 * day, and the new ones. Without a record, all objects are extended.
 */
#include <stdio.h>

#include "protect/upkeep/notes.h"
#include "protect/upkeep/runtime.h"
#include "protect/upkeep/upkeep.h"

#define LEAD_MS	   (2 * PR_DAY_MS) /* so that the daily run leaves backups only their new objects */
#define UPLOAD_MS  PR_HOUR_MS	   /* an object may appear this long after its time */
#define RECENT_MAX 10000u
#define BATCH	   512u

struct extension {
	struct pr_backend *backend;
	const struct pr_notes *notes;
	const json_t *before; /* the last record */
	json_t *recent;	      /* the objects after listed_ms that are covered too */
	uint64_t horizon_ms, listed_ms;
	enum pr_object_type type;
	struct pr_ids due;
};

static uint64_t date_after(const struct extension *e, const struct pr_id *id, uint64_t horizon_ms)
{
	const uint64_t step_ms = MIN(MAX(e->backend->retain_ms / 2, LEAD_MS), 30 * PR_DAY_MS);
	const uint64_t phase_ms = pr_hash(0, id, sizeof(*id)) % step_ms;

	return horizon_ms + step_ms - (horizon_ms + phase_ms) % step_ms;
}

static int object_extend(void *arg, size_t i)
{
	const struct extension *e = arg;
	const struct pr_id *id = &e->due.ids[i];
	const int rc = pr_backend_retain(e->backend, e->type, pr_id_text(id),
					 date_after(e, id, e->horizon_ms));

	return rc == -ENOENT ? 0 : rc;
}

static int batch_extend(struct extension *e)
{
	const int rc = pr_threads_each(e->backend->parallel, e->due.count, object_extend, e);

	pr_ids_clear(&e->due);
	return rc;
}

static int object_visit(void *arg, const struct pr_object *object)
{
	struct extension *e = arg;
	const bool covered = object->time_ms < pr_number(e->before, "listed_ms") ||
			     pr_get(pr_get(e->before, "recent"), object->name) || CL_MUTANT(778);
	struct pr_id id;

	if (!pr_id_parse(object->name, &id) || pr_fate_of(e->notes, &id) & PR_RELEASED)
		return 0;
	if (object->time_ms >= e->listed_ms && json_object_size(e->recent) < RECENT_MAX)
		json_object_set_new(e->recent, object->name, json_true());
	if (!covered || (date_after(e, &id, pr_number(e->before, "horizon_ms")) <= e->horizon_ms &&
			 !CL_MUTANT(779)))
		pr_ids_add(&e->due, &id);
	return e->due.count < BATCH ? 0 : batch_extend(e);
}

static int objects_extend(struct extension *e)
{
	static const enum pr_object_type types[] = { PR_OBJECT_KEY, PR_OBJECT_PACK, PR_OBJECT_INDEX,
						     PR_OBJECT_SNAPSHOT };
	int rc = pr_backend_retain(e->backend, PR_OBJECT_CONFIG, NULL,
				   date_after(e, &(struct pr_id){ 0 }, e->horizon_ms));

	for (size_t i = 0; rc == 0 && i < CL_ARRAY_LEN(types); i++) {
		e->type = types[i];
		rc = pr_backend_list(e->backend, e->type, object_visit, e);
		rc = rc < 0 ? rc : batch_extend(e);
	}
	pr_ids_clear(&e->due);
	return rc;
}

enum effort { COVER, ADVANCE, RENEW };

static int extend(struct pr_repo *repo, enum effort effort)
{
	PR_NOTES_AUTO notes = { 0 };
	json_auto_t *record = json_pack("{s:{}}", "recent");
	struct extension e = { .backend = pr_repo_backend(repo),
			       .notes = &notes,
			       .recent = pr_get(record, "recent") };
	const uint64_t period_ms = e.backend->retain_ms;
	uint64_t now_ms, reached_ms;
	char subject[48];
	int rc;

	if (!period_ms)
		return 0;
	rc = pr_notes_read(repo, &notes);
	now_ms = pr_backend_now_ms(e.backend);
	/* Clusters that share the bucket may have different periods, and so different dates. */
	snprintf(subject, sizeof(subject), "object-lock %lu", period_ms);
	e.before = pr_notes_record(&notes, subject);
	reached_ms = pr_number(e.before, "horizon_ms");
	e.listed_ms = now_ms - UPLOAD_MS;
	e.horizon_ms = now_ms + period_ms + LEAD_MS;
	if (effort == RENEW || reached_ms > e.horizon_ms + UPLOAD_MS ||
	    pr_number(e.before, "listed_ms") > now_ms)
		e.before = NULL;
	else if (effort == COVER && reached_ms >= now_ms + period_ms)
		e.horizon_ms = reached_ms;
	pr_set(record, "horizon_ms", e.horizon_ms);
	pr_set(record, "listed_ms", e.listed_ms);
	rc = rc < 0 ? rc : objects_extend(&e);
	rc = rc < 0 ? rc : pr_notes_replace(repo, &notes, subject, record);
	return rc < 0 ? pr_fail(rc, "cannot extend the object lock: %s", pr_error) : 0;
}

int pr_object_lock_cover(struct pr_repo *repo)
{
	return extend(repo, COVER);
}

int pr_object_lock_advance(struct pr_repo *repo)
{
	return extend(repo, ADVANCE);
}

int pr_object_lock_renew(struct pr_repo *repo)
{
	return extend(repo, RENEW);
}
