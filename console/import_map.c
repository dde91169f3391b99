/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See import_map.h. */
#include "console/import_map.h"

#include <errno.h>
#include <jansson.h>
#include <openssl/evp.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/cl_cleanup.h"

#define VERSION_LEN 16 /* the ETag without its quotes */

bool con_file_has_version(const struct con_file *file, const char *version)
{
	return strlen(version) == VERSION_LEN && strncmp(file->etag + 1, version, VERSION_LEN) == 0;
}

static char *map_text(const struct con_files *files)
{
	json_auto_t *map = json_pack("{s:{}}", "imports");

	for (const struct con_file *file = files->list; file < files->list + files->count; file++)
		if (strstr(file->type, "javascript"))
			json_object_set_new(
				json_object_get(map, "imports"), file->path,
				json_sprintf("%s?v=%.*s", file->path, VERSION_LEN, file->etag + 1));
	return json_dumps(map, JSON_COMPACT | JSON_SORT_KEYS);
}

int con_import_map_add(struct con_files *files, char ret_hash[CON_SCRIPT_HASH_TEXT])
{
	struct con_file *page = (struct con_file *)con_file_find(files, "/");
	const char *script = page ? memmem(page->data, page->len_bytes, "<script", 7) : NULL;
	CL_CLEANUP_FREE char *map = map_text(files);
	unsigned char digest[SHA256_DIGEST_LENGTH], base64[4 * SHA256_DIGEST_LENGTH / 3 + 4];
	char *text;
	int before, len;

	ret_hash[0] = '\0';
	if (!script)
		return 0;
	if (!map || !SHA256((const unsigned char *)map, strlen(map), digest))
		return -ENOMEM;
	before = (int)(script - page->data);
	len = asprintf(&text, "%.*s<script type=\"importmap\">%s</script>\n%.*s", before,
		       page->data, map, (int)page->len_bytes - before, script);
	if (len < 0)
		return -ENOMEM;
	con_file_replace(page, text, (size_t)len);
	EVP_EncodeBlock(base64, digest, sizeof(digest));
	snprintf(ret_hash, CON_SCRIPT_HASH_TEXT, "'sha256-%s'", base64);
	return 0;
}
