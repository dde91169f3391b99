/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Copies needed blobs out of leaving packs. A copy elsewhere counts only once it was read. */
#include "protect/upkeep/runtime.h"
#include "protect/upkeep/survey.h"

#define FLUSH_BYTES  (1ul << 30) /* the most that an interruption wastes */
#define WINDOW_BYTES (8ul << 20)

struct mover {
	struct pr_evacuation *e;
	struct pr_survey *survey;
	struct pr_id_map pending[2]; /* by type: moved, but not flushed */
	struct pr_ids uploaded;	     /* other threads add to this until the flush */
	uint64_t pending_bytes;
	/* The part of the current pack that was read last. */
	uint8_t *window;
	uint64_t window_start, window_end;
};

static int pack_uploaded(void *mover, const struct pr_pack *pack)
{
	struct mover *m = mover;

	pr_ids_add(&m->uploaded, &pack->id);
	return 0;
}

static int flush(struct mover *m)
{
	const int rc = pr_repo_flush(m->survey->repo);

	for (size_t i = 0; i < m->uploaded.count; i++)
		pr_id_map_set(&m->e->written, &m->uploaded.ids[i], 1);
	pr_ids_clear(&m->uploaded);
	pr_id_map_clear(&m->pending[PR_BLOB_DATA]);
	pr_id_map_clear(&m->pending[PR_BLOB_TREE]);
	if (rc == 0)
		m->e->moved_bytes += m->pending_bytes;
	m->pending_bytes = 0;
	return rc;
}

/* Intact copies in packs that stay, up to the wanted number. */
static int copies_elsewhere(struct mover *m, const struct pr_blob *blob)
{
	struct pr_survey *s = m->survey;
	struct pr_copy copies[PR_COPIES_MAX];
	const int count = pr_index_find(s->repo, blob->type, &blob->id, copies);
	int found = 0;

	for (int i = 0; i < count && found < (int)pr_copies_wanted(blob->type); i++) {
		const struct pr_pack_state *pack = pr_survey_pack(s, &copies[i].pack);
		const bool written = pr_id_map_get(&m->e->written, &copies[i].pack);
		int intact;

		if (!copies[i].usable || (pack ? pack->leaving || !pack->listings : !written))
			continue;
		intact = written || CL_MUTANT(784) ? 1 : pr_copy_is_intact(s->repo, &copies[i]);
		if (intact < 0)
			return intact;
		found += intact;
	}
	return count < 0 ? count : found;
}

static int window_read(struct mover *m, const struct pr_id *pack, uint64_t start, uint64_t end)
{
	int rc;

	free(m->window);
	m->window = pr_alloc(end - start + 1);
	rc = pr_backend_get(pr_repo_backend(m->survey->repo), PR_OBJECT_PACK, pr_id_text(pack),
			    start, m->window, end - start);
	m->window_start = start;
	m->window_end = rc < 0 ? 0 : end;
	return rc;
}

static int blob_move(struct mover *m, const struct pr_pack_state *pack, const struct pr_blob *blob,
		     unsigned copies)
{
	struct pr_repo *repo = m->survey->repo;
	const uint64_t start = blob->offset, end = start + blob->length;
	int rc = 0;

	if (end > pack->size_bytes)
		return -ERANGE;
	if (start < m->window_start || end > m->window_end) {
		rc = window_read(m, &pack->id, start,
				 MAX(end, MIN(start + WINDOW_BYTES, pack->size_bytes)));
		if (pr_is_damage(rc)) /* a bad sector may belong to another blob */
			rc = window_read(m, &pack->id, start, end);
	}
	if (rc == 0)
		rc = pr_blob_transfer(repo, repo, blob, m->window + (start - m->window_start),
				      copies);
	if (rc < 0)
		return rc;
	pr_id_map_set(&m->pending[blob->type], &blob->id, 1);
	m->pending_bytes += (uint64_t)copies * blob->length;
	return 0;
}

static int blob_evacuate(struct mover *m, struct pr_pack_state *pack, const struct pr_blob *blob)
{
	const int wanted = (int)pr_copies_wanted(blob->type);
	int found, rc;

	if (pr_needs_copies(&m->survey->needs, blob->type, &blob->id) < 0 ||
	    pr_id_map_get(&m->pending[blob->type], &blob->id))
		return 0;
	found = copies_elsewhere(m, blob);
	if (found < 0 || found == wanted)
		return MIN(found, 0);
	if (m->e->full) {
		pack->stuck = true;
		return 0;
	}
	rc = blob_move(m, pack, blob, (unsigned)(wanted - found));
	if (!pr_is_damage(rc))
		return rc;
	/* The fault may be temporary, or somebody may bring the file back: keep the last copy. */
	pack->stuck |= !found;
	return 0;
}

static int pack_evacuate(void *mover, const struct pr_pack *listing)
{
	struct mover *m = mover;
	struct pr_pack_state *pack = pr_survey_pack(m->survey, &listing->id);
	int rc = 0;

	m->window_end = 0;
	for (size_t i = 0; rc == 0 && pack->leaving && i < listing->count; i++)
		rc = blob_evacuate(m, pack, &listing->blobs[i]);
	return rc < 0 || m->pending_bytes < FLUSH_BYTES ? rc : flush(m);
}

static bool has_work(const struct pr_survey *s, const struct pr_index_state *file)
{
	for (size_t i = 0; !file->released && i < file->pack_count; i++)
		if (s->packs[file->packs[i]].leaving && s->packs[file->packs[i]].needed)
			return true;
	return false;
}

int pr_evacuate(struct pr_evacuation *e)
{
	struct pr_survey *s = e->survey;
	struct mover m = { .e = e, .survey = s };
	int rc = 0, flushed;

	pr_repo_packs_watch(s->repo, pack_uploaded, &m);
	for (size_t i = 0; rc == 0 && i < s->file_count; i++) {
		pr_runtime_progress(i, s->file_count);
		if (has_work(s, &s->files[i]))
			rc = pr_index_file_read(s->repo, &s->files[i].id, pack_evacuate, &m);
	}
	flushed = flush(&m);
	pr_repo_packs_watch(s->repo, NULL, NULL);
	free(m.window);
	return flushed < 0 ? flushed : rc;
}
