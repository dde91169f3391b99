/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See cache.h. */
#include "csv/client/cache.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/cl_wire.h"
#include "csv/owner/mutant.h"

#define BUCKETS	       CSV_LEASE_SLOTS
#define USABLE_MS      (CSV_LEASE_MS * 9 / 10) /* the owner's clock may run faster */
#define IDLE_MS	       60000u
#define MISSES_TO_LIST 4u

struct inode {
	struct inode *next;
	struct csv_fh fh;
	uint64_t version;
	struct csv_attr attr;
	uint64_t listing; /* the key of its entries; a new number discards them all */
	bool complete;	  /* a name without an entry does not exist */
	unsigned misses;  /* names that the owner did not find */
};

struct entry {
	struct entry *next;
	uint64_t listing;
	enum csv_cached state;
	struct csv_fh dir, fh;
	char name[];
};

struct csv_cache {
	uint64_t epoch, until_ms, listings;
	size_t bytes, swept_bytes;	 /* now, and after the last sweep */
	uint64_t floor[CSV_LEASE_SLOTS]; /* lower versions are stale */
	struct inode *inodes[CSV_LEASE_SLOTS];
	struct entry *entries[BUCKETS];
};

struct csv_cache *csv_cache_new(void)
{
	return calloc(1, sizeof(struct csv_cache));
}

/* The floors stay: a reply that a recall has overtaken may still arrive. */
static void empty(struct csv_cache *c)
{
	for (unsigned i = 0; c->bytes && i < BUCKETS; i++) {
		for (struct inode *n; (n = c->inodes[i]); free(n))
			c->inodes[i] = n->next;
		for (struct entry *e; (e = c->entries[i]); free(e))
			c->entries[i] = e->next;
	}
	c->bytes = c->swept_bytes = 0;
}

void csv_cache_free(struct csv_cache *c)
{
	if (c)
		empty(c);
	free(c);
}

size_t csv_cache_bytes(const struct csv_cache *c)
{
	return c ? c->bytes : 0;
}

/* By number alone, so that a reused inode replaces its predecessor. */
static struct inode **inode_place(struct csv_cache *c, struct csv_fh fh)
{
	struct inode **at = &c->inodes[csv_lease_slot(fh)];

	while (*at && (*at)->fh.ino != fh.ino)
		at = &(*at)->next;
	return at;
}

static struct inode *inode_valid(struct csv_cache *c, struct csv_fh fh)
{
	struct inode *n = *inode_place(c, fh);

	return n && n->fh.gen == fh.gen && n->version >= c->floor[csv_lease_slot(fh)] ? n : NULL;
}

/* Absent names go too: most are of deleted files. */
static void bucket_sweep(struct csv_cache *c, unsigned i)
{
	for (struct entry **at = &c->entries[i], *e; (e = *at);) {
		const struct inode *dir = inode_valid(c, e->dir);

		if (dir && dir->listing == e->listing && e->state != CSV_CACHED_ABSENT) {
			at = &e->next;
			continue;
		}
		*at = e->next;
		c->bytes -= sizeof(*e) + strlen(e->name) + 1;
		free(e);
	}
	for (struct inode **at = &c->inodes[i], *n; (n = *at);) {
		if (n->version >= c->floor[i]) {
			at = &n->next;
			continue;
		}
		*at = n->next;
		c->bytes -= sizeof(*n);
		free(n);
	}
}

void csv_cache_age(struct csv_cache *c, uint64_t now_ms)
{
	if (c && now_ms > c->until_ms + IDLE_MS)
		empty(c);
	if (!c || c->bytes <= 2 * c->swept_bytes)
		return;
	for (unsigned i = 0; i < BUCKETS; i++)
		bucket_sweep(c, i);
	c->swept_bytes = c->bytes;
}

static struct entry **entry_place(struct csv_cache *c, const struct inode *dir, const char *name)
{
	uint64_t hash = dir->listing * 0x9e3779b97f4a7c15ull;
	struct entry **at;

	for (const char *p = name; *p; p++)
		hash = (hash ^ (uint8_t)*p) * 0x100000001b3ull;
	at = &c->entries[hash % BUCKETS];
	while (*at && ((*at)->listing != dir->listing || strcmp((*at)->name, name) != 0))
		at = &(*at)->next;
	return at;
}

/* A new entry is unknown. */
static struct entry *entry_get(struct csv_cache *c, struct inode *dir, const char *name)
{
	struct entry **at = entry_place(c, dir, name);
	const size_t name_bytes = strlen(name) + 1;

	if (*at)
		return *at;
	*at = calloc(1, sizeof(**at) + name_bytes);
	if (!*at) {
		dir->complete = false;
		return NULL;
	}
	(*at)->listing = dir->listing;
	(*at)->dir = dir->fh;
	memcpy((*at)->name, name, name_bytes);
	c->bytes += sizeof(**at) + name_bytes;
	return *at;
}

static enum csv_cached outcome(const struct csv_answered *a)
{
	switch (a->op) {
	case CSV_OP_LOOKUP:
		if (a->status == -ENOENT)
			return CSV_CACHED_ABSENT;
		/* fall through */
	case CSV_OP_CREATE:
	case CSV_OP_MKNOD:
	case CSV_OP_MKDIR:
	case CSV_OP_SYMLINK:
	case CSV_OP_LINK:
		return a->status ? CSV_CACHED_UNKNOWN : CSV_CACHED_FOUND;
	case CSV_OP_UNLINK:
	case CSV_OP_RMDIR:
		return a->status ? CSV_CACHED_UNKNOWN : CSV_CACHED_ABSENT;
	default:
		return CSV_CACHED_UNKNOWN;
	}
}

static void name_learn(struct csv_cache *c, struct inode *dir, const char *name,
		       const struct csv_answered *a)
{
	struct entry *e = name[0] ? entry_get(c, dir, name) : NULL;

	if (!e)
		return;
	e->state = outcome(a);
	e->fh = a->reply->attr.fh;
	dir->misses += a->status == -ENOENT;
}

static void listing_learn(struct csv_cache *c, struct inode *dir, const struct csv_answered *a)
{
	struct cl_reader r;

	if (a->status || a->request->off || !(a->reply->flags & CSV_READDIR_EOF || CSV_MUTANT(66)))
		return;
	cl_reader_init(&r, a->reply->data, a->reply->data_bytes);
	while (cl_reader_left(&r)) {
		char name[CSV_RPC_NAME_MAX];

		(void)cl_read_ref(&r, 8 + 8 + 1); /* inode, cookie, type */
		cl_read_str(&r, name, sizeof(name));
		if (r.bad || !entry_get(c, dir, name))
			return;
	}
	dir->complete = true;
}

static void grant_learn(struct csv_cache *c, const struct csv_lease *lease,
			const struct csv_answered *a)
{
	struct inode **at = inode_place(c, lease->fh), *n = *at;
	const bool changed = lease->flags & CSV_LEASE_CHANGED;
	/* The entries stay if this operation is all that has happened since. */
	const bool follows = n && n->fh.gen == lease->fh.gen &&
			     (n->version + changed == lease->version || CSV_MUTANT(67));

	if (!n) {
		n = *at = calloc(1, sizeof(*n));
		if (!n)
			return;
		c->bytes += sizeof(*n);
	}
	if (!follows)
		*n = (struct inode){ .next = n->next, .fh = lease->fh, .listing = ++c->listings };
	n->version = lease->version;
	n->attr = lease->attr;
	/* A concurrent change may have undone this one. */
	if (changed && !follows && !CSV_MUTANT(68))
		return;
	if (a->op == CSV_OP_READDIR)
		listing_learn(c, n, a);
	if (csv_fh_equal(n->fh, a->request->fh))
		name_learn(c, n, a->request->name, a);
	if (csv_fh_equal(n->fh, a->request->fh2))
		name_learn(c, n, a->request->name2, a);
}

void csv_cache_recall(struct csv_cache *c, struct csv_fh fh, uint64_t version)
{
	if (c && (version > c->floor[csv_lease_slot(fh)] || CSV_MUTANT(69)))
		c->floor[csv_lease_slot(fh)] = version;
}

void csv_cache_learn(struct csv_cache *c, const struct csv_answered *a)
{
	const struct csv_lease_report *report = &a->reply->leases;

	if (!c)
		return;
	if (report->epoch > c->epoch || c->bytes > CSV_CACHE_BYTES_MAX)
		empty(c);
	if (report->epoch > c->epoch)
		c->epoch = report->epoch;
	if (report->renewed && a->sent_ms + USABLE_MS > c->until_ms)
		c->until_ms = a->sent_ms + USABLE_MS;
	for (const struct csv_lease *l = report->at; l < report->at + report->count; l++) {
		if (l->flags & CSV_LEASE_GRANTED || !CSV_MUTANT(70))
			csv_cache_recall(c, l->fh, l->version);
		if (l->flags & CSV_LEASE_GRANTED && l->version == c->floor[csv_lease_slot(l->fh)] &&
		    (report->epoch == c->epoch || CSV_MUTANT(71)))
			grant_learn(c, l, a);
	}
}

enum csv_cached csv_cache_find(struct csv_cache *c, struct csv_fh fh, const char *name,
			       uint64_t now_ms, struct csv_attr *ret_attr)
{
	struct inode *n = c && (now_ms < c->until_ms || CSV_MUTANT(72)) ? inode_valid(c, fh) : NULL;

	if (n && name) {
		const struct entry *e = *entry_place(c, n, name);

		if (e ? e->state == CSV_CACHED_ABSENT : n->complete)
			return CSV_CACHED_ABSENT;
		if (!e && n->misses == MISSES_TO_LIST) {
			n->misses++;
			return CSV_CACHED_UNLISTED;
		}
		n = e && e->state == CSV_CACHED_FOUND ? inode_valid(c, e->fh) : NULL;
	}
	if (!n)
		return CSV_CACHED_UNKNOWN;
	*ret_attr = n->attr;
	return CSV_CACHED_FOUND;
}
