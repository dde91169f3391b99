/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads and writes a snapshot. The manifest is an entry of "excludes", because restic drops unknown
 * members when it copies a snapshot, and prints tags in every listing.
 */
#include "protect/repository/internal.h"

#define MANIFEST_PREFIX "holdfast-manifest:"

bool pr_snapshot_has_tag(const struct pr_snapshot *snapshot, const char *tag)
{
	for (const char *at = snapshot->tags; at && *at;) {
		const size_t len = strcspn(at, ",");

		if (len == strlen(tag) && !strncmp(at, tag, len))
			return true;
		at += len + (at[len] == ',');
	}
	return false;
}

static const char *tags_join(const json_t *tags, struct pr_buffer *out)
{
	for (size_t i = 0; i < json_array_size(tags); i++) {
		const char *tag = json_string_value(json_array_get(tags, i));

		if (!tag || strchr(tag, ','))
			continue;
		if (out->len)
			pr_buffer_add(out, ",", 1);
		pr_buffer_add(out, tag, strlen(tag));
	}
	pr_buffer_add(out, "", 1);
	return out->data;
}

static json_t *tags_split(const char *text)
{
	json_t *tags = json_array();

	while (text && *text) {
		const size_t len = strcspn(text, ",");

		json_array_append_new(tags, json_stringn(text, len));
		text += len + (text[len] == ',');
	}
	return tags;
}

int pr_snapshot_read(struct pr_repo *repo, const struct pr_id *id, pr_snapshot_fn *each, void *arg)
{
	struct pr_snapshot snapshot = { .id = *id, .manifest = "" };
	PR_BUFFER_AUTO tags = { 0 };
	json_auto_t *json = NULL;
	const int rc = pr_repo_json_load(repo, PR_OBJECT_SNAPSHOT, id, &json);
	const char *exclude = json_string_value(json_array_get(pr_get(json, "excludes"), 0));

	if (rc < 0)
		return rc;
	if (!pr_id_parse(pr_text(json, "tree"), &snapshot.tree) ||
	    !pr_time_parse(pr_text(json, "time"), &snapshot.time_ms))
		return pr_repo_damaged(PR_OBJECT_SNAPSHOT, id, "the tree or the time is not valid");
	if (!pr_id_parse(pr_text(json, "original"), &snapshot.original))
		snapshot.original = *id;
	snapshot.hostname = pr_text(json, "hostname");
	snapshot.tags = tags_join(pr_get(json, "tags"), &tags);
	if (exclude && !strncmp(exclude, MANIFEST_PREFIX, strlen(MANIFEST_PREFIX)))
		snapshot.manifest = exclude + strlen(MANIFEST_PREFIX);
	return each(arg, &snapshot);
}

static void query_add(struct pr_buffer *queries, const struct pr_id *id)
{
	const struct pr_query query = { .id = *id };

	pr_buffer_add(queries, &query, sizeof(query));
}

static int presence_check(struct pr_repo *repo, enum pr_blob_type type, struct pr_buffer *queries)
{
	const int rc = pr_index_subtract(repo, type, false, queries);

	if (rc == 0 && queries->len)
		return pr_fail(-EBADMSG, "blob %.8s is gone", pr_id_text(queries->data));
	return rc;
}

/* Checks the files of one tree, and adds its new subtrees to `trees`. */
static int tree_check(struct pr_repo *repo, struct pr_id id, struct pr_buffer *trees,
		      struct pr_hashset *seen)
{
	PR_BUFFER_AUTO chunks = { 0 };
	PR_TREE_AUTO tree = { 0 };
	const int rc = pr_tree_load(repo, &id, &tree);

	for (size_t i = 0; i < tree.count; i++) {
		const struct pr_node *node = &tree.nodes[i];

		if (node->type == PR_NODE_DIRECTORY &&
		    pr_hashset_add(seen, pr_hash(repo->seed, &node->subtree, PR_ID_BYTES)))
			query_add(trees, &node->subtree);
		for (size_t j = 0; j < node->content_count; j++)
			query_add(&chunks, &node->content[j]);
	}
	return rc < 0 ? rc : presence_check(repo, PR_BLOB_DATA, &chunks);
}

/* Everything below the root is indexed, and in packs that the target lists now. */
static int root_check(struct pr_repo *repo, const struct pr_id *root)
{
	struct pr_hashset seen = { 0 };
	PR_BUFFER_AUTO trees = { 0 };
	int rc = pr_index_begin(repo, true);

	query_add(&trees, root);
	for (size_t i = 0; rc == 0 && i < pr_buffer_count(&trees, struct pr_query); i++)
		rc = tree_check(repo, ((struct pr_query *)trees.data)[i].id, &trees, &seen);
	pr_hashset_free(&seen);
	rc = rc < 0 ? rc : presence_check(repo, PR_BLOB_TREE, &trees);
	if (rc == -EBADMSG)
		return pr_fail(-ESTALE, "the repository has lost data during the backup: %s",
			       pr_error);
	return rc;
}

static int root_store(struct pr_repo *repo, struct pr_tree *root, const char *manifest,
		      struct pr_id *ret_id)
{
	const uint64_t blobs_before = repo->counters.new_blobs;
	int rc = 0;

	if (manifest)
		rc = pr_tree_file_add(repo, root, "manifest.json", manifest, strlen(manifest));
	rc = rc < 0 ? rc : pr_tree_save(repo, root, ret_id);
	rc = rc < 0 ? rc : pr_repo_flush(repo);
	/* A flush that writes an index file has listed the others, too. */
	if (rc == 0 && repo->counters.new_blobs == blobs_before)
		rc = pr_index_refresh(repo);
	if (rc == 0 && repo->blobs_uncertain && !CL_MUTANT(769))
		rc = root_check(repo, ret_id);
	return rc;
}

int pr_snapshot_commit(struct pr_repo *repo, const struct pr_snapshot_draft *draft,
		       struct pr_id *ret_id)
{
	CL_CLEANUP_FREE char *manifest = json_dumps(draft->manifest, JSON_COMPACT | JSON_SORT_KEYS);
	json_auto_t *json = NULL;
	char time[PR_TIME_TEXT];
	struct pr_id root;
	int rc;

	if (draft->manifest && !manifest)
		return pr_fail(-EINVAL, "cannot encode the backup's manifest as JSON");
	rc = root_store(repo, draft->root, manifest, &root);
	if (rc == 0 && draft->confirm)
		rc = draft->confirm(draft->arg);
	if (rc < 0)
		return rc;
	json = json_pack("{s:s s:s s:[s] s:s* s:s s:o}", "time",
			 pr_time_print(time, draft->time_ms), "tree", pr_id_text(&root), "paths",
			 "/", "hostname", draft->hostname, "username", "holdfast", "tags",
			 tags_split(draft->tags));
	if (manifest)
		json_object_set_new(json, "excludes", json_pack("[s+]", MANIFEST_PREFIX, manifest));
	return pr_repo_json_save(repo, PR_OBJECT_SNAPSHOT, json, ret_id);
}
