/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Trees, and the small files in them. Equal contents always give the same text, and so one blob. */
#include <stdio.h>

#include "protect/repository/internal.h"
#include "protect/repository/scan.h"

#define FILE_BLOB_BYTES (1u << 20)
#define FILE_MODE	0600u
#define DIRECTORY_MODE	(1u << 31 | 0700u) /* as Go's os.FileMode */
#define TIME		"\"2000-01-01T00:00:00Z\""
#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-"
#define NODES_MAX	(1u << 21)

void pr_tree_clear(struct pr_tree *tree)
{
	for (size_t i = 0; i < tree->count; i++)
		free(tree->nodes[i].content);
	free(tree->nodes);
	*tree = (struct pr_tree){ 0 };
}

static void content_scan(struct pr_scan *s, struct pr_buffer *content)
{
	PR_SCAN_ITEMS (s) {
		struct pr_id id = { 0 };

		pr_scan_id(s, &id);
		if (pr_id_is_null(&id))
			pr_scan_fail(s);
		pr_buffer_add(content, &id, sizeof(id));
	}
}

static void node_scan(struct pr_scan *s, struct pr_node *node)
{
	struct pr_buffer content = { 0 };

	PR_SCAN_MEMBERS (s) {
		if (pr_scan_is(s, "name")) {
			pr_scan_string(s);
			if (s->text_len < sizeof(node->name) && !memchr(s->text, '\\', s->text_len))
				*(char *)mempcpy(node->name, s->text, s->text_len) = 0;
		} else if (pr_scan_is(s, "type")) {
			pr_scan_string(s);
			if (pr_scan_is(s, "file"))
				node->type = PR_NODE_FILE;
			else if (pr_scan_is(s, "dir"))
				node->type = PR_NODE_DIRECTORY;
		} else if (pr_scan_is(s, "size")) {
			node->size_bytes = pr_scan_number(s, UINT64_MAX);
		} else if (pr_scan_is(s, "subtree")) {
			if (!pr_scan_null(s))
				pr_scan_id(s, &node->subtree);
		} else if (pr_scan_is(s, "content")) {
			content_scan(s, &content);
		} else {
			pr_scan_skip(s);
		}
	}
	node->content = content.data;
	node->content_count = pr_buffer_count(&content, struct pr_id);
	if (node->type == PR_NODE_DIRECTORY && pr_id_is_null(&node->subtree))
		pr_scan_fail(s);
}

bool pr_tree_parse(const char *text, size_t len_bytes, struct pr_tree *ret_tree)
{
	struct pr_scan s = { .at = text, .end = text + len_bytes };
	struct pr_buffer nodes = { 0 };
	bool has_nodes = false;

	PR_SCAN_MEMBERS (&s) {
		if (!pr_scan_is(&s, "nodes")) {
			pr_scan_skip(&s);
			continue;
		}
		has_nodes = true;
		PR_SCAN_ITEMS (&s) {
			struct pr_node node = { 0 };

			node_scan(&s, &node);
			pr_buffer_add(&nodes, &node, sizeof(node));
			if (pr_buffer_count(&nodes, node) > NODES_MAX)
				pr_scan_fail(&s);
		}
	}
	*ret_tree = (struct pr_tree){ nodes.data, pr_buffer_count(&nodes, struct pr_node) };
	if (has_nodes && pr_scan_done(&s))
		return true;
	pr_tree_clear(ret_tree);
	return false;
}

int pr_tree_load(struct pr_repo *repo, const struct pr_id *id, struct pr_tree *ret_tree)
{
	CL_CLEANUP_FREE void *text = NULL;
	size_t len = 0;
	const int rc = pr_blob_load(repo, PR_BLOB_TREE, id, &text, &len);

	if (rc == 0 && !pr_tree_parse(text, len, ret_tree))
		return pr_fail(-EBADMSG, "blob %.8s is not a valid tree", pr_id_text(id));
	return rc;
}

static void node_encode(const struct pr_node *node, struct pr_buffer *out)
{
	const bool directory = node->type == PR_NODE_DIRECTORY;

	pr_buffer_print(out,
			"{\"name\":\"%s\",\"type\":\"%s\",\"mode\":%u,\"mtime\":" TIME
			",\"atime\":" TIME ",\"ctime\":" TIME ",\"uid\":0,\"gid\":0,",
			node->name, directory ? "dir" : "file",
			directory ? DIRECTORY_MODE : FILE_MODE);
	if (node->size_bytes)
		pr_buffer_print(out, "\"size\":%lu,", node->size_bytes);
	if (directory) {
		pr_buffer_print(out, "\"content\":null,\"subtree\":\"%s\"}",
				pr_id_text(&node->subtree));
		return;
	}
	pr_buffer_print(out, "\"content\":[");
	for (size_t i = 0; i < node->content_count; i++)
		pr_buffer_print(out, "%s\"%s\"", i ? "," : "", pr_id_text(&node->content[i]));
	pr_buffer_print(out, "]}");
}

void pr_tree_encode(const struct pr_tree *tree, struct pr_buffer *out)
{
	pr_buffer_print(out, "{\"nodes\":[");
	for (size_t i = 0; i < tree->count; i++) {
		if (i)
			pr_buffer_print(out, ",");
		node_encode(&tree->nodes[i], out);
	}
	pr_buffer_print(out, "]}\n");
}

static int name_compare(const void *a, const void *b)
{
	const struct pr_node *x = a, *y = b;

	return strcmp(x->name, y->name);
}

int pr_tree_save(struct pr_repo *repo, struct pr_tree *tree, struct pr_id *ret_id)
{
	PR_BUFFER_AUTO text = { 0 };

	if (tree->count)
		qsort(tree->nodes, tree->count, sizeof(*tree->nodes), name_compare);
	pr_tree_encode(tree, &text);
	return pr_blob_save(repo, PR_BLOB_TREE, text.data, text.len, ret_id);
}

const struct pr_node *pr_tree_find(const struct pr_tree *tree, const char *name)
{
	for (size_t i = 0; i < tree->count; i++)
		if (!strcmp(tree->nodes[i].name, name))
			return &tree->nodes[i];
	return NULL;
}

int pr_tree_put(struct pr_tree *tree, const char *name, const struct pr_node *node)
{
	struct pr_node *slot = (struct pr_node *)pr_tree_find(tree, name);

	if (!name[0] || name[0] == '.' || name[strspn(name, NAME_CHARACTERS)] ||
	    strlen(name) >= sizeof(node->name)) {
		free(node->content);
		return pr_fail(-EINVAL, "\"%.80s\" is not a valid name in a snapshot", name);
	}
	if (slot) {
		free(slot->content);
	} else {
		tree->nodes = reallocarray(tree->nodes, tree->count + 1, sizeof(*node));
		if (!tree->nodes)
			abort();
		slot = &tree->nodes[tree->count++];
	}
	*slot = *node;
	snprintf(slot->name, sizeof(slot->name), "%s", name);
	return 0;
}

int pr_tree_file_add(struct pr_repo *repo, struct pr_tree *tree, const char *name, const void *data,
		     size_t len_bytes)
{
	struct pr_node node = { .type = PR_NODE_FILE, .size_bytes = len_bytes };

	node.content = pr_alloc_raw(howmany(len_bytes, FILE_BLOB_BYTES) * sizeof(*node.content));
	for (size_t at = 0; at < len_bytes; at += FILE_BLOB_BYTES) {
		const int rc = pr_blob_save(repo, PR_BLOB_DATA, (const char *)data + at,
					    MIN(FILE_BLOB_BYTES, len_bytes - at),
					    &node.content[node.content_count++]);

		if (rc < 0) {
			free(node.content);
			return rc;
		}
	}
	return pr_tree_put(tree, name, &node);
}

int pr_tree_file_read(struct pr_repo *repo, const struct pr_id *tree, const char *name,
		      size_t max_bytes, void **ret_data, size_t *ret_len_bytes)
{
	PR_TREE_AUTO directory = { 0 };
	PR_BUFFER_AUTO file = { 0 };
	int rc = pr_tree_load(repo, tree, &directory);
	const struct pr_node *node = pr_tree_find(&directory, name);

	if (rc < 0)
		return rc;
	if (!node || node->type != PR_NODE_FILE)
		return pr_fail(-ENOENT, "the backup has no file %s", name);
	if (node->size_bytes > max_bytes)
		return pr_fail(-EFBIG, "the backup's file %s has %lu bytes; the maximum is %zu",
			       name, node->size_bytes, max_bytes);
	for (size_t i = 0; i < node->content_count && file.len <= node->size_bytes; i++) {
		CL_CLEANUP_FREE void *data = NULL;
		size_t len = 0;

		rc = pr_blob_load(repo, PR_BLOB_DATA, &node->content[i], &data, &len);
		if (rc < 0)
			return pr_fail(rc, "cannot read the backup's file %s: %s", name, pr_error);
		pr_buffer_add(&file, data, len);
	}
	if (file.len != node->size_bytes)
		return pr_fail(-EBADMSG, "the backup's file %s does not have its stated size",
			       name);
	*ret_len_bytes = file.len;
	pr_buffer_add(&file, "", 1);
	*ret_data = cl_steal_ptr(file.data);
	return 0;
}
