/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Moves VMs so that the nodes have as much to do as each other (docs/design/services.md#balancing).  The lowest node that is there does
 * it for all; what it measures is in its memory alone, and the log gets a command when a VM is to move.
 */
#ifndef CD_BALANCE_H
#define CD_BALANCE_H

#include <jansson.h>

#include "clusterd/core/forecast/loads.h"

struct cd;
struct cd_balance;

struct cd_balance_found {
	json_t *view; /* docs/formats/ipc.md, "cluster-balance" */
	bool any;
	struct core_command cmd; /* the first move */
};

/* ---- balance.c: loop thread ---- */
struct cd_balance *cd_balance_new(void);
/* After each change of the state: who has moved, and when. */
void cd_balance_changed(struct cd *cd);
/* From the timer: measures and moves, if that is switched on and this node's turn. */
void cd_balance_keep(struct cd *cd);
/*
 * What would be moved now; all: with every move after the first.  Takes 10 s where nothing was measured before.  done() is
 * called once on the loop's thread; found is its own to free with cd_balance_found_free().
 */
void cd_balance_ask(struct cd *cd, bool all, void (*done)(struct cd *cd, void *arg, struct cd_balance_found *found), void *arg);
/* For `status`. */
json_t *cd_balance_json(const struct cd *cd);

/* ---- find.c ---- */
/* As cd_balance_ask(), from these figures; seconds: over which they were taken. */
void cd_balance_find(struct cd *cd, const struct core_loads *loads, unsigned seconds, bool all,
		     void (*done)(struct cd *cd, void *arg, struct cd_balance_found *found), void *arg);
void cd_balance_found_free(struct cd_balance_found *found);

#endif
