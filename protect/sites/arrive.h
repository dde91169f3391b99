/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The receiver's part of a planned failover; see planned.c. */
#ifndef PROTECT_ARRIVE_H
#define PROTECT_ARRIVE_H

#include "protect/sites/memory.h"
#include "protect/sites/sites.h"

struct pr_arrival {
	/* Set by the caller. */
	struct pr_replica *replica;
	struct pr_link *link;
	uint64_t storage_ms; /* for how long the store has worked in this connection */

	enum { PR_ARRIVAL_IDLE, PR_ARRIVAL_PREPARED, PR_ARRIVAL_FINISHED, PR_ARRIVAL_CLAIMED } step;
	bool begun, live, precopy;
	bool settles; /* the reply to `settle` is due when the journal is applied up to settle_at */
	uint64_t settle_at;
	uint64_t generation, finished_ms; /* of the waiting vmm; when `finish` was answered */
	struct pr_promotion promotion;
	struct pr_memory memory;
};

/* A MESSAGE or MEMORY; any record after `finish`. 1: the VM is here. */
int pr_arrival_take(struct pr_arrival *a, const struct cl_record *record);
/* Sends the replies that have become due. */
int pr_arrival_answer(struct pr_arrival *a);

#endif
