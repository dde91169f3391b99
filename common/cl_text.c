/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Decoding of text files.  See cl_text.h. */
#include "common/cl_text.h"

#include <errno.h>
#include <string.h>

struct encoding {
	size_t unit_bytes;
	bool big_endian;
};

static struct encoding encoding_detect(const uint8_t *p, size_t len_bytes)
{
	if (len_bytes >= 4 && !memcmp(p, "\xff\xfe\0\0", 4))
		return (struct encoding){ 4, false };
	if (len_bytes >= 4 && !memcmp(p, "\0\0\xfe\xff", 4))
		return (struct encoding){ 4, true };
	/* Without a byte order mark, UTF-16 shows by the zero half of its first character. */
	if (len_bytes >= 2 && (!memcmp(p, "\xff\xfe", 2) || (p[0] && !p[1])))
		return (struct encoding){ 2, false };
	if (len_bytes >= 2 && (!memcmp(p, "\xfe\xff", 2) || (!p[0] && p[1])))
		return (struct encoding){ 2, true };
	return (struct encoding){ 1, false };
}

static uint32_t unit_read(const uint8_t *p, struct encoding encoding)
{
	uint32_t value = 0;

	for (size_t i = 0; i < encoding.unit_bytes; i++)
		value = value << 8 | p[encoding.big_endian ? i : encoding.unit_bytes - 1 - i];
	return value;
}

static bool is_scalar(uint32_t c)
{
	return c < 0xd800 || (c >= 0xe000 && c <= 0x10ffff);
}

static size_t utf8_write(char *out, uint32_t c)
{
	static const uint8_t lead[] = { 0, 0, 0xc0, 0xe0, 0xf0 };
	size_t len = 1u + (c >= 0x80) + (c >= 0x800) + (c >= 0x10000);

	for (size_t i = len - 1; i > 0; i--, c >>= 6)
		out[i] = (char)(0x80 | (c & 0x3f));
	out[0] = (char)(lead[len] | c);
	return len;
}

static int wide_decode(const uint8_t *p, size_t len_bytes, struct encoding encoding, char *out,
		       size_t *ret_len_bytes)
{
	size_t len = 0;

	if (len_bytes % encoding.unit_bytes)
		return -EILSEQ;
	for (size_t at = 0; at < len_bytes; at += encoding.unit_bytes) {
		uint32_t c = unit_read(p + at, encoding);

		if (encoding.unit_bytes == 2 && c >> 10 == 0x36 && at + 4 <= len_bytes) {
			uint32_t low = unit_read(p + at + 2, encoding);

			if (low >> 10 != 0x37)
				return -EILSEQ;
			c = 0x10000 + ((c & 0x3ff) << 10) + (low & 0x3ff);
			at += 2;
		}
		if (!is_scalar(c))
			return -EILSEQ;
		len += utf8_write(out + len, c);
	}
	*ret_len_bytes = len;
	return 0;
}

int cl_text_decode(const void *data, size_t len_bytes, char *out, size_t *ret_len_bytes)
{
	struct encoding encoding = encoding_detect(data, len_bytes);
	size_t from = 0, to = 0;
	bool has_lf;

	if (encoding.unit_bytes == 1)
		memcpy(out, data, len_bytes);
	else if (wide_decode(data, len_bytes, encoding, out, &len_bytes) < 0)
		return -EILSEQ;
	out[len_bytes] = '\0';
	if (strlen(out) != len_bytes)
		return -EILSEQ;
	while (!strncmp(out + from, "\xef\xbb\xbf", 3))
		from += 3;
	has_lf = strchr(out, '\n') != NULL;
	for (; from < len_bytes; from++) {
		if (out[from] == '\r' && !has_lf)
			out[to++] = '\n';
		else if (out[from] != '\r' || (out[from + 1] && out[from + 1] != '\n'))
			out[to++] = out[from];
	}
	/* The text may be a secret, which its owner wipes only up to the NUL. */
	memset(out + to, 0, len_bytes - to);
	*ret_len_bytes = to;
	return 0;
}

int32_t cl_utf8_next(const char **text)
{
	static const uint32_t minimum[] = { 0, 0, 0x80, 0x800, 0x10000 };
	const uint8_t *p = (const uint8_t *)(*text)++;
	size_t len = 2u + (p[0] >= 0xe0) + (p[0] >= 0xf0);
	uint32_t c = p[0] & (0x7fu >> len);

	if (p[0] < 0x80)
		return p[0];
	if (p[0] < 0xc0 || p[0] >= 0xf8)
		return -1;
	for (size_t i = 1; i < len; i++) {
		if (p[i] >> 6 != 2)
			return -1;
		c = c << 6 | (p[i] & 0x3f);
	}
	if (c < minimum[len] || !is_scalar(c))
		return -1;
	*text += len - 1;
	return (int32_t)c;
}

bool cl_utf8_valid(const char *text)
{
	while (*text)
		if (cl_utf8_next(&text) < 0)
			return false;
	return true;
}

size_t cl_no_break_bytes(const char *text)
{
	const char *end = text;
	const int32_t c = *text ? cl_utf8_next(&end) : 0;

	return c == 0xa0 || c == 0x2007 || c == 0x202f ? (size_t)(end - text) : 0;
}
