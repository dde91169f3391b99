/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The differences between two versions of the cluster's status (docs/formats/ipc.md#changes).
 *
 * Figures are the members that change while nothing happens: ages, counters and latencies.  They
 * are sent at a rate that does not depend on the number of VMs.  Any other change is sent at once.
 *
 * No function modifies a status, so versions share their unchanged rows, also between threads.
 */
#ifndef CL_DELTA_H
#define CL_DELTA_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define CL_DELTA_FIGURES_MS 30000u /* between two updates of the figures outside per-VM lists */
#define CL_DELTA_LISTS	    3u	   /* per-VM lists with figures */

/* What one receiver has.  All zero: nothing. */
struct cl_delta {
	json_t *sent;
	uint64_t figures_ms;
	struct cl_delta_turn {
		size_t row; /* where the search for new figures continues */
		uint64_t taken_ms;
	} turns[CL_DELTA_LISTS];
};

/* Starts again with a complete status, which is borrowed.  NULL frees everything. */
void cl_delta_reset(struct cl_delta *delta, json_t *status, uint64_t now_ms);
/*
 * The changes that bring delta->sent up to date with status; an empty object if there are none.
 * exact: with all figures.
 */
json_t *cl_delta_next(struct cl_delta *delta, json_t *status, bool exact, uint64_t now_ms);
/* A new status, or NULL if the changes are malformed or do not fit this status. */
json_t *cl_delta_apply(json_t *status, const json_t *changes);

#endif
