/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The primary site's copy for a planned failover: all that precedes the commit (planned.c). */
#ifndef PROTECT_DEPART_H
#define PROTECT_DEPART_H

#include "protect/sites/sender.h"

enum pr_method {
	PR_DISKS_ONLY,
	PR_SAVED,   /* memory goes to a file; for an older release, and without a pause target */
	PR_PRECOPY, /* memory goes into a waiting vmm */
};

struct pr_departure {
	struct pr_sender *sender;
	enum pr_method method;
	uint64_t target_ms;
	int vmm;	     /* the transfer's stream, or -1 */
	uint64_t paused_ms;  /* when the guest was paused, by PR_PRECOPY */
	uint64_t round_ms;   /* of the last round (engine/settle.h) */
	uint64_t storage_ms; /* the receiver's counter after that round */
};

/* The disks catch up, and the other site checks that it can take the VM. */
int pr_departure_prepare(struct pr_departure *d);
/* 0: the other site has everything. The paused guest resumes by itself if this process ends. */
int pr_departure_copy(struct pr_departure *d);
/* 0: the vmm will not run the guest again, unless it hears CL_BACKUP_ABORT. */
int pr_departure_promise(struct pr_departure *d);

#endif
