/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A VM's chain of backups in a directory (docs/formats/vm-backup.md). The order of writes is: the
 * disks, the manifest, the OVF file, NAME.last. A backup exists once it has its OVF file, and the
 * next one builds only on what NAME.last names.
 */
#ifndef PROTECT_ONCE_CHAIN_H
#define PROTECT_ONCE_CHAIN_H

#include "protect/worker/worker.h"

/* Zeroed, it can be closed. */
struct pr_chain {
	char name[CL_NAME_MAX]; /* of the VM */
	json_t *point;		/* borrowed */
	char directory[PATH_MAX];
	char stem[PR_PATH]; /* NAME-TIME, with which the names of the new files begin */
	json_t *last;	    /* NAME.last */
	size_t claimed;	    /* the disks' files that pr_chain_close() removes */
};

/* Creates the directory and the point's images. Gives the point a position if it has a parent. */
int pr_chain_open(struct pr_chain *chain, const char *directory, json_t *point, bool full);
/* After the OVF file is stable. The backup stays even if this fails. */
int pr_chain_keep(struct pr_chain *chain, uint64_t id);
/* Removes a backup that was not kept. */
void pr_chain_close(struct pr_chain *chain);

#endif
