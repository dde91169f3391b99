/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The replicated part of fast failover (docs/design/fast-failover.md); from CORE_LEVEL_R4 on. */
#ifndef CLUSTERD_CORE_FAST_H
#define CLUSTERD_CORE_FAST_H

#include "clusterd/core/objects.h"

#define CORE_PULSE_LUNS	   2u
#define CORE_SUSPECT_MS	   1000u /* of silence on all channels */
#define CORE_SHORT_STOP_MS 500u	 /* from the short lease's end to the last instruction */

enum core_fast_mode { CORE_FAST_AUTO, CORE_FAST_OFF, CORE_FAST_OBSERVE, CORE_FAST_ON };

/* What a node reports of itself. */
enum core_fast_fact {
	CORE_FACT_PULSES = 1,	     /* pulsed runs, and other nodes answer */
	CORE_FACT_STORAGE_APART = 2, /* a cluster link shares no adapter with the pulse LUNs */
	CORE_FACT_BMC_APART = 4,     /* ... or with the route to the node's BMC */
	CORE_FACT_VIRTUAL = 8,
	CORE_FACT_RTC = 16,	     /* leases also depend on a clock with whole seconds */
	CORE_FACT_OWN_COROSYNC = 32, /* corosync can be hurried, and has no other user */
};

struct core_fast_node {
	uint32_t incarnation; /* that all but the counters describe */
	uint8_t facts;
	/* The terms of the short lease. They do not change once the node is evicted. */
	uint64_t terms;	   /* identifies them; never reused */
	uint32_t lease_ms; /* 0: no short lease */
	core_nodes peers;  /* whose answers renew the lease */
	bool confirmed;	   /* the node's VMs obey these terms */
	/* after the fence */
	core_nodes reported;
	uint64_t until_ms; /* the VMs have stopped by then, according to the reports so far */
	uint32_t suspicions, mistakes;
};

struct core_fast {
	uint16_t volumes[CORE_PULSE_LUNS]; /* index + 1; 0: none */
	struct core_fast_node nodes[CL_NODES_MAX + 1];
};

struct coder;
struct core_command;
struct core_state;

/* So many of the peers must answer a pulse. With the node itself they are a majority. */
static inline unsigned core_fast_answers(core_nodes peers)
{
	return ((unsigned)__builtin_popcount(peers) + 1) / 2;
}

/* ---- fast_mode.c ---- */
/* What applies when this node fails; never CORE_FAST_AUTO. */
enum core_fast_mode core_fast_mode(const struct core_state *st, uint8_t node);
/* The short lease that the node should have now; 0: none. */
uint32_t core_fast_lease_ms(const struct core_state *st, uint8_t node);
/* The admitted nodes that are neither evicted nor isolated. */
core_nodes core_fast_nodes(const struct core_state *st);
/* The pulse LUNs that have the node's key, a bit for each. */
uint8_t core_fast_luns(const struct core_state *st, uint8_t node);
/* About what corosync's own detection takes beyond CORE_SUSPECT_MS. */
uint32_t core_fast_grace_ms(const struct core_state *st);
/* The wait between the two steps that hurry corosync. */
uint32_t core_fast_gather_ms(const struct core_state *st);
const char *core_fast_mode_name(enum core_fast_mode mode);
/* What would make the node's failover faster; "": nothing. Static. */
const char *core_fast_advice(const struct core_state *st, uint8_t node);
/* Why the VM keeps the long takeover delay; NULL: it does not. Static. */
const char *core_fast_exclusion(const struct core_state *st, const struct core_vm *vm);

/* ---- fast.c ---- */
void core_fast_reconcile(struct core_state *st);
/* Voids all earlier confirmations. */
void core_fast_forget(struct core_state *st);
/* CORE_CMD_FAST_FACTS, _REPORT and _SUSPECT. */
void core_fast_apply(struct core_state *st, const struct core_command *cmd);
/* The reporter is to say when the fenced node can last have renewed its short lease. */
bool core_fast_asks(const struct core_state *st, uint8_t fenced, uint8_t reporter);
/* The cluster time until the next short delay ends; UINT64_MAX: none is running. */
uint64_t core_fast_left_ms(const struct core_state *st);
void core_fast_code(struct coder *c, struct core_fast *fast);

#endif
