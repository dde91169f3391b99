/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Resources: generic services (an address, an NFS server, a web server) that the cluster runs by their agents.  Each
 * is active on one node at a time.  docs/design/services.md#resources has the rule by which that is kept.
 */
#ifndef CLUSTERD_CORE_SERVICE_H
#define CLUSTERD_CORE_SERVICE_H

#include "clusterd/core/node/device.h"
#include "clusterd/core/objects.h"

#define CORE_SERVICES_MAX	1024u
#define CORE_AGENT_MAX		128u
#define CORE_AFTER_MAX		4u
#define CORE_SERVICE_MS_MIN	1000u
#define CORE_SERVICE_MS_MAX	600000u

/*
 *   STOPPED <-> WAITING -> STARTING -> RUNNING -> STOPPING -> WAITING or STOPPED
 *                  ^           |          |
 *                  |           +-- its node is lost: UNKNOWN -- proof for the node
 *                  +-- (held: its node may still be stopping it) <-----+
 */
enum core_service_state {
	CORE_SERVICE_UNUSED = 0,
	CORE_SERVICE_STOPPED,
	CORE_SERVICE_WAITING,  /* should run; cause says what it waits for */
	CORE_SERVICE_STARTING,
	CORE_SERVICE_RUNNING,
	CORE_SERVICE_STOPPING, /* also after a start or a monitor that failed: what is left there must go first */
	CORE_SERVICE_UNKNOWN,  /* its node is lost */
};

enum core_service_with {
	CORE_WITH_NONE = 0, /* on any of its possible nodes */
	CORE_WITH_VM,	    /* where that VM runs */
	CORE_WITH_VOLUME,   /* where that volume is owned */
	CORE_WITH_NODE,	    /* on that node, unless it is drained; from CORE_LEVEL_R3 on */
};

struct core_service_config {
	char name[CL_NAME_MAX];
	char agent[CORE_AGENT_MAX];	      /* ocf:PROVIDER:TYPE or systemd:UNIT */
	char parameters[CORE_PARAMETERS_MAX]; /* lines NAME=VALUE, in the order of names */
	uint8_t with;			      /* enum core_service_with */
	char with_name[CL_NAME_MAX];
	char after[CORE_AFTER_MAX][CL_NAME_MAX]; /* runs only while these run; "": none */
	core_nodes possible;			 /* 0: any node */
	uint32_t start_ms, stop_ms, monitor_ms;	 /* time-outs of its agent's actions */
	uint32_t every_ms;			 /* between two monitors */
};

/* Checked before a command is proposed, since an older node would decide otherwise. */
bool core_service_needs_r3(const struct core_service_config *c);

struct core_service {
	uint8_t state; /* enum core_service_state */
	bool run;      /* what the operator wants */
	bool remove;   /* once it is stopped */
	bool stale;    /* it was started with other parameters or times: it is stopped, and started again */
	bool held;     /* WAITING, STOPPED: `at` is proven to write no more, but may still be stopping it */
	uint8_t at;    /* node where something of it may be active; 0: nowhere.  No start before that */
	uint8_t node;  /* where it was last, or 0 */
	uint8_t want;  /* an operator moves it there, or 0 */
	uint8_t failures;	 /* in a row */
	uint32_t incarnation;	 /* of `at` */
	uint64_t generation;	 /* raised with each start */
	uint64_t hold_until_ms;	 /* held: no longer than that */
	uint64_t since_ms;
	uint64_t retry_ms; /* no start before */
	uint64_t again_ms; /* STOPPING: no other try before */
	uint64_t wrong_ms; /* since when it fails; 0: it does not */
	uint64_t job;
	struct core_cause cause;
	struct core_service_config config;
};

#endif
