/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * When VMs are moved to balance the nodes.
 *
 *   timer: switched on, and my turn?  -> worker: what do all nodes use? -> uneven for as long as `balance-hold-s`?
 *          -> worker: which move? -> VM_MIGRATE in the log, for one VM
 *
 * Every node notes when VMs came to where they are, so that it knows which to leave alone when its turn comes.  What was before
 * this process counts as now: it waits rather too long than moves a VM to and fro.
 */
#include "clusterd/balance/balance.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/balance/rates.h"
#include "clusterd/balance/usages.h"
#include "clusterd/daemon.h"
#include "clusterd/host/host.h"
#include "clusterd/system/node_file.h"
#include "common/cl_log.h"

#define LOOK_MS	    30000u
#define BY_HAND_MS  10000  /* between its two looks */
#define ENOUGH_S    60u	   /* who has measured so long needs no looks for an operator's question */
#define IN_VAIN_MS  86400000u /* a VM whose move failed is left alone for so long */

struct cd_balance {
	struct cd_rates *rates; /* NULL: it is another node's turn, or switched off */
	bool busy;		/* a worker measures, or looks for a move */
	uint64_t look_ms;	/* the next look */
	uint64_t uneven_ms[CL_NODES_MAX + 1]; /* since when a node is; 0: it is not */
	bool watches;
	uint64_t moved_ms; /* the last move began or ended */
	uint64_t moves;	   /* ... as of this number of beginnings and ends */
	uint64_t vain_ms;  /* it was looked for a move, and there was none; 0: there was one */
	struct {
		uint64_t seq, since_ms; /* seq: of the change that brought the VM where it is */
	} vms[CORE_VMS_MAX];
	char says[CORE_TEXT_MAX + 16]; /* what it waits for */
};

struct cd_balance *cd_balance_new(void)
{
	return calloc(1, sizeof(struct cd_balance));
}

/* ---- who has moved -------------------------------------------------------------------------- */

void cd_balance_changed(struct cd *cd)
{
	const struct core_state *st = cd_state(cd);
	struct cd_balance *b = cd->balance;
	uint64_t moves = 2 * ((uint64_t)st->balance.moves + st->balance.failures) + st->balance.moving, now = cd_now_ms();

	if (moves != b->moves)
		b->moved_ms = now;
	b->moves = moves;
	for (uint16_t i = 0; i < st->vm_count; i++) {
		const struct core_vm *vm = &st->vms[i];

		if (b->vms[i].seq == vm->changed_seq)
			continue;
		b->vms[i].seq = vm->changed_seq;
		b->vms[i].since_ms = b->watches || vm->sent ? now : 0;
	}
	b->watches = true;
}

static void rests_note(const struct cd *cd, struct core_loads *loads)
{
	const struct core_state *st = cd_state(cd);
	uint64_t rest_ms = st->settings.balance_rest_s * 1000ull, now = cd_now_ms();

	for (uint16_t i = 0; i < st->vm_count; i++) {
		uint64_t for_ms = st->vms[i].sent == CORE_SENT_THERE ? rest_ms :
				  st->vms[i].sent == CORE_SENT_NOT   ? 0 :
				  rest_ms > IN_VAIN_MS		     ? rest_ms :
								       IN_VAIN_MS;

		loads->rests[i] |= for_ms && now - cd->balance->vms[i].since_ms < for_ms;
	}
}

/* ---- measuring ------------------------------------------------------------------------------ */

struct measure {
	struct cd_job job;
	struct cd *cd;
	struct cd_usages *usages[2]; /* the second NULL: one look is enough */
	json_t *seen[2];
	void (*done)(struct cd *cd, struct measure *m);
	/* by hand */
	bool all;
	void (*found)(struct cd *cd, void *arg, struct cd_balance_found *found);
	void *arg;
};

static void measure_run(struct cd_job *job)
{
	struct measure *m = (struct measure *)job;

	m->seen[0] = cd_usages_read(m->usages[0]);
	if (!m->usages[1])
		return;
	poll(NULL, 0, BY_HAND_MS);
	m->seen[1] = cd_usages_read(m->usages[1]);
}

static void measure_done(struct cd_job *job)
{
	struct measure *m = (struct measure *)job;

	m->done(m->cd, m);
	for (unsigned i = 0; i < 2 && m->usages[i]; i++) {
		cd_usages_free(m->usages[i]);
		json_decref(m->seen[i]);
	}
	free(m);
}

static struct measure *measure_new(struct cd *cd, bool twice, void (*done)(struct cd *cd, struct measure *m))
{
	struct measure *m = calloc(1, sizeof(*m));

	if (!m)
		abort();
	m->job = (struct cd_job){ .run = measure_run, .done = measure_done };
	m->cd = cd;
	m->usages[0] = cd_usages_new(cd, true, true);
	m->usages[1] = twice ? cd_usages_new(cd, true, true) : NULL;
	m->done = done;
	return m;
}

/* ---- by itself ------------------------------------------------------------------------------ */

static uint8_t whose_turn(const struct core_state *st)
{
	core_nodes there = st->members & core_nodes_in(st);

	return there ? (uint8_t)(__builtin_ctz(there) + 1) : 0;
}

static bool is_mine(const struct cd *cd)
{
	const struct core_state *st = cd_state(cd);
	struct cd_host_status status = cd_host_status(cd);

	return st->settings.balance && st->level >= CORE_LEVEL_R2 && status.open && status.safe &&
	       whose_turn(st) == cd->self->id;
}

static void on_answer(struct cd *cd, void *arg, int err, const struct core_answer *answer)
{
	if (err)
		cl_info("balancing: no VM was migrated: %s", answer ? answer->text : strerror(-err));
}

static void vain_say(struct cd_balance *b)
{
	snprintf(b->says, sizeof(b->says), "the load is uneven, but no migration would help: `clusterctl cluster balance --plan`");
}

static void on_found(struct cd *cd, void *arg, struct cd_balance_found *found)
{
	struct cd_balance *b = cd->balance;
	const struct core_command *cmd = &found->cmd;

	b->busy = false;
	b->vain_ms = found->any ? 0 : cd_now_ms();
	if (found->any && is_mine(cd)) {
		/* Also where it is refused: the log gets no more of them than that. */
		b->moved_ms = cd_now_ms();
		cl_notice("balancing: migrating VM %s to node %s", cmd->name, cmd->target);
		cd_host_command(cd, cmd, 0, on_answer, NULL);
	}
	if (!found->any)
		vain_say(b);
	cd_balance_found_free(found);
}

/* Nodes that have been uneven for so long; notes since when each is. */
static core_nodes uneven_for(struct cd_balance *b, const struct core_state *st, core_nodes uneven, uint64_t hold_ms, uint64_t now)
{
	core_nodes long_enough = 0;

	b->says[0] = '\0';
	for (uint8_t id = 1; id <= CL_NODES_MAX; id++) {
		if (!(uneven & CORE_NODE_BIT(id))) {
			b->uneven_ms[id] = 0;
			continue;
		}
		if (!b->uneven_ms[id])
			b->uneven_ms[id] = now;
		if (now - b->uneven_ms[id] >= hold_ms)
			long_enough |= CORE_NODE_BIT(id);
		else
			snprintf(b->says, sizeof(b->says), "node %s has had a much higher load than another node for %llu of %llu s",
				 st->nodes[id].name, (unsigned long long)(now - b->uneven_ms[id]) / 1000,
				 (unsigned long long)hold_ms / 1000);
	}
	return long_enough;
}

static void consider(struct cd *cd)
{
	const struct core_state *st = cd_state(cd);
	struct cd_balance *b = cd->balance;
	uint64_t now = cd_now_ms(), hold_ms = st->settings.balance_hold_s * 1000ull;
	uint64_t wait_ms = st->balance.failed ? st->settings.balance_rest_s * 1000ull : hold_ms;
	struct core_loads loads;
	char why[CORE_TEXT_MAX];

	core_balance_waits(st, why, sizeof(why));
	if (why[0]) {
		memset(b->uneven_ms, 0, sizeof(b->uneven_ms));
		snprintf(b->says, sizeof(b->says), "waiting: %s", why);
		return;
	}
	cd_rates_loads(b->rates, st, &loads);
	rests_note(cd, &loads);
	loads.from = uneven_for(b, st, core_balance_uneven(st, &loads), hold_ms, now);
	if (b->moved_ms && now - b->moved_ms < wait_ms) {
		snprintf(b->says, sizeof(b->says), "waiting after %s migration, for another %llu s", st->balance.failed ? "a failed" : "the last",
			 (unsigned long long)(wait_ms - (now - b->moved_ms)) / 1000);
		return;
	}
	if (!loads.from)
		return;
	/* Not with each look: with many nodes and VMs the search takes a worker some seconds. */
	if (b->vain_ms && now - b->vain_ms < hold_ms) {
		vain_say(b);
		return;
	}
	b->busy = true;
	cd_balance_find(cd, &loads, cd_rates_seconds(b->rates), false, on_found, NULL);
}

static void on_look(struct cd *cd, struct measure *m)
{
	cd->balance->busy = false;
	cd_rates_take(cd->balance->rates, cd_state(cd), json_object_get(m->seen[0], "nodes"));
	if (is_mine(cd))
		consider(cd);
}

void cd_balance_keep(struct cd *cd)
{
	struct cd_balance *b = cd->balance;

	if (b->busy)
		return;
	if (!is_mine(cd)) {
		if (b->rates)
			memset(b->uneven_ms, 0, sizeof(b->uneven_ms));
		free(b->rates);
		b->rates = NULL;
		b->says[0] = '\0';
		return;
	}
	if (b->rates && cd_now_ms() < b->look_ms)
		return;
	if (!b->rates)
		b->rates = cd_rates_new();
	b->look_ms = cd_now_ms() + LOOK_MS;
	b->busy = true;
	cd_pool_submit(cd->work, &measure_new(cd, false, on_look)->job);
}

/* ---- by hand -------------------------------------------------------------------------------- */

static void ask(struct cd *cd, const struct cd_rates *rates, bool all,
		void (*done)(struct cd *cd, void *arg, struct cd_balance_found *found), void *arg)
{
	struct core_loads loads;

	cd_rates_loads(rates, cd_state(cd), &loads);
	rests_note(cd, &loads);
	loads.from = loads.known;
	cd_balance_find(cd, &loads, cd_rates_seconds(rates), all, done, arg);
}

static void on_two_looks(struct cd *cd, struct measure *m)
{
	struct cd_rates *rates = cd_rates_new();

	for (unsigned i = 0; i < 2; i++)
		cd_rates_take(rates, cd_state(cd), json_object_get(m->seen[i], "nodes"));
	ask(cd, rates, m->all, m->found, m->arg);
	free(rates);
}

void cd_balance_ask(struct cd *cd, bool all, void (*done)(struct cd *cd, void *arg, struct cd_balance_found *found), void *arg)
{
	struct cd_balance *b = cd->balance;
	struct measure *m;

	if (b->rates && cd_rates_seconds(b->rates) >= ENOUGH_S) {
		ask(cd, b->rates, all, done, arg);
		return;
	}
	m = measure_new(cd, true, on_two_looks);
	m->all = all;
	m->found = done;
	m->arg = arg;
	cd_pool_submit(cd->work, &m->job);
}

json_t *cd_balance_json(const struct cd *cd)
{
	const struct core_state *st = cd_state(cd);
	uint8_t turn = st->settings.balance ? whose_turn(st) : 0;

	return json_pack("{s:b s:o s:I s:I s:b s:s}", "on", st->settings.balance != 0, "node",
			 turn ? json_string(st->nodes[turn].name) : json_null(), "moves", (json_int_t)st->balance.moves, "failures",
			 (json_int_t)st->balance.failures, "failed", st->balance.failed, "text", cd->balance->says);
}
