/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Text files as editors and shells on any system save them.  Pure. */
#ifndef CL_TEXT_H
#define CL_TEXT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The output buffer that cl_text_decode() needs for an input of that length. */
#define CL_TEXT_DECODED_MAX(len_bytes) ((len_bytes) + (len_bytes) / 2 + 1)

/*
 * Converts UTF-16 and UTF-32 to UTF-8, drops byte order marks at the start, and turns CRLF into LF
 * (also a lone CR, in a file without any LF).  Other bytes pass unchanged.  The output ends with a
 * NUL.  Returns 0, or -EILSEQ for a NUL character or broken UTF-16.
 */
int cl_text_decode(const void *data, size_t len_bytes, char *out, size_t *ret_len_bytes);

/* Decodes the UTF-8 character at *text and advances; -1 and one byte further if it is invalid. */
int32_t cl_utf8_next(const char **text);
bool cl_utf8_valid(const char *text);
/* The length of the no-break space at the start of the text, or 0. Pasted text has such spaces. */
size_t cl_no_break_bytes(const char *text);

#endif
