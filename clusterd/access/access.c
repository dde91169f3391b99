/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See access.h. */
#include "clusterd/access/access.h"

#include <stddef.h>

static struct cd_access *current;

void cd_access_begin(struct cd_access *access)
{
	current = access;
}

void cd_access_end(void)
{
	current = NULL;
}

bool cd_access_restricted(void)
{
	return current && current->restricted;
}

bool cd_access_skips(const char *check)
{
	if (!cd_access_restricted())
		return false;
	current->unchecked = check;
	return true;
}

const struct cd_access *cd_access_current(void)
{
	return current;
}

int cd_access_data(void)
{
	return current ? current->data : -1;
}
