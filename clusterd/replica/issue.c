/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Effects on this node: told to the daemon once each, and their results proposed until they are
 * committed.
 *
 * Assumes: only called while the log is open and this node is safe, but for replica_result().
 */
#include "clusterd/core/internal.h"
#include "clusterd/core/mutant.h"
#include "clusterd/replica/replica_int.h"

#include <string.h>

static struct replica_issue *issue_find(struct replica *r, uint64_t id)
{
	uint16_t i;

	for (i = 0; i < r->issue_count; i++)
		if (r->issues[i].id == id)
			return &r->issues[i];
	return NULL;
}

static const struct core_effect *effect_by_id(const struct core_state *st, uint64_t id)
{
	uint16_t i;

	for (i = 0; i < st->effect_count; i++)
		if (st->effects[i].kind && st->effects[i].id == id)
			return &st->effects[i];
	return NULL;
}

void replica_issues_forget(struct replica *r)
{
	uint16_t i;

	for (i = 0; i < r->issue_count; i++) {
		struct replica_issue *issue = &r->issues[i];

		if (!issue->id || effect_by_id(&r->st, issue->id))
			continue;
		if (!issue->have_result) {
			struct core_effect gone = { .id = issue->id };
			struct replica_out out = { .kind = REPLICA_EFFECT_VOID, .effect = &gone };

			replica_emit(r, &out);
		}
		issue->id = 0;
		issue->cookie = 0;
	}
	while (r->issue_count && !r->issues[r->issue_count - 1].id)
		r->issue_count--;
}

/*
 * A clusterd that was restarted is told to do again what the one before may have done.  A VM is not started twice with
 * one generation: the end of its first process would be taken for the end of the second, and the VM started elsewhere
 * beside it.
 */
static bool start_was_done(const struct replica *r, const struct core_effect *fx)
{
	const struct core_vm *vm;

	if (fx->kind != CORE_FX_VM_START || CORE_MUTANT(80))
		return false;
	vm = &r->st.vms[fx->vm];
	return vm->exited && vm->generation == fx->generation;
}

static bool start_must_wait(const struct replica *r, const struct core_effect *fx)
{
	return fx->kind == CORE_FX_VM_START && replica_end_is_noted(r, fx) && !CORE_MUTANT(79);
}

bool replica_start_is_out(struct replica *r, const char *name, uint64_t generation)
{
	uint16_t i;

	for (i = 0; i < r->st.effect_count; i++) {
		const struct core_effect *fx = &r->st.effects[i];
		const struct replica_issue *issue;

		if (fx->kind != CORE_FX_VM_START || fx->node != r->self || fx->generation != generation ||
		    strcmp(r->st.vms[fx->vm].config.name, name) != 0)
			continue;
		issue = issue_find(r, fx->id);
		return issue && !issue->have_result && !CORE_MUTANT(81);
	}
	return false;
}

void replica_effects_issue(struct replica *r)
{
	bool doomed = r->st.nodes[r->self].doomed;
	uint16_t i, k;

	for (i = 0; i < r->st.effect_count; i++) {
		const struct core_effect *fx = &r->st.effects[i];
		struct replica_out out = { .kind = REPLICA_EFFECT, .effect = fx };

		if (!fx->kind || fx->node != r->self || issue_find(r, fx->id))
			continue;
		if (doomed && fx->kind != CORE_FX_NODE_RESET)
			continue; /* this incarnation was given up: nothing more of it */
		if (r->st.disarmed &&
		    ((fx->kind == CORE_FX_FENCE && !CORE_MUTANT(52)) ||
		     (fx->kind == CORE_FX_POWER_OFF && !CORE_MUTANT(107))))
			continue; /* asked for before somebody disarmed the cluster: not now */
		if (core_fence_premature(&r->st, fx))
			continue;
		if (start_must_wait(r, fx))
			continue; /* until the log has that end */
		for (k = 0; k < r->issue_count && r->issues[k].id; k++)
			;
		if (k == CORE_EFFECTS_MAX)
			return;
		if (k == r->issue_count)
			r->issue_count++;
		memset(&r->issues[k], 0, sizeof(r->issues[k]));
		r->issues[k].id = fx->id;
		if (start_was_done(r, fx)) {
			r->issues[k].have_result = true;
			r->issues[k].result = (struct core_result){ .id = fx->id, .outcome = CL_DONE };
			continue;
		}
		replica_emit(r, &out);
	}
}

void replica_results_propose(struct replica *r)
{
	uint16_t i;

	for (i = 0; i < r->issue_count; i++) {
		struct replica_issue *issue = &r->issues[i];
		struct core_command *cmd;

		if (!issue->id || !issue->have_result || issue->cookie)
			continue;
		cmd = replica_fresh(r);
		cmd->kind = CORE_CMD_RESULT;
		cmd->result = issue->result;
		issue->proposed_ms = r->now_ms;
		issue->cookie = replica_propose(r, cmd, 0);
		if (!issue->cookie)
			return;
	}
}

void replica_result(struct replica *r, uint64_t now_ms, const struct core_result *result)
{
	struct replica_issue *issue = issue_find(r, result->id);

	r->now_ms = now_ms;
	if (!issue || issue->have_result)
		return;
	issue->have_result = true;
	issue->result = *result;
	issue->result.text[sizeof(issue->result.text) - 1] = '\0';
	if (log_is_open(&r->log))
		replica_results_propose(r);
}

uint64_t replica_round_ms(const struct replica *r)
{
	unsigned count = r->round_count < REPLICA_ROUNDS_MAX ? (unsigned)r->round_count : REPLICA_ROUNDS_MAX;
	uint64_t median = 0;

	for (unsigned i = 0; i < count; i++) {
		unsigned shorter = 0;

		for (unsigned k = 0; k < count; k++)
			shorter += r->rounds_ms[k] < r->rounds_ms[i];
		if (shorter <= count / 2 && r->rounds_ms[i] > median)
			median = r->rounds_ms[i];
	}
	return median;
}
