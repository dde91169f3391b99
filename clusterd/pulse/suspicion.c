/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which nodes have fallen silent on all channels together.
 * A mistake here can cost a needless fence, but never safety.
 *
 *   second  the observer                         a node that has only lost its network
 *   0.0     has the node's last pulse
 *   0.3     reads the counters, pings the BMC
 *   0.4                                          writes its counter ten times a second
 *   0.6     has the first values
 *   1.0     suspects, if they have not changed
 */
#include "clusterd/core/mutant.h"
#include "clusterd/pulse/pulse.h"

#define FIRST_READ_MS 600u
#define LAST_READ_MS  850u
#define CALM_MS	      5000u /* a channel counts only if it has worked for so long */
#define BMC_LATE_MS   200u  /* a node dies up to one pulse after its last one */

core_nodes pulse_silent(const struct pulse *p, uint64_t now_ms, uint64_t from_ms, uint64_t to_ms)
{
	core_nodes silent = 0;

	for (unsigned set = p->terms.peers; set; set &= set - 1) {
		const struct pulse_peer *peer = &p->peers[__builtin_ctz(set) + 1];

		if (peer->sent_ms && now_ms - peer->heard_ms >= from_ms &&
		    now_ms - peer->heard_ms < to_ms)
			silent |= set & -set;
	}
	return silent;
}

static bool luns_are_prompt(const struct pulse *p, uint64_t now_ms)
{
	if (!p->terms.luns_named || p->terms.luns_usable != p->terms.luns_named ||
	    now_ms - p->awake_ms < CALM_MS)
		return false;
	for (unsigned lun = 0; lun < CORE_PULSE_LUNS; lun++) {
		const struct pulse_lun *l = &p->luns[lun];

		if (p->terms.luns_named & 1u << lun &&
		    (now_ms - l->trouble_ms < CALM_MS ||
		     (l->busy && now_ms - l->begun_ms > PULSE_PROMPT_MS)))
			return false;
	}
	return true;
}

bool pulse_bmc_due(struct pulse *p, uint64_t now_ms, uint8_t node)
{
	struct pulse_peer *peer = &p->peers[node];

	if (!(p->terms.watched & CORE_NODE_BIT(node)) ||
	    (now_ms - peer->pinged_ms < PULSE_IDLE_MS &&
	     !(pulse_silent(p, now_ms, PULSE_MISSING_MS, CORE_SUSPECT_MS) & CORE_NODE_BIT(node))))
		return false;
	peer->pinged_ms = now_ms;
	return true;
}

void pulse_bmc_answer(struct pulse *p, uint64_t now_ms, uint8_t node)
{
	p->peers[node].bmc_ms = now_ms;
}

/* At least half of the nodes are here, and none of them hears the node. */
static bool network_is_silent(const struct pulse *p, uint8_t id)
{
	for (unsigned set = p->view.heard; set; set &= set - 1)
		if (!(p->peers[__builtin_ctz(set) + 1].silent & CORE_NODE_BIT(id)))
			return false;
	return 2 * (__builtin_popcount(p->view.heard) + 1) > __builtin_popcount(p->terms.peers);
}

static bool counter_moved(const struct pulse *p, const struct pulse_peer *peer)
{
	for (unsigned lun = 0; lun < CORE_PULSE_LUNS && !CORE_MUTANT(720); lun++)
		if (p->terms.luns_named & 1u << lun &&
		    peer->counters[lun].since_ms > peer->heard_ms + FIRST_READ_MS)
			return true;
	return false;
}

static bool luns_are_silent(const struct pulse *p, const struct pulse_peer *peer)
{
	if (!peer->prompt || counter_moved(p, peer))
		return false;
	if (CORE_MUTANT(721))
		return true;
	for (unsigned lun = 0; lun < CORE_PULSE_LUNS; lun++)
		if (p->terms.luns_named & 1u << lun &&
		    (peer->counters[lun].key != peer->key ||
		     p->luns[lun].read_ms < peer->heard_ms + LAST_READ_MS))
			return false;
	return p->view.prompt;
}

bool pulse_is_lowest(const struct pulse *p, uint8_t but)
{
	return !(p->view.heard & ~CORE_NODE_BIT(but) & (CORE_NODE_BIT(p->terms.self) - 1));
}

static void silent_node_check(struct pulse *p, uint8_t id)
{
	const struct pulse_peer *peer = &p->peers[id];
	const core_nodes bit = CORE_NODE_BIT(id);

	if (!network_is_silent(p, id) || !luns_are_silent(p, peer))
		return;
	if (p->terms.needs_bmc & bit && (!peer->bmc_ms || peer->bmc_ms + CALM_MS < peer->heard_ms))
		return;
	if (peer->bmc_ms > peer->heard_ms + BMC_LATE_MS && !(p->terms.powered_off & bit) &&
	    !CORE_MUTANT(722)) {
		if (pulse_is_lowest(p, id))
			p->view.doubted |= bit;
		return;
	}
	p->suspects |= bit;
	p->view.counts.suspicions[id] += pulse_is_lowest(p, id);
}

static void suspect_check(struct pulse *p, uint64_t now_ms, uint8_t id)
{
	const struct pulse_peer *peer = &p->peers[id];
	const bool alive = now_ms - peer->heard_ms < CORE_SUSPECT_MS || counter_moved(p, peer);

	if (alive || now_ms - peer->heard_ms >= PULSE_WATCH_MS)
		p->suspects &= ~CORE_NODE_BIT(id);
	p->view.counts.mistakes[id] += alive && pulse_is_lowest(p, id);
}

void pulse_suspect(struct pulse *p, uint64_t now_ms)
{
	const core_nodes silent =
		pulse_silent(p, now_ms, CORE_SUSPECT_MS, PULSE_WATCH_MS) & p->terms.watched;

	p->view.heard = pulse_silent(p, now_ms, 0, PULSE_MISSING_MS);
	p->view.prompt = luns_are_prompt(p, now_ms);
	p->view.doubted = p->view.bmcs = 0;
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++) {
		if (p->suspects & CORE_NODE_BIT(id))
			suspect_check(p, now_ms, id);
		else if (silent & CORE_NODE_BIT(id))
			silent_node_check(p, id);
		if (p->peers[id].bmc_ms && now_ms - p->peers[id].bmc_ms < CALM_MS)
			p->view.bmcs |= CORE_NODE_BIT(id);
	}
}
