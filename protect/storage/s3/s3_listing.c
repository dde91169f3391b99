/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Follows the pages of a listing, and joins the entries of each object, which can span pages. An
 * object is passed on only once the next has been seen. So a caller that deletes it never deletes
 * the version at which the listing continues.
 */
#include "protect/storage/s3/s3.h"
#include "protect/worker/worker.h"

/* A thief can add any number of versions, which must not exhaust the memory. */
#define HISTORY_MAX 64u
#define QUERY_BYTES (S3_KEY_ESCAPED + S3_VERSION_ESCAPED + 2 * PR_PATH)

const struct s3_entry *s3_history_oldest(const struct s3_history *history)
{
	for (size_t i = history->count; i-- > 0;)
		if (!history->entries[i].is_marker)
			return &history->entries[i];
	return NULL;
}

/* A repeated put and a repair leave a version with the original's contents on top. */
bool s3_history_covers(const struct s3_history *history, const struct s3_entry *original)
{
	for (size_t i = 0; i < history->count; i++) {
		const struct s3_entry *entry = &history->entries[i];

		if (entry->is_latest)
			return entry->is_marker ||
			       entry->object.size_bytes != original->object.size_bytes ||
			       strcmp(entry->etag, original->etag) != 0;
	}
	return history->count > 1;
}

/* A full history keeps its newer entries, the latest entry and the oldest version. */
static void history_add(struct s3_history *history, const struct s3_entry *entry)
{
	if (history->count < HISTORY_MAX) {
		history->entries[history->count++] = *entry;
		return;
	}
	history->partial = true;
	if (!entry->is_marker)
		history->entries[HISTORY_MAX - 1] = *entry;
	else if (entry->is_latest)
		history->entries[0] = *entry;
}

/* Without encoding-type, a key with a control character would make the XML invalid. */
static void query_build(char out[QUERY_BYTES], const struct s3_page *page,
			const char prefix[PR_PATH])
{
	if (page->versions)
		snprintf(out, QUERY_BYTES,
			 "encoding-type=url%s%s&max-keys=1000&prefix=%s%s%s&versions=",
			 page->next[0] ? "&key-marker=" : "", page->next, prefix,
			 page->next_version[0] ? "&version-id-marker=" : "", page->next_version);
	else
		snprintf(out, QUERY_BYTES,
			 "%s%s%sencoding-type=url&list-type=2&max-keys=1000&prefix=%s",
			 page->next[0] ? "continuation-token=" : "", page->next,
			 page->next[0] ? "&" : "", prefix);
}

static int page_fetch(struct s3 *s3, struct s3_page *page, const char *path)
{
	char prefix[PR_PATH], query[QUERY_BYTES], next_query[QUERY_BYTES];
	S3_REQUEST request = { .method = "GET",
			       .action = pr_format("list %s%s in",
						   page->versions ? "the versions of " : "", path),
			       .query = query,
			       .reader = s3_page_read,
			       .result = page };
	int rc;

	s3_escape(prefix, sizeof(prefix), pr_format("%s%s", page->prefix, path), S3_ESCAPE_VALUE);
	query_build(query, page, prefix);
	rc = s3_request_run(s3, &request);
	if (rc < 0 || !page->truncated)
		return rc;
	query_build(next_query, page, prefix);
	if (!strcmp(query, next_query))
		return pr_fail(-EPROTO, "the server repeats a page: cannot list %s in %s", path,
			       s3->location);
	return 0;
}

static int page_deliver(struct s3 *s3, const struct s3_page *page, struct s3_history *history,
			s3_history_fn *each, void *arg)
{
	for (size_t i = 0; i < page->count; i++) {
		const struct s3_entry *entry = &page->entries[i];
		const int order =
			history->count ? strcmp(entry->object.name, history->entries->object.name)
				       : 0;

		if (order < 0)
			return pr_fail(-EPROTO,
				       "the server's pages are out of order: cannot list %s",
				       s3->location);
		if (order > 0) {
			const int rc = each(s3, history, arg);

			if (rc)
				return rc;
			history->count = 0;
			history->partial = false;
		}
		history_add(history, entry);
	}
	return 0;
}

/* A removal deletes all that is listed, so the server's filter is not taken on trust. */
static int page_check(const struct s3 *s3, const struct s3_page *page, const char *start)
{
	for (size_t i = 0; i < page->count; i++)
		if (strncmp(page->entries[i].object.name, start, strlen(start)) != 0)
			return pr_fail(-EPROTO, "the server ignores the prefix: cannot list %s",
				       s3->location);
	return 0;
}

int s3_histories_each(struct s3 *s3, enum pr_object_type type, const char *start, bool versions,
		      s3_history_fn *each, void *arg)
{
	const bool single = type == PR_OBJECT_CONFIG || pr_object_name_is_valid(start);
	struct s3_page page = { .prefix = s3->endpoint.prefix, .type = type, .versions = versions };
	struct s3_history history = { .type = type,
				      .entries = pr_alloc(HISTORY_MAX * sizeof(struct s3_entry)) };
	char path[PR_PATH];
	int rc;

	if (single)
		pr_object_path(path, type, start);
	else
		pr_print(path, "%s/%s", pr_object_directory(type), start);
	/* A key comes before all the longer keys that begin with it. */
	do {
		rc = page_fetch(s3, &page, path);
		rc = rc < 0 ? rc : page_check(s3, &page, start);
		rc = rc < 0 ? rc : page_deliver(s3, &page, &history, each, arg);
	} while (rc == 0 && page.truncated && !(single && page.has_other_keys));
	if (rc == 0 && history.count)
		rc = each(s3, &history, arg);
	free(history.entries);
	free(page.entries);
	return rc;
}
