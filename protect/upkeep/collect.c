/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Prune, beside backups and restores. One round:
 *
 *   1. Choose packs, and copy their needed blobs to new packs.
 *   2. Retire those packs in a note. A writer that locks from now on does not rely on them.
 *   3. Outlast the writers that locked earlier.
 *   4. Read the notes and the snapshots again, and copy out what has become needed.
 *   5. Take the retired packs out of the index, and then delete them.
 *
 * Safety rests on steps 2 to 5 alone. A pack never returns from retirement, so a deletion that was
 * right once is still right when a frozen process carries it out days later.
 */
#include "protect/upkeep/lock_file.h"
#include "protect/upkeep/survey.h"
#include "protect/upkeep/upkeep.h"

#define REPACK_BYTES_MIN (16ul << 30)
#define DELETE_BATCH	 256u

struct prune {
	struct pr_repo *repo;
	struct pr_lock *lock;
	const struct pr_prune_options *options;
	struct pr_prune_result *result;
	struct pr_survey survey;
	struct pr_evacuation evacuation;
	struct pr_id_map snapshots; /* already marked */
	struct pr_pack_state *batch[DELETE_BATCH];
	uint64_t first_bytes; /* what this process had uploaded before */
	uint64_t deleted_bytes;
};

static int snapshot_mark(void *prune, const struct pr_snapshot *snapshot)
{
	struct prune *p = prune;
	const bool forgotten = pr_fate_of(p->survey.notes, &snapshot->id) & PR_RELEASED;
	const char *name = pr_id_text(&snapshot->id);
	struct pr_object object;
	int rc;

	if (pr_id_map_get(&p->snapshots, &snapshot->id))
		return 0;
	pr_id_map_set(&p->snapshots, &snapshot->id, 1);
	if (forgotten) {
		rc = pr_backend_remove(pr_repo_backend(p->repo), PR_OBJECT_SNAPSHOT, name);
		if (rc != -EBUSY)
			return rc;
	}
	rc = snapshot->damaged ? -EBADMSG
			       : pr_survey_mark(&p->survey, &snapshot->tree, snapshot->manifest[0]);
	if (rc != -EBADMSG)
		return rc;
	rc = pr_backend_stat(pr_repo_backend(p->repo), PR_OBJECT_SNAPSHOT, name, &object);
	if (forgotten || rc == -ENOENT || CL_MUTANT(785))
		return 0;
	return pr_fail(-EBADMSG,
		       "no data was deleted, because %ssnapshot %.8s is unreadable; run "
		       "`backup-target verify`, and delete that backup",
		       snapshot->damaged ? "" : "a tree of ", name);
}

static int needs_mark(struct prune *p)
{
	PR_HOLDERS_AUTO others = { 0 };
	size_t known;
	int rc;

	/* A snapshot may be replaced by another of the same tree while the listing runs. */
	do {
		known = p->snapshots.count;
		rc = pr_snapshots_each(p->repo, snapshot_mark, p);
	} while (rc == 0 && p->snapshots.count > known);
	/* A reader locks while its snapshot exists, so the locks are read second. */
	rc = rc < 0 ? rc : pr_lock_others(p->lock, &others);
	for (size_t i = 0; rc == 0 && i < others.count && !CL_MUTANT(786); i++) {
		if (!pr_id_is_null(&others.list[i].tree))
			rc = pr_survey_mark(&p->survey, &others.list[i].tree, false);
		if (rc == -EBADMSG)
			rc = 0;
	}
	return rc;
}

/* Afterwards exactly the packs with a fate are leaving. */
static int state_read(struct prune *p)
{
	struct pr_survey *s = &p->survey;
	int rc = pr_lock_begin(p->lock);

	if (rc == 0 && !(CL_MUTANT(787) && s->packs))
		rc = needs_mark(p);
	rc = rc < 0 ? rc : pr_survey_take(s);
	rc = rc < 0 ? rc : pr_survey_recover(s);
	p->result->stored_bytes = 0;
	for (size_t i = 0; i < s->pack_count; i++) {
		s->packs[i].leaving = pr_fate_of(s->notes, &s->packs[i].id);
		p->result->stored_bytes += s->packs[i].size_bytes;
	}
	return MIN(rc, 0);
}

/* Object lock retains a replaced index. Replacing it daily would pile up copies of the index. */
static bool index_is_expiring(const struct pr_survey *s)
{
	for (size_t i = 0; i < s->file_count; i++)
		if (s->files[i].released && !s->files[i].damaged)
			return true;
	return false;
}

/* Packs from this time on may belong to a backup that has no snapshot yet. */
static int young_since(struct prune *p, uint64_t *ret_ms)
{
	PR_HOLDERS_AUTO others = { 0 };
	const int rc = pr_lock_others(p->lock, &others);
	const uint64_t now_ms = pr_lock_now_ms(p->lock), spare_ms = p->options->spare_ms;

	*ret_ms = spare_ms ? now_ms - MIN(now_ms, spare_ms) : UINT64_MAX;
	for (size_t i = 0; i < others.count; i++)
		if (others.list[i].role == PR_LOCK_WRITE)
			*ret_ms = MIN(*ret_ms, others.list[i].since_ms);
	return rc;
}

static int emptier_first(const void *left, const void *right, void *packs)
{
	const struct pr_pack_state *a = (struct pr_pack_state *)packs + *(const size_t *)left;
	const struct pr_pack_state *b = (struct pr_pack_state *)packs + *(const size_t *)right;
	const uint64_t x = (uint64_t)a->live_bytes * b->dead_bytes;
	const uint64_t y = (uint64_t)b->live_bytes * a->dead_bytes;

	return (x > y) - (x < y);
}

/* Unused packs leave, and then the emptiest ones. The last of those may exceed the budget. */
static void packs_choose(struct prune *p, uint64_t young_ms, uint64_t budget_bytes)
{
	struct pr_survey *s = &p->survey;
	CL_CLEANUP_FREE size_t *partial = pr_alloc((s->pack_count + 1) * sizeof(*partial));
	uint64_t live_bytes = 0, dead_bytes = 0;
	size_t count = 0;

	for (size_t i = 0; i < s->pack_count; i++) {
		struct pr_pack_state *pack = &s->packs[i];

		live_bytes += pack->live_bytes;
		if (pack->present && pack->time_ms >= young_ms &&
		    !pr_id_map_get(&p->evacuation.written, &pack->id))
			continue;
		if (!pack->live_bytes) {
			pack->leaving |= pack->present || pack->listings;
		} else if (pack->dead_bytes) {
			partial[count++] = i;
			dead_bytes += pack->dead_bytes;
		}
	}
	qsort_r(partial, count, sizeof(*partial), emptier_first, s->packs);
	for (size_t i = 0;
	     i < count && budget_bytes &&
	     100 * dead_bytes > p->options->unused_percent * (live_bytes + dead_bytes);
	     i++) {
		struct pr_pack_state *pack = &s->packs[partial[i]];

		pack->leaving = true;
		dead_bytes -= pack->dead_bytes;
		budget_bytes -= MIN(budget_bytes, pack->live_bytes);
	}
}

static uint64_t budget_left(const struct prune *p)
{
	const uint64_t total = p->options->repack_bytes
				       ? p->options->repack_bytes
				       : MAX(REPACK_BYTES_MIN, p->result->stored_bytes / 20);

	return total - MIN(total, p->evacuation.moved_bytes);
}

/* Steps 1 and 2. Returns whether any pack is retired, by this round or an earlier one. */
static int packs_retire(struct prune *p, uint64_t space_bytes)
{
	struct pr_survey *s = &p->survey;
	PR_IDS_AUTO retired = { 0 }, damaged = { 0 };
	uint64_t young_ms;
	bool any = false;
	int rc = young_since(p, &young_ms);

	if (rc == 0 && !index_is_expiring(s))
		packs_choose(p, young_ms, MIN(space_bytes, budget_left(p)));
	rc = rc < 0 ? rc : pr_evacuate(&p->evacuation);
	for (size_t i = 0; i < s->pack_count; i++) {
		struct pr_pack_state *pack = &s->packs[i];

		if (pack->leaving && !pr_fate_of(s->notes, &pack->id)) {
			if (!pack->stuck)
				pr_ids_add(&retired, &pack->id);
			else if (pack->present && !p->evacuation.full)
				pr_ids_add(&damaged, &pack->id);
			else
				pack->leaving = false;
		}
		any |= pack->leaving;
	}
	rc = rc < 0 ? rc : pr_fate_record(p->repo, PR_RETIRED, &retired);
	rc = rc < 0 ? rc : pr_fate_record(p->repo, PR_DAMAGED, &damaged);
	return rc < 0 ? rc : any;
}

/* Steps 3 and 4. Afterwards nobody needs the leaving packs, or ever will. */
static int packs_clear(struct prune *p)
{
	struct pr_survey *s = &p->survey;
	PR_IDS_AUTO awaited = { 0 };
	int rc = CL_MUTANT(788) ? 1 : pr_lock_writers_outlast(p->lock, p->options->patience_ms);

	for (size_t i = 0; i < s->pack_count; i++) {
		if (s->packs[i].leaving && rc > 0)
			pr_ids_add(&awaited, &s->packs[i].id);
		else if (s->packs[i].leaving)
			p->result->waiting_bytes += s->packs[i].size_bytes;
		s->packs[i].leaving = false;
	}
	if (rc <= 0 || !awaited.count)
		return MIN(rc, 0);
	qsort(awaited.ids, awaited.count, sizeof(*awaited.ids), pr_id_compare);
	rc = state_read(p);
	rc = rc < 0 ? rc : pr_evacuate(&p->evacuation);
	for (size_t i = 0; i < s->pack_count; i++) {
		struct pr_pack_state *pack = &s->packs[i];

		/* A pack that somebody retired during the wait may still have a writer. */
		if (pack->stuck || (pack->unexamined && s->needs.copied < s->needs.count) ||
		    !pr_ids_have(&awaited, &pack->id))
			pack->leaving = false;
	}
	return rc;
}

static int pack_delete(void *prune, size_t i)
{
	struct prune *p = prune;
	struct pr_pack_state *pack = p->batch[i];
	const int rc =
		pr_backend_remove(pr_repo_backend(p->repo), PR_OBJECT_PACK, pr_id_text(&pack->id));

	pack->present = rc < 0;
	return rc == -EBUSY ? 0 : rc;
}

static int packs_delete(struct prune *p)
{
	struct pr_survey *s = &p->survey;
	PR_IDS_AUTO retained = { 0 };
	int rc = 0;

	for (size_t at = 0; rc == 0 && at < s->present_count;) {
		size_t count = 0;

		for (; at < s->present_count && count < DELETE_BATCH; at++)
			if (s->packs[at].leaving && !s->packs[at].listed)
				p->batch[count++] = &s->packs[at];
		rc = pr_lock_confirm(p->lock);
		if (rc == 0)
			rc = pr_threads_each(pr_repo_backend(p->repo)->parallel, count, pack_delete,
					     p);
	}
	for (size_t i = 0; i < s->present_count; i++) {
		const struct pr_pack_state *pack = &s->packs[i];

		if (!pack->present) {
			p->deleted_bytes += pack->size_bytes;
			p->result->stored_bytes -= pack->size_bytes;
		} else if (pack->leaving) {
			p->result->waiting_bytes += pack->size_bytes;
			if (!(pr_fate_of(s->notes, &pack->id) & PR_RELEASED))
				pr_ids_add(&retained, &pack->id);
		}
	}
	return rc < 0 ? rc : pr_fate_record(p->repo, PR_RELEASED, &retained);
}

/* space_bytes: what the round may write. */
static int round_run(struct prune *p, uint64_t space_bytes)
{
	int rc = state_read(p);

	p->evacuation.full = !space_bytes;
	p->result->waiting_bytes = 0;
	rc = rc < 0 ? rc : packs_retire(p, space_bytes);
	rc = rc <= 0 ? rc : packs_clear(p);
	rc = rc < 0 ? rc : pr_survey_reindex(&p->survey, p->lock, !index_is_expiring(&p->survey));
	return rc < 0 ? rc : packs_delete(p);
}

static uint64_t freed_bytes(const struct prune *p)
{
	const uint64_t written_bytes = pr_repo_counters(p->repo)->stored_bytes - p->first_bytes;

	return p->deleted_bytes - MIN(p->deleted_bytes, written_bytes);
}

/* First only deletes. Each further round repacks into the space that the earlier ones freed. */
static int full_target_prune(struct prune *p)
{
	int rc = round_run(p, 0);

	for (uint64_t before = UINT64_MAX;
	     rc == 0 && before != p->evacuation.moved_bytes && !p->result->waiting_bytes;) {
		before = p->evacuation.moved_bytes;
		rc = round_run(p, freed_bytes(p) + 1);
	}
	/* Other writers may have taken the space. */
	return rc == -ENOSPC && freed_bytes(p) ? round_run(p, 0) : rc;
}

/* `restic prune` and damage leave trees with one copy. */
static int trees_double(struct prune *p)
{
	const struct pr_survey *s = &p->survey;
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < s->trees.capacity; i++) {
		struct pr_id id = s->trees.slots[i].id;
		CL_CLEANUP_FREE void *data = NULL;
		size_t len_bytes;

		if (s->trees.slots[i].value != PR_TREE_OWN ||
		    pr_needs_copies(&s->needs, PR_BLOB_TREE, &id) >=
			    (int)pr_copies_wanted(PR_BLOB_TREE))
			continue;
		rc = pr_blob_load(p->repo, PR_BLOB_TREE, &id, &data, &len_bytes);
		rc = rc < 0 ? rc : pr_blob_save(p->repo, PR_BLOB_TREE, data, len_bytes, &id);
	}
	return rc < 0 ? rc : pr_repo_flush(p->repo);
}

static int prune_run(struct prune *p)
{
	int rc;

	p->survey.notes = pr_lock_notes(p->lock);
	rc = round_run(p, UINT64_MAX);
	if (rc == -ENOSPC)
		rc = full_target_prune(p);
	else if (rc == 0)
		rc = trees_double(p);
	rc = rc < 0 ? rc : pr_notes_tidy(p->repo, p->survey.notes);
	return rc < 0 ? rc : pr_object_lock_cover(p->repo);
}

int pr_prune(struct pr_repo *repo, const struct pr_prune_options *options,
	     struct pr_prune_result *ret_result)
{
	struct pr_backend *backend = pr_repo_backend(repo);
	struct prune p = { .repo = repo,
			   .options = options,
			   .result = ret_result,
			   .survey.repo = repo,
			   .evacuation.survey = &p.survey,
			   .first_bytes = pr_repo_counters(repo)->stored_bytes };
	int rc = pr_backend_tidy(backend);

	*ret_result = (struct pr_prune_result){ 0 };
	backend->use_headroom = true;
	rc = rc < 0 ? rc : pr_lock_acquire(repo, PR_LOCK_PRUNE, options->patience_ms, &p.lock);
	rc = rc < 0 ? rc : prune_run(&p);
	ret_result->freed_bytes = freed_bytes(&p);
	ret_result->repacked_bytes = p.evacuation.moved_bytes;
	pr_survey_clear(&p.survey);
	pr_id_map_clear(&p.snapshots);
	pr_id_map_clear(&p.evacuation.written);
	pr_lock_release(&p.lock);
	backend->use_headroom = false;
	return rc < 0 ? rc : pr_backend_tidy(backend);
}
