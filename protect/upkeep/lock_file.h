/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lock files: this process's own, and those of the others. */
#ifndef PROTECT_UPKEEP_LOCK_FILE_H
#define PROTECT_UPKEEP_LOCK_FILE_H

#include "protect/upkeep/lock.h"
#include "protect/upkeep/notes.h"
#include "protect/upkeep/runtime.h"

#define PR_LOCK_REFRESH_MS PR_MINUTE_MS
#define PR_LOCK_STALE_MS   (15 * PR_MINUTE_MS)

enum pr_lock_role {
	PR_LOCK_WRITE, /* also any lock that cannot be read */
	PR_LOCK_READ,
	PR_LOCK_VERIFY,
	PR_LOCK_PRUNE,
	PR_LOCK_FOREIGN, /* of the restic program */
};

struct pr_holder {
	struct pr_id file, tree; /* tree: what a reader keeps */
	enum pr_lock_role role;
	uint64_t id;	   /* stays when the lock is refreshed; 0: unknown */
	uint64_t since_ms; /* by the target's clock */
	bool exclusive, stale;
	char host[64];
};

struct pr_holders {
	struct pr_holder *list;
	size_t count;
};

#define PR_HOLDERS_AUTO __attribute__((cleanup(pr_holders_clear))) struct pr_holders
void pr_holders_clear(struct pr_holders *holders);
/* Sets all but `file` and `stale`. json NULL: the file is unreadable. */
void pr_holder_parse(const json_t *json, uint64_t written_ms, struct pr_holder *ret_holder);

/* lock_file.c. Writes the file, whatever other locks exist. tree may be NULL. */
int pr_lock_create(struct pr_repo *repo, enum pr_lock_role role, const struct pr_id *tree,
		   struct pr_lock **ret_lock);
/*
 * Replaces *holders by all other processes that hold a lock throughout the call. Removes Holdfast's
 * locks of processes that have ended; a prune also removes the stale ones.
 */
int pr_lock_others(struct pr_lock *lock, struct pr_holders *holders);
/* By the clock that dates the target's files. */
uint64_t pr_lock_now_ms(struct pr_lock *lock);
struct pr_repo *pr_lock_repo(const struct pr_lock *lock);
/* Reads the notes and then the index. Until the release, packs with a fate are not usable. */
int pr_lock_begin(struct pr_lock *lock);
struct pr_notes *pr_lock_notes(struct pr_lock *lock);

/* lock_rules.c. -EBUSY: a conflicting lock has outlasted the patience. */
int pr_lock_acquire(struct pr_repo *repo, enum pr_lock_role role, uint64_t patience_ms,
		    struct pr_lock **ret_lock);
/* 1: each writer that holds a lock now has ended or lost its lock; 0: not within the patience. */
int pr_lock_writers_outlast(struct pr_lock *lock, uint64_t patience_ms);

#endif
