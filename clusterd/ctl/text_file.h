/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads a text file that an administrator supplies, in any encoding of common/cl_text.h. */
#ifndef CTL_TEXT_FILE_H
#define CTL_TEXT_FILE_H

#include <stddef.h>

/*
 * The file as UTF-8 with LF line ends and a final NUL, for the caller to free.  max_bytes limits
 * the decoded text.  Returns 0 or -errno: -EFBIG, or -EILSEQ if the file is not text.
 * ret_len_bytes may be NULL.
 */
int ctl_text_file_read(const char *path, size_t max_bytes, char **ret_text, size_t *ret_len_bytes);
/* The same for bytes in memory. */
int ctl_text_decode(const void *data, size_t len_bytes, char **ret_text, size_t *ret_len_bytes);
const char *ctl_text_file_error(int rc);
/* A secret is used as typed. Warns if a part of it looks like file syntax, without showing it. */
void ctl_secret_warn(const char *path, unsigned line, const char *secret, size_t len_bytes);

#endif
