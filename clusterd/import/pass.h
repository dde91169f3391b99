/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Copies a disk, or what its upper images have changed, into an open target. */
#ifndef IMPORT_PASS_H
#define IMPORT_PASS_H

#include "clusterd/import/target.h"

struct pass {
	struct target *target;
	uint64_t at, read_bytes; /* both advance */
	/* Called now and then, when everything below `at` is stable. May be NULL. */
	int (*mark)(struct pass *pass);
};

/* Does not commit the last part. */
int pass_run(struct pass *pass, struct source *source);

#endif
