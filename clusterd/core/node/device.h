/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Fence devices, which cut a node's power, and what was done to each node's; device.c and power.c go by it.
 * Passwords are never here: each node has them in a file of its own (docs/design/security.md#secrets).
 */
#ifndef CLUSTERD_CORE_DEVICE_H
#define CLUSTERD_CORE_DEVICE_H

#include "clusterd/core/objects.h"

#define CORE_DEVICES_MAX     32u
#define CORE_PARAMETERS_MAX  1024u
#define CORE_PLUG_MAX	     64u
#define CORE_DEVICE_LEVELS   9u
#define CORE_DEVICE_MS_MIN   1000u
#define CORE_DEVICE_MS_MAX   300000u
#define CORE_DEVICE_DELAY_MS_MAX 60000u

struct core_device_config {
	char name[CL_NAME_MAX];
	char agent[CL_NAME_MAX];
	char parameters[CORE_PARAMETERS_MAX]; /* lines NAME=VALUE, in the order of names; no secrets */
	uint64_t secrets;    /* which of the nodes' files has its secrets; 0: it has none */
	uint8_t level;	     /* 1 is tried first; all devices of a node's level must succeed */
	uint32_t timeout_ms; /* for the off, and again for the status after it */
	uint32_t delay_ms;   /* before the off */
	core_nodes nodes;    /* that it can power off */
	char plugs[CL_NODES_MAX][CORE_PLUG_MAX]; /* of node id, at id - 1; "": it switches one machine only */
};

struct core_device {
	struct core_device_config config; /* no name: the slot is free */
	core_nodes seen_on; /* it has said that this node has power, while the node was there */
	core_nodes able;    /* nodes that it has answered since they came up */
	uint8_t last;	    /* who asked it last */
	uint64_t retry_ms, wrong_ms;
	uint64_t job;		 /* of an operator's test */
	struct core_cause cause; /* what its last test said */
};

/* Of a node: of the incarnation that was given up last. */
struct core_power {
	bool off;   /* confirmed */
	bool asked; /* by an operator: also when it is back or proven dead otherwise */
	uint8_t last, tries;
	uint64_t retry_ms;
	uint64_t job;
};

#endif
