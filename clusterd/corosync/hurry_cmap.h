/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Expires corosync's timeouts early (docs/design/fast-failover.md#corosync). All calls block. */
#ifndef CD_HURRY_CMAP_H
#define CD_HURRY_CMAP_H

#include "clusterd/core/objects.h"

/* 1: corosync has the key, and no other user on any node; 0: not so; -errno: not known. */
int cd_corosync_may_hurry(void);
/* Unless cd_now_ms() has passed before_ms. Returns the outcome as a static text. */
const char *cd_corosync_timer_expire(uint64_t before_ms);

/* A connection to corosync's statistics; zeros at first. */
struct cd_ring_watch {
	bool open;
	uint64_t handle;
	uint64_t joins, commits; /* join messages sent, and rings agreed on */
};

/* Updates the counters. False: no answer, or knet has no link to one of these nodes. */
bool cd_ring_watch_read(struct cd_ring_watch *watch, core_nodes nodes);
void cd_ring_watch_close(struct cd_ring_watch *watch);

#endif
