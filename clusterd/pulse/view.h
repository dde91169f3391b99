/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What clusterd and pulsed tell each other. Times are milliseconds of the node's CLOCK_BOOTTIME. */
#ifndef PULSE_VIEW_H
#define PULSE_VIEW_H

#include "clusterd/core/node/fast.h"

/* From the committed state of a clusterd that has caught up with the log. */
struct pulse_terms {
	uint64_t id; /* struct core_fast_node.terms */
	uint32_t lease_ms, grace_ms, gather_ms;
	uint8_t self;
	uint8_t luns_named, luns_usable; /* a bit for each pulse LUN */
	core_nodes peers;
	core_nodes watched;	/* may be suspected */
	core_nodes hurried;	/* ... and then corosync is hurried */
	core_nodes needs_bmc;	/* their BMC is their only independent channel */
	core_nodes powered_off; /* as their BMCs report; not from the log */
	uint8_t volumes[CORE_PULSE_LUNS][CL_UUID_BYTES];
	uint64_t keys[CL_NODES_MAX + 1];   /* of the incarnations that are answered; else 0 */
	uint64_t fenced[CL_NODES_MAX + 1]; /* of those on which a report is wanted; else 0 */
};

/* Since the node's boot. */
struct pulse_counts {
	uint32_t suspicions[CL_NODES_MAX + 1], mistakes[CL_NODES_MAX + 1]; /* as the lowest node */
	uint64_t hurries, rejected;
	uint64_t expired_ms; /* for so long the short lease froze the VMs */
};

struct pulse_view {
	uint64_t alive_ms;
	uint64_t key, terms;	 /* under which the lease in the page was given */
	uint64_t until_ms;	 /* the end of that lease */
	uint64_t network_ms;	 /* when the newest pulse was sent that enough peers answered */
	uint64_t grace_until_ms; /* corosync was hurried; its ring may lack healthy nodes */
	core_nodes suspects;	 /* for which it was hurried */
	core_nodes doubted;	 /* silent, but their BMCs answer */
	core_nodes heard, bmcs;	 /* whose pulses arrive; whose BMCs answer */
	bool prompt; /* all pulse LUNs have answered this node promptly for some seconds */
	struct {
		uint64_t key;	     /* 0: no report */
		uint64_t renewed_ms; /* no later renewal has used this node's answer or a LUN */
	} reports[CL_NODES_MAX + 1];
	struct pulse_counts counts;
};

#endif
