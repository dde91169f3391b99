/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See text_file.h.  The files may hold passwords, so intermediate copies are wiped. */
#include "clusterd/ctl/text_file.h"

#include <errno.h>
#include <stdio.h>

#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"
#include "common/cl_text.h"

int ctl_text_decode(const void *data, size_t len_bytes, char **ret_text, size_t *ret_len_bytes)
{
	size_t cap_bytes = CL_TEXT_DECODED_MAX(len_bytes);
	CL_CLEANUP_FREE char *text = malloc(cap_bytes);
	int rc = text ? cl_text_decode(data, len_bytes, text, ret_len_bytes) : -ENOMEM;

	if (rc == 0)
		*ret_text = cl_steal_ptr(text);
	else if (text)
		explicit_bzero(text, cap_bytes);
	return rc;
}

int ctl_text_file_read(const char *path, size_t max_bytes, char **ret_text, size_t *ret_len_bytes)
{
	CL_CLEANUP_FREE char *data = NULL;
	size_t file_bytes, len_bytes;
	char *text = NULL;
	int rc = cd_file_read(path, 4 * max_bytes + 4, &data, &file_bytes);

	if (rc < 0)
		return rc;
	rc = ctl_text_decode(data, file_bytes, &text, &len_bytes);
	explicit_bzero(data, file_bytes);
	if (rc < 0)
		return rc;
	if (len_bytes > max_bytes) {
		cl_secret_free(text);
		return -EFBIG;
	}
	*ret_text = text;
	if (ret_len_bytes)
		*ret_len_bytes = len_bytes;
	return 0;
}

const char *ctl_text_file_error(int rc)
{
	return rc == -EILSEQ ? "not a text file; allowed: UTF-8 or UTF-16" : strerror(-rc);
}

void ctl_secret_warn(const char *path, unsigned line, const char *secret, size_t len_bytes)
{
	const char *doubt = NULL;

	if (len_bytes && strchr(" \t", secret[len_bytes - 1]))
		doubt = "ends with white space, which is";
	else if (len_bytes > 1 && strchr("\"'", secret[0]) && secret[len_bytes - 1] == secret[0])
		doubt = "is in quotes, which are";
	else if (memmem(secret, len_bytes, " #", 2))
		doubt = "has a comment, which is";
	if (doubt)
		fprintf(stderr, "clusterctl: warning: %s:%u %s part of the value\n", path, line,
			doubt);
}
