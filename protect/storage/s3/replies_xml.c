/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See replies.h. Whoever has the credentials chooses the keys in a listing, so no key may make a
 * page invalid. Keys stay escaped, because they can contain any byte.
 */
#include "protect/storage/s3/replies.h"

#include <ctype.h>
#include <libxml/parser.h>

#include "protect/repository/objects.h"

#define PAGE_ENTRIES_MAX 10000u /* ten times what is asked for */
#define DOCUMENT	 __attribute__((cleanup(document_free))) xmlNode

static void message_ignore(void *context, const char *format, ...)
{
}

void s3_replies_init(void)
{
	xmlInitParser();
}

static bool is_element(const xmlNode *node, const char *name)
{
	return node->type == XML_ELEMENT_NODE && !strcmp((const char *)node->name, name);
}

static void document_free(xmlNode **root)
{
	if (*root)
		xmlFreeDoc((*root)->doc);
}

/* The root element, if its name ends with `name`: servers differ in prefixes such as ObjectLock. */
static xmlNode *document_read(const char *text, size_t len_bytes, const char *name)
{
	const int options = XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOWARNING |
			    XML_PARSE_NOCDATA | XML_PARSE_IGNORE_ENC;
	const char *found;
	xmlNode *root;
	xmlDoc *doc;

	/* A server may keep the connection alive with white space. */
	for (; len_bytes && isspace((unsigned char)*text); len_bytes--)
		text++;
	/* No DTD, hence no entities. A 0 byte would mean UTF-16, which could hide a DTD. */
	if (!len_bytes || len_bytes > INT32_MAX || memchr(text, 0, len_bytes) ||
	    memmem(text, len_bytes, "<!DOCTYPE", strlen("<!DOCTYPE")))
		return NULL;
	xmlSetGenericErrorFunc(NULL, message_ignore);
	doc = xmlReadMemory(text, (int)len_bytes, NULL, "UTF-8", options);
	xmlResetLastError();
	root = xmlDocGetRootElement(doc);
	found = root ? strstr((const char *)root->name, name) : NULL;
	if (found && !strcmp(found, name))
		return root;
	xmlFreeDoc(doc);
	return NULL;
}

static const xmlNode *child(const xmlNode *parent, const char *name)
{
	const xmlNode *node = parent ? parent->children : NULL;

	while (node && !is_element(node, name))
		node = node->next;
	return node;
}

static const char *child_text(const xmlNode *parent, const char *name)
{
	const xmlNode *node = child(parent, name), *text = node ? node->children : NULL;

	return text && text->type == XML_TEXT_NODE && text->content ? (const char *)text->content
								    : "";
}

static bool child_is(const xmlNode *parent, const char *name, const char *text)
{
	return !strcasecmp(child_text(parent, name), text);
}

/* Decimal digits that `end` follows. Advances past both. */
static bool number_take(const char **text, char end, uint64_t *ret_number)
{
	const size_t digits = strspn(*text, "0123456789");

	if (!digits || digits > 18 || (*text)[digits] != end)
		return false;
	*ret_number = strtoull(*text, NULL, 10);
	*text += digits + 1;
	return true;
}

bool s3_content_range_read(const char *text, struct s3_range *ret_range)
{
	if (strncmp(text, "bytes ", strlen("bytes ")) != 0)
		return false;
	text += strlen("bytes ");
	return number_take(&text, '-', &ret_range->first) &&
	       number_take(&text, '/', &ret_range->last) &&
	       number_take(&text, 0, &ret_range->total) && ret_range->first <= ret_range->last &&
	       ret_range->last < ret_range->total;
}

bool s3_error_read(const char *text, size_t len_bytes, void *result)
{
	DOCUMENT *root = document_read(text, len_bytes, "Error");
	struct s3_error *error = result;

	snprintf(error->code, sizeof(error->code), "%s", child_text(root, "Code"));
	snprintf(error->message, sizeof(error->message), "%s", child_text(root, "Message"));
	snprintf(error->region, sizeof(error->region), "%s", child_text(root, "Region"));
	return root;
}

/* False: the key is not that of an object of the page's type. */
static bool name_find(const struct s3_page *page, const char *text, enum s3_escape mode,
		      struct pr_object *object)
{
	char key[S3_KEY_ESCAPED], expected[S3_KEY_ESCAPED], path[PR_OBJECT_PATH];
	size_t len;

	if (!s3_escape(key, sizeof(key), text, mode))
		return false;
	len = strlen(key);
	if (page->type != PR_OBJECT_CONFIG) {
		if (len < PR_OBJECT_NAME_LEN ||
		    !pr_object_name_is_valid(key + len - PR_OBJECT_NAME_LEN))
			return false;
		memcpy(object->name, key + len - PR_OBJECT_NAME_LEN, sizeof(object->name));
	}
	s3_escape(expected, sizeof(expected), page->prefix, S3_ESCAPE_VALUE);
	len = strlen(expected);
	s3_escape(expected + len, sizeof(expected) - len,
		  pr_object_path(path, page->type, object->name), S3_ESCAPE_VALUE);
	return !strcmp(key, expected);
}

static bool entry_add(struct s3_page *page, const xmlNode *node, enum s3_escape mode)
{
	struct s3_entry entry = { .is_marker = is_element(node, "DeleteMarker"),
				  .is_latest =
					  !page->versions || child_is(node, "IsLatest", "true"),
				  .position = page->count };
	const char *key = child_text(node, "Key"), *size = child_text(node, "Size");

	if (!name_find(page, key, mode, &entry.object)) {
		page->has_other_keys = true;
		return *key;
	}
	if (!pr_time_parse(child_text(node, "LastModified"), &entry.object.time_ms) ||
	    (!entry.is_marker && !number_take(&size, 0, &entry.object.size_bytes)))
		return false;
	if (page->versions && (!s3_escape(entry.version, sizeof(entry.version),
					  child_text(node, "VersionId"), S3_ESCAPE_VALUE) ||
			       !entry.version[0]))
		return false;
	snprintf(entry.etag, sizeof(entry.etag), "%s", child_text(node, "ETag"));
	page->entries[page->count++] = entry;
	return true;
}

static int entry_compare(const void *left, const void *right)
{
	const struct s3_entry *a = left, *b = right;
	const int order = strcmp(a->object.name, b->object.name);

	return order ? order : (a->position > b->position) - (a->position < b->position);
}

static bool continuation_read(struct s3_page *page, const xmlNode *root, enum s3_escape mode)
{
	page->truncated = child_is(root, "IsTruncated", "true");
	if (!page->truncated)
		return child_is(root, "IsTruncated", "false");
	if (page->versions)
		s3_escape(page->next, sizeof(page->next), child_text(root, "NextKeyMarker"), mode);
	else
		s3_escape(page->next, sizeof(page->next), child_text(root, "NextContinuationToken"),
			  S3_ESCAPE_VALUE);
	return page->next[0] && s3_escape(page->next_version, sizeof(page->next_version),
					  child_text(root, "NextVersionIdMarker"), S3_ESCAPE_VALUE);
}

bool s3_page_read(const char *text, size_t len_bytes, void *result)
{
	struct s3_page *page = result;
	DOCUMENT *root = document_read(text, len_bytes,
				       page->versions ? "ListVersionsResult" : "ListBucketResult");
	const enum s3_escape mode =
		child_is(root, "EncodingType", "url") ? S3_ESCAPE_AGAIN : S3_ESCAPE_VALUE;
	const size_t elements = xmlChildElementCount(root);

	if (!root || elements > PAGE_ENTRIES_MAX || !continuation_read(page, root, mode))
		return false;
	free(page->entries);
	page->entries = pr_alloc(elements * sizeof(*page->entries));
	page->count = 0;
	page->has_other_keys = false;
	for (const xmlNode *node = root->children; node; node = node->next) {
		const bool is_entry = page->versions ? is_element(node, "Version") ||
							       is_element(node, "DeleteMarker")
						     : is_element(node, "Contents");

		if (is_entry && !entry_add(page, node, mode))
			return false;
	}
	/* Some servers list a page's delete markers apart from its versions. */
	qsort(page->entries, page->count, sizeof(*page->entries), entry_compare);
	return true;
}

bool s3_object_lock_read(const char *text, size_t len_bytes, void *result)
{
	DOCUMENT *root = document_read(text, len_bytes, "ObjectLockConfiguration");
	/* A server that does not know the query lists the bucket. */
	DOCUMENT *listing = root ? NULL : document_read(text, len_bytes, "ListBucketResult");

	*(bool *)result = child_is(root, "ObjectLockEnabled", "Enabled");
	return root || listing;
}

bool s3_legal_hold_read(const char *text, size_t len_bytes, void *result)
{
	DOCUMENT *root = document_read(text, len_bytes, "LegalHold");

	*(bool *)result = child_is(root, "Status", "ON");
	return root;
}

bool s3_retention_read(const char *text, size_t len_bytes, void *result)
{
	DOCUMENT *root = document_read(text, len_bytes, "Retention");
	const char *until = child_text(root, "RetainUntilDate");
	struct s3_retention *retention = result;

	*retention = (struct s3_retention){ .compliance = child_is(root, "Mode", "COMPLIANCE") };
	return root && (!*until || pr_time_parse(until, &retention->until_ms));
}

/* Holdfast sets no tags, so a rule that needs a tag matches nothing. */
static bool rule_applies(const xmlNode *rule, const char *repository)
{
	const xmlNode *filter = rule;
	const char *prefix;

	if (!*child_text(rule, "Prefix"))
		filter = child(rule, "Filter");
	if (child(filter, "And"))
		filter = child(filter, "And");
	if (!child_is(rule, "Status", "Enabled") || *child_text(child(filter, "Tag"), "Key"))
		return false;
	prefix = child_text(filter, "Prefix");
	for (unsigned type = 0; type < PR_OBJECT_TYPES; type++) {
		char start[S3_PREFIX_MAX + PR_OBJECT_PATH];

		snprintf(start, sizeof(start), "%s%s/", repository,
			 type == PR_OBJECT_CONFIG ? "config" : pr_object_directory(type));
		if (pr_object_is_retainable(type) &&
		    !strncmp(prefix, start, MIN(strlen(prefix), strlen(start))))
			return true;
	}
	return false;
}

bool s3_lifecycle_read(const char *text, size_t len_bytes, void *result)
{
	DOCUMENT *root = document_read(text, len_bytes, "LifecycleConfiguration");
	struct s3_lifecycle *lifecycle = result;

	for (const xmlNode *rule = root ? root->children : NULL; rule; rule = rule->next) {
		if (!is_element(rule, "Rule") || !rule_applies(rule, lifecycle->prefix))
			continue;
		for (const xmlNode *action = rule->children; action; action = action->next) {
			if (is_element(action, "Expiration"))
				lifecycle->expires |=
					child(action, "Days") || child(action, "Date");
			else if (is_element(action, "NoncurrentVersionExpiration"))
				lifecycle->expires_noncurrent = true;
			else if (is_element(action, "Transition") ||
				 is_element(action, "NoncurrentVersionTransition"))
				lifecycle->archives |=
					child_is(action, "StorageClass", "GLACIER") ||
					child_is(action, "StorageClass", "DEEP_ARCHIVE");
		}
	}
	return root;
}
