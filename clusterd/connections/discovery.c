/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See discovery.h. */
#include "clusterd/connections/discovery.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/core/network/storage.h"

bool cd_advertised_next(const char **text, struct cd_advertised *ret)
{
	while (**text) {
		const size_t len = strcspn(*text, "\n");
		char *comma, *end;

		(void)snprintf(ret->portal, sizeof(ret->portal), "%.*s", (int)len, *text);
		*text += len + ((*text)[len] == '\n');
		comma = len < sizeof(ret->portal) ? strchr(ret->portal, ',') : NULL;
		if (!comma)
			continue;
		*comma = '\0';
		ret->tag = (uint16_t)strtol(comma + 1, &end, 10);
		ret->target = end + 1;
		if (*end == ' ' && core_target_valid(ret->target))
			return true;
	}
	return false;
}
