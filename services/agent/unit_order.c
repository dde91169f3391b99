/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See unit_order.h. */
#include "services/agent/unit_order.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/cl_types.h"

static const char drop_in[] = "# Written by Holdfast: this unit is a cluster resource.\n"
			      "[Unit]\n"
			      "Before=clusterd.service clusterd-drain.service\n";

/* systemctl appends ".service" to a name without a unit type. NULL: the type needs no drop-in. */
static const char *suffix_for(const char *unit)
{
	/* These stop late anyway, and a target may be ordered after clusterd. */
	static const char *const others[] = { ".socket", ".target", ".timer",  ".path",	    ".swap",
					      ".slice",	 ".scope",  ".device", ".automount" };
	const char *type = strrchr(unit, '.');

	if (!type)
		return ".service";
	if (strcmp(type, ".service") == 0 || strcmp(type, ".mount") == 0)
		return "";
	for (unsigned i = 0; i < CL_ARRAY_LEN(others); i++)
		if (strcmp(type, others[i]) == 0)
			return NULL;
	return ".service";
}

bool unit_order_write(const char *unit)
{
	const char *suffix = suffix_for(unit);
	char dir[256], path[288];
	bool written = false;
	FILE *file;

	if (!suffix)
		return false;
	snprintf(dir, sizeof(dir), "/run/systemd/system/%.200s%s.d", unit, suffix);
	snprintf(path, sizeof(path), "%s/50-holdfast.conf", dir);
	if (access(path, F_OK) == 0)
		return false;
	(void)mkdir(dir, 0755);
	file = fopen(path, "we");
	if (file) {
		written = fputs(drop_in, file) >= 0;
		written &= fclose(file) == 0;
	}
	if (!written) {
		fprintf(stderr, "%s: %s; a shutdown stops the unit before the drain\n", path,
			strerror(errno));
		(void)unlink(path);
	}
	return written;
}
