/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The timing model; see model.h. */
#include "clusterd/core/internal.h"
#include "clusterd/core/forecast/model.h"

static void row(struct core_timing_model *m, const char *phase, const char *what, uint64_t ms,
		const char *text)
{
	if (m->row_count < CORE_TIMING_ROWS_MAX)
		m->rows[m->row_count++] = (struct core_timing_row){
			.phase = phase, .what = what, .text = text, .ms = ms
		};
}

/* sum of the parts must not be more than limit */
static void rule(struct core_timing_model *m, bool safety, uint64_t sum, uint64_t limit_ms,
		 const char *formula, const char *else_text)
{
	struct core_timing_rule *r = &m->rules[m->rule_count++];

	r->holds = sum <= limit_ms;
	r->safety = safety;
	r->sum_ms = sum;
	r->limit_ms = limit_ms;
	r->formula = formula;
	r->otherwise = else_text;
}

/* The survivors wait this long, and so does a restart that needs one of their volumes. */
static uint64_t reset_stall_ms(const struct core_state *st)
{
	uint64_t longest_s = 0;

	for (uint16_t i = 0; i < st->volume_count; i++)
		if (st->volumes[i].state != CORE_VOLUME_UNUSED && st->volumes[i].stall_s > longest_s)
			longest_s = st->volumes[i].stall_s;
	return 1000 * longest_s;
}

/* The waits of losses that are no plain power cut. */
static void other_rows(struct core_timing_model *m, const struct core_state *st)
{
	uint32_t storage_ms = st->settings.storage_ms;

	if (st->level >= CORE_LEVEL_R2) {
		row(m, "isolated", "disk heartbeat", CORE_HEARTBEAT_ALIVE_MS,
		    "a lost node with a heartbeat this recent is alive; the --isolation of its VMs applies");
		row(m, "isolated", "mail", st->timing.takeover_ms / 4, "fencing waits this long for the node to confirm that its VMs have stopped");
	}
	row(m, "storage", "storage-ms", storage_ms, "a node reports a LUN as unreachable");
	row(m, "storage", "settle", CORE_STORAGE_SETTLE_MS, "then the node is evicted, if other nodes reach the LUN");
	if (st->level >= CORE_LEVEL_R3)
		row(m, "storage", "storage-grace-s", 1000 * st->settings.storage_grace_s,
		    "after an outage on all nodes, from the first node's recovery until others are evicted");
	if (st->level < CORE_LEVEL_R2 || !st->settings.sanlock)
		return;
	row(m, "sanlock", "renewal", CORE_SANLOCK_FAIL_MS(storage_ms), "sanlock pauses the VMs of a node that could not write for this long");
	row(m, "sanlock", "watchdog", CORE_WATCHDOG_MS, "then a node that still holds leases is reset and DEAD, which proves fencing if its key was already absent");
}

uint64_t core_timing_detect_ms(const struct core_state *st, uint8_t node, uint64_t corosync_ms)
{
	return core_fast_mode(st, node) == CORE_FAST_ON ? CORE_SUSPECT_MS + core_fast_gather_ms(st) : corosync_ms;
}

/* The node whose failover takes longest; 0: none is up. */
static uint8_t slowest_node(const struct core_state *st)
{
	uint8_t slowest = 0;

	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (core_fast_nodes(st) & CORE_NODE_BIT(id) && (!slowest || core_fast_mode(st, id) < core_fast_mode(st, slowest)))
			slowest = id;
	return slowest;
}

static void fast_rows(struct core_timing_model *m, const struct core_state *st, uint8_t node)
{
	if (core_fast_mode(st, node) == CORE_FAST_ON) {
		row(m, "fast failover", "suspicion", CORE_SUSPECT_MS, "silence on the network, the LUNs and the BMC; replaces the token");
		row(m, "fast failover", "gather", core_fast_gather_ms(st), "replaces the consensus");
	}
	if (core_fast_lease_ms(st, node)) {
		row(m, "fast failover", "short lease", core_fast_lease_ms(st, node), "VMs freeze this long after the last answer of a majority or a LUN");
		row(m, "fast failover", "stop", CORE_SHORT_STOP_MS, "with the short lease, replaces takeover-ms");
	}
}

void core_timing_model(const struct core_state *st, const struct core_totem *totem, const struct core_pace *pace,
		       struct core_timing_model *ret_model)
{
	const struct core_timing *t = &st->timing;
	uint32_t level = st->level;
	struct core_timing_model *m = ret_model;
	uint8_t node = slowest_node(st);
	uint64_t corosync = totem->known ? (uint64_t)totem->token_ms + totem->consensus_ms : 0;
	uint64_t detect = core_timing_detect_ms(st, node, corosync);
	/* From the last beat that was answered, so from the node's death at worst; before, from its loss. */
	uint64_t hold = (level < CORE_LEVEL_R2 ? detect : CORE_RATES_MS(t->takeover_ms)) + t->takeover_ms + CORE_TICK_MS;
	uint64_t fence = CORE_FENCE_TRY_MS, own = pace->ms[CORE_PACE_OWN], stall = reset_stall_ms(st);
	uint64_t pause = stall ? CORE_RESET_PAUSE_MS : 0;
	uint64_t proof = detect + (pace->ms[CORE_PACE_FENCE] > pause ? pace->ms[CORE_PACE_FENCE] : pause) + own;
	uint64_t proof_worst = detect + fence + stall + own;

	m->row_count = m->rule_count = 0;
	if (totem->known) {
		row(m, "detection", "token", totem->token_ms, "corosync: a token is missed");
		row(m, "detection", "consensus", totem->consensus_ms,
		    "corosync: the others agree that the node is lost");
	}
	row(m, "detection", "silent-ms", t->silent_ms,
	    "only clusterd is down: fencing is deferred this long");
	row(m, "detection", "unheard", CORE_UNHEARD_MS,
	    "clusterd hangs: the other nodes consider it down");
	row(m, "the lost node", "lease", CORE_LEASE_MS(t),
	    "VMs pause themselves this long after the node last confirmed quorum");
	row(m, "the lost node", "freeze-kill-ms", t->freeze_kill_ms,
	    level >= CORE_LEVEL_R5 ? "not used: frozen VMs are killed only when the node learns that it was evicted or fenced" :
	    "an isolated clusterd pauses its VMs at once, and kills them after this time or when the lease expires");
	row(m, "fencing", "preempt-and-abort", pace->ms[CORE_PACE_FENCE],
	    pace->samples[CORE_PACE_FENCE] ? "as measured here" : "assumed, nothing was measured");
	row(m, "fencing", "one try at most", fence, "timeout for an unreachable LUN; then another node tries");
	if (stall) {
		row(m, "fencing", "reset pause", pause, "an array has TAS off: all nodes suspend their I/O for the fence's LUN reset");
		row(m, "fencing", "reset stall", stall, "I/O that a LUN reset meets outside that pause waits for its timeout");
	}
	row(m, "restart", "takeover-ms", t->takeover_ms,
	    level < CORE_LEVEL_R2 ? "minimum delay from the node's loss until its VMs start elsewhere" :
				      "minimum delay from the node's last contact with a majority until its VMs start elsewhere");
	row(m, "the lost node", "beat", CORE_BEAT_OF(CORE_LEASE_MS(t)), "interval of the network heartbeat that confirms quorum");
	row(m, "restart", "tick", CORE_TICK_MS, "resolution of the cluster's clock");
	row(m, "restart", "volume", own, "a node takes over a volume that the lost node owned");
	row(m, "restart", "start", pace->ms[CORE_PACE_START], "a VM's process starts");
	if (st->device_count)
		row(m, "restart", "power off", 0, "no takeover delay follows a power-off confirmed by a fence device");
	fast_rows(m, st, node);
	other_rows(m, st);
	if (core_fast_lease_ms(st, node))
		hold = CORE_TIMING_COUNTER_MS + core_fast_lease_ms(st, node) + CORE_SHORT_STOP_MS;
	m->known = totem->known;
	m->detect_ms = detect;
	m->fence_ms = detect + fence;
	m->restart_ms = hold > proof ? hold : proof;
	m->restart_worst_ms = hold > proof_worst ? hold : proof_worst;
	rule(m, true, CORE_LEASE_MS(t) + CORE_LEASE_STOP_MS, t->takeover_ms,
	     "lease + stop <= takeover-ms", "a VM could keep running while it starts elsewhere");
	rule(m, true, CORE_KILLED_MS(t, level), t->takeover_ms,
	     level < CORE_LEVEL_R2 ? "freeze-kill-ms + kill + skew <= takeover-ms" : "freeze-kill-ms + kill <= takeover-ms",
	     "a VM could start elsewhere before the lost node has stopped it");
	if (totem->known)
		rule(m, false, corosync + CORE_OPEN_MS + 2 * CORE_BEAT_OF(CORE_LEASE_MS(t)), CORE_LEASE_MS(t),
		     "token + consensus + log + 2 beats <= lease",
		     "the VMs of healthy nodes would pause briefly whenever a node fails");
}
