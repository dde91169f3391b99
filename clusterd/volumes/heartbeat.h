/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The heartbeat on a volume's LUN: each node with its key there writes its block once a second and reads the others'.  It
 * tells a node that is dead from one that corosync has lost, and the second kind can be asked, by a mail on the LUN, to end
 * its VMs (docs/design/fencing.md#disk-heartbeat).
 */
#ifndef CD_HEARTBEAT_H
#define CD_HEARTBEAT_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "clusterd/core/objects.h"
#include "common/cl_types.h"

#define CD_HEARTBEAT_MS	      1000u

struct cd;
struct cd_heartbeat;

struct cd_heartbeat_at {
	char volume[CL_NAME_MAX];
	char lun[CORE_LUN_MAX];
	uint8_t uuid[CL_UUID_BYTES]; /* the volume's */
	uint8_t node;		     /* this one */
	uint64_t key;		     /* its PR key */
};

/* Loop thread. NULL: no thread could be started. */
struct cd_heartbeat *cd_heartbeat_start(struct cd *cd, const struct cd_heartbeat_at *at);
/* Frees it when its thread is through. NULL is fine. */
void cd_heartbeat_stop(struct cd_heartbeat *heartbeat);

/* Any thread. This node has ended its VMs for good, as long as it has that key: its heartbeats say so from now on. */
void cd_heartbeat_ended(uint64_t key);

/* Any thread. What this node's heartbeats say from now on: CSV_BEAT_SERVES and CSV_BEAT_RESTARTS. */
void cd_heartbeats_announce(uint32_t flags);
/* Any thread. These nodes were just found silent on the pulse LUNs: no fence waits for their confirmation. */
void cd_heartbeats_stopped(uint16_t nodes);
/* Any thread. The nodes whose heartbeat advances on some LUN and has these flags, bit id - 1. */
uint16_t cd_heartbeats_alive(uint32_t flags);

/*
 * Worker. If node's heartbeat with that key goes on there: asks it to end its VMs, and waits for that for up to wait_ms, or until
 * *cancelled. True: it has.
 */
bool cd_heartbeat_ask(const char *volume, uint8_t node, uint64_t key, uint32_t wait_ms, const atomic_bool *cancelled);

#endif
