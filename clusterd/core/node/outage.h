/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A LUN that is unreachable from some or all nodes; see outage.c.  From CORE_LEVEL_R3 on. */
#ifndef CLUSTERD_CORE_OUTAGE_H
#define CLUSTERD_CORE_OUTAGE_H

#include <stdbool.h>
#include <stdint.h>

#include "common/cl_types.h"

#define CORE_STORAGE_REPORT_MS 10000u /* without a response, until a node reports the LUN */
#define CORE_STORAGE_GRACE_S   120u   /* open-iscsi's default replacement_timeout */

struct core_outage {
	bool total;    /* no node reaches the LUN */
	bool notified; /* an event has reported the LUN as unreachable, and none as reachable since
			*/
	uint64_t total_ms;	 /* cluster time at which the outage became total */
	uint64_t grace_until_ms; /* no node is evicted for this LUN before this cluster time */
	/* Per node in core_volume.mute: Unix time of the LUN's last response.  For display only. */
	uint64_t since_wall_ms[CL_NODES_MAX + 1];
};

struct coder;
struct core_state;
struct core_volume;

/* How long a LUN must be silent before a node reports it. */
uint32_t core_outage_report_ms(const struct core_state *st);
/* The node's bit in v->mute has just changed. */
void core_outage_reported(struct core_state *st, struct core_volume *v, uint8_t node);
/* The node has lost the LUN in a network outage, which no node could report while it lasted. */
void core_outage_reconnects(struct core_state *st, struct core_volume *v, uint8_t node);
/* reachable: at least one healthy node reaches the LUN. */
void core_outage_reconcile(struct core_state *st, struct core_volume *v, bool reachable);
/* True while no node may be evicted for this LUN because a waiting period is running. */
bool core_outage_waits(const struct core_state *st, const struct core_volume *v);
/* Cluster time at which storage-limit-s powers off the volume's VMs; 0: no limit applies. */
uint64_t core_outage_limit_ms(const struct core_state *st, const struct core_volume *v);
void core_outage_code(struct coder *c, struct core_outage *outage);

#endif
