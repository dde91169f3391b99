/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The owner's leases and the clients' caches, on one directory. Operations advance in steps and at
 * different speeds, recalls are late or ignored, and owners change. After each step, whatever a
 * cache would answer must be true, unless that node's own change is in progress.
 */
#include <errno.h>
#include <string.h>

#include "common/cl_wire.h"
#include "csv/client/cache.h"
#include "csv/owner/layout.h"
#include "csv/owner/leases.h"
#include "tests/sim/mount/sim.h"

#define NODES	2u
#define CALLS	3u
#define NAMES	3u
#define RECALLS 8u
#define STEPS	6000u

struct call {
	enum { IDLE, SENT, BEGUN, DONE, ENDED, GRANTED, ANSWERED } stage;
	struct csv_answered a;
	unsigned name, asleep_until;
	struct csv_lease_change change;
	struct csv_rpc_msg m, r;
	uint8_t listing[NAMES * 32];
};

struct client {
	struct csv_cache *cache;
	bool connected, deaf;
	struct call calls[CALLS];
	struct recall {
		enum { FREE, TO_CLIENT, TO_OWNER } stage;
		struct csv_fh fh;
		uint64_t version;
	} recalls[RECALLS];
};

static const char *const names[NAMES] = { "a", "b", "c" };
/* The last two share a slot. */
static const struct csv_fh dir, files[NAMES] = { { 1, 1 }, { 2, 1 }, { 2 + CSV_LEASE_SLOTS, 1 } };
static struct {
	uint64_t rng, now_ms;
	unsigned step;
	struct csv_leases table;
	bool exists[NAMES];
	int64_t times[NAMES + 1]; /* the last is the directory's */
	struct client clients[NODES];
	struct mount_counts *counts;
	const char *violation;
} w;

static unsigned below(unsigned n)
{
	return random_below(&w.rng, n);
}

static uint32_t node_of(const struct client *c)
{
	return (uint32_t)(c - w.clients) + 1;
}

static int64_t *time_of(struct csv_fh fh)
{
	unsigned i = 0;

	while (i < NAMES && files[i].ino != fh.ino)
		i++;
	return &w.times[i];
}

static bool is_change(const struct call *k)
{
	return k->a.op != CSV_OP_LOOKUP && k->a.op != CSV_OP_READDIR;
}

static void call_send(struct call *k)
{
	static const enum csv_rpc_op changes[] = { CSV_OP_CREATE, CSV_OP_UNLINK, CSV_OP_SETATTR };
	const enum csv_rpc_op op = !below(4)  ? changes[below(3)]
				   : below(4) ? CSV_OP_LOOKUP
					      : CSV_OP_READDIR;

	k->a = (struct csv_answered){ op, &k->m, &k->r, 0, w.now_ms };
	k->name = below(NAMES);
	k->m.fh = op == CSV_OP_SETATTR ? files[k->name] : dir;
	k->m.name[0] = (char)(op == CSV_OP_SETATTR || op == CSV_OP_READDIR ? 0 : names[k->name][0]);
}

static void call_begin(struct client *c, struct call *k)
{
	struct csv_lease *first = k->r.leases.at;

	k->r.leases = (struct csv_lease_report){ .epoch = w.table.nodes[node_of(c) - 1].epoch,
						 .count = 1,
						 .at = { { .fh = k->m.fh } } };
	if (!is_change(k)) {
		k->r.leases.count =
			csv_leases_grant(&w.table, dir, node_of(c), w.now_ms, &first->version);
		first->flags = CSV_LEASE_GRANTED;
		return;
	}
	k->change = csv_leases_begin(&w.table, k->m.fh, ~csv_node_bit(node_of(c)), w.now_ms);
	first->version = k->change.version;
	first->flags = CSV_LEASE_CHANGED;
	for (struct client *to = w.clients; to < w.clients + NODES; to++)
		if (k->change.awaited & csv_node_bit(node_of(to)) && !to->deaf)
			to->recalls[below(RECALLS)] =
				(struct recall){ TO_CLIENT, k->m.fh, k->change.version };
}

static void listing_make(struct call *k)
{
	const unsigned count = below(2) ? NAMES : NAMES - 1;
	struct cl_writer out;

	cl_writer_init(&out, k->listing, sizeof(k->listing));
	for (unsigned i = 0; i < count; i++) {
		if (!w.exists[i])
			continue;
		cl_write_u64(&out, files[i].ino);
		cl_write_u64(&out, i + 1);
		cl_write_u8(&out, 0);
		cl_write_str(&out, names[i]);
	}
	k->r.data = k->listing;
	k->r.data_bytes = (uint32_t)cl_writer_done(&out);
	k->r.flags = count == NAMES ? CSV_READDIR_EOF : 0;
}

/* False: the operation waits. */
static bool call_do(struct call *k)
{
	bool *exists = &w.exists[k->name];

	if (is_change(k) && csv_leases_wait_ms(&w.table, &k->change, w.now_ms)) {
		if (w.now_ms > k->change.began_ms + CSV_LEASE_MS)
			w.violation = "a change waits longer than a lease lasts";
		return false;
	}
	k->r.attr.fh = files[k->name];
	if (k->a.op == CSV_OP_READDIR)
		listing_make(k);
	else if (k->a.op == CSV_OP_CREATE)
		k->a.status = *exists ? -EEXIST : 0;
	else
		k->a.status = *exists ? 0 : -ENOENT;
	if (is_change(k) && !k->a.status) {
		*exists = k->a.op != CSV_OP_UNLINK;
		++*time_of(k->m.fh);
		w.counts->changes++;
		w.counts->ignored += k->change.ignored != 0;
	}
	return true;
}

static void call_grant(struct client *c, struct call *k)
{
	struct csv_lease_report *report = &k->r.leases;
	struct csv_lease file = { .fh = files[k->name], .flags = CSV_LEASE_GRANTED };

	if (is_change(k) && csv_leases_regrant(&w.table, report->at, node_of(c), w.now_ms))
		report->at[0].flags |= CSV_LEASE_GRANTED;
	if (!k->a.status && (k->a.op == CSV_OP_LOOKUP || k->a.op == CSV_OP_CREATE) &&
	    csv_leases_grant(&w.table, file.fh, node_of(c), w.now_ms, &file.version))
		report->at[report->count++] = file;
	for (struct csv_lease *l = report->at; l < report->at + report->count; l++)
		l->attr = (struct csv_attr){ .fh = l->fh, .ctime_ns = *time_of(l->fh) };
}

static void call_step(struct client *c, struct call *k)
{
	if (w.step < k->asleep_until || (!c->connected && k->stage != ANSWERED))
		return;
	if (k->stage == IDLE)
		call_send(k);
	else if (k->stage == SENT)
		call_begin(c, k);
	else if (k->stage == BEGUN && !call_do(k))
		return;
	else if (k->stage == DONE && is_change(k))
		csv_leases_end(&w.table, &k->change);
	else if (k->stage == ENDED)
		call_grant(c, k);
	else if (k->stage == GRANTED)
		k->r.leases.renewed =
			csv_leases_renew(&w.table, node_of(c), k->r.leases.epoch, w.now_ms);
	else if (k->stage == ANSWERED)
		csv_cache_learn(c->cache, &k->a);
	k->stage = k->stage == ANSWERED ? IDLE : k->stage + 1;
	k->asleep_until = below(20) ? 0 : w.step + below(400);
}

static void recall_step(struct client *c, struct recall *r)
{
	if (r->stage == TO_CLIENT)
		csv_cache_recall(c->cache, r->fh, r->version);
	else if (r->stage == TO_OWNER && c->connected)
		csv_leases_returned(&w.table, r->fh, node_of(c), r->version);
	r->stage = r->stage == TO_CLIENT ? TO_OWNER : FREE;
}

static void owner_change(void)
{
	memset(&w.table, 0, sizeof(w.table));
	csv_leases_init(&w.table, (1u << NODES) - 1, w.now_ms);
	for (unsigned i = 0; i < NODES; i++)
		w.clients[i].connected = false;
}

static void reconnect(struct client *c)
{
	csv_cache_free(c->cache);
	*c = (struct client){ .cache = csv_cache_new(), .connected = true, .deaf = !below(4) };
	csv_leases_hello(&w.table, node_of(c));
}

static void cache_check(struct client *c)
{
	for (const struct call *k = c->calls; k < c->calls + CALLS; k++)
		if (is_change(k) && k->stage >= DONE)
			return;
	for (unsigned i = 0; i <= NAMES; i++) {
		const bool exists = i == NAMES || w.exists[i];
		struct csv_attr attr;
		const enum csv_cached cached =
			csv_cache_find(c->cache, dir, i < NAMES ? names[i] : NULL, w.now_ms, &attr);

		if (cached == (exists ? CSV_CACHED_ABSENT : CSV_CACHED_FOUND))
			w.violation = "a stale entry";
		else if (cached == CSV_CACHED_FOUND && attr.ctime_ns != w.times[i])
			w.violation = "stale attributes";
		w.counts->hits += cached >= CSV_CACHED_ABSENT;
	}
}

const char *names_run(uint64_t seed, struct mount_counts *counts)
{
	memset(&w, 0, sizeof(w));
	w.rng = seed;
	w.counts = counts;
	for (; w.step < STEPS && !w.violation; w.step++) {
		struct client *c = &w.clients[below(NODES)];

		if (!below(100))
			w.now_ms += below(30) ? below(seed % 2 ? 1500 : 200) : CSV_LEASE_REFUSAL_MS;
		else if (!below(4000))
			owner_change();
		else if (!c->connected && !below(50))
			reconnect(c);
		else if (!below(1000))
			csv_cache_age(c->cache, w.now_ms);
		else if (below(3))
			call_step(c, &c->calls[below(CALLS)]);
		else
			recall_step(c, &c->recalls[below(RECALLS)]);
		cache_check(&w.clients[below(NODES)]);
	}
	for (unsigned i = 0; i < NODES; i++)
		csv_cache_free(w.clients[i].cache);
	return w.violation;
}
