/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Attaches and detaches volumes.  0 or -errno, with a line for people in error (CSVD_TEXT bytes). */
#ifndef CSV_ATTACH_H
#define CSV_ATTACH_H

#include "csv/vol.h"

struct csv_attach {
	const char *volume, *uuid;
	const char *device; /* a path to the LUN */
	uint64_t prkey;
	bool paths; /* the LUN has others */
	unsigned lanes; /* paths to use at once */
	uint64_t raw_bytes; /* not 0: a pass-through LUN of that size, which gets its device and nothing else */
};

int csvd_attach(struct csvd *d, const struct csv_attach *a, char *error);
/* force: also while it is in use; nothing can be written to the LUN afterwards. */
int csvd_detach(struct csv_vol *v, bool force, char *error);

#endif
