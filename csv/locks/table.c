/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Decides which lock is granted and which waiter is next. See table.h. */
#include "csv/locks/table.h"

#include <errno.h>
#include <stdlib.h>

#include "csv/owner/mutant.h"

#define DEADLOCK_STEPS 16u

struct csv_locked_file {
	struct csv_locked_file *next;
	struct csv_fh fh;
	struct csv_ranges set;
};

struct csv_lock_waiter {
	struct csv_lock_waiter *next;
	struct csv_fh fh;
	struct csv_lock lock;
	uint64_t turn_until_ms; /* 0: not woken since its last request */
};

static size_t bucket_of(struct csv_fh fh)
{
	return (fh.ino * 0x9e3779b97f4a7c15ull >> 40) % CSV_LOCK_BUCKETS;
}

static struct csv_locked_file *file_find(const struct csv_locks *t, struct csv_fh fh)
{
	struct csv_locked_file *file = t->buckets[bucket_of(fh)];

	while (file && !csv_fh_equal(file->fh, fh))
		file = file->next;
	return file;
}

static void bucket_prune(struct csv_locked_file **at)
{
	while (*at) {
		struct csv_locked_file *file = *at;

		if (file->set.count) {
			at = &file->next;
			continue;
		}
		*at = file->next;
		free(file->set.at);
		free(file);
	}
}

const struct csv_range *csv_locks_conflict(const struct csv_locks *t, struct csv_fh fh,
					   const struct csv_lock *lock)
{
	const struct csv_locked_file *file = file_find(t, fh);
	const struct csv_range *found = NULL;

	for (size_t i = 0; file && i < file->set.count; i++) {
		const struct csv_range *range = &file->set.at[i];

		if (range->stale && (range->lock.node == lock->node || CSV_MUTANT(32)))
			continue;
		if (csv_lock_conflicts(&range->lock, lock) &&
		    (!found || range->lock.first < found->lock.first))
			found = range;
	}
	return found;
}

int csv_locks_record(struct csv_locks *t, struct csv_fh fh, const struct csv_lock *lock)
{
	struct csv_locked_file *file = file_find(t, fh);
	struct csv_lock other = *lock;

	if (!file) {
		file = calloc(1, sizeof(*file));
		if (!file)
			return -ENOLCK;
		file->fh = fh;
		file->next = t->buckets[bucket_of(fh)];
		t->buckets[bucket_of(fh)] = file;
	}
	if (csv_ranges_reserve(&file->set))
		return -ENOLCK;
	t->count -= file->set.count;
	csv_ranges_add(&file->set, lock);
	other.write = !lock->write;
	if (lock->write || CSV_MUTANT(33))
		csv_ranges_subtract(&file->set, &other);
	t->count += file->set.count;
	return 0;
}

static int drop(struct csv_locks *t, const struct csv_lock_request *q, bool *ret_released)
{
	struct csv_locked_file *file = file_find(t, q->fh);
	struct csv_lock lock = q->lock;

	if (!file)
		return 0;
	if (csv_ranges_splits(&file->set, &lock) &&
	    (t->count >= CSV_LOCKS_MAX || csv_ranges_reserve(&file->set)))
		return -ENOLCK;
	t->count -= file->set.count;
	lock.write = true;
	*ret_released = csv_ranges_subtract(&file->set, &lock);
	lock.write = false;
	if (q->verb == CSV_LOCK_DROP)
		*ret_released |= csv_ranges_subtract(&file->set, &lock);
	t->count += file->set.count;
	bucket_prune(&t->buckets[bucket_of(q->fh)]);
	return 0;
}

static void closing(struct csv_locks *t, const struct csv_lock_request *q)
{
	struct csv_locked_file *file = file_find(t, q->fh);

	for (size_t i = 0; file && i < file->set.count; i++)
		if (csv_lock_same_holder(&file->set.at[i].lock, &q->lock))
			file->set.at[i].closing_until_ms = q->now_ms + CSV_LOCK_CLOSING_MS;
}

static int grant(struct csv_locks *t, const struct csv_lock_request *q)
{
	return t->count < CSV_LOCKS_MAX ? csv_locks_record(t, q->fh, &q->lock) : -ENOLCK;
}

static int test_or_try(struct csv_locks *t, const struct csv_lock_request *q,
		       struct csv_lock *ret_conflict)
{
	const struct csv_range *conflict = csv_locks_conflict(t, q->fh, &q->lock);

	if (conflict && q->patient && q->now_ms < conflict->closing_until_ms)
		return -EINPROGRESS;
	if (q->verb == CSV_LOCK_TRY)
		return conflict ? -EAGAIN : grant(t, q);
	if (conflict)
		*ret_conflict = conflict->lock;
	return 0;
}

/* ---- the queue ---- */

/* The request's place in the queue, or the end of the queue. */
static struct csv_lock_waiter **place_of(struct csv_locks *t, const struct csv_lock_request *q)
{
	struct csv_lock_waiter **at = &t->queue;

	while (*at && !(csv_fh_equal((*at)->fh, q->fh) && csv_lock_equal(&(*at)->lock, &q->lock)))
		at = &(*at)->next;
	return at;
}

static void dequeue(struct csv_locks *t, struct csv_lock_waiter **at)
{
	struct csv_lock_waiter *waiter = *at;

	if (!waiter)
		return;
	*at = waiter->next;
	t->waiting--;
	free(waiter);
}

/* A woken waiter before `end` goes first: otherwise the owner's own node would win every race. */
static bool must_wait(const struct csv_locks *t, const struct csv_lock_request *q,
		      const struct csv_lock *lock, const struct csv_lock_waiter *end)
{
	if (csv_locks_conflict(t, q->fh, lock))
		return true;
	for (const struct csv_lock_waiter *w = t->queue; w && w != end; w = w->next)
		if (q->now_ms < w->turn_until_ms && csv_fh_equal(w->fh, q->fh) &&
		    csv_lock_conflicts(&w->lock, lock))
			return true;
	return false;
}

/* Like Linux, follows one conflicting lock of each waiter, and only for fcntl(). */
static bool deadlocks(const struct csv_locks *t, const struct csv_lock_request *q)
{
	const struct csv_range *blocker = csv_locks_conflict(t, q->fh, &q->lock);

	if (q->lock.space != CSV_LOCK_POSIX)
		return false;
	for (unsigned step = 0; blocker && step < DEADLOCK_STEPS; step++) {
		const struct csv_lock_waiter *w = t->queue;

		if (csv_lock_same_holder(&blocker->lock, &q->lock))
			return true;
		while (w && !csv_lock_same_holder(&w->lock, &blocker->lock))
			w = w->next;
		blocker = w ? csv_locks_conflict(t, w->fh, &w->lock) : NULL;
	}
	return false;
}

static int acquire_or_queue(struct csv_locks *t, const struct csv_lock_request *q)
{
	struct csv_lock_waiter **at = place_of(t, q);

	if (!must_wait(t, q, &q->lock, *at)) {
		dequeue(t, at);
		return grant(t, q);
	}
	if (deadlocks(t, q)) {
		dequeue(t, at);
		return -EDEADLK;
	}
	if (!*at) {
		if (t->waiting == CSV_LOCK_WAITERS_MAX || !(*at = malloc(sizeof(**at))))
			return -ENOLCK;
		**at = (struct csv_lock_waiter){ .fh = q->fh, .lock = q->lock };
		t->waiting++;
	}
	(*at)->turn_until_ms = 0;
	return -EAGAIN;
}

static void wake(struct csv_locks *t, const struct csv_lock_request *q, struct csv_lock_answer *a)
{
	for (struct csv_lock_waiter *w = t->queue; w && a->wakes < CSV_LOCK_WAKES; w = w->next) {
		if (w->turn_until_ms || !csv_fh_equal(w->fh, q->fh) || must_wait(t, q, &w->lock, w))
			continue;
		w->turn_until_ms = q->now_ms + CSV_LOCK_TURN_MS;
		a->wake[a->wakes++] = w->lock;
	}
}

/* ---- sessions ---- */

static void session_begin(struct csv_locks *t, uint32_t node, uint64_t session)
{
	t->sessions[node - 1] = session;
	for (struct csv_lock_waiter **at = &t->queue; *at;) {
		if ((*at)->lock.node == node)
			dequeue(t, at);
		else
			at = &(*at)->next;
	}
	for (size_t b = 0; t->count && b < CSV_LOCK_BUCKETS; b++)
		for (struct csv_locked_file *file = t->buckets[b]; file; file = file->next)
			for (size_t i = 0; i < file->set.count; i++)
				file->set.at[i].stale |= file->set.at[i].lock.node == node;
}

static void stale_drop(struct csv_locks *t, uint32_t node)
{
	for (size_t b = 0; b < CSV_LOCK_BUCKETS; b++) {
		for (struct csv_locked_file *file = t->buckets[b]; file; file = file->next) {
			struct csv_ranges *set = &file->set;

			for (size_t i = set->count; i--;) {
				if (!set->at[i].stale ||
				    (set->at[i].lock.node != node && !CSV_MUTANT(34)))
					continue;
				set->at[i] = set->at[--set->count];
				t->count--;
			}
		}
		bucket_prune(&t->buckets[b]);
	}
}

static int reclaim(struct csv_locks *t, const struct csv_lock_request *q)
{
	struct csv_locked_file *file = file_find(t, q->fh);

	if (csv_locks_conflict(t, q->fh, &q->lock))
		return -EAGAIN;
	/* A stale lock and its replacement both count until the reclaim ends. */
	if (t->count >= 2 * CSV_LOCKS_MAX || csv_locks_record(t, q->fh, &q->lock))
		return -ENOLCK;
	for (size_t i = file ? file->set.count : 0; i--;) {
		if (file->set.at[i].stale && csv_lock_equal(&file->set.at[i].lock, &q->lock)) {
			file->set.at[i] = file->set.at[--file->set.count];
			t->count--;
		}
	}
	return 0;
}

void csv_locks_node_gone(struct csv_locks *t, uint32_t node)
{
	session_begin(t, node, 0);
	stale_drop(t, node);
}

void csv_locks_free(struct csv_locks *t)
{
	for (uint32_t node = 1; node <= CL_NODES_MAX; node++)
		csv_locks_node_gone(t, node);
}

static int verb_run(struct csv_locks *t, const struct csv_lock_request *q,
		    struct csv_lock_answer *a)
{
	switch (q->verb) {
	case CSV_LOCK_TEST:
	case CSV_LOCK_TRY:
		return test_or_try(t, q, &a->conflict);
	case CSV_LOCK_WAIT:
		return acquire_or_queue(t, q);
	case CSV_LOCK_CANCEL:
		dequeue(t, place_of(t, q));
		return 0;
	case CSV_LOCK_DROP_WRITE:
	case CSV_LOCK_DROP:
		return drop(t, q, &a->released);
	case CSV_LOCK_CLOSING:
		closing(t, q);
		return 0;
	case CSV_LOCK_RECLAIM:
		return reclaim(t, q);
	case CSV_LOCK_RECLAIM_END:
		if (!CSV_MUTANT(35))
			stale_drop(t, q->lock.node);
		return 0;
	default:
		return -EINVAL;
	}
}

int csv_locks_serve(struct csv_locks *t, const struct csv_lock_request *q,
		    struct csv_lock_answer *a)
{
	const uint64_t *session = &t->sessions[q->lock.node - 1];
	int rc;

	a->conflict = (struct csv_lock){ 0 };
	a->released = false;
	a->wakes = 0;
	if (q->verb >= CSV_LOCK_RECLAIM &&
	    (CSV_MUTANT(36) ? q->session != *session : q->session > *session))
		session_begin(t, q->lock.node, q->session);
	if (q->session != *session && !CSV_MUTANT(37))
		return -ENOTCONN;
	rc = verb_run(t, q, a);
	if (q->verb < CSV_LOCK_RECLAIM)
		wake(t, q, a);
	return rc;
}

void csv_locks_each(const struct csv_locks *t,
		    void (*fn)(void *arg, struct csv_fh fh, const struct csv_lock *lock), void *arg)
{
	for (size_t b = 0; t->count && b < CSV_LOCK_BUCKETS; b++)
		for (const struct csv_locked_file *file = t->buckets[b]; file; file = file->next)
			for (size_t i = 0; i < file->set.count; i++)
				fn(arg, file->fh, &file->set.at[i].lock);
}

static void node_add(void *arg, struct csv_fh fh, const struct csv_lock *lock)
{
	*(uint32_t *)arg |= 1u << (lock->node - 1u);
}

uint32_t csv_locks_nodes(const struct csv_locks *t)
{
	uint32_t nodes = 0;

	csv_locks_each(t, node_add, &nodes);
	return nodes;
}
