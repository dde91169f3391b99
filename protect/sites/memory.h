/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Where a receiver puts a guest's memory: into a waiting vmm, or into the file of a saved VM. */
#ifndef PROTECT_MEMORY_H
#define PROTECT_MEMORY_H

#include "protect/sites/link.h"
#include "protect/worker/volume.h"

struct pr_memory {
	bool listens, connected; /* the next two are open */
	int listener, vmm;
	struct pr_dir saved; /* unused with a vmm */
	uint64_t taken_bytes, synced_bytes;
};

/* Before pr_confine(). */
int pr_memory_listen(struct pr_memory *m, const char *vm);
/* After the cluster has started the vmm. */
int pr_memory_connect(struct pr_memory *m);
int pr_memory_file_begin(struct pr_memory *m, const char *volume, const char *vm);
int pr_memory_file_end(struct pr_memory *m);
int pr_memory_take(struct pr_memory *m, const struct cl_record *record);
/* Passes on what the vmm has replied. A record without a payload ends the replies. */
int pr_memory_replies_pass(struct pr_memory *m, struct pr_link *link);

#endif
