/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The timing model: what a node's loss takes at worst, made from corosync's times, the cluster's
 * settings and what was measured; and the inequalities that must hold.  Times in ms.
 */
#ifndef CLUSTERD_CORE_MODEL_H
#define CLUSTERD_CORE_MODEL_H

#include "clusterd/core/forecast/pace.h"

#define CORE_RESET_PAUSE_MS   1500u /* so long nodes suspend their I/O for a fence, on a LUN with TAS off */
#define CORE_TIMING_ROWS_MAX  30u
#define CORE_TIMING_RULES_MAX 4u

/* From a node's death until the others have read its last pulse counter. */
#define CORE_TIMING_COUNTER_MS 400u

/* corosync's, as it runs here. */
struct core_totem {
	bool known;
	uint32_t token_ms, consensus_ms;
};

struct core_timing_row {
	const char *phase, *what, *text;
	uint64_t ms;
};

struct core_timing_rule {
	const char *formula, *otherwise;
	uint64_t sum_ms, limit_ms;
	bool holds;
	bool safety; /* refused; else only warned of */
};

struct core_timing_model {
	bool known;	       /* with corosync's times */
	uint64_t detect_ms;    /* at worst, until its loss is in the log */
	uint64_t fence_ms;     /* ... until the first try of the fence has an answer */
	uint64_t restart_ms;   /* ... until its VMs may start, if fencing is as fast as measured */
	uint64_t restart_worst_ms; /* ... if one try of the fence gets no answer */
	unsigned row_count, rule_count;
	struct core_timing_row rows[CORE_TIMING_ROWS_MAX];
	struct core_timing_rule rules[CORE_TIMING_RULES_MAX];
};

/* A loss from the power cut to the VM's start elsewhere: the terms follow each other, and their sum is the whole. */
#define CORE_TIMING_TERMS 5u

struct core_timing_term {
	const char *name, *text;
	uint64_t ms;
};

/* Until the loss of that node is in the log, if corosync alone takes corosync_ms. */
uint64_t core_timing_detect_ms(const struct core_state *st, uint8_t node, uint64_t corosync_ms);
void core_timing_model(const struct core_state *st, const struct core_totem *totem, const struct core_pace *pace,
		       struct core_timing_model *ret_model);
void core_timing_terms(const struct core_timing_model *m, const struct core_pace *pace,
		       struct core_timing_term ret_terms[CORE_TIMING_TERMS]);
/* The state as it would be with these settings, safe or not: core_settings_check() says that. */
void core_timing_suppose(struct core_state *copy, const struct core_set *sets, uint8_t count);

#endif
