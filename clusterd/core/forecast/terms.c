/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A node's loss, one thing after another, as long as each takes here. */
#include "clusterd/core/forecast/model.h"
#include "clusterd/core/internal.h"

void core_timing_terms(const struct core_timing_model *m, const struct core_pace *pace,
		       struct core_timing_term ret_terms[CORE_TIMING_TERMS])
{
	uint64_t fence = pace->ms[CORE_PACE_FENCE], own = pace->ms[CORE_PACE_OWN], done = m->detect_ms + fence + own;
	const struct core_timing_term terms[CORE_TIMING_TERMS] = {
		{ "detection", "corosync's token and consensus, or fast failover's suspicion", m->detect_ms },
		{ "proof", "fencing: PREEMPT AND ABORT on the node's LUNs", fence },
		{ "volume", "another node takes over the lost node's volume", own },
		{ "hold", "takeover delay: the remainder of takeover-ms, or of the short lease",
		  m->restart_ms > done ? m->restart_ms - done : 0 },
		{ "start", "a VM's process starts elsewhere; then its guest boots", pace->ms[CORE_PACE_START] },
	};

	for (unsigned i = 0; i < CORE_TIMING_TERMS; i++)
		ret_terms[i] = terms[i];
}

void core_timing_suppose(struct core_state *copy, const struct core_set *sets, uint8_t count)
{
	core_settings_apply(copy, sets, count);
}
