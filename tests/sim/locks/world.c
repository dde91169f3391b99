/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A client follows csv/client/locks.c: it records a release before sending it, and a grant only
 * if the connection is still the same. The oracle is one byte map per holder, without ranges:
 * no two holders believe in conflicting locks, and at the end the owner's table equals the maps.
 */
#include "tests/sim/locks/world.h"

#include <errno.h>
#include <string.h>

#include "csv/locks/table.h"
#include "csv/owner/mutant.h"

#define NODES	3u
#define HOLDERS 2u
#define BYTES	8u
#define STEPS	500u
#define LATE	8u

enum mode { UNLOCKED, READ, WRITE };

struct message {
	struct csv_lock_request request;
	unsigned term, instance; /* the owner refuses other terms and instances of csvd */
};

struct client {
	enum { IDLE, SENT, ANSWERED } call;
	enum { DISCONNECTED, RECLAIMING, ACTIVE } link;
	struct message message;
	int status;
	unsigned term, instance;
	uint64_t session;
	struct csv_locks own;
	struct csv_lock unsent[2 * HOLDERS * BYTES];
	unsigned unsent_count;
};

static const struct csv_fh file = { 7, 1 };
static struct {
	uint64_t rng, now_ms;
	struct csv_locks table;
	unsigned term;
	uint32_t awaited;
	struct client clients[NODES];
	struct message late[LATE];
	uint8_t believed[NODES][HOLDERS][BYTES];
	struct lock_sim_counts *counts;
	const char *violation;
} w;

static unsigned below(unsigned n)
{
	w.rng = w.rng * 6364136223846793005ull + 1442695040888963407ull;
	return (unsigned)(w.rng >> 33) % n;
}

static uint8_t node_of(const struct client *c)
{
	return (uint8_t)(c - w.clients + 1);
}

static void believe(const struct csv_lock *lock, enum mode mode)
{
	uint8_t *mine = w.believed[lock->node - 1][lock->holder];

	for (uint64_t byte = lock->first; byte <= lock->last; byte++) {
		mine[byte] = (uint8_t)mode;
		for (unsigned i = 0; i < NODES * HOLDERS; i++) {
			const uint8_t *other = w.believed[i / HOLDERS][i % HOLDERS];

			if (other != mine && other[byte] + mode > WRITE)
				w.violation = "two holders have conflicting locks";
		}
	}
}

/* -EBUSY: the owner is in its grace period. */
static int owner_serve(struct message *m)
{
	struct csv_lock_request *q = &m->request;
	struct csv_lock_answer answer;
	int rc;

	if (m->term != w.term || m->instance != w.clients[q->lock.node - 1].instance)
		return -ENOTCONN;
	if (w.awaited && q->verb < CSV_LOCK_RECLAIM && !CSV_MUTANT(38))
		return -EBUSY;
	q->now_ms = w.now_ms;
	rc = csv_locks_serve(&w.table, q, &answer);
	if (!rc && q->verb == CSV_LOCK_RECLAIM_END)
		w.awaited &= ~(1u << (q->lock.node - 1));
	return rc;
}

static void send_request(struct client *c, enum csv_lock_verb verb, struct csv_lock lock)
{
	c->message = (struct message){ { verb, file, lock, c->session, 0, false },
				       c->term,
				       c->instance };
	c->call = SENT;
}

static bool own_drop(struct client *c, enum csv_lock_verb verb, struct csv_lock lock)
{
	const struct csv_lock_request q = { .verb = verb, .fh = file, .lock = lock };
	struct csv_lock_answer answer;

	return !csv_locks_serve(&c->own, &q, &answer) && answer.released;
}

static void link_cut(struct client *c)
{
	if (c->call == SENT)
		w.late[below(LATE)] = c->message;
	c->call = IDLE;
	c->link = DISCONNECTED;
}

static void unsent_add(void *arg, struct csv_fh fh, const struct csv_lock *lock)
{
	struct client *c = arg;

	c->unsent[c->unsent_count++] = *lock;
}

static void link_step(struct client *c)
{
	if (c->link == DISCONNECTED) {
		c->link = RECLAIMING;
		c->session++;
		c->term = w.term;
		c->unsent_count = 0;
		csv_locks_each(&c->own, unsent_add, c);
	}
	if (c->unsent_count)
		send_request(c, CSV_LOCK_RECLAIM, c->unsent[--c->unsent_count]);
	else
		send_request(c, CSV_LOCK_RECLAIM_END, (struct csv_lock){ .node = node_of(c) });
}

static void program_step(struct client *c)
{
	struct csv_lock lock = { .node = node_of(c), .holder = below(HOLDERS) };

	lock.write = below(2);
	lock.first = below(BYTES);
	lock.last = lock.first + below(BYTES - (unsigned)lock.first);
	if (c->link == ACTIVE && below(2)) {
		send_request(c, below(2) ? CSV_LOCK_TRY : CSV_LOCK_WAIT, lock);
		return;
	}
	believe(&lock, UNLOCKED);
	if (!CSV_MUTANT(39) || c->link != ACTIVE)
		own_drop(c, CSV_LOCK_DROP, lock);
	if (c->link == ACTIVE)
		send_request(c, CSV_LOCK_DROP, lock);
}

static void answer_take(struct client *c)
{
	const struct csv_lock_request q = c->message.request;

	c->call = IDLE;
	if (c->status == -ENOTCONN) {
		if (c->term == w.term)
			w.violation = "the owner has ended a node's current session";
		link_cut(c);
	} else if (q.verb == CSV_LOCK_RECLAIM) {
		w.counts->reclaims++;
		if (c->status)
			w.violation = "a node has lost a lock without a fence";
	} else if (q.verb == CSV_LOCK_RECLAIM_END) {
		c->link = ACTIVE;
	} else if (q.verb == CSV_LOCK_DROP && CSV_MUTANT(39)) {
		own_drop(c, q.verb, q.lock);
	} else if (c->status) {
		w.counts->conflicts++;
	} else if (q.verb == CSV_LOCK_TRY || q.verb == CSV_LOCK_WAIT) {
		w.counts->grants++;
		csv_locks_record(&c->own, file, &q.lock);
		believe(&q.lock, q.lock.write ? WRITE : READ);
		if (!q.lock.write && own_drop(c, CSV_LOCK_DROP_WRITE, q.lock))
			send_request(c, CSV_LOCK_DROP_WRITE, q.lock);
	}
}

static void client_step(struct client *c, bool programs)
{
	if (c->call == SENT) {
		c->status = owner_serve(&c->message);
		c->call = c->status == -EBUSY ? SENT : ANSWERED;
	} else if (c->call == ANSWERED) {
		answer_take(c);
	} else if (programs && (c->link == ACTIVE || (c->link == DISCONNECTED && below(2)))) {
		program_step(c);
	} else if (c->link != ACTIVE) {
		link_step(c);
	}
}

static void fence(struct client *c)
{
	uint8_t node = node_of(c);

	w.counts->fences++;
	link_cut(c);
	c->instance++;
	c->session = 0;
	csv_locks_node_gone(&c->own, node);
	memset(w.believed[node - 1], UNLOCKED, sizeof(w.believed[0]));
	csv_locks_node_gone(&w.table, node);
	w.awaited &= ~(1u << (node - 1));
}

/* After a planned move the next owner waits only for the nodes that may hold something. */
static void owner_change(bool planned)
{
	w.counts->owners++;
	if (CSV_MUTANT(40))
		w.awaited = 0;
	w.awaited |= planned ? csv_locks_nodes(&w.table) : (1u << NODES) - 1;
	for (uint32_t node = 1; node <= NODES; node++)
		csv_locks_node_gone(&w.table, node);
	w.term++;
}

static void step(void)
{
	struct client *c = &w.clients[below(NODES)];
	struct message *late = &w.late[below(LATE)];
	unsigned dice = below(200);

	w.now_ms += below(100);
	if (dice < 1) {
		fence(c);
	} else if (dice < 3) {
		owner_change(below(2));
	} else if (dice < 11) {
		link_cut(c);
		if (CSV_MUTANT(41))
			csv_locks_node_gone(&w.table, node_of(c));
	} else if (dice < 40 && late->term) {
		w.counts->late++;
		owner_serve(late);
		late->term = 0;
	} else {
		client_step(c, true);
	}
}

static void map_add(void *arg, struct csv_fh fh, const struct csv_lock *lock)
{
	uint8_t(*map)[HOLDERS][BYTES] = arg;

	for (uint64_t byte = lock->first; byte <= lock->last; byte++)
		map[lock->node - 1][lock->holder][byte] += lock->write ? WRITE : READ;
}

static void settle(void)
{
	uint8_t granted[NODES][HOLDERS][BYTES] = { 0 };

	for (unsigned i = 0; i < STEPS; i++) {
		struct client *c = &w.clients[i % NODES];

		if (c->term != w.term)
			link_cut(c);
		client_step(c, false);
	}
	csv_locks_each(&w.table, map_add, granted);
	if (memcmp(granted, w.believed, sizeof(granted)) != 0)
		w.violation = "the owner's table differs from what the programs hold";
}

const char *lock_sim_run(uint64_t seed, struct lock_sim_counts *counts)
{
	memset(&w, 0, sizeof(w));
	w.rng = seed;
	w.term = 1;
	w.counts = counts;
	for (unsigned i = 0; i < STEPS && !w.violation; i++)
		step();
	if (!w.violation)
		settle();
	for (uint32_t node = 1; node <= NODES; node++) {
		csv_locks_node_gone(&w.clients[node - 1].own, node);
		csv_locks_node_gone(&w.table, node);
	}
	if (w.table.count || w.table.waiting)
		w.violation = "a lock or a waiter has outlived its node";
	return w.violation;
}
