/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Merges and splits lock ranges. Never decides whether a lock may be granted. */
#include "csv/locks/ranges.h"

#include <errno.h>
#include <stdlib.h>

#include "csv/owner/mutant.h"

static bool overlap(const struct csv_lock *a, const struct csv_lock *b)
{
	return a->first <= b->last && b->first <= a->last;
}

static bool surrounds(const struct csv_lock *outer, const struct csv_lock *inner)
{
	return outer->first < inner->first && inner->last < outer->last;
}

static bool same_set(const struct csv_range *range, const struct csv_lock *lock)
{
	return !range->stale && range->lock.write == lock->write &&
	       csv_lock_same_holder(&range->lock, lock);
}

bool csv_lock_conflicts(const struct csv_lock *a, const struct csv_lock *b)
{
	if (a->space != b->space || !(a->write || b->write) || !overlap(a, b))
		return false;
	if (a->node != b->node && !CSV_MUTANT(30))
		return true;
	return a->space != CSV_LOCK_CACHE && a->holder != b->holder;
}

bool csv_lock_equal(const struct csv_lock *a, const struct csv_lock *b)
{
	return csv_lock_same_holder(a, b) && a->write == b->write && a->first == b->first &&
	       a->last == b->last;
}

int csv_ranges_reserve(struct csv_ranges *set)
{
	size_t capacity = 2 * set->count + 2;
	struct csv_range *at;

	if (set->count + 2 <= set->capacity)
		return 0;
	at = realloc(set->at, capacity * sizeof(*at));
	if (!at)
		return -ENOLCK;
	set->at = at;
	set->capacity = capacity;
	return 0;
}

void csv_ranges_add(struct csv_ranges *set, const struct csv_lock *lock)
{
	struct csv_range merged = { .lock = *lock };

	for (size_t i = set->count; i--;) {
		const struct csv_lock *old = &set->at[i].lock;

		if (!same_set(&set->at[i], lock) || old->first > lock->last + 1 ||
		    lock->first > old->last + 1)
			continue;
		if (old->first < merged.lock.first)
			merged.lock.first = old->first;
		if (old->last > merged.lock.last)
			merged.lock.last = old->last;
		set->at[i] = set->at[--set->count];
	}
	set->at[set->count++] = merged;
}

bool csv_ranges_subtract(struct csv_ranges *set, const struct csv_lock *lock)
{
	bool changed = false;

	for (size_t i = set->count; i--;) {
		struct csv_lock *old = &set->at[i].lock;

		if (!same_set(&set->at[i], lock) || !overlap(old, lock))
			continue;
		changed = true;
		if (surrounds(old, lock) && !CSV_MUTANT(31)) {
			set->at[set->count] = set->at[i];
			set->at[set->count++].lock.first = lock->last + 1;
		}
		if (old->first < lock->first)
			old->last = lock->first - 1;
		else if (old->last > lock->last)
			old->first = lock->last + 1;
		else
			set->at[i] = set->at[--set->count];
	}
	return changed;
}

bool csv_ranges_splits(const struct csv_ranges *set, const struct csv_lock *lock)
{
	for (size_t i = 0; i < set->count; i++)
		if (csv_lock_same_holder(&set->at[i].lock, lock) &&
		    surrounds(&set->at[i].lock, lock))
			return true;
	return false;
}
