/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The life of a resource, and the one rule: it starts only when it is active nowhere else.
 *
 * `at` is the node where something of it may be active.  Only this clears it: that node's word that it is stopped or never
 * started, or the end of the node's incarnation.  After a proof that ends the node (its reboot, its power off, its own word)
 * that is at once.  A proof of its storage ends writes and not an address: then the service is held until its guard there has
 * stopped it or reset the node (core/timing.h, docs/design/services.md#resources).
 */
#include "clusterd/core/service/services.h"

#include <errno.h>
#include <string.h>

void core_service_set(struct core_state *st, struct core_service *s, uint8_t state, struct core_cause cause)
{
	if (s->state == state && s->cause.reason == cause.reason && s->cause.node == cause.node)
		return;
	core_trace_add(st, CORE_OBJECT_SERVICE, s->config.name, s->state, state, cause);
	if (s->state != state)
		s->since_ms = st->now_ms;
	s->state = state;
	s->cause = cause;
	core_cause_tell(st, &s->cause);
}

static void effect_give(struct core_state *st, struct core_service *s, enum core_effect_kind kind)
{
	struct core_effect *fx;

	fx = core_effect_new(st, kind, s->at, CORE_NONE, CORE_NONE);
	if (!fx)
		return;
	fx->port = (uint16_t)(s - st->services);
	fx->generation = s->generation;
}

/* Nothing of it is active any more. */
static void ended(struct core_state *st, struct core_service *s, struct core_cause cause)
{
	s->at = 0;
	s->held = false;
	if (!s->failures)
		s->wrong_ms = 0; /* only its stop had failed */
	core_service_set(st, s, s->run ? CORE_SERVICE_WAITING : CORE_SERVICE_STOPPED, cause);
	if (!s->run && !s->remove)
		core_job_end_reason(st, &s->job, true, cause);
}

/* Of its own: the first restart is at once and on the same node, later ones wait, and go elsewhere. */
static void failure(struct core_state *st, struct core_service *s)
{
	uint64_t retry_ms = core_retry_wrong(st, &s->wrong_ms);

	s->retry_ms = s->failures ? retry_ms : 0;
	s->failures = (uint8_t)(s->failures < UINT8_MAX ? s->failures + 1 : s->failures);
	s->want = 0;
	s->again_ms = 0;
}

/* ---- nodes ---------------------------------------------------------------------------------- */

void core_services_node_lost(struct core_state *st, const struct core_node *n)
{
	for (uint16_t i = 0; i < st->service_count; i++) {
		struct core_service *s = &st->services[i];

		if (s->state != CORE_SERVICE_UNUSED && s->at == n->id && !s->held)
			core_service_set(st, s, CORE_SERVICE_UNKNOWN, core_cause(CORE_WHY_SERVICE_HOST_LOST, n->id, 0, 0));
	}
}

/* What proves that the node runs nothing any more.  An operator may have looked at the wrong one: as with VMs. */
static bool ends_all(enum core_proof proof)
{
	return !core_proof_only_bars(proof) && proof != CORE_PROOF_OPERATOR;
}

void core_services_node_over(struct core_state *st, const struct core_node *n, enum core_proof proof)
{
	for (uint16_t i = 0; i < st->service_count; i++) {
		struct core_service *s = &st->services[i];

		if (s->state == CORE_SERVICE_UNUSED || s->at != n->id || s->held)
			continue;
		if (ends_all(proof) || CORE_MUTANT(180)) {
			ended(st, s, core_cause(CORE_WHY_SERVICE_HOST_PROVEN, n->id, 0, 0));
			continue;
		}
		s->held = true;
		s->incarnation = n->incarnation;
		s->hold_until_ms = n->hold_until_ms + (CORE_MUTANT(181) ? 0 : CORE_SERVICE_STOP_MS);
		core_service_set(st, s, s->run ? CORE_SERVICE_WAITING : CORE_SERVICE_STOPPED,
				 core_cause(CORE_WHY_SERVICE_WAIT_HOLD, n->id,
					    s->hold_until_ms > st->now_ms ? s->hold_until_ms - st->now_ms : 0, 0));
	}
}

/* The hold becomes shorter when more is known of that incarnation. */
static void hold_reconcile(struct core_state *st, struct core_service *s)
{
	const struct core_node *n = &st->nodes[s->at];

	if (n->state != CORE_NODE_UNUSED && n->incarnation == s->incarnation) {
		if (n->hold_until_ms + CORE_SERVICE_STOP_MS < s->hold_until_ms)
			s->hold_until_ms = n->hold_until_ms + CORE_SERVICE_STOP_MS;
		if (st->power[s->at].off || st->holds[s->at].ended)
			s->hold_until_ms = st->now_ms;
	}
	if (st->now_ms >= s->hold_until_ms)
		ended(st, s, core_cause(CORE_WHY_SERVICE_HOST_PROVEN, s->at, 0, 0));
}

/* ---- what nodes say ------------------------------------------------------------------------- */

void core_service_failed(struct core_state *st, const struct core_command *cmd)
{
	struct core_service *s = (struct core_service *)core_service_find(st, cmd->name);

	if (!s || s->state != CORE_SERVICE_RUNNING || s->at != cmd->node || s->generation != cmd->generation ||
	    st->nodes[cmd->node].incarnation != cmd->incarnation)
		return;
	failure(st, s);
	core_service_set(st, s, CORE_SERVICE_STOPPING, core_cause(CORE_WHY_SERVICE_FAILED, cmd->node, 0, 0));
}

static void start_result(struct core_state *st, struct core_service *s, const struct core_result *result)
{
	struct core_cause cause = core_cause(CORE_WHY_SERVICE_STARTED, s->at, 0, 0);

	if (result->outcome == CL_DONE) {
		s->want = 0;
		core_service_set(st, s, CORE_SERVICE_RUNNING, cause);
		if (!s->stale) /* else it starts once more */
			core_job_end_reason(st, &s->job, true, cause);
		return;
	}
	failure(st, s);
	if (result->outcome == CL_FAILED || CORE_MUTANT(182)) {
		cause = core_cause(CORE_WHY_SERVICE_START_FAILED, s->at, result->code, s->failures);
		if (s->run)
			core_job_end_reason(st, &s->job, false, cause);
		ended(st, s, cause);
		return;
	}
	cause = core_cause(CORE_WHY_SERVICE_START_UNKNOWN, s->at, 0, 0);
	if (s->run)
		core_job_end_reason(st, &s->job, false, cause);
	core_service_set(st, s, CORE_SERVICE_STOPPING, cause);
}

static void stop_result(struct core_state *st, struct core_service *s, const struct core_result *result)
{
	struct core_cause cause = core_cause(CORE_WHY_SERVICE_STOP_FAILED, s->at, result->code, 0);

	if (result->outcome == CL_DONE || (result->outcome == CL_UNKNOWN && CORE_MUTANT(183))) {
		ended(st, s, core_cause(CORE_WHY_SERVICE_STOPPED, s->at, 0, 0));
		return;
	}
	s->again_ms = core_retry_wrong(st, &s->wrong_ms);
	core_service_set(st, s, CORE_SERVICE_STOPPING, cause);
	core_job_end_reason(st, &s->job, false, cause);
}

void core_service_result(struct core_state *st, const struct core_effect *fx, const struct core_result *result)
{
	struct core_service *s = &st->services[fx->port];

	/* A node that is lost meanwhile is believed no more: proof for it says all. */
	if (s->at != fx->node || s->generation != fx->generation || s->held)
		return;
	if (fx->kind == CORE_FX_SERVICE_START && s->state == CORE_SERVICE_STARTING)
		start_result(st, s, result);
	else if (fx->kind == CORE_FX_SERVICE_STOP && s->state == CORE_SERVICE_STOPPING)
		stop_result(st, s, result);
}

/* ---- reconcile ------------------------------------------------------------------------------ */

static void waits(struct core_state *st, struct core_service *s, struct core_cause cause)
{
	core_service_set(st, s, CORE_SERVICE_WAITING, cause);
}

static void waiting_reconcile(struct core_state *st, struct core_service *s, uint8_t node, struct core_cause why)
{
	if (s->held)
		return;
	if (!s->run) {
		core_service_set(st, s, CORE_SERVICE_STOPPED, core_cause(CORE_WHY_OPERATOR, 0, 0, 0));
		core_job_end_reason(st, &s->job, true, s->cause);
		return;
	}
	if (st->disarmed && !s->job) {
		waits(st, s, core_cause(CORE_WHY_SERVICE_DISARMED, 0, 0, 0));
		return;
	}
	if (core_drill_disrupts(st)) {
		waits(st, s, core_cause(CORE_WHY_WAIT_DRILL, 0, 0, 0));
		return;
	}
	if (!node) {
		waits(st, s, why);
		core_job_end_reason(st, &s->job, true, why); /* it starts as soon as it can */
		return;
	}
	if (st->now_ms < s->retry_ms)
		return;
	s->at = s->node = node;
	s->generation++;
	s->incarnation = st->nodes[node].incarnation;
	s->stale = false;
	core_service_set(st, s, CORE_SERVICE_STARTING, core_cause(CORE_WHY_SERVICE_PLACED, node, 0, 0));
}

/* Who comes after it stops first. */
static bool others_first(const struct core_state *st, const struct core_service *s)
{
	for (uint16_t i = 0; i < st->service_count; i++) {
		const struct core_service *other = &st->services[i];

		if (other->at && !other->held && other->state != CORE_SERVICE_UNKNOWN && core_service_follows(other, s))
			return true;
	}
	return false;
}

static void running_reconcile(struct core_state *st, struct core_service *s, uint8_t node, struct core_cause why)
{
	if (s->failures && st->now_ms - s->since_ms >= CORE_STABLE_MS) {
		s->failures = 0;
		s->wrong_ms = s->retry_ms = 0;
	}
	/* A start that overtook a stop which was still waiting for dependent resources. */
	if (node == s->at && s->job && s->run && !s->remove && !s->stale && !s->want && st->level >= CORE_LEVEL_R3) {
		core_service_set(st, s, CORE_SERVICE_RUNNING, core_cause(CORE_WHY_SERVICE_STARTED, s->at, 0, 0));
		core_job_end_reason(st, &s->job, true, s->cause);
	}
	if (node == s->at)
		return;
	if (others_first(st, s)) {
		core_service_set(st, s, CORE_SERVICE_RUNNING, core_cause(CORE_WHY_SERVICE_WAIT_BEFORE, 0, 0, 0));
		return;
	}
	if (s->stale && CORE_MUTANT(213)) {
		ended(st, s, why);
		return;
	}
	s->again_ms = 0;
	core_service_set(st, s, CORE_SERVICE_STOPPING, node ? core_cause(CORE_WHY_SERVICE_MOVES, node, 0, 0) : why);
}

static void one_reconcile(struct core_state *st, struct core_service *s, bool has_effect, uint8_t node, struct core_cause why)
{
	if (s->held)
		hold_reconcile(st, s);
	switch (s->state) {
	case CORE_SERVICE_STOPPED:
		if (s->run)
			waits(st, s, core_cause(CORE_WHY_OPERATOR, 0, 0, 0));
		break;
	case CORE_SERVICE_WAITING:
		waiting_reconcile(st, s, node, why);
		break;
	case CORE_SERVICE_RUNNING:
		running_reconcile(st, s, node, why);
		break;
	}
	if (!has_effect && s->state == CORE_SERVICE_STARTING && core_node_ok(st, s->at))
		effect_give(st, s, CORE_FX_SERVICE_START);
	if (!has_effect && s->state == CORE_SERVICE_STOPPING && core_node_ok(st, s->at) && st->now_ms >= s->again_ms)
		effect_give(st, s, CORE_FX_SERVICE_STOP);
	if (s->state == CORE_SERVICE_STOPPED && s->remove && !s->at) {
		char text[CORE_TEXT_MAX];

		core_text_join(text, sizeof(text), "resource ", s->config.name, " removed", NULL);
		core_service_set(st, s, CORE_SERVICE_UNUSED, core_cause(CORE_WHY_OPERATOR, 0, 0, 0));
		core_job_end(st, &s->job, true, text);
	}
}

void core_services_reconcile(struct core_state *st)
{
	bool has_effect[CORE_SERVICES_MAX];
	struct core_goals goals;

	if (!st->service_count)
		return;
	memset(has_effect, 0, st->service_count);
	for (uint16_t i = 0; i < st->effect_count; i++)
		if (core_effect_of_service(st->effects[i].kind))
			has_effect[st->effects[i].port] = true;
	core_service_goals(st, &goals);
	for (uint16_t i = 0; i < st->service_count; i++)
		if (st->services[i].state != CORE_SERVICE_UNUSED)
			one_reconcile(st, &st->services[i], has_effect[i], goals.node[i], core_cause(goals.why[i].reason, goals.why[i].node, 0, 0));
}

uint64_t core_services_wait_ms(const struct core_state *st)
{
	uint64_t next_ms = 0;

	for (uint16_t i = 0; i < st->service_count; i++) {
		const struct core_service *s = &st->services[i];
		uint64_t at_ms = 0;

		if (s->state == CORE_SERVICE_UNUSED)
			continue;
		if (s->held)
			at_ms = s->hold_until_ms;
		else if (s->state == CORE_SERVICE_STOPPING)
			at_ms = s->again_ms;
		else if (s->state == CORE_SERVICE_WAITING)
			at_ms = s->retry_ms;
		else if (s->state == CORE_SERVICE_RUNNING && s->failures)
			at_ms = s->since_ms + CORE_STABLE_MS;
		if (at_ms > st->now_ms && (!next_ms || at_ms < next_ms))
			next_ms = at_ms;
	}
	return next_ms;
}
