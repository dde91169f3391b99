/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Writes and removes index files. A file is removed only after this process has written its
 * listings to a new file, never because another existing file has them too: a frozen prune may be
 * about to remove that other file. Files are replaced a few at a time, which needs little space.
 */
#include "protect/upkeep/lock.h"
#include "protect/upkeep/survey.h"

#define SMALL_FILES_MAX 8u

struct draft {
	struct pr_survey *survey;
	struct pr_pack *packs;
	size_t count, blob_count;
	struct pr_ids replaced, retained; /* files */
};

static void listings_clear(struct draft *d)
{
	for (size_t i = 0; i < d->count; i++)
		free(d->packs[i].blobs);
	free(cl_steal_ptr(d->packs));
	d->count = d->blob_count = 0;
}

static void draft_clear(struct draft *d)
{
	listings_clear(d);
	pr_ids_clear(&d->replaced);
	pr_ids_clear(&d->retained);
}

static int draft_write(struct draft *d)
{
	struct pr_id id;
	const int rc = d->count ? pr_index_file_write(d->survey->repo, d->packs, d->count, &id) : 0;

	listings_clear(d);
	return rc;
}

static void draft_add(struct draft *d, const struct pr_pack *pack)
{
	struct pr_blob *blobs = pr_alloc(pack->count * sizeof(*blobs) + 1);

	for (size_t i = 0; i < pack->count; i++)
		blobs[i] = pack->blobs[i];
	d->packs = pr_array_extend(d->packs, d->count, sizeof(*pack));
	d->packs[d->count++] = (struct pr_pack){ pack->id, blobs, pack->count };
	d->blob_count += pack->count;
}

/* Writes the draft, and removes the files that it replaces. lock may be NULL. */
static int draft_commit(struct draft *d, struct pr_lock *lock)
{
	struct pr_survey *s = d->survey;
	int rc = CL_MUTANT(781) ? 0 : draft_write(d);

	for (size_t i = 0; rc == 0 && i < d->replaced.count; i++) {
		const struct pr_index_state *file = bsearch(
			&d->replaced.ids[i], s->files, s->file_count, sizeof(*file), pr_id_compare);

		rc = lock ? pr_lock_confirm(lock) : 0;
		if (rc == 0)
			rc = pr_backend_remove(pr_repo_backend(s->repo), PR_OBJECT_INDEX,
					       pr_id_text(&file->id));
		if (rc != -EBUSY)
			continue;
		rc = 0;
		for (size_t j = 0; j < file->pack_count; j++)
			s->packs[file->packs[j]].listed = !CL_MUTANT(782);
		if (!file->released)
			pr_ids_add(&d->retained, &file->id);
	}
	pr_ids_clear(&d->replaced);
	return rc == 0 && CL_MUTANT(781) ? draft_write(d) : rc;
}

/* 1: a needed blob of this unlisted pack has no usable copy in a listed pack. */
static int is_indispensable(struct pr_survey *s, const struct pr_pack *pack)
{
	for (size_t i = 0; i < pack->count; i++) {
		const struct pr_blob *blob = &pack->blobs[i];
		struct pr_copy copies[PR_COPIES_MAX];
		bool found = false;
		int count;

		if (pr_needs_copies(&s->needs, blob->type, &blob->id) < 0)
			continue;
		count = pr_index_find(s->repo, blob->type, &blob->id, copies);
		if (count < 0)
			return count;
		for (int j = 0; j < count; j++) {
			const struct pr_pack_state *other = pr_survey_pack(s, &copies[j].pack);

			found |= copies[j].usable && other && other->present && other->listings;
		}
		if (!found)
			return !CL_MUTANT(783);
	}
	return 0;
}

/* Returns as is_indispensable(). all: a running backup may need the pack, so list it anyway. */
static int pack_recover(struct draft *d, struct pr_pack_state *pack, bool all)
{
	struct pr_survey *s = d->survey;
	struct pr_pack header = { 0 };
	int rc = pr_pack_header_read(s->repo, &pack->id, pack->size_bytes, &header);

	pack->unexamined = pr_is_damage(rc);
	if (rc < 0)
		return pack->unexamined ? 0 : rc;
	rc = is_indispensable(s, &header);
	if (rc > 0 || (all && !pr_fate_of(s->notes, &pack->id)))
		draft_add(d, &header);
	free(header.blobs);
	return rc;
}

int pr_survey_recover(struct pr_survey *s)
{
	__attribute__((cleanup(draft_clear))) struct draft d = { .survey = s };
	int rc = 0, recovered = 0, lost = 0;

	for (size_t i = 0; i < s->file_count; i++)
		if (s->files[i].damaged && !s->files[i].released)
			pr_ids_add(&d.replaced, &s->files[i].id);
	for (size_t i = 0; rc >= 0 && i < s->present_count; i++) {
		if (s->packs[i].listings)
			continue;
		rc = pack_recover(&d, &s->packs[i], d.replaced.count);
		recovered += rc > 0;
		lost += rc > 0 && !pr_fate_of(s->notes, &s->packs[i].id);
		if (rc >= 0 && d.blob_count >= PR_INDEX_FILE_BLOBS)
			rc = draft_write(&d);
	}
	if (rc < 0 || (!recovered && !d.replaced.count))
		return MIN(rc, 0);
	rc = draft_commit(&d, NULL);
	rc = rc < 0 ? rc : pr_fate_record(s->repo, PR_RELEASED, &d.retained);
	rc = rc < 0 ? rc : pr_repo_begin(s->repo);
	rc = rc < 0 ? rc : pr_survey_take(s);
	for (size_t i = 0; rc == 0 && i < s->present_count; i++)
		s->packs[i].unexamined = !s->packs[i].listings;
	return rc < 0 ? rc : lost;
}

static int listing_keep(void *draft, const struct pr_pack *listing)
{
	struct draft *d = draft;
	struct pr_pack_state *pack = pr_survey_pack(d->survey, &listing->id);

	/* Of listings that contradict each other, any may be the right one. */
	if (pack->leaving || (pack->relisted && !pack->inconsistent))
		return 0;
	pack->relisted = true;
	draft_add(d, listing);
	return 0;
}

static bool is_small(const struct pr_index_state *file)
{
	return file->blob_count < PR_INDEX_FILE_BLOBS / 4;
}

static bool is_outdated(const struct pr_survey *s, const struct pr_index_state *file, bool compact)
{
	for (size_t i = 0; i < file->pack_count; i++) {
		const struct pr_pack_state *pack = &s->packs[file->packs[i]];

		if (pack->leaving || (compact && pack->listings > 1 && !pack->inconsistent))
			return true;
	}
	return false;
}

int pr_survey_reindex(struct pr_survey *s, struct pr_lock *lock, bool compact)
{
	__attribute__((cleanup(draft_clear))) struct draft d = { .survey = s };
	size_t small = 0;
	int rc = 0;

	for (size_t i = 0; compact && i < s->file_count; i++)
		small += is_small(&s->files[i]);
	for (size_t i = 0; rc == 0 && i < s->file_count; i++) {
		const struct pr_index_state *file = &s->files[i];

		if (!file->released) {
			if (file->damaged || !(is_outdated(s, file, compact) ||
					       (small > SMALL_FILES_MAX && is_small(file))))
				continue;
			if (d.blob_count + file->blob_count > PR_INDEX_FILE_BLOBS)
				rc = draft_commit(&d, lock);
			rc = rc < 0 ? rc : pr_index_file_read(s->repo, &file->id, listing_keep, &d);
		}
		pr_ids_add(&d.replaced, &file->id);
	}
	rc = rc < 0 ? rc : draft_commit(&d, lock);
	return rc < 0 ? rc : pr_fate_record(s->repo, PR_RELEASED, &d.retained);
}
