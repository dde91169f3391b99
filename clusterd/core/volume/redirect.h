/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Redirected I/O for a node without a path to a volume's LUN; see redirect.c. */
#ifndef CLUSTERD_CORE_VOLUME_REDIRECT_H
#define CLUSTERD_CORE_VOLUME_REDIRECT_H

#include <stdbool.h>
#include <stdint.h>

#include "common/cl_types.h"

/* Stored in snapshots and in effects. */
enum core_redirect_step {
	CORE_REDIRECT_NONE,
	CORE_REDIRECT_HOLD,
	CORE_REDIRECT_FENCE,
	CORE_REDIRECT_SWITCH,
	CORE_REDIRECT_PROBE,
	CORE_REDIRECT_REGISTER,
	CORE_REDIRECT_RESTORE,
};

struct core_redirect_node {
	uint8_t step;
	uint64_t since_ms; /* of the step */
	uint64_t retry_ms;
};

struct core_redirect {
	uint16_t capable; /* nodes whose csvd can hold and redirect this volume's I/O */
	uint16_t fenced;  /* nodes that were fenced on this LUN alone and are not direct again */
	uint16_t tried;	  /* have tried their other paths since their last report */
	struct core_redirect_node nodes[CL_NODES_MAX + 1];
};

struct coder;
struct core_effect;
struct core_pass;
struct core_result;
struct core_state;
struct core_vm;
struct core_volume;

void core_redirect_reconcile(struct core_state *st, uint16_t index);
/* False: the effect is not a step of a redirection. */
bool core_redirect_result(struct core_state *st, const struct core_effect *fx,
			  const struct core_result *result);
/* The node's csvd has exited, and the next one cannot attach the volume without the LUN. */
void core_redirect_csvd_lost(struct core_state *st, uint16_t index, uint8_t node);
/*
 * The node's fence has succeeded, or another proof has replaced it. The stall of its LUN reset may
 * last a little longer, so the node gets time to report that it is over.
 */
void core_redirect_fence_ended(struct core_state *st, uint8_t node);
void core_redirect_forget(struct core_volume *v, uint8_t node);
/* The node's I/O goes through the owner. */
bool core_redirect_active(const struct core_volume *v, uint8_t node);
/* The node must not be evicted for this LUN. */
bool core_redirect_spares(struct core_state *st, const struct core_volume *v, uint8_t node);
/* The next cluster time at which something is due; 0: none. */
uint64_t core_redirect_due_ms(const struct core_state *st, const struct core_volume *v);
void core_redirect_code(struct coder *c, struct core_redirect *redirect);

/* evacuate.c */
bool core_evacuate_wanted(const struct core_state *st, const struct core_vm *vm);
void core_evacuate_reconcile(struct core_state *st, struct core_pass *pass, struct core_vm *vm);

#endif
