/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See journal.h. */
#include "common/cl_types.h"
#include "vmm/tolerance/journal.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "common/track/mutant.h"

#define ENTRY_COST_BYTES (16u << 10) /* at least, which also bounds each search of the list */
#define IN_FLIGHT_MAX	 64u
#define SERIAL_MAX	 32u /* each one delays the guest's next frame by a disk access */

struct read {
	struct vmm_disk_req req; /* first */
	struct vmm_disk_req *guest;
	struct vmm_journal_entry *first; /* in its range */
};

static struct vmm_journal_entry *next(const struct vmm_journal_entry *e)
{
	return TAILQ_NEXT(e, list);
}

static bool is_barrier(const struct vmm_journal_entry *e)
{
	return e->change.op == VMM_DISK_FLUSH || e->change.durable;
}

static bool is_serial(const struct vmm_journal_entry *e)
{
	return is_barrier(e) || e->overwrites;
}

static bool overlaps(const struct vmm_journal_change *c, unsigned disk, uint64_t offset_bytes,
		     uint64_t len_bytes)
{
	return c->disk == disk &&
	       MAX(c->offset_bytes, offset_bytes) <
		       MIN(c->offset_bytes + c->len_bytes, offset_bytes + len_bytes);
}

enum direction { FROM_GUEST, TO_GUEST };

/* Copies a part of the request's data.  `bytes` may be NULL towards the guest, for zeros. */
static void data_copy(const struct vmm_disk_req *req, enum direction direction, uint64_t skip_bytes,
		      uint8_t *bytes, uint64_t len_bytes)
{
	for (const struct iovec *v = req->iov; len_bytes && v < req->iov + req->n_iov; v++) {
		const uint64_t skipped = MIN(skip_bytes, v->iov_len);
		const uint64_t n = MIN(v->iov_len - skipped, len_bytes);
		uint8_t *guest = (uint8_t *)v->iov_base + skipped;

		skip_bytes -= skipped;
		len_bytes -= n;
		if (!bytes) {
			memset(guest, 0, n);
			continue;
		}
		if (direction == FROM_GUEST)
			memcpy(bytes, guest, n);
		else
			memcpy(guest, bytes, n);
		bytes += n;
	}
}

void vmm_journal_init(struct vmm_journal *j, const struct vmm_host *host,
		      struct vmm_disk *const *disks, unsigned n_disks)
{
	*j = (struct vmm_journal){ .host = host, .disks = disks, .n_disks = n_disks };
	TAILQ_INIT(&j->entries);
}

size_t vmm_journal_cost(const struct vmm_journal_change *change)
{
	return MAX(change->op == VMM_DISK_WRITE ? change->len_bytes : 0, ENTRY_COST_BYTES);
}

/* The caller fills in the data. */
static struct vmm_journal_entry *entry_add(struct vmm_journal *j, struct vmm_journal_change change)
{
	struct vmm_journal_entry *e = calloc(1, sizeof(*e)), *older;
	struct vmm_journal_entry **steps[] = { &j->unstarted, &j->undone, &j->unstable };

	if (!e || (change.op == VMM_DISK_WRITE &&
		   posix_memalign((void **)&e->data, VMM_PAGE_SIZE, change.len_bytes)))
		abort();
	e->change = change;
	e->journal = j;
	e->after = change.op == VMM_DISK_FLUSH ? j->last : CL_MUTANT(856) ? 0 : j->barrier;
	e->number = ++j->last;
	older = change.len_bytes ? TAILQ_LAST(&j->entries, vmm_journal_entries) : NULL;
	while (older &&
	       !overlaps(&older->change, change.disk, change.offset_bytes, change.len_bytes))
		older = TAILQ_PREV(older, vmm_journal_entries, list);
	e->overwrites = older ? older->number : 0;
	TAILQ_INSERT_TAIL(&j->entries, e, list);
	for (size_t i = 0; i < CL_ARRAY_LEN(steps); i++)
		*steps[i] = *steps[i] ? *steps[i] : e;
	j->bytes += vmm_journal_cost(&change);
	j->serial += is_serial(e);
	return e;
}

static void entries_free(struct vmm_journal *j, uint64_t up_to)
{
	struct vmm_journal_entry *e = TAILQ_FIRST(&j->entries);

	while (e && e->number <= up_to && !e->readers) {
		struct vmm_journal_entry *following = next(e);

		TAILQ_REMOVE(&j->entries, e, list);
		j->bytes -= vmm_journal_cost(&e->change);
		free(e->data);
		free(e);
		e = following;
	}
}

void vmm_journal_fini(struct vmm_journal *j)
{
	entries_free(j, UINT64_MAX);
}

/* ---- the guest's requests ---- */

/* The disk has returned data from before or after any of these entries, so all are applied. */
static void on_read(struct vmm_disk_req *req, int res)
{
	struct read *r = (struct read *)req;
	struct vmm_disk_req *guest = r->guest;

	r->first->readers--;
	for (const struct vmm_journal_entry *e = r->first; e; e = next(e)) {
		const struct vmm_journal_change *c = &e->change;
		const uint64_t from = MAX(c->offset_bytes, guest->offset_bytes);
		const uint64_t to =
			MIN(c->offset_bytes + c->len_bytes, guest->offset_bytes + guest->len_bytes);

		if (c->disk == r->first->change.disk && from < to)
			data_copy(guest, TO_GUEST, from - guest->offset_bytes,
				  e->data ? e->data + (from - c->offset_bytes) : NULL, to - from);
	}
	free(r);
	guest->done(guest, res);
}

static int read_submit(struct vmm_journal *j, unsigned disk, struct vmm_disk_req *req)
{
	struct vmm_journal_entry *e = j->undone;
	struct read *r;
	int rc;

	while (e && !overlaps(&e->change, disk, req->offset_bytes, req->len_bytes))
		e = next(e);
	if (!e || CL_MUTANT(857))
		return vmm_host_issue(j->host, j->disks[disk], req);
	r = malloc(sizeof(*r));
	if (!r)
		return -ENOMEM;
	*r = (struct read){ .req = *req, .guest = req, .first = e };
	r->req.done = on_read;
	rc = vmm_host_issue(j->host, j->disks[disk], &r->req);
	if (rc < 0)
		free(r);
	else
		e->readers++;
	return rc;
}

static int change_submit(struct vmm_journal *j, unsigned disk, struct vmm_disk_req *req)
{
	const bool flush = req->op == VMM_DISK_FLUSH, write = req->op == VMM_DISK_WRITE;
	const uint64_t len_bytes = flush ? 0 : req->len_bytes;
	struct vmm_journal_change change = { .disk = disk, .op = req->op, .durable = req->durable };
	struct vmm_journal_entry *e;
	uint64_t at = 0;

	if (j->bytes + (write ? len_bytes : 0) + ENTRY_COST_BYTES > VMM_JOURNAL_MAX_BYTES)
		return -ENOMEM;
	do {
		change.offset_bytes = flush ? 0 : req->offset_bytes + at;
		change.len_bytes = write ? MIN(len_bytes - at, VMM_JOURNAL_PIECE_BYTES) : len_bytes;
		e = entry_add(j, change);
		if (write)
			data_copy(req, FROM_GUEST, at, e->data, change.len_bytes);
		j->unanswered = j->unanswered ? j->unanswered : e;
		j->unsent = j->unsent ? j->unsent : e;
		at += change.len_bytes;
	} while (at < len_bytes);
	e->guest = req;
	return 0;
}

int vmm_journal_submit(struct vmm_journal *j, struct vmm_disk *disk, struct vmm_disk_req *req)
{
	if (disk->readonly || (!req->len_bytes && req->op != VMM_DISK_FLUSH))
		return vmm_host_issue(j->host, disk, req);
	for (unsigned i = 0; i < j->n_disks; i++)
		if (j->disks[i] == disk)
			return req->op == VMM_DISK_READ ? read_submit(j, i, req)
							: change_submit(j, i, req);
	return -ENODEV;
}

/* A completion may submit the next request. */
static void requests_answer(struct vmm_journal *j)
{
	while (j->unanswered) {
		const struct vmm_journal_entry *e = j->unanswered;

		j->unanswered = next(e);
		if (is_barrier(e))
			j->barrier = e->number;
		if (e->guest)
			e->guest->done(e->guest, 0);
	}
}

/* ---- the disks ---- */

static void on_written(struct vmm_disk_req *req, int res)
{
	struct vmm_journal_entry *e = (struct vmm_journal_entry *)req;
	struct vmm_journal *j = e->journal;

	j->in_flight--;
	if (res < 0) {
		j->error = res;
		return;
	}
	e->written = true;
	if (e->change.op == VMM_DISK_FLUSH)
		j->flushed[e->change.disk] = MAX(j->flushed[e->change.disk], e->number);
	if (e == &j->flush)
		e->number = 0;
}

static void entry_start(struct vmm_journal *j, struct vmm_journal_entry *e)
{
	const struct vmm_journal_change *c = &e->change;
	struct vmm_disk *disk = j->disks[c->disk];
	int rc = -ERANGE;

	e->iov = (struct iovec){ e->data, c->len_bytes };
	e->req = (struct vmm_disk_req){ .op = c->op,
					.offset_bytes = c->offset_bytes,
					.len_bytes = c->len_bytes,
					.durable = c->durable,
					.iov = &e->iov,
					.n_iov = e->data != NULL,
					.done = on_written };
	j->in_flight++;
	if (c->offset_bytes + c->len_bytes <= disk->size_bytes)
		rc = vmm_host_issue(j->host, disk, &e->req);
	if (rc < 0)
		on_written(&e->req, rc);
}

/* A flush of a thin disk also commits its block table, which only this vmm has until then. */
static bool is_stable(const struct vmm_journal *j, const struct vmm_journal_entry *e)
{
	return j->alone || e->number <= j->flushed[e->change.disk] ||
	       (e->change.durable && e->change.op == VMM_DISK_WRITE) || CL_MUTANT(851);
}

static void positions_advance(struct vmm_journal *j)
{
	for (; j->undone && j->undone->written; j->undone = next(j->undone)) {
		j->done++;
		j->serial -= is_serial(j->undone);
	}
	for (; j->stable < j->done && is_stable(j, j->unstable); j->unstable = next(j->unstable))
		j->stable++;
	if (j->alone || CL_MUTANT(858))
		j->released = j->last;
	if (j->alone) {
		j->trimmed = j->done;
		j->unsent = NULL;
	}
}

/* The next released entry, or NULL. */
static struct vmm_journal_entry *due(const struct vmm_journal *j)
{
	return j->unstarted && j->unstarted->number <= j->released ? j->unstarted : NULL;
}

bool vmm_journal_is_waiting(const struct vmm_journal *j)
{
	const struct vmm_journal_entry *e = due(j);

	return e && (e->after > j->done || e->overwrites > (CL_MUTANT(855) ? j->done : j->trimmed));
}

static bool is_filling(const struct vmm_journal *j)
{
	return j->bytes >= VMM_JOURNAL_FULL_BYTES / 2;
}

/* Whether it helps to move a position from `from` to `to`. */
static bool is_awaited(const struct vmm_journal *j, uint64_t from, uint64_t to)
{
	const struct vmm_journal_entry *e = due(j);

	return from < to && (is_filling(j) || (e && e->overwrites > from && e->overwrites <= to &&
					       e->after <= j->done));
}

void vmm_journal_run(struct vmm_journal *j)
{
	requests_answer(j);
	positions_advance(j);
	entries_free(j, j->trimmed);
	while (due(j) && !vmm_journal_is_waiting(j) && j->in_flight < IN_FLIGHT_MAX && !j->error &&
	       (j->host->may_act(j->host->arg) || CL_MUTANT(1103))) {
		struct vmm_journal_entry *e = j->unstarted;

		j->unstarted = next(e);
		entry_start(j, e);
	}
	if (!j->flush.number && is_awaited(j, j->stable, j->done) && !j->error &&
	    j->host->may_act(j->host->arg)) {
		j->flush = (struct vmm_journal_entry){ .change = { .disk = j->unstable->change.disk,
								   .op = VMM_DISK_FLUSH },
						       .journal = j,
						       .number = j->done };
		entry_start(j, &j->flush);
	}
}

bool vmm_journal_is_full(const struct vmm_journal *j)
{
	return j->bytes >= VMM_JOURNAL_FULL_BYTES || j->serial >= SERIAL_MAX;
}

bool vmm_journal_waits_for_link(const struct vmm_journal *j)
{
	return j->bytes >= VMM_JOURNAL_FULL_BYTES && j->done == j->released && !j->in_flight;
}

bool vmm_journal_is_empty(const struct vmm_journal *j)
{
	return TAILQ_EMPTY(&j->entries) && !j->in_flight;
}

bool vmm_journal_needs_checkpoint(const struct vmm_journal *j)
{
	return j->unsent && (is_filling(j) || j->serial >= SERIAL_MAX / 2);
}

bool vmm_journal_needs_trim(const struct vmm_journal *j)
{
	return is_awaited(j, j->trimmed, j->stable);
}

/* ---- the standby's copy ---- */

bool vmm_journal_accepts(const struct vmm_journal *j, const struct vmm_journal_change *change)
{
	const uint64_t len_bytes = change->len_bytes;

	if (change->disk >= j->n_disks || j->disks[change->disk]->empty ||
	    j->disks[change->disk]->readonly || change->offset_bytes > INT64_MAX)
		return false;
	switch (change->op) {
	case VMM_DISK_FLUSH:
		return !len_bytes && !change->offset_bytes;
	case VMM_DISK_WRITE:
		return len_bytes && len_bytes <= VMM_JOURNAL_PIECE_BYTES;
	case VMM_DISK_ZERO:
		return len_bytes && len_bytes <= VMM_DISK_ZERO_MAX;
	case VMM_DISK_DISCARD:
		return len_bytes && len_bytes <= INT64_MAX;
	default:
		return false;
	}
}

void vmm_journal_append(struct vmm_journal *j, const struct vmm_journal_change *change,
			const void *data)
{
	const struct vmm_journal_entry *e = entry_add(j, *change);

	if (e->data)
		memcpy(e->data, data, change->len_bytes);
	if (is_barrier(e))
		j->barrier = e->number;
}

void vmm_journal_forget(struct vmm_journal *j, uint64_t stable)
{
	for (; j->undone && j->undone->number <= stable; j->undone = next(j->undone))
		j->serial -= is_serial(j->undone);
	j->unstarted = j->unstable = j->undone;
	j->released = j->done = j->stable = j->trimmed = stable;
	entries_free(j, stable);
}
