/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See cl_name.h. */
#include "common/cl_name.h"

#include <string.h>

#include "common/cl_text.h"

#define LATIN_FIRST 0xc0

/* The base letters of U+00C0 to U+017F. */
static const char latin[] = "AAAAAAACEEEEIIIIDNOOOOO-OUUUUYTs"
			    "aaaaaaaceeeeiiiidnooooo-ouuuuyty"
			    "AaAaAaCcCcCcCcDdDdEeEeEeEeEeGgGg"
			    "GgGgHhHhIiIiIiIiIiIiJjKkkLlLlLlL"
			    "lLlNnNnNnnNnOoOoOoOoRrRrRrSsSsSs"
			    "SsTtTtTtUuUuUuUuUuUuWwYyYZzZzZzs";

/* The ASCII spelling of a character; "-" if there is none. */
static const char *transliterate(int32_t c, char letter[2])
{
	static const struct {
		int32_t c;
		const char *text;
	} others[] = { { 0xc6, "AE" }, { 0xe6, "ae" },	{ 0xdf, "ss" },	 { 0xde, "Th" },
		       { 0xfe, "th" }, { 0x152, "OE" }, { 0x153, "oe" }, { 0x218, "S" },
		       { 0x219, "s" }, { 0x21a, "T" },	{ 0x21b, "t" } };

	for (size_t i = 0; i < CL_ARRAY_LEN(others); i++)
		if (others[i].c == c)
			return others[i].text;
	if (c >= 0x300 && c < 0x370) /* combining accents */
		return "";
	letter[0] = '-';
	letter[1] = '\0';
	if (c >= LATIN_FIRST && c < LATIN_FIRST + (int32_t)sizeof(latin) - 1)
		letter[0] = latin[c - LATIN_FIRST];
	else if ((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
		 c == '.' || c == '_')
		letter[0] = (char)c;
	return letter;
}

void cl_name_derive(const char *text, char out[CL_NAME_MAX])
{
	char name[CL_NAME_MAX], letter[2];
	bool ascii = true;
	size_t len = 0;

	while (*text) {
		uint8_t byte = (uint8_t)*text;
		int32_t c = cl_utf8_next(&text);

		ascii &= byte < 0x80;
		/* A byte that is not UTF-8 is taken for Latin-1. */
		for (const char *p = transliterate(c < 0 ? byte : c, letter); *p; p++) {
			bool repeats = *p == '-' && byte != '-' && len && name[len - 1] == '-';

			if (len < sizeof(name) - 1 && !repeats && (len || !strchr("._-", *p)))
				name[len++] = *p;
		}
	}
	while (len && name[len - 1] == '-')
		len--;
	name[len] = '\0';
	/* Of a name in another script, only digits may be left. */
	if (len && (ascii || name[strspn(name, "0123456789._-")]))
		memcpy(out, name, len + 1);
}

void cl_name_suggest(const char *title, const char *id, char out[CL_NAME_MAX])
{
	out[0] = '\0';
	cl_name_derive(id, out);
	cl_name_derive(title, out);
}
