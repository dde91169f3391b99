/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See summary.h. Asking all agents of the distribution for their metadata takes many seconds. */
#include "fencing/agent/summary.h"

#include <stdio.h>
#include <string.h>

#include <zlib.h>

#define HEAD_BYTES 2048

bool agent_summary_read(const char *agent, char out[METADATA_TEXT_MAX])
{
	char head[HEAD_BYTES + 1];
	const char *at;
	size_t n = 0;
	gzFile page;
	int len;

	snprintf(head, sizeof(head), "/usr/share/man/man8/%s.8.gz", agent);
	page = gzopen(head, "re");
	if (!page)
		return false;
	len = gzread(page, head, HEAD_BYTES);
	gzclose(page);
	head[len < 0 ? 0 : len] = '\0';
	at = strstr(head, ".SH NAME\n");
	at = at ? strstr(at, "- ") : NULL;
	for (at = at ? at + 2 : ""; *at && *at != '\n' && n + 1 < METADATA_TEXT_MAX; at++)
		if (*at >= ' ' && *at <= '~' && *at != '\\')
			out[n++] = *at;
	out[n] = '\0';
	return n > 0;
}
