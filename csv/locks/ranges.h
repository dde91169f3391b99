/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The granted locks of one file. A holder's read locks and write locks are two sets of ranges.
 * Within a set, ranges neither overlap nor touch.
 */
#ifndef CSV_LOCKS_RANGES_H
#define CSV_LOCKS_RANGES_H

#include <stddef.h>

#include "csv/locks/lock.h"

struct csv_range {
	struct csv_lock lock;
	uint64_t closing_until_ms;
	bool stale; /* from the node's previous session, and not reclaimed yet */
};

struct csv_ranges {
	struct csv_range *at;
	size_t count, capacity;
};

bool csv_lock_conflicts(const struct csv_lock *a, const struct csv_lock *b);
bool csv_lock_equal(const struct csv_lock *a, const struct csv_lock *b);

/* Makes room for two calls of add or subtract. 0 or -ENOLCK. */
int csv_ranges_reserve(struct csv_ranges *set);
/* Both work on the set that lock->write selects, and ignore stale ranges. */
void csv_ranges_add(struct csv_ranges *set, const struct csv_lock *lock);
/* True if the set has changed. */
bool csv_ranges_subtract(struct csv_ranges *set, const struct csv_lock *lock);
/* Whether a release of the range leaves one of the holder's locks in two parts. */
bool csv_ranges_splits(const struct csv_ranges *set, const struct csv_lock *lock);

#endif
