/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The encoding of index files. "supersedes" is ignored: an intruder could hide an index with it. */
#include "protect/repository/internal.h"
#include "protect/repository/scan.h"

static void blob_scan(struct pr_scan *s, struct pr_buffer *blobs)
{
	struct pr_blob blob = { 0 };
	bool typed = false;

	PR_SCAN_MEMBERS (s) {
		if (pr_scan_is(s, "id")) {
			pr_scan_id(s, &blob.id);
		} else if (pr_scan_is(s, "type")) {
			pr_scan_string(s);
			blob.type = pr_scan_is(s, "tree") ? PR_BLOB_TREE : PR_BLOB_DATA;
			typed = blob.type == PR_BLOB_TREE || pr_scan_is(s, "data");
		} else if (pr_scan_is(s, "offset")) {
			blob.offset = (uint32_t)pr_scan_number(s, UINT32_MAX);
		} else if (pr_scan_is(s, "length")) {
			blob.length = (uint32_t)pr_scan_number(s, UINT32_MAX);
		} else if (pr_scan_is(s, "uncompressed_length")) {
			blob.plain_length = (uint32_t)pr_scan_number(s, UINT32_MAX);
		} else {
			pr_scan_skip(s);
		}
	}
	if (!typed || pr_id_is_null(&blob.id) || !pr_blob_is_valid(&blob))
		pr_scan_fail(s);
	pr_buffer_add(blobs, &blob, sizeof(blob));
}

static int offset_compare(const void *a, const void *b)
{
	const struct pr_blob *x = a, *y = b;

	return (x->offset > y->offset) - (x->offset < y->offset);
}

static int pack_scan(struct pr_scan *s, struct pr_buffer *blobs, pr_pack_fn *each, void *arg)
{
	struct pr_pack pack = { 0 };
	bool sorted = true;

	blobs->len = 0;
	PR_SCAN_MEMBERS (s) {
		if (pr_scan_is(s, "id")) {
			pr_scan_id(s, &pack.id);
		} else if (pr_scan_is(s, "blobs")) {
			PR_SCAN_ITEMS (s) {
				blob_scan(s, blobs);
			}
		} else {
			pr_scan_skip(s);
		}
	}
	if (pr_id_is_null(&pack.id))
		pr_scan_fail(s);
	if (s->failed)
		return 0;
	pack.blobs = blobs->data;
	pack.count = pr_buffer_count(blobs, struct pr_blob);
	for (size_t i = 1; sorted && i < pack.count; i++)
		sorted = pack.blobs[i - 1].offset <= pack.blobs[i].offset;
	if (!sorted)
		qsort(pack.blobs, pack.count, sizeof(*pack.blobs), offset_compare);
	return each(arg, &pack);
}

int pr_index_text_parse(const struct pr_id *id, const struct pr_buffer *text, pr_pack_fn *each,
			void *arg)
{
	struct pr_scan s = { .at = text->data, .end = (const char *)text->data + text->len };
	PR_BUFFER_AUTO blobs = { 0 };
	bool has_packs = false;

	PR_SCAN_MEMBERS (&s) {
		if (!pr_scan_is(&s, "packs")) {
			pr_scan_skip(&s);
			continue;
		}
		has_packs = true;
		PR_SCAN_ITEMS (&s) {
			const int rc = pack_scan(&s, &blobs, each, arg);

			if (rc != 0)
				return rc;
		}
	}
	if (!has_packs || !pr_scan_done(&s))
		return pr_repo_damaged(PR_OBJECT_INDEX, id, "the contents are not an index");
	return 0;
}

int pr_index_file_read(struct pr_repo *repo, const struct pr_id *id, pr_pack_fn *each, void *arg)
{
	PR_BUFFER_AUTO text = { 0 };
	const int rc = pr_repo_text_load(repo, PR_OBJECT_INDEX, id, true, &text);

	return rc < 0 ? rc : pr_index_text_parse(id, &text, each, arg);
}

static void pack_print(struct pr_buffer *text, const struct pr_pack *pack)
{
	pr_buffer_print(text, "{\"id\":\"%s\",\"blobs\":[", pr_id_text(&pack->id));
	for (size_t i = 0; i < pack->count; i++) {
		const struct pr_blob *blob = &pack->blobs[i];

		pr_buffer_print(
			text, "%s{\"id\":\"%s\",\"type\":\"%s\",\"offset\":%u,\"length\":%u",
			i ? "," : "", pr_id_text(&blob->id),
			blob->type == PR_BLOB_TREE ? "tree" : "data", blob->offset, blob->length);
		if (blob->plain_length)
			pr_buffer_print(text, ",\"uncompressed_length\":%u", blob->plain_length);
		pr_buffer_add(text, "}", 1);
	}
	pr_buffer_print(text, "]}");
}

int pr_index_file_save(struct pr_repo *repo, const struct pr_pack *packs, size_t count,
		       struct pr_listed *ret_file)
{
	PR_BUFFER_AUTO text = { 0 };

	pr_buffer_print(&text, "{\"packs\":[");
	for (size_t i = 0; i < count; i++) {
		if (i)
			pr_buffer_print(&text, ",");
		pack_print(&text, &packs[i]);
	}
	pr_buffer_print(&text, "]}\n");
	return pr_repo_text_save(repo, PR_OBJECT_INDEX, text.data, text.len, ret_file);
}

int pr_index_file_write(struct pr_repo *repo, const struct pr_pack *packs, size_t count,
			struct pr_id *ret_id)
{
	struct pr_listed file = { 0 };
	const int rc = pr_index_file_save(repo, packs, count, &file);

	repo->index_stale = true;
	if (ret_id)
		*ret_id = file.id;
	return rc;
}
