/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks the browser's results, so that clients can print them and create files by their names. */
#include "protect/files/files.h"

static bool is_among(const char *word, const char *const *words)
{
	while (*words && strcmp(*words, word) != 0)
		words++;
	return *words;
}

static bool is_text(const json_t *value)
{
	return json_is_string(value) && json_string_length(value) < CD_GUEST_TEXT_MAX &&
	       cd_guest_text_is_printable(json_string_value(value));
}

static bool is_count(const json_t *value)
{
	return json_is_integer(value) && json_integer_value(value) >= 0;
}

static bool member_is_valid(const char *key, const json_t *value)
{
	static const char *const texts[] = { "name",	"type",	      "link",  "problem",
					     "warning", "filesystem", "label", NULL };
	static const char *const counts[] = {
		"size", "mode", "uid", "gid", "inode", "device", NULL
	};

	if (is_among(key, texts))
		return is_text(value);
	if (is_among(key, counts))
		return is_count(value);
	return !strcmp(key, "modified_ms") && json_is_integer(value);
}

static bool entry_is_valid(json_t *entry)
{
	static const char *const types[] = { "file", "directory", "link", "special", NULL };
	const json_t *value;
	const char *key;

	json_object_foreach(entry, key, value)
	{
		if (!member_is_valid(key, value))
			return false;
	}
	if (pr_is(entry, "type", "unreadable"))
		return pr_text(entry, "problem")[0];
	return is_among(pr_text(entry, "type"), types) && pr_get(entry, "size");
}

bool pr_files_list_is_valid(const json_t *request, const json_t *result)
{
	const json_t *entries = pr_get(result, "entries");
	const char *previous = pr_text(request, "after");
	const size_t count = json_array_size(entries);

	/* Ascending names have no duplicates, and each page makes progress. */
	for (size_t i = 0; i < count; i++) {
		json_t *entry = json_array_get(entries, i);
		const char *name = pr_text(entry, "name");

		if (!entry_is_valid(entry) || !cd_guest_name_is_valid(name) ||
		    strcmp(name, previous) <= 0)
			return false;
		previous = name;
	}
	return json_object_size(result) == 6 && entry_is_valid(pr_get(result, "entry")) &&
	       json_is_array(entries) && count <= CD_GUEST_PAGE &&
	       is_count(pr_get(result, "total")) && json_is_boolean(pr_get(result, "more")) &&
	       (count || !pr_flag(result, "more")) && is_text(pr_get(result, "warning")) &&
	       is_text(pr_get(result, "problem"));
}

bool pr_files_read_is_valid(const json_t *request, const json_t *result, uint64_t part_bytes)
{
	const uint64_t offset = pr_number(request, "offset"), size = pr_number(result, "size");

	return json_object_size(result) == 2 && is_count(pr_get(result, "size")) &&
	       is_count(pr_get(result, "bytes")) && offset <= size &&
	       part_bytes == pr_number(result, "bytes") &&
	       part_bytes == MIN(size - offset, CD_GUEST_PART_BYTES);
}
