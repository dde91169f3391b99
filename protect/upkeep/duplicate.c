/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Copies snapshots to a repository with another key. To the destination this is a backup like any
 * other. A copy names its first snapshot in "original", as `restic copy` does.
 */
#include "protect/upkeep/runtime.h"
#include "protect/upkeep/survey.h"
#include "protect/upkeep/upkeep.h"

#define RUN_BYTES   (4ul << 20) /* of neighbouring blobs that one request reads */
#define FLUSH_BYTES (1ul << 30) /* after which the progress is made durable */

struct source {
	struct pr_id id, original, tree;
	uint64_t time_ms;
};

enum presence { PRESENT = 1, PRESENT_DAMAGED };

struct copier {
	struct pr_repo *from, *to;
	struct pr_lock *lock;
	pr_select_fn *select;
	void *arg;
	struct pr_copy_result *result;
	json_t *states;		  /* of the destination's snapshots */
	struct pr_id_map present; /* by identity() */
	struct pr_id_map trees;	  /* complete in the destination */
	struct source *sources;
	size_t source_count;
	uint64_t flushed_bytes;
};

/* The chunks of one file that the destination lacks. */
struct chunks {
	struct copier *c;
	struct pr_copy *copies; /* by pack and offset */
	size_t *runs;		/* where each run begins, and the last one ends */
};

static int blob_copy(struct copier *c, enum pr_blob_type type, const struct pr_id *id)
{
	CL_CLEANUP_FREE void *data = NULL;
	struct pr_id stored;
	size_t len_bytes;
	int rc = pr_blob_is_stored(c->to, type, id);

	if (rc)
		return MIN(rc, 0);
	rc = pr_blob_load(c->from, type, id, &data, &len_bytes);
	return rc < 0 ? rc : pr_blob_save(c->to, type, data, len_bytes, &stored);
}

static int run_copy(void *arg, size_t run)
{
	const struct chunks *chunks = arg;
	struct copier *c = chunks->c;
	const struct pr_copy *first = &chunks->copies[chunks->runs[run]];
	const struct pr_copy *last = &chunks->copies[chunks->runs[run + 1] - 1];
	const size_t len_bytes = (size_t)last->blob.offset + last->blob.length - first->blob.offset;
	CL_CLEANUP_FREE uint8_t *data = pr_alloc(len_bytes + 1);
	int fetched, rc = 0;

	pr_runtime_throttle(len_bytes);
	fetched = pr_backend_get(pr_repo_backend(c->from), PR_OBJECT_PACK, pr_id_text(&first->pack),
				 first->blob.offset, data, len_bytes);
	for (const struct pr_copy *copy = first; rc == 0 && copy <= last; copy++) {
		rc = fetched < 0
			     ? fetched
			     : pr_blob_transfer(c->to, c->from, &copy->blob,
						data + (copy->blob.offset - first->blob.offset), 1);
		if (pr_is_damage(rc)) /* there may be another copy */
			rc = blob_copy(c, PR_BLOB_DATA, &copy->blob.id);
	}
	return rc;
}

static int place_compare(const void *left, const void *right)
{
	const struct pr_copy *a = left, *b = right;
	const int order = pr_id_compare(&a->pack, &b->pack);

	return order ? order
		     : (a->blob.offset > b->blob.offset) - (a->blob.offset < b->blob.offset);
}

static int chunks_copy(struct copier *c, struct pr_copy *copies, size_t count)
{
	CL_CLEANUP_FREE size_t *runs = pr_alloc((count + 1) * sizeof(*runs));
	size_t run_count = 0;

	qsort(copies, count, sizeof(*copies), place_compare);
	for (size_t i = 1; i <= count; i++)
		if (i == count || !pr_id_equal(&copies[i].pack, &copies[i - 1].pack) ||
		    copies[i].blob.offset !=
			    (uint64_t)copies[i - 1].blob.offset + copies[i - 1].blob.length ||
		    copies[i].blob.offset - copies[runs[run_count]].blob.offset > RUN_BYTES)
			runs[++run_count] = i;
	return pr_threads_each(pr_repo_backend(c->from)->parallel, run_count, run_copy,
			       &(struct chunks){ c, copies, runs });
}

static int file_copy(struct copier *c, const struct pr_node *file)
{
	CL_CLEANUP_FREE struct pr_copy *lacking = pr_alloc(file->content_count * sizeof(*lacking));
	PR_ID_MAP_AUTO seen = { 0 };
	size_t count = 0;
	int rc = 0;

	for (size_t i = 0; rc >= 0 && i < file->content_count; i++) {
		const struct pr_id *id = &file->content[i];
		struct pr_copy copies[PR_COPIES_MAX];

		if (pr_id_map_get(&seen, id))
			continue;
		pr_id_map_set(&seen, id, 1);
		rc = pr_blob_is_stored(c->to, PR_BLOB_DATA, id);
		if (rc)
			continue;
		rc = pr_index_find(c->from, PR_BLOB_DATA, id, copies);
		if (rc > 0)
			lacking[count++] = copies[0];
		else if (rc == 0)
			rc = blob_copy(c, PR_BLOB_DATA, id);
	}
	rc = rc < 0 ? rc : chunks_copy(c, lacking, count);
	if (rc < 0 || pr_repo_counters(c->to)->stored_bytes - c->flushed_bytes < FLUSH_BYTES)
		return rc;
	c->flushed_bytes = pr_repo_counters(c->to)->stored_bytes;
	return pr_repo_flush(c->to);
}

/* A tree that the destination has is walked too: a prune or damage may have taken its chunks. */
static int tree_copy(struct copier *c, const struct pr_id *id, unsigned depth)
{
	PR_TREE_AUTO tree = { 0 };
	int rc;

	if (pr_id_map_get(&c->trees, id))
		return 0;
	rc = depth < PR_TREE_DEPTH_MAX ? pr_tree_load(c->from, id, &tree)
				       : pr_fail(-EBADMSG, "directories are nested too deeply");
	for (size_t i = 0; rc == 0 && i < tree.count; i++) {
		if (tree.nodes[i].content_count)
			rc = file_copy(c, &tree.nodes[i]);
		if (rc == 0 && !pr_id_is_null(&tree.nodes[i].subtree))
			rc = tree_copy(c, &tree.nodes[i].subtree, depth + 1);
	}
	rc = rc < 0 ? rc : blob_copy(c, PR_BLOB_TREE, id);
	if (rc == 0)
		pr_id_map_set(&c->trees, id, 1);
	return rc;
}

/* The same for a snapshot and all its copies. */
static struct pr_id identity(const struct pr_id *original, const struct pr_id *tree)
{
	const struct pr_id both[] = { *original, *tree };
	struct pr_id id;

	pr_sha256(both, sizeof(both), &id);
	return id;
}

/* For a snapshot that the destination has with damage, the blobs alone are the repair. */
static int snapshot_copy(struct copier *c, const struct source *source)
{
	const struct pr_id key = identity(&source->original, &source->tree);
	struct pr_lock *reading = pr_lock_read(c->from, &source->tree);
	json_auto_t *json = NULL;
	struct pr_id id;
	int rc = pr_repo_json_load(c->from, PR_OBJECT_SNAPSHOT, &source->id, &json);
	const bool expired = rc == -ENOENT;

	rc = rc < 0 ? rc : tree_copy(c, &source->tree, 0);
	pr_lock_release(&reading);
	rc = rc < 0 ? rc : pr_repo_flush(c->to);
	rc = rc < 0 ? rc : pr_lock_confirm(c->lock);
	if (rc == 0 && !pr_id_map_get(&c->present, &key)) {
		json_object_del(json, "parent");
		json_object_set_new(json, "original", json_string(pr_id_text(&source->original)));
		rc = pr_repo_json_save(c->to, PR_OBJECT_SNAPSHOT, json, &id);
		rc = rc < 0 ? rc : pr_lock_snapshot_confirm(c->lock, &id);
		pr_id_map_set(&c->present, &key, PRESENT);
	}
	c->result->copied += rc == 0;
	return expired ? 0 : rc;
}

static int presence_take(void *copier, const struct pr_snapshot *snapshot)
{
	struct copier *c = copier;
	const struct pr_id key = identity(&snapshot->original, &snapshot->tree);
	const json_t *state = pr_get(c->states, pr_id_text(&snapshot->id));

	if (!snapshot->damaged && !pr_flag(state, "expiring"))
		pr_id_map_set(&c->present, &key, state ? PRESENT_DAMAGED : PRESENT);
	return 0;
}

static int source_take(void *copier, const struct pr_snapshot *snapshot)
{
	struct copier *c = copier;
	const struct pr_id key = identity(&snapshot->original, &snapshot->tree);

	if (c->select && !c->select(c->arg, snapshot))
		return 0;
	if (pr_id_map_get(&c->present, &key) == PRESENT) {
		c->result->present++;
		return 0;
	}
	c->sources = pr_array_extend(c->sources, c->source_count, sizeof(*c->sources));
	c->sources[c->source_count++] = (struct source){ snapshot->id, snapshot->original,
							 snapshot->tree, snapshot->time_ms };
	return 0;
}

static int newer_first(const void *left, const void *right)
{
	const struct source *a = left, *b = right;

	return (a->time_ms < b->time_ms) - (a->time_ms > b->time_ms);
}

static int sources_copy(struct copier *c)
{
	char error[sizeof(pr_error)];
	int rc = pr_index_refresh(c->from);

	qsort(c->sources, c->source_count, sizeof(*c->sources), newer_first);
	for (size_t i = 0; rc == 0 && i < c->source_count; i++) {
		pr_runtime_progress(i, c->source_count);
		rc = snapshot_copy(c, &c->sources[i]);
		if (rc == -EBADMSG) {
			c->result->damaged++;
			rc = 0;
		}
	}
	if (rc == 0)
		return pr_repo_flush(c->to); /* the intact part of a damaged backup */
	memcpy(error, pr_error, sizeof(error));
	(void)pr_repo_flush(c->to); /* for the next attempt */
	return pr_fail(rc, "%s", error);
}

int pr_snapshots_copy(struct pr_repo *from, struct pr_repo *to, pr_select_fn *select, void *arg,
		      struct pr_copy_result *ret_result)
{
	struct copier c = {
		.from = from, .to = to, .select = select, .arg = arg, .result = ret_result
	};
	const uint64_t before_bytes = pr_repo_counters(to)->stored_bytes;
	int rc = pr_lock_write(to, &c.lock);

	*ret_result = (struct pr_copy_result){ 0 };
	rc = rc < 0 ? rc : pr_snapshot_states(to, &c.states);
	rc = rc < 0 ? rc : pr_snapshots_each(to, presence_take, &c);
	rc = rc < 0 ? rc : pr_snapshots_each(from, source_take, &c);
	rc = rc < 0 || !c.source_count ? rc : sources_copy(&c);
	/* Once, since this lists all packs. Also for repairs, and for an earlier attempt's copies.
	 */
	rc = rc < 0 ? rc : pr_object_lock_cover(to);
	if (rc == 0 && ret_result->damaged)
		rc = pr_fail(-EBADMSG,
			     "backups copied: %lu; not copied because of damage: %lu; run "
			     "`backup-target verify` on the source",
			     ret_result->copied, ret_result->damaged);
	ret_result->sent_bytes = pr_repo_counters(to)->stored_bytes - before_bytes;
	pr_lock_release(&c.lock);
	json_decref(c.states);
	pr_id_map_clear(&c.present);
	pr_id_map_clear(&c.trees);
	free(c.sources);
	return rc;
}
