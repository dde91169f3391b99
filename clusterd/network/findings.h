/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What an outcome and the probes say about this node. Any thread. */
#ifndef CD_NETWORK_FINDINGS_H
#define CD_NETWORK_FINDINGS_H

#include "clusterd/network/node_int.h"

/*
 * "NAME VLAN": {"name", "vlan", "health" (-1: unknown), "text"} of each object and segment, and
 * with "plain" and "no_uplink" of each plain bridge.
 */
json_t *net_health(const json_t *outcome);
/* The texts of problems and warnings, as keys. */
json_t *net_warnings(const json_t *outcome);
/* CORE_NET_APPLIED, CORE_NET_REJECTED with a reason, or 0: the probes need more time. */
int net_trial_result(const struct core_state *st, const json_t *outcome, uint64_t since_ms,
		     char why[CORE_TEXT_MAX]);

#endif
