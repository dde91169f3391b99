/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The short lease, from both sides. Safety depends on this file, and on no other of pulsed's rules.
 *
 *   renewal  counts from before the pulse was sent, or from before the counter was written
 *   answer   is the echo of a pulse, so it is given when the pulse is accepted
 *   report   comes after the last answer, and after a read that began after the fence
 */
#include "clusterd/pulse/pulse.h"

#include <string.h>
#include <sys/param.h>

#include "clusterd/core/mutant.h"

#define STALE_MS  350u /* an echo is up to two pulses old; one more may be lost */
#define REREAD_MS 400u /* a report waits so long for the LUNs */

void pulse_init(struct pulse *p, uint64_t now_ms, const struct pulse_view *before)
{
	const struct pulse_view kept = { .alive_ms = before->alive_ms, .counts = before->counts };

	memset(p, 0, sizeof(*p));
	p->view = kept;
	p->awake_ms = now_ms;
}

static uint64_t own_key(const struct pulse_terms *terms)
{
	return terms->keys[terms->self];
}

static void lun_forget(struct pulse *p, uint64_t now_ms, unsigned lun)
{
	struct pulse_lun *l = &p->luns[lun];

	*l = (struct pulse_lun){ .generation = l->generation + 1,
				 .busy = l->busy,
				 .trouble_ms = now_ms };
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		p->peers[id].counters[lun] = (struct pulse_counter){ 0 };
}

void pulse_terms_set(struct pulse *p, uint64_t now_ms, const struct pulse_terms *terms)
{
	const bool other_key = own_key(terms) != own_key(&p->terms);

	for (unsigned lun = 0; lun < CORE_PULSE_LUNS; lun++)
		if (other_key ||
		    memcmp(terms->volumes[lun], p->terms.volumes[lun], CL_UUID_BYTES) != 0)
			lun_forget(p, now_ms, lun);
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++) {
		struct pulse_peer *peer = &p->peers[id];

		if (other_key || (terms->keys[id] && terms->keys[id] != peer->key)) {
			peer->key = terms->keys[id];
			peer->sent_ms = peer->answered_ms = 0;
			p->suspects &= ~CORE_NODE_BIT(id);
		}
		if (terms->fenced[id] != p->terms.fenced[id]) {
			peer->fenced_ms = now_ms;
			p->view.reports[id].key = 0;
		}
	}
	p->terms = *terms;
}

/* ---- the network ---- */

static uint64_t answered_key(const struct pulse *p, uint8_t id)
{
	return CORE_MUTANT(710) ? p->peers[id].key : p->terms.keys[id];
}

bool pulse_compose(const struct pulse *p, uint64_t now_ms, uint8_t to, struct pulse_message *ret)
{
	if (to == p->terms.self || !own_key(&p->terms) || !answered_key(p, to))
		return false;
	*ret = (struct pulse_message){
		.from = p->terms.self,
		.to = to,
		.prompt = p->view.prompt,
		.ring = p->ring.state,
		.from_key = own_key(&p->terms),
		.to_key = answered_key(p, to),
		.sent_ms = now_ms,
		.echo_ms = p->peers[to].sent_ms,
		/* The receiver uses the set until the next pulse. */
		.silent = pulse_silent(p, now_ms, CORE_SUSPECT_MS - PULSE_MS, UINT64_MAX),
	};
	if (p->hurrying && now_ms < p->view.grace_until_ms) {
		ret->suspects = p->view.suspects;
		ret->grace_ms = (uint32_t)(p->view.grace_until_ms - now_ms);
	}
	return true;
}

/*
 * A key belongs to one boot, in which the sender's clock only rises. So a replayed pulse changes
 * nothing, like the copies that arrive on the other links.
 */
void pulse_receive(struct pulse *p, uint64_t now_ms, const struct pulse_message *m)
{
	struct pulse_peer *peer = &p->peers[m->from];

	if (m->to != p->terms.self || m->to_key != own_key(&p->terms) ||
	    m->from_key != answered_key(p, m->from) || m->sent_ms <= peer->sent_ms ||
	    m->echo_ms > now_ms)
		return;
	peer->sent_ms = m->sent_ms;
	peer->heard_ms = now_ms;
	peer->silent = m->silent;
	peer->ring = m->ring;
	peer->prompt = m->prompt;
	if (m->echo_ms > peer->answered_ms)
		peer->answered_ms = CORE_MUTANT(705) ? now_ms : m->echo_ms;
	if (m->grace_ms && !p->hurrying && now_ms - m->echo_ms < CORE_SUSPECT_MS) {
		p->view.grace_until_ms = now_ms + MIN(m->grace_ms, p->terms.grace_ms);
		p->view.suspects = m->suspects;
		p->accused |= m->suspects;
		p->hurried_ms = now_ms;
	}
}

static uint64_t network_proof_ms(const struct pulse *p)
{
	const unsigned needed = core_fast_answers(p->terms.peers);
	uint64_t best_ms = 0;

	for (unsigned set = p->terms.peers; set; set &= set - 1) {
		const uint64_t ms = p->peers[__builtin_ctz(set) + 1].answered_ms;
		unsigned answers = 0;

		for (unsigned all = p->terms.peers; all && ms > best_ms; all &= all - 1)
			answers += p->peers[__builtin_ctz(all) + 1].answered_ms >= ms;
		if (answers >= needed)
			best_ms = ms;
	}
	return best_ms;
}

/* ---- the LUNs ---- */

static bool report_is_due(const struct pulse *p, uint8_t id)
{
	return p->terms.fenced[id] && !p->view.reports[id].key;
}

/* Reports on a fenced node if the LUNs were read again, or if the wait for them is over. */
static void report_try(struct pulse *p, uint64_t now_ms, uint8_t id)
{
	const struct pulse_peer *peer = &p->peers[id];
	/* The LUNs' times are later than this process's start, and so than a predecessor's answers.
	 */
	uint64_t renewed_ms = peer->heard_ms;

	for (unsigned lun = 0; lun < (CORE_MUTANT(709) ? 1 : CORE_PULSE_LUNS); lun++) {
		const struct pulse_counter *c = &peer->counters[lun];
		const bool reread = p->luns[lun].read_ms > peer->fenced_ms || CORE_MUTANT(708);
		uint64_t written_ms = peer->fenced_ms;

		if (!(p->terms.luns_named & 1u << lun))
			continue;
		if (!reread && now_ms - peer->fenced_ms < REREAD_MS)
			return;
		if (reread && c->key == p->terms.fenced[id])
			written_ms = MIN(written_ms, c->since_ms);
		renewed_ms = MAX(renewed_ms, written_ms);
	}
	p->view.reports[id].key = p->terms.fenced[id];
	p->view.reports[id].renewed_ms = renewed_ms;
}

static void reports_try(struct pulse *p, uint64_t now_ms)
{
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		if (report_is_due(p, id))
			report_try(p, now_ms, id);
}

bool pulse_probe_begin(struct pulse *p, uint64_t now_ms, unsigned lun, struct pulse_probe *ret)
{
	const bool renews = p->terms.lease_ms && now_ms - p->view.network_ms >= STALE_MS;
	struct pulse_lun *l = &p->luns[lun];
	bool reads;

	if (l->busy || !own_key(&p->terms) || !(p->terms.luns_usable & 1u << lun))
		return false;
	reads = pulse_silent(p, now_ms, PULSE_MISSING_MS, PULSE_WATCH_MS) != 0;
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++)
		reads |= report_is_due(p, id);
	if (now_ms - l->begun_ms < (reads || renews ? PULSE_MS / 2 : PULSE_IDLE_MS))
		return false;
	l->busy = true;
	l->begun_ms = now_ms;
	*ret = (struct pulse_probe){
		.lun = lun, .generation = l->generation, .begun_ms = now_ms, .reads = reads
	};
	return true;
}

/*
 * An unanswered write may have landed, and land again when the kernel repeats it.  A peer that has
 * seen its count then finds the same count after the fence, and knows nothing of later writes.
 */
static uint64_t renewal_ms(const struct pulse_probe *probe)
{
	return probe->pending_ms ? probe->pending_ms : probe->begun_ms;
}

void pulse_probe_end(struct pulse *p, uint64_t now_ms, const struct pulse_probe *probe)
{
	/* A LUN that has forgotten its reservation accepts the writes of a fenced node. */
	const bool proof = probe->written && (probe->registered || CORE_MUTANT(707));
	struct pulse_lun *l = &p->luns[probe->lun];

	l->busy = false;
	if (probe->generation != l->generation)
		return;
	if (proof)
		l->proof_ms = CORE_MUTANT(706) ? now_ms : MAX(l->proof_ms, renewal_ms(probe));
	if (!proof || probe->read != probe->reads || now_ms - probe->begun_ms > PULSE_PROMPT_MS)
		l->trouble_ms = now_ms;
	if (!probe->read)
		return;
	l->read_ms = probe->begun_ms;
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++) {
		const struct pulse_counter *seen = &probe->counters[id];
		struct pulse_counter *known = &p->peers[id].counters[probe->lun];

		if (seen->key != known->key || seen->count != known->count)
			*known = (struct pulse_counter){ seen->key, seen->count, now_ms };
	}
	reports_try(p, now_ms);
}

/* ---- the lease ---- */

static void expiry_count(struct pulse *p, const struct cl_moment *now,
			 const struct cl_short_lease *page)
{
	const uint64_t until_ms = page->lease.until_ms;
	const uint64_t since_ms = MAX(p->view.alive_ms, until_ms < now->boot_ms ? until_ms : 0);

	if (own_key(&p->terms) && p->view.alive_ms && !cl_short_lease_left_ms(page, now))
		p->view.counts.expired_ms += now->boot_ms - since_ms;
}

/* New terms are acknowledged only after a lease under those terms has replaced the old one. */
static void renew(struct pulse *p, uint64_t now_ms, struct cl_lease *lease)
{
	const bool acknowledged = p->view.terms == p->terms.id && p->view.key == own_key(&p->terms);
	uint64_t proof_ms = p->view.network_ms, until_ms;

	for (unsigned lun = 0; lun < CORE_PULSE_LUNS; lun++)
		proof_ms = MAX(proof_ms, p->luns[lun].proof_ms);
	if (!proof_ms || !p->terms.lease_ms || !own_key(&p->terms))
		return;
	until_ms = proof_ms + p->terms.lease_ms;
	if (until_ms <= lease->until_ms && (acknowledged || now_ms - proof_ms >= STALE_MS))
		return;
	if (!cl_lease_give(lease, &p->moments, until_ms, proof_ms))
		return;
	p->view.terms = p->terms.id;
	p->view.key = own_key(&p->terms);
}

bool pulse_tick(struct pulse *p, const struct cl_moment *now, struct cl_short_lease *lease)
{
	const uint64_t now_ms = now->boot_ms;

	cl_moments_add(&p->moments, now);
	expiry_count(p, now, lease);
	if (now_ms - p->view.alive_ms > PULSE_MISSING_MS)
		p->awake_ms = now_ms;
	p->view.alive_ms = now_ms;
	p->view.network_ms = network_proof_ms(p);
	renew(p, now_ms, &lease->lease);
	p->view.until_ms = lease->lease.until_ms;
	reports_try(p, now_ms);
	pulse_suspect(p, now_ms);
	return pulse_hurry(p, now_ms);
}
