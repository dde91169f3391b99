/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Text in an HTML page: between tags, or in an attribute in double quotes. */
#ifndef CD_HTML_H
#define CD_HTML_H

#include <stdio.h>

/* text may be NULL. */
static inline void cd_html_write(FILE *out, const char *text)
{
	for (; text && *text; text++) {
		const char *entity = *text == '&'   ? "&amp;"
				     : *text == '<' ? "&lt;"
				     : *text == '>' ? "&gt;"
				     : *text == '"' ? "&quot;"
						    : NULL;

		if (entity)
			(void)fputs(entity, out);
		else
			(void)fputc((unsigned char)*text < 0x20 ? ' ' : *text, out);
	}
}

#endif
