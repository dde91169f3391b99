/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The usage history of all VMs and nodes, as this node records it.  Loop thread; never blocks. */
#ifndef CD_HISTORY_H
#define CD_HISTORY_H

#include <stdbool.h>

#include "clusterd/history/series.h"

struct cd;
struct cd_ipc_call;

struct cd_history_query {
	const struct cd_period *period;
	bool points;		 /* false: totals only */
	bool node;		 /* name is a node's, not a VM's */
	char name[CL_NAME_MAX];	 /* must exist; empty: the totals of all VMs */
	char after[CL_NAME_MAX]; /* without a name: skip the VMs up to this one */
};

/* From the timer, while the node is in a cluster: polls the nodes when a poll is due. */
void cd_history_keep(struct cd *cd);
/* Copies the query and answers the call later. */
void cd_history_ask(struct cd *cd, struct cd_ipc_call *call, const struct cd_history_query *query);

#endif
